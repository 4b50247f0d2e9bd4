// Repeated acks of messages whose ids nobody remembers: they are found by the time in the id.

import { describe, expect, test } from 'vitest';
import { EngineDriver } from '../../testing.ts';
import { GROUP } from '../../testing/deliveries.ts';

const COUNT = 6000;

/** A partition with one consumed message an append; returns their ids. */
function consumed(skewUsOf: (i: number) => number): {
  readonly driver: EngineDriver;
  readonly ids: readonly string[];
} {
  const driver = new EngineDriver();
  driver.checksRows = false;
  const ids = Array.from({ length: COUNT }, (_, i) => {
    driver.mintSkewUs = skewUsOf(i);
    return driver.push({ queue: 'q' })[0]!.messageId;
  });
  driver.mintSkewUs = 0;
  while (driver.pop({ queue: 'q', group: GROUP, batch: COUNT, autoAck: true }).messages.length > 0);
  return { driver, ids };
}

const repeat = (driver: EngineDriver, ids: readonly string[]) =>
  driver.ack(
    ids.map((id) => ({ partition: 1, id })),
    GROUP,
  );

describe('a repeated ack of a minted id', () => {
  test.each([
    ['agree', () => 0],
    ['are ahead by a minute', () => 60_000_000],
    ['are behind by a minute', () => -60_000_000],
    ['of three members differ by up to 100 ms', (i: number) => ((i % 3) - 1) * 50_000],
  ])('is a noop however many appends came since, when clocks %s @slow', (_, skewUsOf) => {
    const { driver, ids } = consumed(skewUsOf);
    for (let i = 0; i < COUNT; i += 97) {
      expect([i, repeat(driver, [ids[i]!])]).toMatchObject([i, [{ ok: true, noop: true }]]);
    }
    const together = ids.filter((_id, i) => i >= 2000 && i < 2500).toReversed();
    expect(repeat(driver, together).every(({ noop }) => noop)).toBe(true);
  });

  test('is a noop beside pushes that waited long @slow', () => {
    const { driver, ids } = consumed((i) => (i % 50 === 0 ? -3_000_000 : 0));
    for (let i = 1; i < COUNT; i += 50) {
      expect([i, repeat(driver, [ids[i]!])]).toMatchObject([i, [{ ok: true, noop: true }]]);
    }
  });

  test('is found among ids that do not exist, whose search is bounded @slow', () => {
    const { driver, ids } = consumed(() => 0);
    const unknown = ids.map((id) => id.replace('-8000-', '-9000-'));
    const errorsOf = (others: readonly string[]) =>
      driver.cycle(() => {
        const [old, recent, ...responses] = repeat(driver, [ids[20]!, ids[5900]!, ...others]);
        expect([old, recent]).toMatchObject([{ noop: true }, { noop: true }]);
        expect(driver.engine.cycleCostBytes).toBeLessThan(8 * 1024 * 1024);
        return [...new Set(responses.map(({ error }) => error))];
      });
    expect(errorsOf(unknown.slice(1000, 1300))).toEqual(['unresolvable']);
    expect(errorsOf(['00000000-0000-7000-8000-000000000001'])).toEqual(['unresolvable']);
    expect(errorsOf(['ffffffff-ffff-7fff-bfff-ffffffffffff'])).toEqual(['unresolvable']);
    expect(errorsOf(unknown)).toEqual(['too much']);
  });
});
