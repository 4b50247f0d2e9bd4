// Tests records that are larger than a piece. They are stored in parts.

import { STREAM_LIMITS } from '@queen-ts/protocol';
import { describe, expect, it } from 'vitest';
import { EngineRestorer } from '../engine-restorer.ts';
import { pushCommand } from '../testing/commands.ts';
import { EngineDriver } from '../testing/driver.ts';
import { dump } from '../testing/dump.ts';

function piecesOf(driver) {
  const frozen = driver.engine.freeze();
  try {
    return [...frozen.pieces()].filter((piece) => piece.length > 0);
  } finally {
    frozen.release();
  }
}

function restored({ payloads, limits }, pieces) {
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThanOrEqual(2 ** 20);
  const restorer = new EngineRestorer({ payloads, limits });
  for (const piece of pieces) restorer.accept(piece);
  return restorer.finish();
}

function withValue(valueBytes) {
  const driver = new EngineDriver();
  driver.checksRows = false;
  const query = { name: 'n', sourceQueue: 'q', configHash: 'a', mintedId: driver.mintId() };
  const { queryId } = driver.plan({ kind: 'registerStream', ...query });
  driver.push({ queue: 'q' });
  // The small rows fill the piece before the large one almost to its end.
  const ops = Array.from({ length: 55 }, (_, i) => ({ key: `a${i}`, value: '1'.repeat(1000) }));
  ops.push({ key: 'k'.repeat(STREAM_LIMITS.keyBytes), value: '7'.repeat(valueBytes) });
  driver.plan({ kind: 'streamCycle', queryId, partition: 1, ops });
  return { driver };
}

describe('the largest value of a stream', () => {
  it('is restored from a checkpoint', () => {
    const { driver } = withValue(STREAM_LIMITS.valueBytes);
    const pieces = piecesOf(driver);
    const again = piecesOf({ engine: restored(driver, pieces) });
    expect(Buffer.concat(again).equals(Buffer.concat(pieces))).toBe(true);
  });
});

describe('a remembered result of more than a MiB', () => {
  /** A push with a key, of which all items but one get an error text. */
  function pushed() {
    const driver = new EngineDriver({ queuesMax: 1 });
    driver.checksRows = false;
    const items = Array.from({ length: 8000 }, (_, i) => ({ queue: i === 0 ? 'q' : 'other' }));
    const command = pushCommand(items, { idBase: driver.mintId(8000), hashKey: driver.hashKey });
    const request = { words: driver.mintId(), isClientKey: true };
    const first = driver.cycle(() => driver.engine.plan(command, request));
    const engine = restored(driver, piecesOf(driver));
    engine.openCycle({ index: 9, nowUs: driver.nowUs + 1, payloadSizeHint: 0 });
    return { first, repeat: engine.plan(command, request) };
  }

  it('is given to a repeat after a checkpoint', () => {
    const { first, repeat } = pushed();
    expect(Buffer.compare(repeat.statuses, first.statuses)).toBe(0);
    expect(repeat.errors.get(7999).message).toBe(first.errors.get(7999).message);
  });
});

describe('pieces in parts', () => {
  it.each([3, 4, 17, 100])('of %i bytes give the same state', (checkpointPieceBytesMax) => {
    const driver = new EngineDriver({ checkpointPieceBytesMax });
    driver.push([1, 2, 3].map((i) => ({ queue: 'q', partition: `p${i}`, id: `${i}` })));
    driver.pop({ queue: 'q' });
    const pieces = piecesOf(driver);
    expect(Math.max(...pieces.map(({ length }) => length))).toBe(checkpointPieceBytesMax);
    expect(dump(restored(driver, pieces))).toEqual(dump(driver.engine));
    expect(() => restored(driver, pieces.slice(0, -1))).toThrow('without an end');
  });
});
