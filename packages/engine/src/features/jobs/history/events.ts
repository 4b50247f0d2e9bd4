// Appends an event to the history of a job, and remembers its id while the job may run.

import { shown } from '@queen-ts/protocol';
import type { CommandOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import { hasBooks } from '../../../migrations/job-books/index.ts';
import { PIPELINE_REFUSAL } from '../../../migrations/pipelines/index.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GrowthPart } from '../../../state/state-budget.ts';
import type { Row } from '../../../tables/page.ts';
import { queueHolder } from '../../quotas/holders.ts';
import { jobToChange } from '../change.ts';
import { nameJob, raise } from '../lifecycle/raise.ts';
import { SIDE, hashOfNames, lastNumber, numbersKey, sideKey } from '../records/keys.ts';
import { isOpenState, isPipeline, mayRunAgain } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';
import { withEntry } from './append.ts';
import { NO_BOOKS, withBooks } from './history.ts';
import type { History } from './history.ts';
import { refuseEvent } from './limits.ts';

/** What the row of an id takes beside its tenant. */
const ID_BYTES = 48;

/** When such a row is checked again, at the earliest. */
const RECHECK_US = 10_000_000;

/** Plans `POST /jobs/:id/events`. */
export function planEvent(
  context: PlanContext,
  { id, json, eventId, isWake }: CommandOf<'jobEvent'>,
): OutcomeFor<'jobEvent'> | Refused {
  const { state, scope } = context;
  const jobs = state.feature(Jobs);
  const found = jobToChange(context, id, isWake ? 'consume' : 'notify');
  if ('kind' in found) return found;
  const { tenant, serial } = found;
  const hash = eventId !== undefined && hashOfNames(state, tenant, String(serial), eventId);
  const key = hash && sideKey(tenant, SIDE.EVENT, ...hash).slice();
  if (key && jobs.side.get(key) !== undefined) return { kind: 'jobEvent', state: found.state };
  const bytes = ID_BYTES + tenant.length;
  const parts = (): GrowthPart[] => [{ holder: queueHolder(scope, found.queue), bytes }];
  const refusal =
    refuseEnded(found) ??
    (isPipeline(found) ? PIPELINE_REFUSAL : undefined) ??
    refuseEvent(context, found, { json }) ??
    (key
      ? context.quotas.refuseStateGrowth(context, { bytes, isFinishing: true, parts })
      : undefined);
  if (refusal !== undefined) return refusal;
  if (key)
    setSide(context, key, numbersKey(nameJob(context, tenant, id)), recheckUs(context, found));
  const job = jobs.inMemory(serial)!;
  raise(context, job, { kind: 'notified', history: withEvent(context, job, json) });
  return { kind: 'jobEvent', state: job.state };
}

function withEvent(context: PlanContext, job: Job, json: Uint8Array): History {
  if (!hasBooks(context.state)) return withEntry(context, job, json, { steps: 1 });
  const history = withEntry(context, job, json);
  const { events, eventBytes } = history.books ?? NO_BOOKS;
  const bytes = history.bytes - (job.history?.bytes ?? 0);
  return withBooks(history, { events: events + 1, eventBytes: eventBytes + bytes });
}

function refuseEnded({ id, state }: Job): Refused | undefined {
  if (isOpenState(state)) return undefined;
  const cure = state === 'failed' ? ': retry it first' : '';
  const message = `job ${shown(id)} has ended as ${state}, so it takes no event${cure}`;
  return { kind: 'refused', code: 'job_ended', message };
}

/** Handles an `EVENT` row that is due. */
export function reviewEventId(context: PlanContext, { key, value }: Row): void {
  const job = context.state.feature(Jobs).get(lastNumber(value));
  if (job === undefined || !(isOpenState(job.state) || mayRunAgain(job))) setSide(context, key);
  else setSide(context, key, value, recheckUs(context, job));
}

function recheckUs({ state: { nowUs } }: PlanContext, job: Job): number {
  return nowUs + Math.max(RECHECK_US, Math.floor((nowUs - job.submittedUs) / 2));
}
