// The message of a job: its push, and its side row while the job is held.

import { cloneBytes, decodeUtf8 } from '@queen-ts/base';
import {
  jobIdIn,
  jobTransactionId,
  MINTED_TXN,
  PUSH_ITEM,
  PUSH_STATUS,
  SEALING,
  shown,
  ZERO_ID,
} from '@queen-ts/protocol';
import type { JobItem, PushCommand } from '@queen-ts/protocol';
import { decodeEnvelope, encodeEnvelope } from '../../../messaging/envelope/envelope.ts';
import type { Envelope } from '../../../messaging/envelope/envelope.ts';
import { pushOfEnvelopes } from '../../../messaging/envelope/push.ts';
import type { Outgoing } from '../../../messaging/envelope/push.ts';
import { checkPush, planUnchargedPush } from '../../../messaging/push/push.ts';
import type { ItemError } from '../../../messaging/push/push-plan.ts';
import { derivedId } from '../../../messaging/push/derived-id.ts';
import { decodeOldJobMessage } from '../../../migrations/held-messages/index.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { chargeWork, partitionWork } from '../../../state/work.ts';
import type { JobEvent } from '../lifecycle/events.ts';
import { endJob, raise } from '../lifecycle/raise.ts';
import { loadData, storeData } from '../records/data.ts';
import { SIDE, sideKey } from '../records/keys.ts';
import { isAhead, placeAt, rowNamed } from '../places.ts';
import { JOB_FLAG, hasFlag } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';
import { JOB_ENDS } from '../sweep.ts';

const NO_BYTES = new Uint8Array(0);

/** The message of a submitted item. */
export function envelopeOfJob(item: JobItem, producerSub: string | null): Envelope {
  return { ...item, producerSub, isSealed: item.sealing === SEALING.SEALED };
}

/** Whether its parent has called it again after its failure. */
export function isReopenedChild(job: Job): boolean {
  return hasFlag(job, JOB_FLAG.CALLED) && hasFlag(job, JOB_FLAG.REPLAYED);
}

/** The transaction id of a job's message. */
export function transactionIdOf(job: Job): string {
  return isReopenedChild(job)
    ? recalledTransactionId(job.id, job.dueUs)
    : jobTransactionId(job.id, job.group);
}

/** A child that runs again needs another transaction id, because its partition remembers the last. */
export function recalledTransactionId(id: string, dueUs: number): string {
  return jobTransactionId(id, String(dueUs));
}

/** A job's message on its way. */
export function outgoingJob(job: Job, envelope: Envelope): Outgoing {
  return { queue: job.queue, txn: transactionIdOf(job), envelope };
}

/** The refusal of an id whose record is gone. It may be a late repeat of a submit, so its job must not run again. */
export function idRemembered(id: string): ItemError {
  const message = `the id ${shown(id)} was used within the queue's deduplication window, and its record is gone: choose another`;
  return { code: 'bad_request', message };
}

/** Refuses an item whose message would be a duplicate. */
export function refuseRememberedId(
  context: PlanContext,
  item: JobItem,
  id: string,
): ItemError | undefined {
  const empty = envelopeOfJob({ ...item, headers: NO_BYTES, payload: NO_BYTES }, null);
  const outgoing = { queue: item.queue, txn: jobTransactionId(id, item.group), envelope: empty };
  const push = pushOfEnvelopes(context, [outgoing], ZERO_ID);
  return checkPush(context, push)?.reason === 'duplicate' ? idRemembered(id) : undefined;
}

/** The ids of the jobs whose transaction ids a client's push has. */
export function jobIdsOfPush(push: PushCommand | undefined): Set<string> {
  const ids = new Set<string>();
  for (let at = 0; push !== undefined && at < push.itemColumns.length; at += PUSH_ITEM.WIDTH) {
    const { text, itemColumns } = push;
    const [start, length] = [
      itemColumns[at + PUSH_ITEM.TXN_START]!,
      itemColumns[at + PUSH_ITEM.TXN_LENGTH]!,
    ];
    const id =
      length === MINTED_TXN ? undefined : jobIdIn(decodeUtf8(text, start, start + length) ?? '');
    if (id !== undefined) ids.add(id);
  }
  return ids;
}

/** The events of a job whose message has just got an offset. */
export function eventsOfEntry(
  { state, scope }: PlanContext,
  job: Job,
  offset: number,
): [JobEvent, ...JobEvent[]] {
  const queue = scope.queueNamed(job.queue)!;
  const row = rowNamed(state, queue, job.partition);
  const entered = { kind: 'entered', place: placeAt(state, row, offset) } as const;
  const group = job.group === undefined ? undefined : queue.groupByName(job.group);
  if (group === undefined || group.fromUs <= state.nowUs || isAhead(state, { group, row }, offset))
    return [entered];
  const [end, cause] = JOB_ENDS.subscription;
  return [entered, { kind: 'ended', state: end, cause }];
}

/** Keeps a job's message in its side row. */
export function holdMessage(context: PlanContext, job: Job, envelope: Envelope): void {
  const key = sideKey(job.tenant, SIDE.MESSAGE, job.serial);
  setSide(context, key, storeData(context, job.serial, encodeEnvelope(envelope)));
}

/** A copy of the message of a held job. */
export function heldMessage(state: State, job: Job): Envelope {
  const row = state.feature(Jobs).side.get(sideKey(job.tenant, SIDE.MESSAGE, job.serial))!;
  const bytes = cloneBytes(loadData(state, row.value));
  const ofJob = { partition: job.partition, isSealed: hasFlag(job, JOB_FLAG.SEALED) };
  return decodeOldJobMessage(bytes, ofJob) ?? decodeEnvelope(bytes);
}

/** Appends the message of a held job. Returns false if there is no room for it now. */
export function releaseJob(context: PlanContext, job: Job): boolean {
  const { state } = context;
  const envelope = heldMessage(state, job);
  state.openBlocks.charge(envelope.headers.length + envelope.payload.length);
  return context.within({ access: { tenant: job.tenant } }, () => {
    const queue = context.scope.queueNamed(job.queue);
    if (queue?.number !== job.places[0]!.queue) {
      endJob(context, job, ...JOB_ENDS.queueDeleted);
      return true;
    }
    chargeWork(state, partitionWork(queue));
    const push = pushOfEnvelopes(context, [outgoingJob(job, envelope)], derivedId(context, job.id));
    const { statuses, offsets, errors } = planUnchargedPush(context, push);
    if (errors !== undefined) return false;
    if (statuses[0] === PUSH_STATUS.QUEUED)
      raise(context, job, ...eventsOfEntry(context, job, offsets[0]!));
    else endJob(context, job, 'removed', 'its partition has had a message with its id');
    return true;
  });
}
