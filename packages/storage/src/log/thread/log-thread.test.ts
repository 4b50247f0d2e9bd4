import { setImmediate as nextTurn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { describe, expect, it, vi } from 'vitest';
import {
  entriesOf,
  entryOf,
  openBoth,
  readAll,
  sameEntry,
  saveLastTerm,
  THREAD,
  withTemporaryDirectory,
} from '../../testing/fixtures.ts';
import type { OpenedDirectory, TestOpenOptions } from '../../testing/fixtures.ts';
import { purge } from '../../testing/old-records.ts';
import { largeEntry, SharedLog } from '../../testing/shared-log.ts';
import { logKey } from '../keys.ts';
import { Level } from '../leveldb/level.ts';

const SHAPE = { headBytes: 400, payloadBytes: 20_000, isCompressible: true };
const ENTRIES = entriesOf(1, 5, SHAPE);

async function withLog<T>(
  path: string,
  options: TestOpenOptions,
  use: (opened: OpenedDirectory) => Promise<T>,
): Promise<T> {
  const opened = await openBoth(path, {
    cacheBytes: 0,
    thread: THREAD,
    ...options,
  });
  try {
    await opened.directory.hardState.save({ term: 9, votedFor: 0, commitIndex: 0 });
    return await use(opened);
  } finally {
    await opened.directory.close();
  }
}

async function withDatabase<T>(
  path: string,
  use: (db: Level<Uint8Array, Uint8Array>) => Promise<T>,
) {
  const db = new Level<Uint8Array, Uint8Array>(`${path}/log`, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    compression: false,
  });
  try {
    return await use(db);
  } finally {
    await db.close();
  }
}

/** A thread that the test can end. */
function watchedThread() {
  const started: Worker[] = [];
  const start = (): Worker => started[started.push(THREAD.start()) - 1]!;
  return { thread: { ...THREAD, start }, started };
}

describe('a log with a thread', () => {
  it('stores the same bytes as one without, whichever thread writes an append', async () => {
    const storedWith = (thread: TestOpenOptions['thread']) =>
      withTemporaryDirectory(async (path) => {
        await withLog(path, { thread }, async ({ log }) => {
          await log.append(ENTRIES);
          await log.append([entryOf({ index: 5, payloadBytes: 10 })]);
          await log.append(entriesOf(3, 5, { ...SHAPE, term: 2, seed: 1 }));
        });
        return withDatabase(path, async (db) => Buffer.concat((await db.iterator().all()).flat()));
      });
    const mixed = await storedWith({ start: THREAD.start });
    expect(mixed.equals(await storedWith(undefined))).toBe(true);
  });

  it('reads cold ranges on it, and none that were replaced or purged', () =>
    withTemporaryDirectory(async (path) => {
      await withLog(path, {}, async ({ log }) => {
        const read = async (...ranges: number[]) => {
          const bytes = await log.coldReader!.readCold(Float64Array.from(ranges));
          return bytes && Buffer.from(bytes);
        };
        await log.append(ENTRIES);
        expect(log.coldReader!.isCold(1, 4000, 4200)).toBe(true);
        const parts = [
          ENTRIES[0]!.payload.subarray(4000, 4200),
          ENTRIES[3]!.payload.subarray(0, 90),
        ];
        expect(await read(1, 4000, 4200, 4, 0, 90)).toEqual(Buffer.concat(parts));

        const replacement = entryOf({ ...SHAPE, index: 4, term: 2, seed: 1 });
        await log.append([replacement]);
        expect(await read(4, 0, 90)).toEqual(Buffer.from(replacement.payload.subarray(0, 90)));

        await log.compact!(2);
      });
      await purge(path, new Map([[1, []]]));
      await withLog(path, {}, async ({ log }) => {
        expect(await log.coldReader!.readCold(Float64Array.of(1, 4000, 4200))).toBeUndefined();
      });
    }));

  it('returns no damaged bytes, and leaves the report to the log @slow', () =>
    withTemporaryDirectory(async (path) => {
      await withLog(path, {}, async ({ log }) => {
        await log.append(ENTRIES);
        await log.compact!(4);
      });
      await withDatabase(path, (db) => db.put(logKey(2, 4096), new Uint8Array(100)));
      await withLog(path, {}, async ({ log, directory }) => {
        expect(await log.coldReader!.readCold(Float64Array.of(2, 0, 90))).toBeUndefined();
        expect(() => log.payload({ index: 2, from: 0, toExclusive: 90 })).toThrow('checksum');
        expect(directory.failure).toBeDefined();
      });
    }));

  it('fails when the thread dies during an append, and loses nothing acknowledged', () =>
    withTemporaryDirectory(async (path) => {
      const { thread, started } = watchedThread();
      await withLog(path, { thread }, async (opened) => {
        await opened.log.append(ENTRIES);
        await saveLastTerm(opened);
        void started[0]!.terminate();
        const failed = { code: 'STORAGE_FAILED', message: expect.stringContaining('log thread') };
        await expect(opened.log.append(entriesOf(5, 7, SHAPE))).rejects.toMatchObject(failed);
        await expect(opened.log.append(entriesOf(7, 8))).rejects.toMatchObject(failed);
      });
      const found = await withLog(path, { thread: undefined }, async ({ log }) => readAll(log));
      expect(ENTRIES.every((entry, i) => sameEntry(entry, found[i]))).toBe(true);
    }));

  it('fails when the thread cannot start, although nothing waits for it', () =>
    withTemporaryDirectory(async (path) => {
      const start = () => new Worker('throw new Error("no such module")', { eval: true });
      const { directory } = await openBoth(path, { thread: { start } });
      await vi.waitUntil(() => directory.failure, { timeout: 30_000 });
      expect(directory.failure!.message).toContain('no such module');
      await directory.close();
    }));

  it('finishes the reads before its close, and refuses later ones without failing', () =>
    withTemporaryDirectory((path) =>
      withLog(path, {}, async ({ log, directory }) => {
        await log.append(ENTRIES);
        const read = () => log.coldReader!.readCold(Float64Array.of(1, 0, 90));
        const before = read();
        let isClosed = false;
        const closed = log.close().then(() => (isClosed = true));
        const later = [];
        while (!isClosed) later.push(read(), await nextTurn());
        await Promise.all([closed, ...later]);
        expect(await before).toHaveLength(90);
        expect(await read()).toBeUndefined();
        expect(directory.failure).toBeUndefined();
      }),
    ));

  it('finishes the running append when it closes, and ends its thread', () =>
    withTemporaryDirectory(async (path) => {
      const { thread, started } = watchedThread();
      const pending = await withLog(path, { thread }, async ({ log }) => [log.append(ENTRIES)]);
      await pending[0];
      expect(started[0]!.threadId).toBe(-1);
      const lastIndex = await withLog(
        path,
        { thread: undefined },
        async ({ log }) => log.lastIndex,
      );
      expect(lastIndex).toBe(4);
    }));
});

describe('entries that are prepared during an append', () => {
  const LARGE = [1, 2, 3, 4].map((index) => largeEntry(index));
  const usedOf = ({ jobs }: SharedLog) =>
    jobs.flatMap((job) => (job.kind === 'append' ? [job.prepared] : []));
  const storedAt = (path: string) =>
    withDatabase(path, async (db) => Buffer.concat((await db.iterator().all()).flat()));
  const foundAt = (path: string) =>
    withLog(path, { thread: undefined }, async ({ log }) => readAll(log));

  it('are stored as the same bytes, unless a conflict has replaced them', async () => {
    // The first has the index, term and size of a prepared one, and only other bytes.
    const replacing = [largeEntry(3, { seed: 1 })];
    const truncating = [2, 3, 4].map((index) => largeEntry(index, { term: 2, seed: 2 }));
    const storedWith = (thread: SharedLog | undefined) =>
      withTemporaryDirectory(async (path) => {
        const share = (entries: typeof LARGE) => entries.map((it) => thread?.share(it) ?? it);
        const [first, second, third] = [share(LARGE), share(replacing), share(truncating)];
        await withLog(path, { thread }, async ({ log }) => {
          let appending = log.append(first.slice(0, 1));
          log.prepare!(first.slice(1));
          log.prepare!(first.slice(1));
          thread?.release(first.slice(2));
          await appending;
          appending = log.append([first[1]!, ...second]);
          log.prepare!(third.slice(0, 2));
          await appending;
          await log.append(third);
          thread?.release([...first.slice(0, 2), ...second, ...third]);
        });
        return storedAt(path);
      });
    const thread = new SharedLog();
    expect((await storedWith(thread)).equals(await storedWith(undefined))).toBe(true);
    expect(usedOf(thread)).toEqual([[], [2], [2, 3]]);
    expect(thread.jobs.filter(({ kind }) => kind === 'prepare')).toHaveLength(5);
    expect(thread.ring.usedBytes).toBe(0);
  });

  it('never reach the thread before the running append, and follow it at once', () =>
    withTemporaryDirectory(async (path) => {
      const thread = new SharedLog();
      const waiting = [thread.share(largeEntry(3, { term: 2 }))];
      await withLog(path, { thread }, async ({ log }) => {
        await log.append(LARGE.slice(0, 1));
        // A truncation waits for the durable bound before it writes.
        let appending = log.append([largeEntry(1, { term: 2 })]);
        log.prepare!(waiting);
        await appending;
        // This one is too small for the thread.
        appending = log.append([entryOf({ index: 2, term: 2 })]);
        log.prepare!(waiting);
        const kinds = thread.jobs.map(({ kind }) => kind).filter((kind) => kind !== 'forget');
        await appending;
        expect(kinds).toEqual(['open', 'append', 'append', 'prepare']);
      });
    }));

  it('take at most 16 MiB, keep their memory while it is read, and are not stored by a close', () =>
    withTemporaryDirectory(async (path) => {
      const thread = new SharedLog();
      const waiting = Array.from({ length: 40 }, (_, i) => thread.share(largeEntry(i + 2)));
      const [appending] = await withLog(path, { thread }, async ({ log }) => {
        const running = log.append(LARGE.slice(0, 1));
        log.prepare!(waiting);
        thread.release(waiting);
        expect(thread.ring.usedBytes).toBe(31 * 130 * 4096);
        return [running];
      });
      await appending;
      expect(thread.ring.usedBytes).toBe(0);
      expect(await foundAt(path)).toHaveLength(1);
    }));

  it('are released and never acknowledged when the thread dies', () =>
    withTemporaryDirectory(async (path) => {
      const thread = new SharedLog();
      const waiting = LARGE.slice(2).map((it) => thread.share(it));
      await withLog(path, { thread }, async ({ log }) => {
        await log.append(LARGE.slice(0, 1));
        const appending = log.append(LARGE.slice(1, 2)).catch(() => undefined);
        log.prepare!(waiting);
        await Promise.all([thread.worker!.terminate(), appending]);
        await expect(log.append(waiting)).rejects.toMatchObject({ code: 'STORAGE_FAILED' });
        thread.release(waiting);
      });
      expect(thread.ring.usedBytes).toBe(0);
      const found = await foundAt(path);
      expect([1, 2]).toContain(found.length);
      expect(found.every((entry, i) => sameEntry(entry, LARGE[i]))).toBe(true);
    }));
});
