// Starts and completes plain jobs (`isPlain`) without decoding them. The effect names a message, and implies the change
// of its job's row. A function that returns false has changed nothing, and the caller writes the record.

import { ByteReader, ByteWriter, assert, encodeUtf8 } from '@queen-ts/base';
import type { JobReport } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState } from '../../../state/queue-state.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import { Quotas } from '../../quotas/state.ts';
import type { Acked } from '../lifecycle/reports.ts';
import { storeData } from '../records/data.ts';
import type { Placed } from '../records/place-index.ts';
import { readData, writeData } from '../records/record.ts';
import type { Completion } from '../records/rows.ts';
import { SHORT_RESULT_BYTES } from '../records/size.ts';
import { Jobs } from '../records/state.ts';
import type { PlainRun } from '../records/state.ts';

/** Planning is synchronous, so all engines of a thread can share this. */
const WRITER = new ByteWriter({ capacity: 256 });

/** The effect `jobRun`. Without a completion, the job starts. */
export interface JobRun {
  readonly group: number;
  readonly partition: number;
  readonly offset: number;
  readonly completion: Completion | undefined;
}

export function startPlainJob(context: PlanContext, group: GroupState, place: Placed): boolean {
  const row = group.queue.base.isReader ? 0 : plainRowAt(context.state, group, place);
  if (row !== 0) emitRun(context, { row, group, place, completion: undefined });
  return row !== 0;
}

/** Does what `completeJob` does, if the worker's report is its last and needs no check. */
export function completePlainJob(
  context: PlanContext,
  group: GroupState,
  place: Placed,
  report?: JobReport | null,
  acked?: Acked,
): boolean {
  const { state } = context;
  const json = report?.result;
  const isLast = report
    ? report.progress === undefined && (json !== undefined || report.resultFollows !== true)
    : acked?.resultDueUs === undefined;
  const row =
    isLast && !group.queue.options.encryptionEnabled ? plainRowAt(state, group, place) : 0;
  if (row === 0 || (json === undefined && acked?.isFinal)) return false;
  const bytes = typeof json === 'string' ? encodeUtf8(json) : json;
  if ((bytes?.length ?? 0) > SHORT_RESULT_BYTES && hasQuota(state, group.queue.tenant))
    return false;
  const completion = {
    isBare: !bytes,
    acker: bytes ? 0 : (acked?.acker ?? 0),
    result: bytes && storeData(context, place.serial, bytes),
  };
  emitRun(context, { row, group, place, completion });
  return true;
}

/** The row of the job at a place, if it is plain and the group may run it. Otherwise 0. */
function plainRowAt(state: State, { name }: GroupState, { serial }: Placed): number {
  const { rows } = state.feature(Jobs);
  const row = serial && rows.rowOf(serial);
  return row !== 0 && rows.isPlainFor(row, name) ? row : 0;
}

function hasQuota(state: State, tenant: string): boolean {
  const { byTenant, ofFeature } = state.feature(Quotas);
  return byTenant.has(tenant) || ofFeature.kv.has(tenant);
}

function emitRun(context: PlanContext, run: PlainRun): void {
  const { group, place, completion } = run;
  const out = WRITER;
  out.clear();
  out.varint(group.number);
  out.varint(place.partition);
  out.varint(place.offset);
  if (completion !== undefined) writeData(out, completion.result);
  if (completion && !completion.result) out.varint(completion.acker);
  chargeWork(context.state, WORK.MESSAGE);
  context.state.feature(Jobs).plannedRun = run;
  context.emit({ kind: 'jobRun', bytes: out.written() });
}

/** Throws CodecError on damage. */
export function decodeRun(bytes: Uint8Array): JobRun {
  const reader = new ByteReader(bytes);
  const [group, partition, offset] = [reader.varint(), reader.varint(), reader.varint()];
  if (reader.remaining === 0) return { group, partition, offset, completion: undefined };
  const result = readData(reader);
  const completion = {
    isBare: !result,
    acker: result ? 0 : reader.varint(),
    result,
  };
  return { group, partition, offset, completion };
}

export function applyRun(state: State, bytes: Uint8Array): void {
  const jobs = state.feature(Jobs);
  jobs.applyRun(jobs.plannedRun ?? runOf(state, decodeRun(bytes)));
}

function runOf(state: State, { group: number, partition, offset, completion }: JobRun): PlainRun {
  const { rows, places } = state.feature(Jobs);
  const group = state.groups.get(number)!;
  const place = { queue: group.queue.number, partition, offset };
  const row = rows.rowOf(places.serialAt(place));
  assert(row !== 0, 'a job to start or complete does not exist');
  return { row, group, place, completion };
}
