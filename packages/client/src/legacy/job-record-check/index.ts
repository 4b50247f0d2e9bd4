// For brokers that do not mark their jobs (cluster version 6): guesses from the record whether a message is the job
// that its transaction id names. Any producer can write that id.

import type { Claim } from '../../consume/claims.ts';
import type { Message } from '../../consume/message.ts';
import { namedJobOf } from '../../features/jobs/own-acks.ts';
import { isOpen } from '../../features/jobs/status.ts';
import type { JobStatus } from '../../features/jobs/status.ts';

/** A message in the hands of a worker. `queue` is undefined if the worker pops by label. */
interface Held {
  readonly claim: Claim;
  readonly message: Message;
  readonly queue: string | undefined;
}

/**
 * Whether a record belongs to a message. Undefined if it does not tell, as for a route's copy, which may be in any
 * queue and partition. The message then is the job if the broker confirms that its lease or receipt holds the job.
 */
export function isRecordOf(
  status: JobStatus | undefined,
  { claim, message, queue }: Held,
): boolean | undefined {
  if (status === undefined) return false;
  const { id, state, waitingFor, partition } = status;
  if (waitingFor === 'delay' || waitingFor === 'dependencies') return false;
  const isInPartition = partition === message.partition;
  if (isInPartition) {
    if (state === 'running' && (queue ?? status.queue) === status.queue) return true;
  } else {
    // One lease covers many partitions, so the broker would confirm it for the job's own message.
    const hasJob = ({ messages }: Claim): boolean =>
      messages[0]!.partition === partition && messages.some((it) => namedJobOf(it) === id);
    if (queue === status.queue || claim.lease.claims.some(hasJob)) return false;
  }
  if (isOpen(state) || waitingFor === 'result') return undefined;
  return isInPartition || state === 'cancelled';
}
