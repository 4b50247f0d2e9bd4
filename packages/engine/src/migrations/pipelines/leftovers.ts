// Handles the commands and side rows that only pipelines had.

import type { Refused } from '@queen-ts/protocol';
import { SIDE, lastNumber, sideKey } from '../../features/jobs/records/keys.ts';
import { setSide } from '../../features/jobs/records/side-rows.ts';
import { Jobs } from '../../features/jobs/records/state.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { Row } from '../../tables/page.ts';

/** The response to an event for a pipeline, and to a step that a member of release 0.7.0 has forwarded. */
export const PIPELINE_REFUSAL: Refused = {
  kind: 'refused',
  code: 'bad_request',
  message: 'the broker no longer runs pipelines: write a task, and submit its job',
};

/** Handles a `RETRY` row. The child stays failed, so its waiters must be told. */
export function stepChildRetry(context: PlanContext, tenant: string, { key, value }: Row): void {
  const { state } = context;
  const child = lastNumber(key);
  setSide(context, key);
  if (!state.feature(Jobs).isPending(child))
    setSide(context, sideKey(tenant, SIDE.ENDED, child), value, state.nowUs);
}
