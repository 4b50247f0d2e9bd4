// The bytes of the effect `jobRanges`: plain jobs that are submitted, started or completed, and steps
// (docs/internals/format/jobs.md).

import { ByteReader, CodecError } from '@queen-ts/base';
import type { ByteWriter } from '@queen-ts/base';
import type { History } from '../history/history.ts';
import type { Job, JobDraft } from '../records/record.ts';
import { decodeJob, encodeJob, readData, writeData } from '../records/record.ts';
import type { Completion } from '../records/rows.ts';

const KIND = { SUBMITTED: 0, STARTED: 1, COMPLETED: 2, STEPPED: 3 } as const;
const COUNT_MAX = 0xffff;

/** A new plain job, and the deadline of its row. */
export interface SubmittedJob {
  readonly job: Job;
  readonly deadlineUs: number;
}

/** The start of the plain job at a place by the group of this number, or its completion. */
export interface JobRun {
  readonly group: number;
  readonly partition: number;
  readonly offset: number;
  readonly completion: Completion | undefined;
}

/** More entries for the tail of a job's history, and the history's counts with them. */
export interface JobSteps extends Pick<History, 'length' | 'steps' | 'written'> {
  readonly serial: number;
  readonly entries: Uint8Array;
}

type Item = SubmittedJob | JobRun | JobSteps;

/** Adds jobs to an effect. Each joins the last range if it can. */
class RangeWriter {
  /** The last job, and where the count of its range is. */
  #last: Item | undefined;
  #countAt = 0;

  submitted(out: ByteWriter, next: SubmittedJob): void {
    const last = this.#continued(out);
    const { job, deadlineUs } = (this.#last = next);
    if (last === undefined || !('job' in last) || !isAlike(last, next)) {
      this.#begin(out, KIND.SUBMITTED);
      out.varint(job.serial);
      out.varint(deadlineUs);
      return writeData(out, encodeJob(job));
    }
    this.#count(out);
    const [before, { partition, offset }] = [last.job.places[0]!, job.places[0]!];
    const isNext = partition === before.partition && offset === before.offset + 1;
    out.string(job.id);
    out.varint(isNext ? 0 : partition);
    if (isNext) return;
    out.varint(offset);
    out.string(job.partition);
  }

  ran(out: ByteWriter, run: JobRun): void {
    const last = this.#continued(out);
    const { group, partition, offset, completion } = (this.#last = run);
    if (last !== undefined && 'group' in last && follows(last, run)) this.#count(out);
    else {
      this.#begin(out, completion ? KIND.COMPLETED : KIND.STARTED);
      for (const it of [group, partition, offset]) out.varint(it);
      if (completion) out.varint(completion.acker);
    }
    if (completion) writeData(out, completion.result);
  }

  stepped(out: ByteWriter, next: JobSteps): void {
    const last = this.#continued(out);
    const { serial, length, steps, written, entries } = (this.#last = next);
    if (last !== undefined && 'entries' in last) this.#count(out);
    else this.#begin(out, KIND.STEPPED);
    for (const it of [serial, length, steps, written, entries.length]) out.varint(it);
    out.raw(entries);
  }

  #continued(out: ByteWriter): Item | undefined {
    return out.length > 0 && out.view.getUint16(this.#countAt, true) < COUNT_MAX
      ? this.#last
      : undefined;
  }

  #begin(out: ByteWriter, kind: number): void {
    out.u8(kind);
    this.#countAt = out.length;
    out.u16(1);
  }

  #count({ view }: ByteWriter): void {
    view.setUint16(this.#countAt, view.getUint16(this.#countAt, true) + 1, true);
  }
}

/** Planning is synchronous, so all engines of a thread can share this. */
export const RANGES: RangeWriter = new RangeWriter();

/** Whether two plain jobs of one submit differ only in their ids and places. */
function isAlike(
  { job: a, deadlineUs }: SubmittedJob,
  { job: b, deadlineUs: nextUs }: SubmittedJob,
): boolean {
  return (
    b.serial === a.serial + 1 &&
    nextUs === deadlineUs &&
    b.queue === a.queue &&
    b.group === a.group &&
    b.flags === a.flags &&
    b.ttlSeconds === a.ttlSeconds &&
    b.keepSeconds === a.keepSeconds &&
    (b.alias ?? a.alias) === undefined
  );
}

function follows(a: JobRun, b: JobRun): boolean {
  return (
    b.offset === a.offset + 1 &&
    b.partition === a.partition &&
    b.group === a.group &&
    b.completion?.acker === a.completion?.acker
  );
}

/** Visits the jobs of an effect in order. Throws CodecError on damage. */
export function readRanges(bytes: Uint8Array, visit: (it: Item) => void): void {
  for (const reader = new ByteReader(bytes); reader.remaining > 0;) {
    const [kind, count] = [reader.u8(), reader.u16()];
    if (kind > KIND.STEPPED) throw new CodecError(`a range of jobs has the kind ${kind}`);
    if (kind === KIND.SUBMITTED) readSubmitted(reader, count, visit);
    else if (kind === KIND.STEPPED) for (let i = 0; i < count; i += 1) visit(readSteps(reader));
    else readRuns(reader, count, kind === KIND.COMPLETED, visit);
  }
}

function readSubmitted(reader: ByteReader, count: number, visit: (it: SubmittedJob) => void): void {
  const [serial, deadlineUs] = [reader.varint(), reader.varint()];
  let job = decodeJob(serial, reader.raw(reader.varint()));
  visit({ job, deadlineUs });
  for (let i = 1; i < count; i += 1) {
    const { queue, partition, offset } = job.places[0]!;
    const next: JobDraft = { ...job };
    next.serial += 1;
    next.id = reader.string();
    const other = reader.varint();
    next.places = [
      { queue, partition: other || partition, offset: other ? reader.varint() : offset + 1 },
    ];
    if (other) next.partition = reader.string();
    visit({ job: (job = next), deadlineUs });
  }
}

function readRuns(
  reader: ByteReader,
  count: number,
  isCompleted: boolean,
  visit: (it: JobRun) => void,
): void {
  const [group, partition, from] = [reader.varint(), reader.varint(), reader.varint()];
  const acker = isCompleted ? reader.varint() : 0;
  for (let offset = from; offset < from + count; offset += 1) {
    const completion = isCompleted ? { acker, result: readData(reader) } : undefined;
    visit({ group, partition, offset, completion });
  }
}

function readSteps(reader: ByteReader): JobSteps {
  const [serial, length, steps, written] = [
    reader.varint(),
    reader.varint(),
    reader.varint(),
    reader.varint(),
  ];
  return { serial, length, steps, written, entries: reader.raw(reader.varint()) };
}
