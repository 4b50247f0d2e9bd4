// Keeps a job open that something other than its code is about to end, while it owes undos.

import { encodeUtf8 } from '@queen-ts/base';
import type { JobReport } from '@queen-ts/protocol';
import { splitStack } from '../../../messaging/ack/error-text.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { raise } from '../lifecycle/raise.ts';
import { isCancelling, isGuarded } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { fitError } from '../records/room.ts';
import { cancelChildren } from '../records/side-rows.ts';
import { appended, clockMsOf, withEntry } from './append.ts';
import { MARK, hasMark, withMark } from './history.ts';
import type { History } from './history.ts';
import { hasSpareRoom } from './limits.ts';

/** How long a job stays blocked unless a worker starts. */
const BLOCKED_MS = 600_000;

const TEXT_LENGTH_MAX = 2048;

/** How the SDKs spell an error. */
const ERROR_HEAD = /^([\w$.]{1,128})(?: \[([^\]\n]{1,128})\])?: /;

export const NOT_ITS_CODE = 'a worker has acked the job without running it to its end';

export function owesUndos(job: Job | undefined): boolean {
  const books = job?.history?.books;
  return isGuarded(job) && books!.owed + books!.undoCalls > 0;
}

/** Whether a report of success must not end a job. One without a result ends an aborted job as cancelled. */
export function refusesSuccess(job: Job | undefined, report?: JobReport | null): boolean {
  if (job === undefined || !isGuarded(job) || job.phase === 'acked') return false;
  const hasResult = report?.result !== undefined;
  if (!hasMark(job.history, MARK.ABORTED))
    return !hasResult && (report?.resultFollows !== true || isCancelling(job));
  return hasResult || owesUndos(job) || (hasMark(job.history, MARK.FAILING) && !isCancelling(job));
}

/**
 * Suspends a guarded job in place of its end. The first time it is aborted and goes on at once, and later it is blocked.
 * The caller stops its group.
 */
export function keepOpen(context: PlanContext, job: Job, cause: string): void {
  if (job.phase === 'suspended') return;
  const clockMs = clockMsOf(context.state);
  const suspend = (history: History, error: Job['error']): void => {
    const written = { history, group: job.group!, isCompensated: true };
    raise(context, job, { kind: 'suspended', ...written, acker: undefined, error });
  };
  if (!hasMark(job.history, MARK.ABORTED)) {
    const history = withMark(withAbort(context, job, cause), MARK.BLOCKED, false);
    return suspend({ ...history, wakeMs: clockMs }, fitError(context, job, cause));
  }
  const [code, what] = owesUndos(job)
    ? ['undos_owed', 'its undos have not run']
    : ['history_mismatch', 'it has undone its steps, and cannot complete'];
  const last = splitStack(cause).error.slice(0, TEXT_LENGTH_MAX).toWellFormed();
  const message = `${what}: start a worker with the job's code, or cancel it with force. It was about to end with: ${last}`;
  const error = { name: 'StepError', code, message };
  const json = encodeUtf8(
    JSON.stringify({ kind: 'blocked', steps: [], error, delayMs: BLOCKED_MS }),
  );
  const history = hasSpareRoom(job.history!)
    ? appended(context, job, [{ json, delayMs: BLOCKED_MS }])
    : job.history!;
  suspend(
    withMark({ ...history, written: history.length, wakeMs: clockMs + BLOCKED_MS }, MARK.BLOCKED),
    fitError(context, job, `StepError [${code}]: ${message}`),
  );
}

/** Aborts a job whose message is beyond its retention. A running one may have a step in flight, so it is left for later. */
export function abortOutlived(context: PlanContext, job: Job, cause: string): void {
  if (job.phase !== 'running' && !hasMark(job.history, MARK.ABORTED))
    raise(context, job, { kind: 'aborted', history: withAbort(context, job, cause) });
}

function withAbort(context: PlanContext, job: Job, cause: string): History {
  const error = isCancelling(job) ? undefined : errorOf(cause);
  const history = withEntry(context, job, { kind: 'abort', error });
  if (history.openChildren > 0) cancelChildren(context, job);
  const marks = MARK.ABORTED | (error === undefined ? 0 : MARK.FAILING);
  return withMark({ ...history, written: history.length }, marks);
}

function errorOf(cause: string): object {
  const { error, errorStack } = splitStack(cause);
  const [head = '', name = 'Error', code] = ERROR_HEAD.exec(error) ?? [];
  const cut = (text: string | undefined): string | undefined =>
    text?.slice(0, TEXT_LENGTH_MAX).toWellFormed();
  return { name, code, message: cut(error.slice(head.length)), stack: cut(errorStack) };
}
