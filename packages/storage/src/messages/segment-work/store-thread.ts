// Runs the store's jobs on a thread, which reads the log through a second handle on its LevelDB. The thread holds no
// state. It appends to the files that the core thread creates and syncs.
// It starts with the first job, and ends when it has been idle for a while.
//
// No buffer is transferred. After a thread's first transfer, V8 discards its optimised code, and checks at every
// access to a typed array whether it is detached.

import { writeSync } from 'node:fs';
import type { MessagePort, Worker } from 'node:worker_threads';

import { PACED_STEP_US } from '@queen-ts/base';

import { describeError, StorageError } from '../../errors.ts';
import { logKey, ORIGIN_INDEX } from '../../log/keys.ts';
import { UncheckedTables } from '../../log/leveldb/table-guard.ts';
import type { UncheckedTable } from '../../log/leveldb/table-guard.ts';
import { shareLogDatabase } from '../../log/log-database.ts';
import type { LogLevel } from '../../log/log-database.ts';
import { RecordReader } from '../../log/record-reader.ts';
import { sourceRecordsOf } from '../level-source.ts';
import { SegmentDirectory } from '../segment-files.ts';
import type { JobInputs, SourceRecords } from './inputs.ts';
import { owned, startJob } from './runner.ts';
import type { JobName, JobOptions, JobOutput, JobRunner, OpenFile, Pace } from './runner.ts';

/** The most outputs of a job in one message, and the time for them unless the job is paced. */
const PULL_OUTPUTS_MAX = 8;
const PULL_US = 20_000;

/** The most bytes that are appended for one message, so that the core thread syncs them in time. */
const PULL_BYTES_MAX = 2 * 1024 * 1024;

const IDLE_MS = 60_000;

/** Where the thread finds its inputs. */
export interface ThreadInputs {
  readonly logPath: string;
  readonly segmentsPath: string;
  readonly tables: readonly UncheckedTable[];
}

interface Pull {
  readonly kind: 'pull';
  readonly us: number;
  readonly fd: number | undefined;
}

const FIRST_PULL: Pull = { kind: 'pull', us: PACED_STEP_US, fd: undefined };

type Call =
  | {
      readonly kind: 'start';
      readonly name: JobName;
      readonly options: unknown;
      readonly inputs: ThreadInputs;
    }
  | Pull
  | { readonly kind: 'end' | 'close' };

interface Reply {
  readonly outputs: unknown[];
  /** The bytes that were appended to the file. They precede the outputs. */
  appendedBytes: number;
  isDone: boolean;
  error?: { readonly message: string; readonly storage?: Pick<StorageError, 'code' | 'details'> };
}

/** The core thread's side. If the thread dies, its jobs fail and the next job starts another one. */
export class StoreThread implements JobRunner {
  readonly #start: () => Worker;
  readonly #inputsOf: () => ThreadInputs;
  #link: Link | undefined;
  #jobCount = 0;
  #lastId = 0;
  #idleTimer: NodeJS.Timeout | undefined;
  #closing: Promise<unknown> = Promise.resolve();

  /** @param start starts a thread that calls {@link serveStore}. */
  constructor(start: () => Worker, inputsOf: () => ThreadInputs) {
    this.#start = start;
    this.#inputsOf = inputsOf;
  }

  async *run<N extends JobName>(
    name: N,
    options: JobOptions<N>,
    pace?: Pace,
    openFile?: OpenFile,
  ): AsyncGenerator<JobOutput<N>> {
    clearTimeout(this.#idleTimer);
    if (this.#link?.isAlive !== true) this.#link = new Link(this.#start());
    const [link, id] = [this.#link, ++this.#lastId];
    this.#jobCount += 1;
    let reply: Reply | undefined;
    try {
      const first = { kind: 'start', name, options, inputs: this.#inputsOf() } as const;
      reply = await link.call(id, first);
      for (;;) {
        if (reply.error !== undefined) throw errorOf(reply.error);
        yield* reply.outputs as JobOutput<N>[];
        if (reply.isDone) return;
        const us = (await pace?.()) ? PACED_STEP_US : PULL_US;
        const file = openFile?.()?.shared;
        reply = await link.call(id, { kind: 'pull', us, fd: file?.fd });
        await file?.appended(reply.appendedBytes);
      }
    } finally {
      if (reply?.isDone === false) await link.call(id, { kind: 'end' });
      this.#jobCount -= 1;
      if (this.#jobCount === 0)
        this.#idleTimer = setTimeout(() => void this.close(), IDLE_MS).unref();
    }
  }

  /** Resolves when the thread has released the database and exited. */
  async close(): Promise<void> {
    clearTimeout(this.#idleTimer);
    this.#closing = Promise.all([this.#closing, this.#link?.close()]).then(() => undefined);
    this.#link = undefined;
    await this.#closing;
  }
}

/** One thread, with at most one open call for each job. */
class Link {
  readonly #worker: Worker;
  readonly #calls = new Map<number, (reply: Reply) => void>();
  #end: Reply | undefined;

  constructor(worker: Worker) {
    this.#worker = worker;
    worker.on('message', ([id, reply]: [number, Reply]) => {
      this.#calls.get(id)?.(reply);
      this.#calls.delete(id);
    });
    const ended = (cause: unknown): void => {
      const error = { message: `the store thread ended: ${describeError(cause)}` };
      this.#end ??= { outputs: [], appendedBytes: 0, isDone: true, error };
      for (const settle of this.#calls.values()) settle(this.#end);
    };
    worker.on('error', ended).once('exit', ended);
  }

  get isAlive(): boolean {
    return this.#end === undefined;
  }

  call(id: number, call: Call): Promise<Reply> {
    return new Promise((resolve) => {
      if (this.#end !== undefined) return resolve(this.#end);
      this.#calls.set(id, resolve);
      this.#worker.postMessage([id, call]);
    });
  }

  async close(): Promise<void> {
    await this.call(0, { kind: 'close' });
    await this.#worker.terminate();
  }
}

function errorOf({ message, storage }: NonNullable<Reply['error']>): Error {
  return storage === undefined ? new Error(message) : new StorageError({ ...storage, message });
}

/**
 * The thread's side: serves the calls that arrive on `port`.
 * @param wrap lets a benchmark replace the log's records.
 * @returns a function that lets go of the buffer that moves reuse.
 */
export function serveStore(
  port: MessagePort,
  wrap = (it: SourceRecords): SourceRecords => it,
): () => void {
  const jobs = new Map<number, Generator<unknown>>();
  const spare: JobInputs['spare'] = { bytes: new Uint8Array(0) };
  let opened: Promise<LogLevel> | undefined;
  const serve = async (id: number, call: Call): Promise<Reply> => {
    const reply: Reply = {
      outputs: [],
      appendedBytes: 0,
      isDone: call.kind === 'end' || call.kind === 'close',
    };
    if (call.kind === 'close') await (await opened)?.close();
    if (call.kind === 'end') jobs.get(id)?.return(undefined);
    if (call.kind === 'start') {
      const { logPath, segmentsPath, tables } = call.inputs;
      opened ??= shareLogDatabase(logPath).catch((error: unknown) => {
        opened = undefined;
        throw error;
      });
      const db = await opened;
      spare.value ??= db.getSync(logKey(ORIGIN_INDEX, 0));
      const records = sourceRecordsOf(
        new RecordReader(db, logPath, { guard: new UncheckedTables(tables) }),
      );
      jobs.set(
        id,
        startJob(
          { records: wrap(records), spare, files: new SegmentDirectory(segmentsPath) },
          call.name,
          call.options,
        ),
      );
    }
    if (!reply.isDone) advance(jobs.get(id)!, reply, call.kind === 'pull' ? call : FIRST_PULL);
    return reply;
  };
  port.on('message', ([id, call]: [number, Call]) => {
    void serve(id, call)
      .catch(failedReply)
      .then((reply) => {
        if (reply.isDone) jobs.delete(id);
        port.postMessage([id, reply]);
      });
  });
  return () => void (spare.bytes = new Uint8Array(0));
}

/** Runs steps until the reply is full or the time is over. */
function advance(job: Generator<unknown>, reply: Reply, { us, fd }: Pull): void {
  const { outputs } = reply;
  const endMs = performance.now() + us / 1000;
  while (outputs.length < PULL_OUTPUTS_MAX && reply.appendedBytes < PULL_BYTES_MAX) {
    const step = job.next();
    reply.isDone = step.done === true;
    let output: unknown = step.value;
    if (output instanceof Uint8Array && fd !== undefined && outputs.length === 0) {
      const size = tryAppend(fd, output);
      reply.appendedBytes += size;
      output = size < output.length ? output.subarray(size) : undefined;
    }
    if (output !== undefined && !reply.isDone) outputs.push(owned(output));
    if (reply.isDone || performance.now() >= endMs) return;
  }
}

/** Returns how many bytes were written. The core thread appends the rest, and handles the error if it gets one too. */
function tryAppend(fd: number, bytes: Uint8Array): number {
  try {
    return writeSync(fd, bytes);
  } catch {
    return 0;
  }
}

function failedReply(cause: unknown): Reply {
  const error =
    cause instanceof StorageError
      ? { message: cause.summary, storage: { code: cause.code, details: cause.details } }
      : { message: (cause as Error).stack ?? describeError(cause) };
  return { outputs: [], appendedBytes: 0, isDone: true, error };
}
