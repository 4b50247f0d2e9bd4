// Acks of jobs that carry no result. They tell the broker whether one follows, so that waits need not allow for it.

import type { AckItem } from '../../consume/acks.ts';
import type { Claims } from '../../consume/claims.ts';
import type { AckTarget, Message } from '../../consume/message.ts';

/** What the transaction id of a job's message starts with. */
const JOB_PREFIX = 'queen-job:';

const TRANSACTION_ID = /^queen-job:([\w-]{1,64})(?::(.+))?$/s;

/** The member of an ack after which no result comes. */
export const NO_RESULT = ',"resultFollows":false';

/** The jobs whose handlers are running, with the claims of their client. A handler may ack through another client. */
export const runningJobs = new WeakMap<object, Claims>();

/** Whether a message is a job for some group. */
export function isJobMessage(target: AckTarget): boolean {
  const { originalTransactionId, transactionId } = target as Partial<Message>;
  return (originalTransactionId ?? transactionId)?.startsWith(JOB_PREFIX) === true;
}

/** The message's job id, if it is or claims to be a job for the receiving group. Only `jobId` proves the claim. */
export function namedJobOf(message: Message): string | undefined {
  if (message.jobId !== undefined) return message.jobId;
  const transactionId = message.originalTransactionId ?? message.transactionId;
  if (!transactionId.startsWith(JOB_PREFIX)) return undefined;
  const match = TRANSACTION_ID.exec(transactionId);
  return (match?.[2] ?? message.consumerGroup) === message.consumerGroup ? match?.[1] : undefined;
}

/** Makes the acks of jobs final, unless they have or announce a result. */
export function markFinal(items: readonly AckItem[]): void {
  for (const item of items) if (item.status === 'completed') item.jobMembers ??= NO_RESULT;
}
