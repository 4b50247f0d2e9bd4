// Packed records in a real LevelDB: written, read cold and damaged.

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { logKey, SMALL_SLICE_BYTES, sliceChunk } from '../keys.ts';
import { RecordReader } from '../record-reader.ts';
import { flipBit } from '../../testing/damage.ts';
import { entryOf, readAll, sameEntry, withTemporaryDirectory } from '../../testing/fixtures.ts';
import { appendOld } from '../../testing/old-records.ts';
import { checkpointAt, openAsStart } from '../../testing/snapshot-nodes.ts';
import {
  ENTRIES,
  expectItems,
  INDEXES,
  storedBytes,
  withDatabase,
  withLog,
} from '../../testing/packed-logs.ts';

const NO_THREAD = { thread: undefined };

describe('a packed log', () => {
  it('has the entries and the chain of a plain one, also where it continues one', () =>
    withTemporaryDirectory(async (root) => {
      const [plain, mixed] = [join(root, 'plain'), join(root, 'mixed')];
      const positions = (log) => INDEXES.map((index) => log.position(index));
      const expected = await withLog(plain, NO_THREAD, async (log) => {
        await appendOld(log, 'plain', ENTRIES);
        return positions(log);
      });
      await withLog(mixed, NO_THREAD, (log) => appendOld(log, 'plain', ENTRIES.slice(0, 3)));
      await withLog(mixed, {}, (log) => log.append(ENTRIES.slice(2)));
      await withLog(mixed, {}, (log) => {
        expect(positions(log)).toEqual(expected);
        expect(readAll(log).map((entry, i) => sameEntry(entry, ENTRIES[i]))).not.toContain(false);
        expectItems(log);
      });
      const versions = await withDatabase(mixed, (db) =>
        INDEXES.map((index) => db.getSync(logKey(index, 0))[4]),
      );
      expect(versions).toEqual([1, 1, 2, 2, 2, 2, 2, 2]);
    }));

  it.each([
    ['compressible', { isCompressible: true }, false, 0.7],
    ['random', {}, false, undefined],
    ['sealed', { isCompressible: true }, true, undefined],
  ])(
    'compresses a payload only if that pays and it holds no sealed data: %s',
    (_, shape, isSealed, shareMax) =>
      withTemporaryDirectory((path) =>
        withLog(path, { isSealed: () => isSealed, thread: undefined }, async (log) => {
          await log.append([entryOf({ index: 1, headBytes: 400, payloadBytes: 40_000, ...shape })]);
          await log.compact(1);
          expect(storedBytes(log, 1)).toBeLessThan(40_400 * (shareMax ?? 1.01));
          expect(storedBytes(log, 1)).toBeGreaterThan(shareMax === undefined ? 40_400 : 0);
        }),
      ),
  );

  it('reads a small item of an unpacked record again without a look-up', () =>
    withTemporaryDirectory(async (path) => {
      const entry = entryOf({ index: 1, payloadBytes: 40 * 65_536 });
      await withLog(path, NO_THREAD, (log) => appendOld(log, 'plain', [entry]));
      await withDatabase(path, (db) => {
        let lookUps = 0;
        const reader = new RecordReader({ getSync: (key) => (lookUps++, db.getSync(key)) }, path);
        const readAll = () => {
          for (let from = 65_500; from < 39 * 65_536; from += 65_536) {
            const expected = entry.payload.subarray(from, from + 300);
            expect(Buffer.compare(reader.range(1, from, from + 300), expected)).toBe(0);
          }
          return lookUps;
        };
        expect(readAll()).toBe(readAll());
      });
    }));

  it('reads a small item with one look-up, and again with none', () =>
    withTemporaryDirectory(async (path) => {
      await withLog(path, NO_THREAD, (log) => appendOld(log, 'smallSlices', ENTRIES));
      await withDatabase(path, (db) => {
        let lookUps = 0;
        const reader = new RecordReader({ getSync: (key) => (lookUps++, db.getSync(key)) }, path);
        const slices = [1, 2, 3, 5, 6, 7].flatMap((index) =>
          Array.from({ length: 17 }, (_, n) => [index, n * SMALL_SLICE_BYTES]),
        );
        for (const [index, from] of [...slices, ...slices]) reader.range(index, from, from + 300);
        expect(lookUps).toBe(slices.length);
      });
    }));

  it.each([
    [
      'a flipped bit',
      (db, key) =>
        db.put(
          key,
          db.getSync(key).map((byte, i) => (i === 40 ? byte ^ 1 : byte)),
        ),
    ],
    ['a lost slice', (db, key) => db.del(key)],
    [
      "another key's slice",
      (db, key) => db.put(key, db.getSync(logKey(2, sliceChunk(SMALL_SLICE_BYTES, 0)))),
    ],
  ])('finds %s, after and before the log start', (_, damage) =>
    withTemporaryDirectory(async (root) => {
      const key = logKey(2, sliceChunk(SMALL_SLICE_BYTES, 1));
      for (const compactedTo of [1, 4]) {
        const path = join(root, String(compactedTo));
        await withLog(path, NO_THREAD, async (log) => {
          await appendOld(log, 'smallSlices', ENTRIES);
          await log.compact(compactedTo);
        });
        await withDatabase(path, (db) => damage(db, key));
        const reading = withLog(path, {}, (log) =>
          log.payload({ index: 2, from: 4200, toExclusive: 4300 }),
        );
        await expect(reading).rejects.toMatchObject({ code: 'CORRUPTION' });
      }
    }),
  );
});

describe('a duplicated checkpoint', () => {
  async function duplicated(path, before = async () => {}) {
    return withLog(path, {}, async (log, directory) => {
      await log.append(ENTRIES);
      for (const index of [4, 8]) await checkpointAt({ directory }, index);
      await before();
      await directory.checkpoints.duplicate();
      return {
        coveredIndex: directory.checkpoints.coveredIndex,
        names: (await readdir(join(path, 'checkpoints'))).toSorted(),
      };
    });
  }
  const NAMES = ['0000000000000008.copy.state', '0000000000000008.state'];
  const damage = (path, name) => flipBit(join(path, 'checkpoints', name), (size) => size >> 1);

  it.each(NAMES)('replaces the older one, and a start survives damage to %s', (name) =>
    withTemporaryDirectory(async (path) => {
      expect(await duplicated(path)).toEqual({ coveredIndex: 8, names: NAMES });
      await damage(path, name);
      const { directory, position } = await openAsStart(path);
      await directory.close();
      expect(position.index).toBe(8);
    }),
  );

  it('is not made of a damaged one', () =>
    withTemporaryDirectory(async (path) => {
      expect(await duplicated(path, () => damage(path, NAMES[1]))).toEqual({
        coveredIndex: 4,
        names: ['0000000000000004.state', NAMES[1]],
      });
    }));
});
