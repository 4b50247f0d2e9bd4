// A submit with `followUp` whose key an open job has. Its payload must still run, after that job.

import { isDefaultPartition, jobTransactionId, SEALING } from '@queen-ts/protocol';
import type { JobItem } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import { amend, raise } from '../lifecycle/raise.ts';
import { JOB_FLAG, hasFlag, isHeldJob, priorityOfJob } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { sealAgain } from '../records/secrets.ts';
import { endByUsOf } from './deadline.ts';
import { envelopeOfJob, holdMessage, isReopenedChild } from './message.ts';
import type { Submitter } from './names.ts';

/** `merged` has got the item's message in place of its own. Or else the item becomes a job that runs `after` another. */
interface FollowUp {
  readonly merged?: Job;
  readonly after?: Job | undefined;
}

export const NO_FOLLOW_UP: FollowUp = {};

/** Only a job outside its partition can get another message, and only from its own submitter. */
export function followUp(
  context: PlanContext,
  submitter: Submitter,
  {
    id,
    item,
    producerSub,
  }: { readonly id: string; readonly item: JobItem; readonly producerSub: string | null },
): FollowUp {
  // An older job would run this payload before those of the newer ones.
  const newest = [...submitter.jobsOfKey(item)].toSorted((a, b) => b.serial - a.serial).slice(0, 1);
  const isSealed = item.sealing === SEALING.SEALED;
  const job = newest.find(
    (it) =>
      isHeldJob(it) &&
      !isReopenedChild(it) &&
      (hasFlag(it, JOB_FLAG.FOLLOW_UP) || !hasFlag(it, JOB_FLAG.DEPENDENT)) &&
      // Another priority gives an item without a partition another one.
      (it.partition === item.partition ||
        [it.partition, item.partition].every(isDefaultPartition)) &&
      it.group === item.group &&
      it.submitter === submitter.hash &&
      hasFlag(it, JOB_FLAG.SEALED) === isSealed,
  );
  const transactionId = jobTransactionId(id, item.group);
  const message = { id, transactionId, payload: item.payload, isEncrypted: true, isMinted: false };
  const payload =
    job && isSealed
      ? sealAgain(
          context.state,
          job,
          { ...message, partition: item.partition },
          jobTransactionId(job.id, job.group),
        )
      : item.payload;
  if (job === undefined || payload === undefined) return { after: newest[0] };
  holdMessage(
    context,
    job,
    envelopeOfJob({ ...item, partition: job.partition, payload }, producerSub),
  );
  const { priority } = item;
  const { nowUs } = context.state;
  if (item.delayUs > 0 || job.dueUs > nowUs) {
    const latestUs = Math.max(nowUs, job.submittedUs + (item.delayUsMax ?? Infinity));
    const dueUs = item.delayUs && Math.min(nowUs + item.delayUs, latestUs);
    const endByUs = endByUsOf(context.scope.queueNamed(job.queue), dueUs || nowUs, item);
    return { merged: raise(context, job, { kind: 'rescheduled', priority, dueUs, endByUs }) };
  }
  if ((priority ?? 0) === priorityOfJob(job)) return { merged: job };
  return { merged: amend(context, job, { kind: 'prioritised', priority }) };
}
