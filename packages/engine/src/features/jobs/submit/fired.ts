// The job that a schedule or a timer submits when it fires.

import { formatUuid } from '@queen-ts/base';
import {
  headersOf,
  JOB_LIFETIMES,
  jobTransactionId,
  mintedJobId,
  SEALING,
  TASK_GROUP,
} from '@queen-ts/protocol';
import type { Id128, Refused } from '@queen-ts/protocol';
import type { Outgoing } from '../../../messaging/envelope/push.ts';
import { derivedId } from '../../../messaging/push/derived-id.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { LEADER_LACKS_KEY } from '../../../state/sealed-text.ts';
import { taskNamed } from '../../../state/tasks.ts';
import { sealAgain } from '../records/secrets.ts';
import { planJobs } from './admit.ts';
import { withStableKey } from './stable-key.ts';

/** An SDK's schedule of a task has this header, because no worker may have marked its queue yet. */
const TASK_HEADER = 'runs-task';

/** Whether what fires into this queue must be a job, because a plain message can store no step. */
export function isTaskQueue(context: PlanContext, name: string): boolean {
  return taskNamed(context, name, context.scope.queueNamed(name)) !== undefined;
}

/**
 * The transaction id makes a repeat return the same job.
 * @param messageId that of a timer, whose transaction id another one may have in another partition.
 */
export function submitFired(
  context: PlanContext,
  { queue, txn: transactionId, envelope }: Outgoing,
  messageId?: Id128,
): { readonly isDuplicate: boolean; readonly jobId: string } | Refused {
  const { partition, producerSub, isSealed: isEncrypted } = envelope;
  const origin = messageId ? formatUuid(messageId) : transactionId;
  const idBase = derivedId(context, origin);
  const id = mintedJobId(idBase, 0);
  const target = context.scope.queueNamed(queue);
  const isTask =
    isTaskQueue(context, queue) ||
    TASK_HEADER in (headersOf(envelope.headers) ?? {}) ||
    (target?.options.durableSteps && target.groupByName(TASK_GROUP) !== undefined);
  // Otherwise the ack of any other group would complete the job of a task.
  const group = isTask ? TASK_GROUP : undefined;
  // The stored payload is bound to the transaction ids of the schedule or timer, and a job's message has another.
  const payload = isEncrypted
    ? sealAgain(
        context.state,
        { tenant: context.scope.tenant, queue, partition },
        { id, transactionId, payload: envelope.payload, isEncrypted, isMinted: false },
        jobTransactionId(id, group),
      )
    : envelope.payload;
  if (payload === undefined) return LEADER_LACKS_KEY;
  const item = {
    ...JOB_LIFETIMES,
    ...envelope,
    ...(isTask && { headers: withStableKey(context, envelope.headers, origin) }),
    id,
    queue,
    payload,
    transactionId,
    group,
    key: undefined,
    skipsDebounce: true as const,
    delayUs: 0,
    dependsOn: [],
    sealing: isEncrypted ? SEALING.SEALED : SEALING.WAIVED,
  };
  const outcome = planJobs(context, { kind: 'jobs', items: [item], idBase, producerSub });
  if (outcome.kind === 'refused') return outcome;
  const [[found], [refused]] = [outcome.found, outcome.refused];
  if (refused === undefined) return { isDuplicate: found !== undefined, jobId: found?.id ?? id };
  return { kind: 'refused', code: refused.code as Refused['code'], message: refused.error };
}
