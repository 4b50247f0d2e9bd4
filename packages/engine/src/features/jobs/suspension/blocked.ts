// Wakes blocked jobs: one for a retry, and those of a queue for a worker that has started.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import type { CommandOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import { LEADER_LACKS_KEY } from '../../../state/sealed-text.ts';
import type { Row } from '../../../tables/page.ts';
import { withEntry } from '../history/append.ts';
import { MARK, hasMark } from '../history/history.ts';
import { hasSpareRoom } from '../history/limits.ts';
import { raise } from '../lifecycle/raise.ts';
import { SIDE, WIDE, hashOfNames, lastNumber, numbersKey, sideKey } from '../records/keys.ts';
import type { Job } from '../records/record.ts';
import { lacksKeyFor } from '../records/secrets.ts';
import { setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';

const NO_WAY_FORWARD: Refused = {
  kind: 'refused',
  code: 'job_not_retryable',
  message:
    'the job has begun to undo its steps, so it cannot go on: retry it without force, or cancel it with force to skip its undos',
};

/** With `force`, the worker drops the steps that have blocked the job. */
export function retryBlocked(context: PlanContext, job: Job, force?: true): true | Refused {
  if (force && hasMark(job.history, MARK.ABORTED)) return NO_WAY_FORWARD;
  if (lacksKeyFor(context.state, job)) return LEADER_LACKS_KEY;
  wake(context, job, { kind: 'retry', force });
  return true;
}

/** Plans `POST /jobs/unblock`. */
export function planUnblock(
  context: PlanContext,
  { queue }: CommandOf<'unblockJobs'>,
): OutcomeFor<'unblockJobs'> {
  const { state, scope } = context;
  const { tenant } = scope;
  const blocked = state.feature(Jobs).lists.tallyOf({ tenant, queue })?.blockedCount ?? 0;
  const key = sideKey(tenant, SIDE.WAKE, ...hashOfNames(state, tenant, queue));
  if (blocked > 0) setSide(context, key, progressOf(queue, 0), state.nowUs);
  return { kind: 'unblockJobs', blocked };
}

/** Handles a `WAKE` row: wakes the next blocked job of its queue. */
export function stepWake(context: PlanContext, tenant: string, row: Row): void {
  const { key, value, deadlineUs } = row;
  const jobs = context.state.feature(Jobs);
  const queue = decodeUtf8(value, 0, value.length - WIDE)!;
  const list = jobs.lists.tallyOf({ tenant, queue })?.list ?? 0;
  const serial = jobs.lists.blocked.ceiling([list, lastNumber(value)], 1)?.[1];
  if (serial === undefined) return setSide(context, key);
  setSide(context, key, progressOf(queue, serial + 1), deadlineUs);
  wake(context, jobs.get(serial)!, { kind: 'timer' });
}

function progressOf(queue: string, from: number): Uint8Array {
  return Uint8Array.of(...encodeUtf8(queue), ...numbersKey(from));
}

function wake(context: PlanContext, job: Job, entry: object): void {
  const history = hasSpareRoom(job.history!) ? withEntry(context, job, entry) : job.history!;
  raise(context, job, { kind: 'notified', history });
}
