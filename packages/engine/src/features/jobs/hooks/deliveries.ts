// Starts the jobs of a claim, and marks their messages. Position and group decide, never what a producer wrote.

import { assert } from '@queen-ts/base';
import type { BlockSpan } from '@queen-ts/protocol';
import type { GroupAt, JobMarks } from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { linkToCopy } from '../copies.ts';
import { raise } from '../lifecycle/raise.ts';
import { completeJob } from '../lifecycle/reports.ts';
import { eachJobIn, placeAt } from '../places.ts';
import { completePlainJob, startPlainJob } from '../ranges/plain-jobs.ts';
import type { Placed } from '../records/place-index.ts';
import { concernsGroup, isWithheld } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { reopenFailed } from '../redelivered.ts';

interface Marks extends JobMarks {
  readonly jobs: number[];
  steps: number[] | undefined;
}

/** See `JobHooks.delivered`. */
export function startJobs(
  context: PlanContext,
  at: GroupAt,
  spans: readonly BlockSpan[],
  autoAck: boolean,
): JobMarks {
  const { state } = context;
  const marks: Marks = { jobs: [], steps: undefined };
  const { places } = state.feature(Jobs);
  for (const [from, toExclusive] of rangesOf(spans)) {
    reopenFailed(context, at, from, toExclusive);
    for (let offset = from; offset < toExclusive;) {
      const place = places.activeFrom(placeAt(state, at.row, offset));
      if (place === undefined || place.offset >= toExclusive) break;
      const step = startJob(context, at, place, autoAck);
      if (step !== undefined) mark(marks, step, place.offset);
      offset = place.offset + 1;
    }
  }
  return marks;
}

/** Returns the step that the job is at, or undefined if its message is no job for this group. */
function startJob(
  context: PlanContext,
  at: GroupAt,
  place: Placed,
  autoAck: boolean,
): number | undefined {
  const { state } = context;
  const { group } = at;
  const jobs = state.feature(Jobs);
  if (startPlainJob(context, group, place)) {
    if (autoAck && !completePlainJob(context, group, place))
      completeJob(context, jobs.get(place.serial)!);
    return 0;
  }
  const job = jobs.get(place.serial)!;
  if (!concernsGroup(job, group)) return undefined;
  assert(!isWithheld(job), 'a cancelled job is delivered');
  const started = raise(context, job, { kind: 'delivered', runner: group.number });
  // A queue keeps its copies when its route is removed.
  const { base } = group.queue;
  if (base.isReader || base.name !== job.queue) linkToCopy(context, started, at);
  if (autoAck) completeJob(context, started);
  return job.step;
}

/** The marks of a claim that was delivered before. */
export function marksOf(state: State, at: GroupAt, spans: readonly BlockSpan[]): JobMarks {
  const marks: Marks = { jobs: [], steps: undefined };
  for (const range of rangesOf(spans))
    eachJobIn(state, at, range, (job, offset) => mark(marks, job.step, offset));
  return marks;
}

function mark(marks: Marks, step: number, offset: number): void {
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
