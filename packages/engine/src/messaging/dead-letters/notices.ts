// `deadLetterNoticeQueue`: the entry that files a dead letter also appends a message about it to another queue.

import { encodeUtf8, formatUuid } from '@queen-ts/base';
import { originalIdOf } from '@queen-ts/protocol';
import type { Refused } from '@queen-ts/protocol';
import { PARTITIONS_FULL } from '../../state/numbers.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { planUnchargedPush } from '../push/push.ts';
import { pushOfEnvelopes } from '../envelope/push.ts';
import { derivedId } from '../push/derived-id.ts';
import { ensureQueue, refuseAnotherQueue } from '../queues/create.ts';
import { NOTICE_ERROR_LENGTH_MAX } from './file.ts';
import { deadLetterId } from './id.ts';
import { readDeadLetter } from './record.ts';
import { withoutAttachment } from '../ack/error-text.ts';

/** The most queues that notices may pass through when they become dead letters themselves. */
const CHAIN_LENGTH_MAX = 16;

/** Checks that the notices of `queue` may go to `target`. In a cycle, one failure could cause notices forever. */
export function refuseNoticeQueue(
  context: PlanContext,
  queue: string,
  target: string,
): Refused | undefined {
  const queues = context.state.tenants.queuesOf(context.scope.tenant);
  // Notices pass the partition limit, so each new target would add to the excess.
  const isBeyondLimit = context.state.partitions.count > (context.limits.partitionsMax ?? Infinity);
  if (isBeyondLimit && queues.get(queue)?.options.deadLetterNoticeQueue !== target)
    return PARTITIONS_FULL;
  let next: string | undefined = target;
  for (let left = CHAIN_LENGTH_MAX; left > 0 && next !== queue; left -= 1) {
    next = queues.get(next)?.options.deadLetterNoticeQueue;
    if (next === undefined) return refuseAnotherQueue(context, target);
  }
  const where =
    next === queue ? `back to "${queue}"` : `through more than ${CHAIN_LENGTH_MAX} queues`;
  const message = `deadLetterNoticeQueue "${target}" would lead notices ${where}: name another queue`;
  return { kind: 'refused', code: 'bad_request', message };
}

/**
 * Appends the notices that are due. It runs after a command or sweep, so that no planner sees a queue change halfway.
 * A dead letter cannot be taken back, so no quota, partition limit or maintenance refuses its notice.
 */
export function appendNotices(context: PlanContext): void {
  const { state, noticesDue } = context;
  if (noticesDue.length === 0) return;
  for (const number of noticesDue.splice(0)) {
    const row = state.deadLetters.numbers.get(number);
    const { tenant, options } = state.queueOf(state.deadLetters.partitionRow.get(row))!;
    context.within({ access: { tenant } }, () =>
      append(context, options.deadLetterNoticeQueue!, noticeOf(state, row)),
    );
  }
}

/** The members of a notice's payload. */
export const NOTICE_FIELDS = [
  'deadLetterId',
  'queue',
  'partition',
  'consumerGroup',
  'transactionId',
  'originalTransactionId',
  'messageId',
  'offset',
  'retryCount',
  'errorMessage',
] as const;

interface Notice extends Readonly<Record<(typeof NOTICE_FIELDS)[number], unknown>> {
  readonly deadLetterId: string;
  readonly partition: string;
}

function append(context: PlanContext, queue: string, notice: Notice): void {
  if (!context.spent.queue) ensureQueue(context, queue);
  const txn = `dead-letter:${notice.deadLetterId}`;
  const envelope = {
    partition: notice.partition,
    headers: new Uint8Array(0),
    payload: encodeUtf8(JSON.stringify(notice)),
    producerSub: null,
    // The engine has no key, and a notice holds nothing that its dead letter encrypts.
    isSealed: false,
  };
  const push = pushOfEnvelopes(context, [{ queue, txn, envelope }], derivedId(context, txn));
  planUnchargedPush(context, push, { ignoresPartitionLimit: true });
}

function noticeOf(state: State, row: number): Notice {
  const { deadLetters } = state;
  const partitionRow = deadLetters.partitionRow.get(row);
  const group = state.groups.get(deadLetters.group.get(row))!;
  const record = readDeadLetter(state, row);
  return {
    deadLetterId: formatUuid(deadLetterId(state, row)),
    queue: group.queue.name,
    partition: state.partitions.names.nameText(partitionRow),
    consumerGroup: group.name,
    transactionId: record.transactionId,
    originalTransactionId: originalIdOf(record.headers),
    messageId: formatUuid(record.messageId),
    offset: deadLetters.offset.get(row),
    retryCount: deadLetters.retryCount.get(row),
    // A notice is not encrypted, and an error may quote the payload.
    errorMessage: group.queue.base.options.encryptionEnabled
      ? ''
      : withoutAttachment(record.error).slice(0, NOTICE_ERROR_LENGTH_MAX).toWellFormed(),
  };
}
