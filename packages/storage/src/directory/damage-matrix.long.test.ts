// Real files, really damaged: a damaged directory opens with every acknowledged entry and the saved
// vote, or it refuses in one line. `vitest -u` rewrites docs/internals/format/damage-matrix.md.

import { cp, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { SeededRng } from '@queen-ts/base';
import type { Entry, HardState, LogStore, NodeId, PayloadRange } from '@queen-ts/raft';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { openDataDirectory, type DataDirectory } from './data-directory.ts';
import { StorageError } from '../errors.ts';
import { logKey } from '../log/keys.ts';
import { readManifest } from '../log/leveldb/leveldb-files.ts';
import { userKey } from '../log/leveldb/leveldb-table.ts';
import { DAMAGES, type Damage } from '../testing/damage.ts';
import {
  DEFAULT_THREAD,
  entriesOf,
  entryOf,
  ManualSchedule,
  neverSchedule,
  NODE_ID,
  openBoth,
  randomBytes,
  readAll,
  sameEntry,
} from '../testing/fixtures.ts';
import { appendOld, purge } from '../testing/old-records.ts';
import { fillSegments, readSegments, STORE_DAMAGES } from '../testing/segment-image.ts';

const MATRIX_FILE = new URL('../../../../docs/internals/format/damage-matrix.md', import.meta.url)
  .pathname;
const ENTRY_COUNT = 150;
const WRITE_BUFFER_BYTES = 65_536;
/** Indexes of the checkpoints of the image that has some. */
const CHECKPOINTS = [100, 130];
/** The image with an archive: its log starts after this entry, and these records were purged. */
const ARCHIVED_TO = 60;
const PURGED = { from: 5, toExclusive: 41 };
/** Every image is that of an upgraded node: its records are plain before this one, and packed from it on. */
const PACKED_FROM = 50;
/** Before this one, packed records have small slices. */
const LARGE_SLICES_FROM = 60;
/** Archived records, plain and packed, that were rewritten with only some ranges of their payload. */
const SPARSE = { from: 45, toExclusive: 56 };

const VOTE: HardState = { term: 4, votedFor: 3 as NodeId, commitIndex: 12 };

/** A file by the part it plays; `pick` finds it in a directory. */
interface Target {
  readonly name: string;
  /** The images that have it; absent: all but the one with an archive. */
  readonly images?: readonly Image['name'][];
  pick(path: string): Promise<string>;
}

const TARGETS: readonly Target[] = [
  { name: 'table of the origin', pick: (path) => pickTable(path, () => 0) },
  { name: 'first table (.ldb)', pick: (path) => pickTable(path, () => 1) },
  { name: 'middle table (.ldb)', pick: (path) => pickTable(path, (count) => count >> 1) },
  { name: 'last table (.ldb)', pick: (path) => pickTable(path, (count) => count - 1) },
  { name: 'write-ahead file (.log)', pick: pickWriteAhead },
  { name: 'MANIFEST', pick: pickManifest },
  { name: 'CURRENT', pick: (path) => Promise.resolve(join(path, 'log', 'CURRENT')) },
  { name: 'vote', pick: (path) => Promise.resolve(join(path, 'vote')) },
  { name: 'durable', pick: (path) => Promise.resolve(join(path, 'durable')) },
  {
    name: 'newest checkpoint',
    images: ['checkpoints', 'archive'],
    pick: (path) => pickCheckpoint(path, 1),
  },
  {
    name: 'older checkpoint',
    images: ['checkpoints', 'archive'],
    pick: (path) => pickCheckpoint(path, 0),
  },
  { name: 'table of the archive', images: ['archive'], pick: pickArchiveTable },
  {
    name: 'bound of the archive',
    images: ['archive'],
    pick: (path) => Promise.resolve(join(path, 'durable')),
  },
  { name: 'identity.json', pick: (path) => Promise.resolve(join(path, 'identity.json')) },
];

/** A directory in a state that a process can leave behind. */
interface Image {
  readonly name: keyof typeof OTHERS;
  readonly path: string;
}

/** Directories of another node, by the name of the image whose files they replace. */
const OTHERS = {
  closed: 'other',
  killed: 'other-killed',
  checkpoints: 'other-checkpoints',
  archive: 'other-archive',
} as const;

let root: string;
let entries: Entry[];
const images: Image[] = [];
const outcomes = new Map<string, string>();

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'queen-storage-'));
  entries = entriesOf(1, ENTRY_COUNT + 1, { term: 4, isCompressible: true });
  // A sparse record of several small slices.
  const shape = { term: 4, headBytes: 400, payloadBytes: 20_000, isCompressible: true };
  entries[PACKED_FROM] = entryOf({ index: PACKED_FROM + 1, ...shape });
  entries[60] = entryOf({ index: 61, term: 4, payloadBytes: 200_000 });
  // Fills a write buffer, so that the write-ahead file at the end holds the last entries only.
  entries[ENTRY_COUNT - 31] = entryOf({ index: ENTRY_COUNT - 30, term: 4, payloadBytes: 70_000 });
  images.push(
    { name: 'closed', path: join(root, 'closed') },
    { name: 'killed', path: join(root, 'killed') },
    { name: 'checkpoints', path: join(root, 'checkpoints') },
    { name: 'archive', path: join(root, 'archive') },
  );
  const others = entriesOf(1, ENTRY_COUNT + 1, { term: 4, seed: 9 });
  await fill(join(root, 'closed'), { nodeId: 1, entries, copyTo: join(root, 'killed') });
  await fill(join(root, 'checkpoints'), { nodeId: 1, entries, hasCheckpoints: true });
  await fill(join(root, 'archive'), { nodeId: 1, entries, hasCheckpoints: true, isArchived: true });
  await fill(join(root, OTHERS.closed), {
    nodeId: 2,
    entries: others,
    copyTo: join(root, OTHERS.killed),
  });
  await fill(join(root, OTHERS.checkpoints), { nodeId: 2, entries: others, hasCheckpoints: true });
  await fill(join(root, OTHERS.archive), {
    nodeId: 2,
    entries: others,
    hasCheckpoints: true,
    isArchived: true,
  });
  await fillSegments(join(root, 'segments'), 1);
  await fillSegments(join(root, 'other-segments'), 2);
}, 60_000);

afterAll(async () => {
  await rm(root, { recursive: true });
});

describe('damaged directories', () => {
  for (const target of TARGETS) {
    for (const damage of DAMAGES) {
      it(`never lose anything: ${target.name}, ${damage.name}`, async () => {
        for (const image of imagesOf(target)) {
          const outcome = await outcomeOf(image, target, damage);
          outcomes.set(`${target.name}/${damage.name}/${image.name}`, outcome);
        }
      }, 20_000);
    }
  }

  it.each(STORE_DAMAGES)(
    'name the file and serve none of it: $file, $name',
    async ({ file, name, apply }) => {
      const path = join(root, 'victim');
      const messages = join(path, 'messages');
      await rm(path, { recursive: true, force: true });
      await cp(join(root, 'segments'), path, { recursive: true });
      expect(await trySegments(path, file)).toBe('opens, complete');
      await apply(messages, join(root, 'other-segments', 'messages'));
      const names = await readdir(messages).catch(() => []);
      outcomes.set(`${file}/${name}`, await trySegments(path, file));
      expect(await trySegments(path, file), 'opened again').toBe('CORRUPTION');
      expect(await readdir(messages).catch(() => []), 'files after the refusal').toEqual(names);
    },
  );

  it('open completely when nothing is damaged, so that a refusal means something', async () => {
    for (const { path, name } of images) {
      const copy = join(root, 'intact');
      await rm(copy, { recursive: true, force: true });
      await cp(path, copy, { recursive: true });
      expect(await tryOpen(copy, name)).toBe('opens, complete');
      expect(await tryOpen(copy, name)).toBe('opens, complete');
    }
  });

  it('answer as docs/internals/format/damage-matrix.md says', async () => {
    await expect(renderMatrix()).toMatchFileSnapshot(MATRIX_FILE);
  });
});

function imagesOf({ images: names }: Target): readonly Image[] {
  return images.filter(({ name }) => names?.includes(name) ?? name !== 'archive');
}

async function writeCheckpoints({ checkpoints }: DataDirectory, nodeId: number): Promise<void> {
  for (const index of CHECKPOINTS) {
    const writer = await checkpoints.begin();
    const state = stateOf(index);
    for (let at = 0; at < state.length; at += 1000)
      await writer.write(state.subarray(at, at + 1000));
    const membership = Uint8Array.of(nodeId);
    await writer.finish({ index, clusterId: 'c', digest: 'd', membership });
  }
}

/** What stands for the state at an index. */
function stateOf(index: number): Uint8Array {
  return randomBytes(new SeededRng(index), 20_000);
}

async function fill(
  path: string,
  options: {
    readonly nodeId: number;
    readonly entries: readonly Entry[];
    readonly copyTo?: string;
    readonly hasCheckpoints?: boolean;
    readonly isArchived?: boolean;
  },
): Promise<void> {
  const manual = new ManualSchedule();
  const { directory, log } = await openBoth(path, {
    thread: undefined,
    nodeId: options.nodeId,
    schedule: manual.schedule,
    writeBufferBytes: WRITE_BUFFER_BYTES,
  });
  await directory.hardState.save({ term: 2, votedFor: 0, commitIndex: 0 });
  await directory.hardState.save(VOTE);
  for (const entry of options.entries) {
    if (entry.index >= LARGE_SLICES_FROM) await log.append([entry]);
    else await appendOld(log, entry.index < PACKED_FROM ? 'plain' : 'smallSlices', [entry]);
  }
  manual.runAll();
  await vi.waitUntil(
    async () => (await readFile(join(path, 'durable'))).includes(boundBody()),
    60_000,
  );
  // What a killed process leaves. LevelDB may be writing tables: retried until the copy is one state.
  const { copyTo, nodeId } = options;
  if (copyTo !== undefined) await vi.waitUntil(() => copyLive(path, copyTo), 60_000);
  if (options.hasCheckpoints === true) await writeCheckpoints(directory, nodeId);
  if (options.isArchived === true) await log.compact?.(ARCHIVED_TO);
  await directory.close();
  if (options.isArchived !== true) return;
  const purged = options.entries.filter(({ index }) => isPurged(index) || isSparse(index));
  await purge(path, new Map(purged.map((it) => [it.index, isPurged(it.index) ? [] : keptOf(it)])));
}

function isPurged(index: number): boolean {
  return index >= PURGED.from && index < PURGED.toExclusive;
}

function isSparse(index: number): boolean {
  return index >= SPARSE.from && index < SPARSE.toExclusive;
}

/** What the archive keeps of a payload: of a sparse record, the first and the last third. */
function keptOf({ index, payload: { length } }: Entry): PayloadRange[] {
  if (!isSparse(index)) return [{ from: 0, toExclusive: length }];
  const third = Math.floor(length / 3);
  return [
    { from: 0, toExclusive: third },
    { from: length - third, toExclusive: length },
  ];
}

/** The last index as the durable file stores it. */
function boundBody(): Buffer {
  const body = Buffer.alloc(8);
  body.writeUInt32BE(ENTRY_COUNT, 4);
  return body;
}

/** Copies a directory in use; false if its files changed meanwhile. LOCK files must not be opened. */
async function copyLive(from: string, to: string): Promise<boolean> {
  await rm(to, { recursive: true, force: true });
  const before = await listing(from);
  const filter = (source: string) => !source.endsWith('LOCK');
  const isCopied = await cp(from, to, { recursive: true, filter }).then(
    () => true,
    () => false,
  );
  return isCopied && before === (await listing(from));
}

async function listing(path: string): Promise<string> {
  const names = await readdir(join(path, 'log'));
  const manifest = await readFile(await pickManifest(path));
  return `${names.toSorted().join()} ${manifest.toString('base64')}`;
}

async function outcomeOf(image: Image, target: Target, damage: Damage): Promise<string> {
  const path = join(root, 'victim');
  await rm(path, { recursive: true, force: true });
  await cp(image.path, path, { recursive: true });
  const stale = await target.pick(join(root, OTHERS[image.name]));
  await damage.apply(await target.pick(path), stale);
  const outcome = await tryOpen(path, image.name);
  // What was found is not forgotten: the second opening is refused at once.
  const next = outcome === 'CORRUPTION when read' ? 'CORRUPTION' : outcome;
  expect(await tryOpen(path, image.name), 'opened again').toBe(next);
  return outcome;
}

async function tryOpen(path: string, name: Image['name']): Promise<string> {
  let isOpen = false;
  try {
    return await useDirectory(path, async (directory) => {
      const { from, replayed, log } = await recover(directory);
      isOpen = true;
      expect(directory.hardState.current).toEqual(VOTE);
      expect([log.lastIndex, replayed.length]).toEqual([ENTRY_COUNT, ENTRY_COUNT - from]);
      expect(replayed.every((entry, i) => sameEntry(entry, entries[from + i]))).toBe(true);
      const start = name === 'archive' ? ARCHIVED_TO : 0;
      await readOnThread(log);
      expect(readAll(log).every((entry, i) => sameEntry(entry, entries[start + i]))).toBe(true);
      expect(readArchive(log)).toEqual(expectedArchive(start));
      return directory.warnings.some((warning) => warning.includes('checkpoints/'))
        ? 'opens, complete, warns'
        : 'opens, complete';
    });
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    expect(error.message).not.toContain('\n');
    expect(error.message).toContain(path);
    expect(error.message).toContain('; remedy: ');
    expect(['CORRUPTION', 'NODE_MISMATCH', 'FORMAT_UNSUPPORTED']).toContain(error.code);
    return isOpen ? `${error.code} when read` : error.code;
  }
}

async function trySegments(path: string, file: string): Promise<string> {
  let isOpen = false;
  try {
    return await useDirectory(path, async (directory) => {
      const loaded = await directory.checkpoints.load({ begin: () => {}, piece: () => {} });
      const log = await directory.openLog({ from: loaded!.position });
      isOpen = true;
      readSegments(log);
      return 'opens, complete';
    });
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    expect(error.message).toContain(join(path, 'messages'));
    expect(error.message).toMatch(
      file === 'segment' ? /\d\.segment: .*remedy/ : /manifest: .*remedy/,
    );
    return isOpen ? `${error.code} when read` : error.code;
  }
}

/** The log's thread, if it has one, returns the right bytes or none, and survives the damage. */
async function readOnThread({ coldReader }: LogStore): Promise<void> {
  for (const entry of entries) {
    const { from, toExclusive } = keptOf(entry)[0]!;
    const bytes = await coldReader?.readCold(Float64Array.of(entry.index, from, toExclusive));
    if (bytes === undefined) continue;
    expect(Buffer.compare(bytes, entry.payload.subarray(from, toExclusive))).toBe(0);
  }
}

/** Indexes of all archived records, of each of which all that is kept is read. */
function readArchive(log: LogStore): number[] {
  const found: number[] = [];
  for (let from = 1; from < log.firstIndex;) {
    const record = log.nextCompacted?.(from, log.firstIndex);
    if (record === undefined) break;
    const { index, type, head, payloadBytes, isRewritten } = record;
    const entry = entries[index - 1]!;
    expect([type, payloadBytes]).toEqual([entry.type, entry.payload.length]);
    expect(isRewritten).toBe(isSparse(index));
    expect(Buffer.compare(head, entry.head)).toBe(0);
    for (const range of keptOf(entry)) {
      const expected = entry.payload.subarray(range.from, range.toExclusive);
      expect(Buffer.compare(log.payload({ index, ...range }), expected)).toBe(0);
    }
    found.push(index);
    from = index + 1;
  }
  return found;
}

function expectedArchive(start: number): number[] {
  const indexes = Array.from({ length: start }, (_, i) => i + 1);
  return indexes.filter((index) => !isPurged(index));
}

async function useDirectory<T>(
  path: string,
  use: (directory: DataDirectory) => Promise<T>,
): Promise<T> {
  const options = { path, nodeId: NODE_ID, rng: new SeededRng(1), schedule: neverSchedule };
  const directory = await openDataDirectory(options);
  try {
    return await use(directory);
  } finally {
    await directory.close();
  }
}

/** Loads what checkpoint there is and walks the rest of the log, as a start does. */
async function recover(directory: DataDirectory) {
  const replayed: Entry[] = [];
  let state: Uint8Array[] = [];
  const loaded = await directory.checkpoints.load({
    begin: () => {
      state = [];
    },
    piece: (bytes) => void state.push(Uint8Array.from(bytes)),
  });
  const from = loaded?.position ?? { index: 0, term: 0, checksum: 0 };
  if (loaded !== undefined) expect(Buffer.concat(state).equals(stateOf(from.index))).toBe(true);
  const onEntry = (entry: Entry): void => void replayed.push(entry);
  const options = { writeBufferBytes: WRITE_BUFFER_BYTES, cacheBytes: 0, thread: DEFAULT_THREAD };
  const log = await directory.openLog({ ...options, from, onEntry });
  return { from: from.index, replayed, log };
}

async function pickCheckpoint(path: string, position: number): Promise<string> {
  const names = await readdir(join(path, 'checkpoints'));
  return join(path, 'checkpoints', names.toSorted()[position] ?? '');
}

async function pickTable(path: string, choose: (count: number) => number): Promise<string> {
  const names = await readdir(join(path, 'log'));
  const tables = names.filter((name) => name.endsWith('.ldb')).toSorted();
  expect(tables.length).toBeGreaterThanOrEqual(3);
  return join(path, 'log', tables[choose(tables.length)] ?? '');
}

/** The table that holds the records after the purged ones, and so what is left around those. */
async function pickArchiveTable(path: string): Promise<string> {
  const { tables } = await readManifest(await pickManifest(path));
  const key = logKey(PURGED.toExclusive, 0);
  for (const { number, smallestKey, largestKey } of tables.values()) {
    const isBefore = Buffer.compare(userKey(largestKey), key) < 0;
    if (isBefore || Buffer.compare(userKey(smallestKey), key) > 0) continue;
    return join(path, 'log', `${String(number).padStart(6, '0')}.ldb`);
  }
  throw new Error(`no table holds record ${PURGED.toExclusive}`);
}

async function pickWriteAhead(path: string): Promise<string> {
  const names = await readdir(join(path, 'log'));
  const files = names.filter((name) => /^\d+\.log$/.test(name)).toSorted();
  return join(path, 'log', files.at(-1) ?? '');
}

async function pickManifest(path: string): Promise<string> {
  return join(path, 'log', (await readFile(join(path, 'log', 'CURRENT'), 'latin1')).trimEnd());
}

function renderMatrix(): string {
  const rows = [['file', 'state', ...DAMAGES.map(({ name }) => name)]];
  for (const target of TARGETS) {
    for (const image of imagesOf(target)) {
      const cells = DAMAGES.map(
        ({ name }) => outcomes.get(`${target.name}/${name}/${image.name}`) ?? 'not run',
      );
      rows.push([target.name, image.name, ...cells]);
    }
  }
  const storeRows = STORE_DAMAGES.map(({ file, name }) => [
    file,
    name,
    outcomes.get(`${file}/${name}`) ?? 'not run',
  ]);
  const storeTable = renderTable([['file', 'damage', 'result'], ...storeRows]);
  return `${[INTRODUCTION, renderTable(rows), STORE_INTRODUCTION, storeTable].join('\n\n')}\n`;
}

function renderTable(rows: readonly (readonly string[])[]): string {
  const widths = rows[0]?.map((_, i) => Math.max(...rows.map((row) => row[i]?.length ?? 0))) ?? [];
  const line = (row: readonly string[]) =>
    `| ${row.map((cell, i) => cell.padEnd(widths[i] ?? 0)).join(' | ')} |`;
  const rule = line(widths.map((width) => '-'.repeat(width)));
  const [header, ...body] = rows.map(line);
  return [header, rule, ...body].join('\n');
}

const STORE_INTRODUCTION = `## The message store

Each row damages the directory \`messages\` of a node whose log no longer holds the messages, and then reads all of them. A start
checks the manifest and the size of each segment. A page is verified when it is read. A refused start removes no file.
The node has no peers. A member of a cluster [repairs](../adr/0070-catch-up-and-repair.md) a segment instead, but not the manifest.`;

const INTRODUCTION = `# Damage matrix

Written by \`packages/storage/src/directory/damage-matrix.long.test.ts\` (\`vitest -u\`); do not edit.

Each cell damages one file of a data directory with ${ENTRY_COUNT} acknowledged entries and a saved vote, then opens the
directory twice. Records are plain up to entry ${PACKED_FROM - 1} and [packed](log.md#packed-records) after it. The states of the directory are:

- \`closed\`: shut down gracefully.
- \`killed\`: left by a killed process.
- \`checkpoints\`: closed, with checkpoints at entries ${CHECKPOINTS.join(' and ')}.
- \`archive\`: the same, with the log compacted up to entry ${ARCHIVED_TO}, records ${PURGED.from} to ${PURGED.toExclusive - 1} purged, records ${SPARSE.from} to ${SPARSE.toExclusive - 1} made sparse, and the
  tables rewritten since.

The results are:

- \`opens, complete\`: every entry and the vote are intact. With \`warns\`, a warning names the skipped checkpoint.
- An error code: both starts fail with one line that names the file and the remedy.
- \`when read\`: the table is older than the checkpoint, so the error comes when one of its records is about to be read. The node
  then writes nothing more, and the next start fails.`;
