// Starts the jobs of a claim, and marks their messages. Position and group decide, never what a producer wrote.

import { assert } from '@queen-ts/base';
import type { BlockSpan } from '@queen-ts/protocol';
import type { GroupAt, JobMarks } from '../../state/job-events.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { linkToCopy } from './copies.ts';
import { eachJobIn } from './places.ts';
import { JOB_FLAG, isSuspended, isWithheld } from './records/record.ts';
import type { Job } from './records/record.ts';
import { completeJob, updateJob } from './records/write.ts';
import { reopenFailed } from './redelivered.ts';

interface Marks extends JobMarks {
  readonly jobs: number[];
  steps: number[] | undefined;
}

/** See `JobEvents.delivered`. */
export function startJobs(
  context: PlanContext,
  at: GroupAt,
  spans: readonly BlockSpan[],
  autoAck: boolean,
): JobMarks {
  const { state } = context;
  const { base } = at.group.queue;
  const marks: Marks = { jobs: [], steps: undefined };
  for (const range of rangesOf(spans)) {
    reopenFailed(context, at, ...range);
    eachJobIn(state, at, range, (job, offset) => {
      assert(!isWithheld(job), 'a cancelled job is delivered');
      assert(!isSuspended(job), 'a job that waits for its children is delivered');
      const started = updateJob(context, job, {
        state: 'running',
        flags: job.flags & ~JOB_FLAG.KV_WORKER,
        attempts: job.attempts + 1,
        runner: at.group.number,
        startedUs: (job.step > 0 && job.startedUs) || state.nowUs,
        error: job.state === 'removed' ? undefined : job.error,
      });
      // A queue keeps its copies when its route is removed.
      if (base.isReader || base.name !== job.queue) linkToCopy(context, started, at);
      if (autoAck) completeJob(context, started);
      mark(marks, job, offset);
    });
  }
  return marks;
}

/** See `JobEvents.marksOf`. */
export function marksOf(state: State, at: GroupAt, spans: readonly BlockSpan[]): JobMarks {
  const marks: Marks = { jobs: [], steps: undefined };
  for (const range of rangesOf(spans))
    eachJobIn(state, at, range, (job, offset) => mark(marks, job, offset));
  return marks;
}

function mark(marks: Marks, { step }: Job, offset: number): void {
  const { jobs } = marks;
  if (jobs.at(-1) === offset) jobs[jobs.length - 1] = offset + 1;
  else jobs.push(offset, offset + 1);
  if (step > 0) (marks.steps ??= []).push(offset, step);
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
