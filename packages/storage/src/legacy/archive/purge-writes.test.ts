import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { logKey } from '../../log/keys.ts';
import { decodeRecord } from '../../log/record.ts';
import { withTemporaryDirectory } from '../../testing/fixtures.ts';
import {
  ENTRIES,
  expectKept,
  INDEXES,
  storedBytes,
  withDatabase,
  withLog,
} from '../../testing/packed-logs.ts';
import { checkpointAt, openAsStart, receiveFrom } from '../../testing/snapshot-nodes.ts';
import { keptRanges, ROUNDS } from '../../testing/sparse-entries.ts';

describe.each([
  ['packed', 2],
  ['plain', 1],
])('an archived record that was written %s', (_, version) => {
  async function purged(path, use) {
    await withLog(path, { version }, (log) => log.append(ENTRIES));
    await withLog(path, { version: 2 }, async (log, directory) => {
      await checkpointAt({ directory }, 8);
      await log.compact(8);
      for (let round = 1; round <= ROUNDS; round++) {
        const head = Uint8Array.of(round);
        const purging = log.archive.purge(
          INDEXES.map((index) => ({ index, kept: keptRanges(index, round), head })),
        );
        let isOver = false;
        void purging.then(() => (isOver = true));
        // The batch is applied by another thread, at any moment of a read.
        do {
          expectKept(log, round);
          await new Promise(setImmediate);
        } while (!isOver);
      }
      await use?.(log);
    });
  }

  it('shrinks to what is kept, which stays readable throughout and after a restart', () =>
    withTemporaryDirectory(async (path) => {
      await purged(path, (log) => {
        for (const index of INDEXES) expect(storedBytes(log, index)).toBeLessThan(13 * 700 + 500);
      });
      await withLog(path, { version: 2 }, (log) => {
        expectKept(log, ROUNDS);
        expect([...log.archive.next(1, 2).head]).toEqual([ROUNDS]);
        const [{ from, toExclusive }] = keptRanges(1, ROUNDS);
        for (const range of [
          { from: from - 1, toExclusive },
          { from, toExclusive: toExclusive + 1 },
          { from: 0, toExclusive: 10 },
        ]) {
          expect(() => log.payload({ index: 1, ...range })).toThrow(
            expect.objectContaining({ code: 'LOG_COMPACTED' }),
          );
        }
      });
      const stored = await withDatabase(path, async (db) => {
        const values = await db.values({ gte: logKey(1, 0), lt: logKey(2, 0) }).all();
        return [
          values.reduce((sum, { length }) => sum + length, 0),
          decodeRecord(values[0]).header.packing.storedBytes,
        ];
      });
      expect(stored[0]).toBe(stored[1]);
    }));

  it('travels in a snapshot @slow', () =>
    withTemporaryDirectory(async (root) => {
      await purged(join(root, 'source'));
      const [source, target] = [
        await openAsStart(join(root, 'source')),
        await openAsStart(join(root, 'target')),
      ];
      await target.directory.hardState.save({ term: 1, votedFor: 0, commitIndex: 0 });
      await target.log.install(await receiveFrom(source, target));
      expectKept(target.log, ROUNDS);
      await Promise.all([source.directory.close(), target.directory.close()]);
    }));
});
