// The bytes of the effect `jobChange`: a new record, the fields in which a record has changed, or its removal
// (docs/internals/format/jobs.md).

import { ByteReader, ByteWriter, assert } from '@queen-ts/base';
import { JOB_STATES } from '@queen-ts/protocol';
import { readHistory, writeHistory } from '../history/history.ts';
import { decodeJob, readData, readPlaces, sharedPlaces, writeData, writePlaces } from './record.ts';
import type { Job, JobDraft, JobPlace } from './record.ts';
import { readPhase } from './phase.ts';

/** In place of a state, it says that a whole record follows. */
const NEW = 0xff;

/** A record before and after an effect, and the deadline of its row. */
export interface JobChange {
  readonly old: Job | undefined;
  readonly job: Job | undefined;
  readonly dueUs: number | undefined;
  /** The encoded `job`, if it is at hand. A new record must have it. */
  readonly row?: Uint8Array | undefined;
}

/** Writes the fields that differ, and sets the next bit of `mask` for each. */
class FieldWriter {
  readonly out = new ByteWriter({ capacity: 1024 });
  mask = 0;
  bit = 1;

  number(old = 0, now = 0, base = 0): void {
    if (this.#takes(old !== now)) this.out.varint(now && now - base);
  }

  text(old = '', now = ''): void {
    if (this.#takes(old !== now)) this.out.string(now);
  }

  data(old: Uint8Array | undefined, now: Uint8Array | undefined): void {
    if (this.#takes(old !== now)) writeData(this.out, now);
  }

  places(old: readonly JobPlace[], now: readonly JobPlace[]): void {
    if (!this.#takes(old !== now)) return;
    const kept = sharedPlaces(old, now);
    this.out.varint(kept);
    writePlaces(this.out, now.slice(kept));
  }

  /** It comes last, so none follows for a job that has lost its history. */
  history(old: Job['history'], now: Job['history']): void {
    if (this.#takes(old !== now) && now !== undefined) writeHistory(this.out, now);
  }

  #takes(isChanged: boolean): boolean {
    if (isChanged) this.mask |= this.bit;
    this.bit <<= 1;
    return isChanged;
  }
}

/** Planning is synchronous, so all engines of a thread can share this. */
const FIELDS = new FieldWriter();

/** The result is valid until the next call. */
export function encodeChange({ old, job, dueUs, row }: JobChange): Uint8Array {
  const { out } = FIELDS;
  out.clear();
  out.varint((old ?? job)!.serial);
  if (job === undefined) return out.written();
  out.varint(dueUs ?? 0);
  out.u8(old === undefined ? NEW : JOB_STATES.indexOf(job.state));
  if (old === undefined) out.raw(row!);
  else writeFields(old, job);
  return out.written();
}

/** The order is that of {@link withFields}. */
function writeFields(old: Job, job: Job): void {
  assert(
    old.id === job.id && old.parent === job.parent && old.submittedUs === job.submittedUs,
    'a job changes a field that no effect carries',
  );
  const fields = FIELDS;
  const maskAt = fields.out.reserve(4);
  const baseUs = job.submittedUs - 1;
  fields.mask = 0;
  fields.bit = 1;
  fields.number(old.flags, job.flags);
  fields.text(old.queue, job.queue);
  fields.text(old.partition, job.partition);
  fields.text(old.key, job.key);
  fields.number(old.version, job.version);
  fields.number(old.ttlSeconds, job.ttlSeconds);
  fields.number(old.keepSeconds, job.keepSeconds);
  fields.number(old.attempts, job.attempts);
  fields.number(old.runner, job.runner);
  fields.number(old.letter, job.letter);
  fields.number(old.blockers, job.blockers);
  fields.number(old.dueUs, job.dueUs, baseUs);
  fields.number(old.enteredUs, job.enteredUs, baseUs);
  fields.number(old.startedUs, job.startedUs, baseUs);
  fields.number(old.finishedUs, job.finishedUs, baseUs);
  fields.number(old.updatedUs, job.updatedUs, baseUs);
  fields.places(old.places, job.places);
  fields.data(old.progress, job.progress);
  fields.data(old.result, job.result);
  fields.data(old.error, job.error);
  fields.data(old.extra, job.extra);
  fields.number(old.rowBytes, job.rowBytes);
  fields.number(old.acker, job.acker);
  fields.number(old.step, job.step);
  fields.text(old.group, job.group);
  fields.number(old.endByUs, job.endByUs, baseUs);
  fields.history(old.history, job.history);
  fields.out.view.setUint32(maskAt, fields.mask, true);
}

/**
 * Throws CodecError on damage. `job` is undefined also if `current` lacks the record that is changed.
 * @param current finds a record by its serial.
 */
export function decodeChange(
  bytes: Uint8Array,
  current: (serial: number) => Job | undefined,
): JobChange {
  const reader = new ByteReader(bytes, 0, bytes.length);
  const serial = reader.varint();
  if (reader.remaining === 0) return { old: current(serial), job: undefined, dueUs: undefined };
  const dueUs = reader.varint() || undefined;
  const state = reader.u8();
  if (state === NEW) {
    const row = reader.raw(reader.remaining);
    return { old: undefined, job: decodeJob(serial, row), dueUs, row };
  }
  const old = current(serial);
  return { old, job: old && withFields(old, JOB_STATES[state]!, reader), dueUs };
}

function withFields(old: Job, state: Job['state'], reader: ByteReader): Job {
  let mask = reader.u32() * 2;
  const isChanged = (): boolean => ((mask >>>= 1) & 1) !== 0;
  const number = (value: number): number => (isChanged() ? reader.varint() : value);
  const text = (value: string): string => (isChanged() ? reader.string() : value);
  const data = (value?: Uint8Array): Uint8Array | undefined =>
    isChanged() ? readData(reader) : value;
  const time = (us: number): number => {
    if (!isChanged()) return us;
    const stored = reader.varint();
    return stored && old.submittedUs - 1 + stored;
  };
  const job: JobDraft = {
    serial: old.serial,
    phase: old.phase,
    state,
    flags: number(old.flags),
    tenant: old.tenant,
    id: old.id,
    queue: text(old.queue),
    partition: text(old.partition),
    group: old.group,
    key: text(old.key ?? '') || undefined,
    version: number(old.version),
    ttlSeconds: number(old.ttlSeconds),
    keepSeconds: number(old.keepSeconds),
    attempts: number(old.attempts),
    runner: number(old.runner),
    letter: number(old.letter),
    blockers: number(old.blockers),
    submittedUs: old.submittedUs,
    dueUs: time(old.dueUs),
    enteredUs: time(old.enteredUs),
    startedUs: time(old.startedUs),
    finishedUs: time(old.finishedUs),
    updatedUs: time(old.updatedUs),
    places: isChanged()
      ? old.places.slice(0, reader.varint()).concat(readPlaces(reader))
      : old.places,
    progress: data(old.progress),
    result: data(old.result),
    error: data(old.error),
    extra: data(old.extra),
    rowBytes: number(old.rowBytes ?? 0) || undefined,
    acker: number(old.acker ?? 0) || undefined,
    submitter: old.submitter,
    step: number(old.step),
    parent: old.parent,
    parentStep: old.parentStep,
    alias: old.alias,
    endByUs: 0,
    history: old.history,
  };
  if (isChanged()) job.group = reader.string() || undefined;
  job.endByUs = time(old.endByUs);
  if (isChanged()) job.history = reader.remaining > 0 ? readHistory(reader) : undefined;
  job.phase = readPhase(state, job.flags, job.places);
  return job;
}
