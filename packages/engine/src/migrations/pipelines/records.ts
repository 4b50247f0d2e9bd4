// Reads the records and side rows of pipelines.

import type { Refused } from '@queen-ts/protocol';
import { mayGoOn } from '../../features/jobs/dependencies/kept-children.ts';
import { SIDE, lastNumber, sideKey } from '../../features/jobs/records/keys.ts';
import { JOB_FLAG, hasFlag, isDurable, isOpenState } from '../../features/jobs/records/record.ts';
import type { Job } from '../../features/jobs/records/record.ts';
import { Jobs } from '../../features/jobs/records/state.ts';
import { setSide } from '../../features/jobs/records/write.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { Row } from '../../tables/page.ts';

/** The response to an event for a pipeline, and to a step that a member of release 0.7.0 has forwarded. */
export const PIPELINE_REFUSAL: Refused = {
  kind: 'refused',
  code: 'bad_request',
  message: 'the broker no longer runs pipelines: write a task, and submit its job',
};

/** Whether a job has ended a step of a pipeline, and so has a `CHILDREN` row. */
export function isPipeline(job: Job): boolean {
  return job.step > 0 && !isDurable(job);
}

/** Whether a pipeline's message is unsettled. No worker may get that message. */
export function isOpenPipeline(job: Job): boolean {
  return isPipeline(job) && isOpenState(job.state) && !hasFlag(job, JOB_FLAG.ACKED);
}

/** A completed child of a pipeline's last step lasts as long as the record whose dead letter names the child. */
export function keepsChild(parent: Job, child: Job): boolean {
  return isPipeline(parent) && parent.step === child.parentStep + 1 && mayGoOn(parent);
}

/** Handles a `RETRY` row. The child stays failed, so its waiters must be told. */
export function stepChildRetry(context: PlanContext, tenant: string, { key, value }: Row): void {
  const { state } = context;
  const child = lastNumber(key);
  setSide(context, key);
  if (!state.feature(Jobs).isPending(child))
    setSide(context, sideKey(tenant, SIDE.ENDED, child), value, state.nowUs);
}
