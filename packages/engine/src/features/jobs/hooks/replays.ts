// Moves a job to the copy that the replay of its dead letter has made.

import { jobIdIn } from '@queen-ts/protocol';
import type { JobReplay, ReplayedLetter } from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { QueueState } from '../../../state/queue-state.ts';
import type { State } from '../../../state/state.ts';
import { leavePlaces, noteStrayCopy } from '../cancellation/tombstones.ts';
import { unblockGroupsLater } from '../cancellation/unblock.ts';
import { isKeyTaken } from '../catch-up.ts';
import { reopening } from '../history/append.ts';
import { raise } from '../lifecycle/raise.ts';
import { placeAt, rowNamed } from '../places.ts';
import { JOB_FLAG, hasFlag, isDurable, priorityOfJob } from '../records/record.ts';
import type { Job, JobPlace } from '../records/record.ts';
import { Jobs } from '../records/state.ts';

/** See `JobHooks.replaying`. */
export function prepareReplay(
  context: PlanContext,
  letter: ReplayedLetter,
  id: string | undefined,
): JobReplay | undefined {
  const { state, scope } = context;
  const jobs = state.feature(Jobs);
  const named = id === undefined ? undefined : jobs.find(scope.tenant, id);
  if (named && (hasFlag(named, JOB_FLAG.COMPENSATED) || isKeyTaken(context, named)))
    return undefined;
  const job = jobOfLetter(
    state,
    letter,
    state.queueOf(letter.row)!,
    state.partitions.names.nameText(letter.row),
  );
  return {
    priority: job && priorityOfJob(job),
    hasSteps: job !== undefined && isDurable(job),
    onCopied(queue, partition) {
      const row = rowNamed(state, queue, partition);
      const place = placeAt(state, row, state.partitions.tail.get(row) - 1);
      const owner = jobOfLetter(state, letter, queue, partition);
      if (owner === undefined)
        noteStrayCopy(context, placeAt(state, letter.row, letter.offset), place);
      else moveToCopy(context, owner, queue, partition, place);
      unblockGroupsLater(context, place);
    },
  };
}

/** Anyone can push the transaction id of a job. An adopted record may not know its dead letter. */
function jobOfLetter(
  state: State,
  letter: ReplayedLetter,
  queue: QueueState,
  partition: string,
): Job | undefined {
  const job = state.feature(Jobs).find(queue.tenant, jobIdIn(letter.transactionId) ?? '');
  if (job?.state !== 'failed' && job?.state !== 'cancelled') return undefined;
  const isAdopted = job.letter === 0 && job.runner === 0 && job.enteredUs > 0;
  const isOwn = isAdopted
    ? job.queue === queue.name && job.partition === partition
    : job.letter === letter.number;
  return isOwn ? job : undefined;
}

function moveToCopy(
  context: PlanContext,
  job: Job,
  queue: QueueState,
  partition: string,
  place: JobPlace,
): void {
  leavePlaces(context, job);
  // Erasure and grants go by these names, so they follow a message that leaves its partition.
  const names = queue.isReader || queue.isHidden ? job : { queue: queue.name, partition };
  const { lists } = context.state.feature(Jobs);
  const isTenantListed = names.queue !== job.queue && lists.listingFlag(job.tenant) !== 0;
  // This frees the key if its holder is about to end.
  isKeyTaken(context, job);
  const { endByUs, history } = job.state === 'failed' ? reopening(context, job) : job;
  raise(context, job, {
    kind: 'replayed',
    endByUs,
    history,
    queue: names.queue,
    partition: names.partition,
    place,
    isTenantListed,
  });
}
