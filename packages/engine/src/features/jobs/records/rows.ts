// The jobs in memory, each a row of typed columns. A row points to the bytes of its record as it was last written. The
// start and the completion of a plain job change only columns, which then override those bytes. A step also replaces
// their end, which is the history.

import { ByteReader, ByteWriter, cloneBytes } from '@queen-ts/base';
import { JOB_STATES } from '@queen-ts/protocol';
import type { JobState } from '@queen-ts/protocol';
import { ByteArena } from '../../../tables/byte-arena.ts';
import { hashPair } from '../../../tables/hash.ts';
import { PackedRows } from '../../../tables/packed-rows.ts';
import { RowAllocator } from '../../../tables/row-allocator.ts';
import { RowDeadlines } from '../../../tables/row-deadlines.ts';
import { RowTable, homeOf } from '../../../tables/row-table.ts';
import type { History } from '../history/history.ts';
import { writeHistory } from '../history/history.ts';
import { TEXT, encodeJob, hasText, isPlain, readJob, tenantText } from './record.ts';
import type { Job, JobDraft } from './record.ts';
import { PHASES, flagsWithPhase } from './phase.ts';
import type { Phase } from './phase.ts';

/** The arena reuses no larger record. Such a record has a buffer of its own. */
const ARENA_BYTES_MAX = 1000;
const OUTSIDE_ARENA = 0xffff_ffff;

/** The column `head` has the position of the state, these bits, and above them the position of the phase. */
const HEAD = { STATE: 0xf, PLAIN: 16, HAS_GROUP: 32, CHANGED: 64 } as const;

const PHASE_SHIFT = 8;

const [RUNNING, COMPLETED] = [headOf('running', 'running'), headOf('finished', 'completed')];

/** How many decoded records are kept. A power of two. */
const DECODED_MAX = 1024;

/** Applying is synchronous, so all engines of a thread can share this. */
const SPLICED = new ByteWriter({ capacity: 1024 });

/** The bytes of a record, with the deadline of its row. */
export interface StoredJob {
  readonly serial: number;
  readonly record: Uint8Array;
  readonly deadlineUs: number;
}

/** What the completion of a plain job changes. `acker` counts only without a result. */
export interface Completion {
  readonly acker: number;
  readonly result: Uint8Array | undefined;
}

/** The rows, or a snapshot of them. */
class Columns {
  readonly rows = new PackedRows();
  /** 0 in a free row. */
  readonly serial = this.rows.f64();
  /** 0 for none. */
  readonly deadlineUs = this.rows.f64();
  readonly startedUs = this.rows.f64();
  readonly updatedUs = this.rows.f64();
  readonly head = this.rows.u32();
  readonly flags = this.rows.u32();
  readonly attempts = this.rows.u32();
  readonly keepSeconds = this.rows.u32();
  readonly idHash = this.rows.u32();
  /** Refs in the arena. */
  readonly record = this.rows.u32();
  readonly result = this.rows.u32();
  readonly runner = this.rows.u48();
  readonly acker = this.rows.u48();
  arena = new ByteArena();
  large = new Map<number, Uint8Array>();

  /** A view. */
  bytesOf(row: number): Uint8Array {
    const ref = this.record.get(row);
    return ref === OUTSIDE_ARENA ? this.large.get(row)! : this.#view(ref);
  }

  /** It spares the view that {@link bytesOf} makes. */
  readerOf(row: number): ByteReader {
    const ref = this.record.get(row);
    if (ref === OUTSIDE_ARENA) return new ByteReader(this.large.get(row)!);
    const start = this.arena.startOf(ref);
    return new ByteReader(this.arena.chunkOf(ref), start, start + this.arena.lengthOf(ref));
  }

  decode(row: number): Job {
    const job: JobDraft = readJob(this.serial.get(row), this.readerOf(row));
    const head = this.head.get(row);
    if ((head & HEAD.CHANGED) === 0) return job;
    const result = this.result.get(row);
    job.phase = PHASES[head >>> PHASE_SHIFT]!;
    job.state = JOB_STATES[head & HEAD.STATE]!;
    job.flags = this.flags.get(row);
    job.attempts = this.attempts.get(row);
    job.runner = this.runner.get(row);
    job.acker = this.acker.get(row) || undefined;
    job.startedUs = this.startedUs.get(row);
    job.updatedUs = this.updatedUs.get(row);
    job.finishedUs = job.state === 'completed' ? job.updatedUs : 0;
    job.result = result === 0 ? undefined : cloneBytes(this.#view(result));
    return job;
  }

  /** The result is valid until the next call. */
  stored(row: number): StoredJob {
    const isChanged = (this.head.get(row) & HEAD.CHANGED) !== 0;
    return {
      serial: this.serial.get(row),
      record: isChanged ? encodeJob(this.decode(row)) : this.bytesOf(row),
      deadlineUs: this.deadlineUs.get(row) || Infinity,
    };
  }

  *liveRows(): Generator<number> {
    for (let row = 1; row < this.rows.rowCount; row += 1) if (this.serial.get(row) !== 0) yield row;
  }

  #view(ref: number): Uint8Array {
    const start = this.arena.startOf(ref);
    return this.arena.chunkOf(ref).subarray(start, start + this.arena.lengthOf(ref));
  }
}

/** The rows at one moment. */
export interface FrozenJobs extends Pick<Columns, 'stored' | 'liveRows' | 'serial'> {
  release(): void;
}

/** Row 0 stands for none. */
export class JobRows {
  /** The size of all records as they were last written. */
  recordBytes = 0;
  readonly #columns = new Columns();
  readonly #allocator = new RowAllocator();
  readonly #bySerial = new RowTable();
  readonly #byId = new RowTable();
  readonly #deadlines = new RowDeadlines(this.#columns.deadlineUs);
  /** By the low bits of the row. One command often reads a job several times. */
  readonly #decoded = Array.from({ length: DECODED_MAX }, (): Job | undefined => undefined);

  get count(): number {
    return this.#allocator.liveCount;
  }

  /** The rows that have memory, free ones included. */
  get allocatedCount(): number {
    return this.#allocator.highWater;
  }

  /** The earliest deadline, or Infinity. */
  get nextDeadlineUs(): number {
    return this.#deadlines.get(this.#deadlines.first());
  }

  /** The job with that deadline. */
  get nextDue(): Job {
    return this.get(this.#deadlines.first());
  }

  rowOf(serial: number): number {
    const hash = hashOfSerial(serial);
    const { slots, slotCount } = this.#bySerial.segmentOf(hash);
    for (let slot = homeOf(hash, slotCount); ; slot = slot + 1 === slotCount ? 0 : slot + 1) {
      const row = slots[slot * 2 + 1]!;
      if (row === 0 || (slots[slot * 2] === hash && this.serialOf(row) === serial)) return row;
    }
  }

  rowOfId(hash: number, tenant: string, id: string): number {
    const { slots, slotCount } = this.#byId.segmentOf(hash);
    for (let slot = homeOf(hash, slotCount); ; slot = slot + 1 === slotCount ? 0 : slot + 1) {
      const row = slots[slot * 2 + 1]!;
      if (row === 0) return 0;
      if (slots[slot * 2] !== hash) continue;
      if (this.#hasText(row, TEXT.ID, id) && this.#hasText(row, TEXT.TENANT, tenantText(tenant)))
        return row;
    }
  }

  get(row: number): Job {
    const known = this.#decoded[row & (DECODED_MAX - 1)];
    if (known?.serial === this.serialOf(row)) return known;
    return (this.#decoded[row & (DECODED_MAX - 1)] = this.#columns.decode(row));
  }

  /** All jobs, in no order. They may change between two. */
  *jobs(): Generator<Job> {
    for (const row of this.#columns.liveRows()) yield this.#columns.decode(row);
  }

  serialOf(row: number): number {
    return this.#columns.serial.get(row);
  }

  stateOf(row: number): JobState {
    return JOB_STATES[this.#columns.head.get(row) & HEAD.STATE]!;
  }

  phaseOf(row: number): Phase {
    return PHASES[this.#columns.head.get(row) >>> PHASE_SHIFT]!;
  }

  flagsOf(row: number): number {
    return this.#columns.flags.get(row);
  }

  idHashOf(row: number): number {
    return this.#columns.idHash.get(row);
  }

  updatedUsOf(row: number): number {
    return this.#columns.updatedUs.get(row);
  }

  deadlineOf(row: number): number {
    return this.#deadlines.get(row);
  }

  sizeOf(row: number): number {
    const { record, arena, large } = this.#columns;
    const ref = record.get(row);
    return ref === OUTSIDE_ARENA ? large.get(row)!.length : arena.lengthOf(ref);
  }

  namesGroup(row: number): boolean {
    return (this.#columns.head.get(row) & HEAD.HAS_GROUP) !== 0;
  }

  /** Whether a row is a plain job that this group may run. */
  isPlainFor(row: number, group: string): boolean {
    if ((this.#columns.head.get(row) & HEAD.PLAIN) === 0) return false;
    return !this.namesGroup(row) || this.#hasText(row, TEXT.GROUP, group);
  }

  /** Adds a row, which {@link write} must fill next. */
  add(serial: number, idHash: number): number {
    const columns = this.#columns;
    const row = this.#allocator.allocate();
    columns.rows.ensure(row + 1);
    columns.serial.set(row, serial);
    columns.idHash.set(row, idHash);
    this.#bySerial.insert(hashOfSerial(serial), row);
    this.#byId.insert(idHash, row);
    return row;
  }

  /** @param record the encoded `job`. It is copied. */
  write(row: number, job: Job, record: Uint8Array, deadlineUs: number): void {
    const columns = this.#columns;
    const { rows } = columns;
    this.#setRecord(row, record);
    const chunk = rows.chunkToWrite(row);
    const start = rows.startOf(row);
    const head =
      headOf(job.phase, job.state) |
      (isPlain(job) ? HEAD.PLAIN : 0) |
      (job.group === undefined ? 0 : HEAD.HAS_GROUP);
    columns.head.put(chunk, start, head);
    columns.flags.put(chunk, start, job.flags);
    columns.attempts.put(chunk, start, job.attempts);
    columns.keepSeconds.put(chunk, start, job.keepSeconds);
    columns.runner.put(chunk, start, job.runner);
    columns.acker.put(chunk, start, job.acker ?? 0);
    columns.startedUs.put(chunk, start, job.startedUs);
    columns.updatedUs.put(chunk, start, job.updatedUs);
    this.#deadlines.set(row, deadlineUs);
    if ((head & HEAD.PLAIN) === 0) this.#decoded[row & (DECODED_MAX - 1)] = job;
  }

  delete(row: number): void {
    this.#release(row);
    this.#deadlines.set(row, Infinity);
    this.#bySerial.remove(hashOfSerial(this.serialOf(row)), row);
    this.#byId.remove(this.idHashOf(row), row);
    this.#columns.serial.set(row, 0);
    this.#allocator.free(row);
  }

  /** Delivers a plain job to the group with the number `runner`. */
  start(row: number, runner: number, nowUs: number): void {
    const columns = this.#columns;
    this.#change(row, RUNNING | HEAD.PLAIN, nowUs);
    columns.attempts.set(row, columns.attempts.get(row) + 1);
    columns.runner.set(row, runner);
    columns.startedUs.set(row, nowUs);
  }

  /** Completes a plain job. */
  complete(row: number, { acker, result }: Completion, nowUs: number): void {
    const columns = this.#columns;
    this.#change(row, COMPLETED, nowUs);
    if (result !== undefined) columns.result.set(row, columns.arena.add(result, 0, result.length));
    else {
      const flags = columns.flags.get(row);
      columns.flags.set(
        row,
        flagsWithPhase({ flags, phase: 'finished', state: 'completed', result }),
      );
      columns.acker.set(row, acker);
    }
    this.#deadlines.set(row, nowUs + columns.keepSeconds.get(row) * 1_000_000);
  }

  /** Replaces the history of a running job that has one. */
  replaceHistory(row: number, history: History, nowUs: number): void {
    const job: JobDraft = { ...this.get(row) };
    const record = this.#columns.bytesOf(row);
    SPLICED.clear();
    writeHistory(SPLICED, job.history!);
    const kept = record.length - SPLICED.length;
    SPLICED.clear();
    SPLICED.raw(record.subarray(0, kept));
    writeHistory(SPLICED, history);
    this.#setRecord(row, SPLICED.written());
    this.#change(row, RUNNING, nowUs);
    job.history = history;
    job.updatedUs = nowUs;
    this.#decoded[row & (DECODED_MAX - 1)] = job;
  }

  /** A copy without the free rows, whose memory these rows never return. */
  compacted(): JobRows {
    const copy = new JobRows();
    for (const row of this.#columns.liveRows()) {
      const { serial, record, deadlineUs } = this.#columns.stored(row);
      copy.write(copy.add(serial, this.idHashOf(row)), this.get(row), record, deadlineUs);
    }
    return copy;
  }

  /** Takes a copy-on-write snapshot. One at a time. */
  freeze(): FrozenJobs {
    const { rows, arena, large } = this.#columns;
    const frozen = Object.assign(new Columns(), { arena, large: new Map(large) });
    Object.assign(frozen.rows, rows.freeze());
    arena.freeze();
    const release = (): void => {
      rows.thaw();
      arena.thaw();
    };
    return Object.assign(frozen, { release });
  }

  #hasText(row: number, position: number, text: string): boolean {
    return hasText(this.#columns.readerOf(row), position, text);
  }

  #change(row: number, head: number, nowUs: number): void {
    const columns = this.#columns;
    columns.head.set(row, head | HEAD.CHANGED | (columns.head.get(row) & HEAD.HAS_GROUP));
    columns.updatedUs.set(row, nowUs);
    this.#decoded[row & (DECODED_MAX - 1)] = undefined;
  }

  #setRecord(row: number, bytes: Uint8Array): void {
    const { arena, large, record } = this.#columns;
    const isLarge = bytes.length > ARENA_BYTES_MAX;
    this.#release(row);
    if (isLarge) large.set(row, new Uint8Array(bytes));
    record.set(row, isLarge ? OUTSIDE_ARENA : arena.add(bytes, 0, bytes.length));
    this.recordBytes += bytes.length;
  }

  /** Frees the bytes of a row, if it has any. */
  #release(row: number): void {
    const { arena, large, record, result } = this.#columns;
    const ref = record.get(row);
    if (ref === 0) return;
    this.recordBytes -= this.sizeOf(row);
    if (ref === OUTSIDE_ARENA) large.delete(row);
    else arena.free(ref);
    if (result.get(row) !== 0) arena.free(result.get(row));
    record.set(row, 0);
    result.set(row, 0);
    this.#decoded[row & (DECODED_MAX - 1)] = undefined;
  }
}

function headOf(phase: Phase, state: JobState): number {
  return (PHASES.indexOf(phase) << PHASE_SHIFT) | JOB_STATES.indexOf(state);
}

function hashOfSerial(serial: number): number {
  return hashPair(0, serial >>> 0, (serial / 2 ** 32) >>> 0);
}
