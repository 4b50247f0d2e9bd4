// Follows the copies that routes make of a job's message.

import type { OnCopied } from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { QueueState } from '../../../state/queue-state.ts';
import type { State } from '../../../state/state.ts';
import { mayBeCancelled, noteStrayCopy } from '../cancellation/tombstones.ts';
import { unblockGroupsLater } from '../cancellation/unblock.ts';
import { amend, endJob } from '../lifecycle/raise.ts';
import { isAwaited, placeAt, rowNamed } from '../places.ts';
import type { Job, JobPlace } from '../records/record.ts';
import { isJobFor, isOpenState } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { unarchiveSkipped } from '../redelivered.ts';
import { JOB_ENDS } from '../sweep.ts';

/** See `JobHooks.routed`. */
export function followRoute(
  context: PlanContext,
  reader: QueueState,
  { partition, offset }: Omit<JobPlace, 'queue'>,
  isCopied: boolean,
): OnCopied | undefined {
  const { state } = context;
  const row = state.partitions.numbers.get(partition);
  const origin = placeAt(state, row, offset);
  const job =
    state.feature(Jobs).at(origin) ?? (isCopied ? unarchiveSkipped(context, origin) : undefined);
  const { group } = reader.routing!.route!;
  const isOwn = job !== undefined && (group === undefined || isJobFor(job, group));
  if (!isCopied) {
    if (isOwn && isLeftOut(state, job, reader, row)) endJob(context, job, ...JOB_ENDS.filtered);
    return undefined;
  }
  if (job === undefined ? !mayBeCancelled(state, origin) : isOwn && job.state === 'completed')
    return undefined;
  return (name, at) => {
    const place = placeAt(state, rowNamed(state, reader, name), at);
    if (isOwn) addCopy(context, state.feature(Jobs).get(job.serial)!, place);
    else noteStrayCopy(context, origin, place);
    unblockGroupsLater(context, place);
  };
}

/** Whether a reader that has not copied a job was the last way to the job's group. */
function isLeftOut(state: State, job: Job, reader: QueueState, row: number): boolean {
  const name = job.group;
  if (name === undefined || !isOpenState(job.state) || reader.groupByName(name) === undefined)
    return false;
  const mayGetIt = ({ queue }: { readonly queue: QueueState }): boolean =>
    queue !== reader &&
    (queue.groupByName(name) !== undefined || queue.routing!.readers.length > 0);
  const hasOtherWay =
    reader.routing!.route!.group === undefined &&
    state.queueOf(row)!.routing!.readers.some(mayGetIt);
  return !hasOtherWay && !isAwaited(state, job, Infinity);
}

function addCopy(context: PlanContext, job: Job, place: JobPlace): void {
  const { places } = job;
  // A reading queue may be deleted and created any number of times. A long list is checked for that less often.
  const kept =
    places.length > 8 && places.length % 64 !== 0
      ? places
      : places.filter(
          ({ queue }, i) => i === 0 || context.state.queues.get(queue)?.isDeleted === false,
        );
  amend(context, job, { kind: 'copied', places: [...kept, place] });
}
