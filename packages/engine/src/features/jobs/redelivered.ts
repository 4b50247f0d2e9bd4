// A seek can bring back the message of a job that has ended, or has moved to another place.

import {
  BLOCK_FRAME,
  jobIdIn,
  jobTransactionId,
  originalIdOf,
  splitContent,
} from '@queen-ts/protocol';
import { transactionIdOf } from '../../messaging/dead-letters/record.ts';
import { storedBlock } from '../../messaging/pop/spans.ts';
import { openBlock } from '../../messaging/stored-blocks.ts';
import type { GroupAt } from '../../state/job-events.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { retried } from './history/append.ts';
import { placeAt } from './places.ts';
import { isPipeline } from './records/record.ts';
import type { Job, JobPlace } from './records/record.ts';
import { Jobs } from './records/state.ts';
import { storeJob, updateJob } from './records/write.ts';

/** Opens the jobs of a delivered range again that this group has failed. */
export function reopenFailed(
  context: PlanContext,
  { group, row }: GroupAt,
  from: number,
  toExclusive: number,
): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  for (let next = from; next < toExclusive;) {
    const start = placeAt(state, row, next);
    const found = jobs.places.dormantFrom(start);
    if (found === undefined || found.offset >= toExclusive) return;
    next = found.offset + 1;
    if (jobs.stateOf(found.serial) === 'removed') unarchiveSkipped(context, found);
    if (jobs.stateOf(found.serial) !== 'failed') continue;
    const job = jobs.get(found.serial)!;
    if (isPipeline(job)) continue;
    const runner = state.groups.get(job.runner);
    const isOwn = runner === undefined ? job.group === group.name : runner === group;
    if (
      isOwn &&
      job.places.some((it) => it.partition === start.partition && it.offset === found.offset)
    )
      updateJob(context, job, { ...retried(context, job), state: 'waiting', letter: 0 });
  }
}

/** Brings the job of a skipped message back from the archive, because that message is used after all. */
export function unarchiveSkipped(context: PlanContext, place: JobPlace): Job | undefined {
  const jobs = context.state.feature(Jobs);
  const job = jobs.dormantAt(place);
  const isCurrent = (it: JobPlace): boolean =>
    it.partition === place.partition && it.offset === place.offset;
  return job?.state === 'removed' && job.places.some(isCurrent) && !jobs.inMemory(job.serial)
    ? storeJob(context, job, job)
    : undefined;
}

/** Whether a message of an encrypted queue was a job of the group. It reads the message, because no record may be left. */
export function wasSecretJob(state: State, { group, row }: GroupAt, offset: number): boolean {
  if (!group.queue.options.encryptionEnabled) return false;
  if (state.feature(Jobs).lastSerial === 0 || offset < state.partitions.logStart.get(row))
    return false;
  const block = openBlock(state, storedBlock(state.blocks.firstAtOrAfter(row, offset), offset));
  const ordinal = offset - block.baseOffset;
  if (!block.hasTransactionId(ordinal)) return false;
  state.openBlocks.charge(block.frameSize(ordinal));
  const { bytes, spans } = block.frame(ordinal);
  const start = spans[BLOCK_FRAME.PAYLOAD_START]!;
  const { headers } = splitContent(
    bytes.subarray(start, start + spans[BLOCK_FRAME.PAYLOAD_LENGTH]!),
  );
  const original = originalIdOf(headers) ?? transactionIdOf(bytes, spans, block.messageId(ordinal));
  const id = jobIdIn(original);
  return (
    id !== undefined && [group.name, undefined].some((it) => jobTransactionId(id, it) === original)
  );
}

/** Anyone can push the transaction id of a job. Only a record of release 0.4.0 may not know its dead letter. */
export function isLetterOf(job: Job, letter: number, queue: string, partition: string): boolean {
  if (job.state !== 'failed' && job.state !== 'cancelled') return false;
  const isOld = job.letter === 0 && job.runner === 0 && job.enteredUs > 0;
  return isOld ? job.queue === queue && job.partition === partition : job.letter === letter;
}
