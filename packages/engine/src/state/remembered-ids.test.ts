import { describe, expect, test } from 'vitest';
import { EngineDriver, restoredFrom } from '../testing.ts';
import { EngineRestorer } from '../engine-restorer.ts';

const [HOUR, DAY] = [3600, 86_400];

function start(version?) {
  const driver = new EngineDriver({}, version);
  driver.checksRows = false;
  const push = (queue, prefix, length = 1) =>
    driver.push(Array.from({ length }, (_, i) => ({ queue, id: `${prefix}${i}` })));
  /** Any entry lets ids expire. */
  const pass = (seconds) => {
    driver.wait(seconds);
    driver.push({ queue: 'tick' });
  };
  /** Also checks that a checkpoint has all ids. */
  const isDuplicate = (queue, id) => {
    const counts = [driver.engine, restoredFrom(driver)].map(({ state }) => state.dedup.count);
    expect(counts[1]).toBe(counts[0]);
    return driver.push({ queue, id })[0].status === 'duplicate';
  };
  return { driver, push, pass, isDuplicate };
}

const counts = ({ engine, replica }) => [engine, replica].map(({ state }) => state.dedup.count);

test("a queue's week does not keep the ids of the others", () => {
  const { driver, push, pass, isDuplicate } = start();
  driver.configure('jobs', { preset: 'jobs', dedupWindowSeconds: DAY });
  push('jobs', 'a', 10);
  push('plain', 'a', 500);
  pass(2 * HOUR);
  expect(counts(driver)).toEqual([10, 10]);
  expect([isDuplicate('jobs', 'a0'), isDuplicate('plain', 'a0')]).toEqual([true, false]);
});

test('idRetentionSeconds shortens the time, but not the window', () => {
  const { driver, push, pass, isDuplicate } = start();
  driver.configure('jobs', { preset: 'jobs', idRetentionSeconds: 1 });
  push('jobs', 'a', 10);
  pass(HOUR - 10);
  expect(isDuplicate('jobs', 'a0')).toBe(true);
  pass(100);
  expect(counts(driver)).toEqual([0, 0]);
});

describe('a longer window', () => {
  test.each([[[DAY]], [[6 * HOUR, DAY]], [[60, DAY]]])(
    'applies to the ids from before it: %j',
    (windows) => {
      const { driver, push, pass, isDuplicate } = start();
      push('q', 'old', 3);
      for (const dedupWindowSeconds of windows) driver.configure('q', { dedupWindowSeconds });
      push('q', 'new', 3);
      pass(20 * HOUR);
      expect([isDuplicate('q', 'old0'), isDuplicate('q', 'new0')]).toEqual([true, true]);
      pass(5 * HOUR);
      expect(counts(driver)).toEqual([0, 0]);
    },
  );

  test('does not keep what the old class spills later', () => {
    const { driver, push, pass } = start();
    push('q', 'old', 3);
    driver.configure('q', { dedupWindowSeconds: DAY });
    for (let i = 0; i < 10; i += 1) {
      pass(HOUR);
      push('plain', `${i}-`, 100);
    }
    pass(2 * HOUR);
    // The replica spills nearly every id at once.
    expect(driver.replica.state.dedup.spilledCount).toBeGreaterThanOrEqual(3);
    expect(driver.replica.state.dedup.spilledCount).toBeLessThan(300);
  });

  test('is known to an engine from a checkpoint, with the runs in attachments or not', () => {
    const { driver, push } = start();
    push('q', 'old', 50);
    driver.configure('q', { dedupWindowSeconds: DAY });
    push('q', 'new', 50);
    for (const hasAttachments of [true, false]) {
      const frozen = driver.replica.freeze();
      const restorer = new EngineRestorer({ payloads: driver.payloads, limits: driver.limits });
      for (const source of hasAttachments ? frozen.takeAttachments() : []) {
        const pieces = Array.from(source.pieces(), (it) => it.slice());
        restorer.attach({ pieceCount: pieces.length, read: (i) => pieces[i], close() {} });
      }
      for (const piece of frozen.pieces()) if (piece.length > 0) restorer.accept(piece);
      frozen.release();
      const { dedup } = restorer.finish().state;
      dedup.expire(driver.nowUs + 20 * HOUR * 1e6);
      expect(dedup.classes.map(({ index }) => index.count).filter(Boolean)).toEqual([50, 50]);
    }
  });
});

test('the ids from before cluster version 7 are found after it', () => {
  const { driver, push, pass, isDuplicate } = start(6);
  driver.configure('q', { dedupWindowSeconds: DAY });
  push('q', 'old');
  driver.cycle(() => driver.engine.planClusterVersion(7));
  push('q', 'new');
  pass(20 * HOUR);
  expect([isDuplicate('q', 'old0'), isDuplicate('q', 'new0')]).toEqual([true, true]);
});
