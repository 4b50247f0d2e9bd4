// The store's work per byte, as generators that read synchronously and write nothing. They run on the store's
// thread, or in short steps on the core thread of a node that may start none. Bytes that a job yields are valid until
// its next step.

import { crc32 } from '@node-rs/crc32';
import type { EntryHead } from '@queen-ts/base';

import type { TermStart } from '../format/terms.ts';
import type { NewFile } from '../segment-files.ts';
import { buildSegments } from './build.ts';
import { gatherBlocks } from './gather.ts';
import type { JobInputs, SourceRecord } from './inputs.ts';
import { rewriteSegments, verifySegment } from './rewrite.ts';

/** The records after `afterIndex`, up to `lastIndex` or until they have about `max` bytes or keys. */
interface RecordRange {
  readonly afterIndex: number;
  readonly lastIndex: number;
  readonly max: number;
}

/** The entries with a payload among some consecutive records, and the end and size of those records. */
export interface Heads {
  readonly entries: EntryHead[];
  /** The first record and the first command of each term among them. */
  readonly terms: TermStart[];
  lastIndex: number;
  sizeBytes: number;
}

/** The work of one step over records. */
const STEP_RECORDS = 64;
const STEP_BYTES = 1024 * 1024;

/** What a record counts for besides its head and payload, as in the node's own count of committed bytes. */
const RECORD_BYTES = 64;

/** Every job. A step that yields undefined only gives other work a turn. */
export const JOBS = {
  heads: readHeads,
  keys: readKeys,
  build: buildSegments,
  rewrite: rewriteSegments,
  gather: gatherBlocks,
  verify: verifySegment,
} as const;

export type JobName = keyof typeof JOBS;
export type JobOptions<N extends JobName> = Parameters<(typeof JOBS)[N]>[1];
export type JobOutput<N extends JobName> =
  ReturnType<(typeof JOBS)[N]> extends Generator<infer T> ? Exclude<T, undefined> : never;

/** Awaited between the steps of a task. It resolves with false if the task is urgent, and should take long steps. */
export type Pace = () => Promise<boolean>;

/** Called before a job's steps. Returns the file that its next bytes belong to, if that is open. Throws to end the job. */
export type OpenFile = () => NewFile | undefined;

/** Runs jobs. A job advances only while its output is consumed, and ends when its consumer stops. */
export interface JobRunner {
  /** @param openFile lets the runner append bytes itself, instead of yielding them. */
  run<N extends JobName>(
    name: N,
    options: JobOptions<N>,
    pace?: Pace,
    openFile?: OpenFile,
  ): AsyncGenerator<JobOutput<N>>;
  close(): Promise<void>;
}

/** Starts a job, which closes its files at its end. */
export function* startJob(inputs: JobInputs, name: JobName, options: unknown): Generator<unknown> {
  try {
    yield* JOBS[name](inputs, options as never);
  } finally {
    inputs.files.close();
  }
}

/** An output that stays valid. */
export function owned(output: unknown): unknown {
  return output instanceof Uint8Array ? new Uint8Array(output) : output;
}

/** Runs jobs on the caller's thread, and awaits `pause` after each step. */
export function inlineRunner(inputsOf: () => JobInputs, pause: () => Promise<void>): JobRunner {
  return {
    async *run<N extends JobName>(name: N, options: JobOptions<N>, pace?: Pace) {
      for (const output of startJob(inputsOf(), name, options)) {
        if (output !== undefined) yield owned(output) as JobOutput<N>;
        await pause();
        if (pace !== undefined) await pace();
      }
    },
    close: () => Promise.resolve(),
  };
}

function* readHeads(
  { records }: JobInputs,
  { afterIndex, lastIndex, max }: RecordRange,
): Generator<Heads> {
  for (let [index, left] = [afterIndex, max]; index < lastIndex && left > 0;) {
    const heads: Heads = { entries: [], terms: [], lastIndex: index, sizeBytes: 0 };
    for (let i = 0; i < STEP_RECORDS && heads.sizeBytes < Math.min(left, STEP_BYTES); i += 1) {
      const record = records.next(index + 1, lastIndex + 1);
      index = record?.index ?? lastIndex;
      if (record === undefined) break;
      noteTerm(heads.terms, record);
      heads.sizeBytes += RECORD_BYTES + record.head.length + record.payloadBytes;
      // Sending a view to another thread would copy all of its buffer.
      if (record.payloadBytes > 0) heads.entries.push({ index, head: new Uint8Array(record.head) });
    }
    left -= heads.sizeBytes;
    yield { ...heads, lastIndex: index };
  }
}

function noteTerm(terms: TermStart[], { index, term, type, head }: SourceRecord): void {
  const last = terms.at(-1);
  if (last?.term === term && last.headChecksum !== undefined) return;
  if (type === 'noop') terms.push({ index, term });
  if (type === 'command') terms.push({ index, term, headChecksum: crc32(head) });
}

/** Yields the index and chunk number of each key, and the last record that is complete with them. */
function* readKeys(
  { records }: JobInputs,
  { afterIndex, lastIndex, max }: RecordRange,
): Generator<{ readonly keys: number[]; readonly lastIndex: number }> {
  for (let [index, left] = [afterIndex, max]; index < lastIndex && left > 0;) {
    const keys: number[] = [];
    while (keys.length < 8 * STEP_RECORDS && index < lastIndex) {
      const record = records.next(index + 1, lastIndex + 1);
      index = record?.index ?? lastIndex;
      for (const chunk of record?.chunks?.() ?? []) keys.push(index, chunk);
    }
    left -= keys.length / 2;
    yield { keys, lastIndex: index };
  }
}
