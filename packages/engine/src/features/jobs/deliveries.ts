// Starts the jobs of a claim, and marks their messages. Position and group decide, never what a producer wrote.

import { assert } from '@queen-ts/base';
import type { BlockSpan } from '@queen-ts/protocol';
import type { GroupAt } from '../../state/job-events.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { linkToCopy } from './copies.ts';
import { eachJobIn } from './places.ts';
import { JOB_FLAG, isWithheld } from './records/record.ts';
import { completeJob, updateJob } from './records/write.ts';
import { reopenFailed } from './redelivered.ts';

/** See `JobEvents.delivered`. */
export function startJobs(
  context: PlanContext,
  at: GroupAt,
  spans: readonly BlockSpan[],
  autoAck: boolean,
): number[] {
  const { state } = context;
  const { base } = at.group.queue;
  const marks: number[] = [];
  for (const range of rangesOf(spans)) {
    reopenFailed(context, at, ...range);
    eachJobIn(state, at, range, (job, offset) => {
      assert(!isWithheld(job), 'a cancelled job is delivered');
      const started = updateJob(context, job, {
        state: 'running',
        flags: job.flags & ~JOB_FLAG.KV_WORKER,
        attempts: job.attempts + 1,
        runner: at.group.number,
        startedUs: state.nowUs,
        error: job.state === 'removed' ? undefined : job.error,
      });
      // A queue keeps its copies when its route is removed.
      if (base.isReader || base.name !== job.queue) linkToCopy(context, started, at);
      if (autoAck) completeJob(context, started);
      mark(marks, offset);
    });
  }
  return marks;
}

/** See `JobEvents.marksOf`. */
export function marksOf(state: State, at: GroupAt, spans: readonly BlockSpan[]): number[] {
  const marks: number[] = [];
  for (const range of rangesOf(spans))
    eachJobIn(state, at, range, (_, offset) => mark(marks, offset));
  return marks;
}

function mark(marks: number[], offset: number): void {
  if (marks.at(-1) === offset) marks[marks.length - 1] = offset + 1;
  else marks.push(offset, offset + 1);
}

/** The runs of consecutive offsets, ascending. */
function rangesOf(spans: readonly BlockSpan[]): [from: number, toExclusive: number][] {
  const ranges: [number, number][] = [];
  for (const { baseOffset, first, count } of spans) {
    const [from, last] = [baseOffset + first, ranges.at(-1)];
    if (last?.[1] === from) last[1] += count;
    else ranges.push([from, from + count]);
  }
  return ranges.length > 1 ? ranges.toSorted(([a], [b]) => a - b) : ranges;
}
