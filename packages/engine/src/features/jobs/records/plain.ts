// Starts and completes plain jobs (`isPlain`) without decoding them. The effect names a message, and implies the change
// of its job's row. A function that returns false has changed nothing, and the caller writes the record.

import { ByteReader, ByteWriter, assert, encodeUtf8 } from '@queen-ts/base';
import type { JobReport } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState } from '../../../state/queue-state.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import { Quotas } from '../../quotas/state.ts';
import { storeData } from './data.ts';
import type { Placed } from './place-index.ts';
import { JOB_FLAG, readData, writeData } from './record.ts';
import type { Completion } from './rows.ts';
import { SHORT_RESULT_BYTES } from './size.ts';
import { Jobs } from './state.ts';
import type { Acked } from './write.ts';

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
  if (group.queue.base.isReader || !isPlainAt(context.state, group, place)) return false;
  emitRun(context, group, place, undefined);
  return true;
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
  if (!isLast || group.queue.options.encryptionEnabled || !isPlainAt(state, group, place))
    return false;
  const bytes = typeof json === 'string' ? encodeUtf8(json) : json;
  if ((bytes?.length ?? 0) > SHORT_RESULT_BYTES && hasQuota(state, group.queue.tenant))
    return false;
  emitRun(context, group, place, {
    flags: bytes ? 0 : JOB_FLAG.BARE,
    acker: bytes ? 0 : (acked?.acker ?? 0),
    result: bytes && storeData(context, place.serial, bytes),
  });
  return true;
}

function isPlainAt(state: State, { name }: GroupState, { serial }: Placed): boolean {
  const { rows } = state.feature(Jobs);
  return serial !== 0 && rows.isPlainFor(rows.rowOf(serial), name);
}

function hasQuota(state: State, tenant: string): boolean {
  const { byTenant, ofFeature } = state.feature(Quotas);
  return byTenant.has(tenant) || ofFeature.kv.has(tenant);
}

function emitRun(
  context: PlanContext,
  { number }: GroupState,
  { partition, offset }: Placed,
  completion: Completion | undefined,
): void {
  const out = WRITER;
  out.clear();
  out.varint(number);
  out.varint(partition);
  out.varint(offset);
  if (completion !== undefined) writeData(out, completion.result);
  if (completion?.flags) out.varint(completion.acker);
  chargeWork(context.state, WORK.MESSAGE);
  context.emit({ kind: 'jobRun', bytes: out.written() });
}

/** Throws CodecError on damage. */
export function decodeRun(bytes: Uint8Array): JobRun {
  const reader = new ByteReader(bytes);
  const [group, partition, offset] = [reader.varint(), reader.varint(), reader.varint()];
  if (reader.remaining === 0) return { group, partition, offset, completion: undefined };
  const result = readData(reader);
  const completion = {
    flags: result ? 0 : JOB_FLAG.BARE,
    acker: result ? 0 : reader.varint(),
    result,
  };
  return { group, partition, offset, completion };
}

export function applyRun(state: State, bytes: Uint8Array): void {
  const { group: number, partition, offset, completion } = decodeRun(bytes);
  const jobs = state.feature(Jobs);
  const group = state.groups.get(number)!;
  const place = { queue: group.queue.number, partition, offset };
  const row = jobs.rows.rowOf(jobs.places.serialAt(place));
  assert(row !== 0, 'a job to start or complete does not exist');
  if (completion === undefined) jobs.startPlain(row, group);
  else jobs.completePlain(row, group, place, completion);
}
