// Retention removes only the oldest messages of a partition. In pop mode a job that waits for long would keep all that
// were completed after it, so its message moves to the end of the partition, reserved for its group (ADR 0110).

import { cloneBytes, formatUuid } from '@queen-ts/base';
import {
  BLOCK_FLAG,
  BLOCK_FRAME,
  NO_LANE,
  PUSH_STATUS,
  jobTransactionId,
  splitContent,
  withOriginalId,
} from '@queen-ts/protocol';
import { transactionIdOf } from '../../../messaging/dead-letters/record.ts';
import { reserveNewest } from '../../../messaging/dead-letters/replay.ts';
import { pushOfEnvelopes } from '../../../messaging/envelope/push.ts';
import { seedOfGroup } from '../../../messaging/groups/create.ts';
import { settleSkipped, stopAtHeld } from '../../../messaging/groups/skipping.ts';
import { storedBlock } from '../../../messaging/pop/spans.ts';
import { derivedId } from '../../../messaging/push/derived-id.ts';
import { planUnchargedPush } from '../../../messaging/push/push.ts';
import { cutoffsOf } from '../../../messaging/retention/cutoffs.ts';
import { openBlock } from '../../../messaging/stored-blocks.ts';
import type { GroupAt } from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState } from '../../../state/queue-state.ts';
import type { State } from '../../../state/state.ts';
import { COST_BYTES_PER_WORK, STEP_WORK, chargeWork, partitionWork } from '../../../state/work.ts';
import { leavePlaces } from '../cancellation/tombstones.ts';
import { amend } from '../lifecycle/raise.ts';
import { placeAt } from '../places.ts';
import { SIDE } from '../records/keys.ts';
import { isSuspended, priorityOfJob } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { sealAgain } from '../records/secrets.ts';
import { Jobs } from '../records/state.ts';

/** Jobs that outnumber the messages which they keep move at most this often, however short the retention is. */
const RARELY_US = 86_400_000_000;

/** See `JobHooks.moveWaiting`. */
export function moveWaiting(context: PlanContext, row: number): boolean {
  const { state } = context;
  if (context.isDiskFull || state.maintenance.pushPaused) return true;
  const costEnd = state.openBlocks.costBytes + STEP_WORK * COST_BYTES_PER_WORK;
  for (const group of state.queueOf(row)!.groups) {
    const at = { group, row };
    let freedEnd = 0;
    for (let found = keeperOf(state, at); found !== undefined; found = keeperOf(state, at)) {
      const isSpent = state.openBlocks.costBytes >= costEnd || state.blocks.waits.isStalled;
      if (isSpent || !context.hasRoom()) return false;
      const [job, offset] = found;
      if (offset >= freedEnd) freedEnd = endOfFreed(state, at, offset);
      if (freedEnd === 0 || !move(context, at, job, offset)) break;
    }
  }
  return true;
}

/** The waiting job at a group's cursor and its offset, if only it keeps completed messages beyond their time. */
function keeperOf(state: State, { group, row }: GroupAt): [Job, number] | undefined {
  const { blocks, cursors, handouts, partitions, nowUs } = state;
  if (group.keepsOrder || group.heldHandouts === 0) return undefined;
  const cursorRow = cursors.find(row, group.number);
  const first = handouts.first(cursorRow);
  if (first === 0 || !handouts.isStopped(first)) return undefined;
  const offset = handouts.offset.get(first);
  const { anyUs, completedUs } = cutoffsOf(group.queue, nowUs);
  const logStart = partitions.logStart.get(row);
  if (offset < logStart || blocks.tails.oldestUs(row) >= completedUs) return undefined;
  const settledCount = handouts.settledAhead(cursorRow, offset);
  // This spares most reads of a block.
  if (settledCount === 0 && offset === logStart) return undefined;
  const { baseOffset, createdUs } = storedBlock(blocks.firstAtOrAfter(row, offset), offset);
  const keptCount = settledCount + offset - baseOffset;
  const isWorthIt = keptCount >= handouts.open(cursorRow) || createdUs + RARELY_US < nowUs;
  if (createdUs >= completedUs || keptCount === 0 || !isWorthIt) return undefined;
  // Behind a backlog, the job could not go on in time. So that waits until half of what it keeps is long overdue.
  const fresh = handouts.fresh(cursorRow, cursors.next.get(cursorRow));
  if (
    fresh < partitions.tail.get(row) &&
    blocks.createdUs(row, Math.floor((offset + fresh) / 2)) + RARELY_US >= completedUs
  )
    return undefined;
  const job = state.feature(Jobs).at(placeAt(state, row, offset));
  const isWaiting = isSuspended(job) && job!.group === group.name;
  // A job beyond the queue's limit of age stays, so that its message expires.
  return isWaiting && job!.enteredUs >= anyUs ? [job!, offset] : undefined;
}

/**
 * The end of the append that has `offset`, or 0 if more than waiting jobs keep it. A move would then free nothing, and
 * leave a message that a seek can reach.
 */
function endOfFreed(state: State, { group, row }: GroupAt, offset: number): number {
  const { blocks, cursors, handouts } = state;
  const { baseOffset, count } = storedBlock(blocks.firstAtOrAfter(row, offset), offset);
  const end = baseOffset + count;
  const hasPassed = (other: GroupState): boolean => {
    const cursorRow = cursors.find(row, other.number);
    if (cursorRow === 0) return !other.isRegistered || seedOfGroup(state, other, row) >= end;
    const next = cursors.next.get(cursorRow);
    if (next < baseOffset || handouts.fresh(cursorRow, next) < end) return false;
    let it = handouts.first(cursorRow);
    for (; it !== 0 && handouts.offset.get(it) < end; it = handouts.next(it))
      if (!handouts.isStopped(it)) return false;
    return true;
  };
  return group.queue.groups.every(hasPassed) ? end : 0;
}

/** Returns false if the copy cannot be stored now. */
function move(context: PlanContext, at: GroupAt, job: Job, offset: number): boolean {
  const { state } = context;
  const { group, row } = at;
  const jobs = state.feature(Jobs);
  if (!appendCopy(context, at, job, offset)) return false;
  const [from, to] = [offset, state.partitions.tail.get(row) - 1].map((it) =>
    placeAt(state, row, it),
  );
  // A schedule finds its job by the first place.
  if (job.alias && jobs.firstEdge(job.tenant, SIDE.FORMER, job.serial) === undefined)
    leavePlaces(context, job, [from!]);
  const places = job.places.map((it) =>
    it.partition === from!.partition && it.offset === offset ? to! : it,
  );
  amend(context, job, { kind: 'moved', places });
  settleSkipped(context, at, offset);
  reserveNewest(context, row, group.number);
  const cursorRow = state.cursors.find(row, group.number);
  if (state.handouts.fresh(cursorRow, state.cursors.next.get(cursorRow)) === to!.offset)
    stopAtHeld(context, at, to!.offset);
  return true;
}

function appendCopy(
  context: PlanContext,
  { group, row }: GroupAt,
  job: Job,
  offset: number,
): boolean {
  const { state } = context;
  const { queue } = group;
  const block = openBlock(state, storedBlock(state.blocks.firstAtOrAfter(row, offset), offset));
  const ordinal = offset - block.baseOffset;
  const messageId = block.messageId(ordinal);
  const { bytes, spans } = block.frame(ordinal);
  const start = spans[BLOCK_FRAME.PAYLOAD_START]!;
  const content = cloneBytes(bytes.subarray(start, start + spans[BLOCK_FRAME.PAYLOAD_LENGTH]!));
  const message = {
    id: formatUuid(messageId),
    transactionId: transactionIdOf(bytes, spans, messageId),
    isEncrypted: (block.flags & BLOCK_FLAG.ENCRYPTED) !== 0,
    isMinted: false,
    ...splitContent(content),
  };
  state.openBlocks.charge(content.length);
  chargeWork(state, partitionWork(queue));
  const id = derivedId(context, job.id);
  const txn = jobTransactionId(job.id, `moved-${formatUuid(id)}`);
  const partition = state.partitions.names.nameText(row);
  const place = { tenant: queue.tenant, queue: queue.name, partition };
  const payload = message.isEncrypted ? sealAgain(state, place, message, txn) : message.payload;
  if (payload === undefined) return false;
  const envelope = {
    partition,
    headers: withOriginalId(message.headers, message.transactionId),
    payload,
    priority: priorityOfJob(job),
    producerSub: block.producerSub,
    isSealed: message.isEncrypted,
  };
  const copy = pushOfEnvelopes(context, [{ queue: queue.key, txn, envelope }], id);
  const push = { ...copy, isReturn: true, lanes: Uint32Array.of(NO_LANE) };
  const { statuses } = context.within(
    { ...push, access: { tenant: queue.tenant } },
    planUnchargedPush,
  );
  return statuses[0] === PUSH_STATUS.QUEUED;
}
