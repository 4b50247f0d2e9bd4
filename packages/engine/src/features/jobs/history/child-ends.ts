// Appends the end of a child to the history of the job that has called it.

import { concatBytes, encodeUtf8 } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import { Routes } from '../../../state/routing/routes.ts';
import { amend, raise } from '../lifecycle/raise.ts';
import { withLoadedData } from '../records/data.ts';
import { CALL, SIDE, isCallWith, sideKey } from '../records/keys.ts';
import {
  JOB_FLAG,
  hasFlag,
  hasSealedData,
  isCancelling,
  isOpenState,
  isResultLost,
  mayRunAgain,
} from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { openSecretBytes } from '../records/secrets.ts';
import { setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';
import { withEntry } from './append.ts';
import { withBooks } from './history.ts';
import { refuseEntries } from './limits.ts';

/** A job that somebody else has found has no owner. */
export function isOwnChild(caller: Job, child: Job): boolean {
  return child.parent === caller.serial && !hasFlag(child, JOB_FLAG.FOUND);
}

/** Whether the failure of an open job would reach the code of its parent. That of a compensation does not, and a job without an owner has its own dead letter. */
export function isAwaitedByCaller(jobs: Jobs, job: Job): boolean {
  if (!hasFlag(job, JOB_FLAG.CALLED) || hasFlag(job, JOB_FLAG.FOUND) || isCancelling(job))
    return false;
  const parent = jobs.stateOf(job.parent);
  const link = jobs.side.get(sideKey(job.tenant, SIDE.WAITER, job.serial, job.parent));
  return (
    isOpenState(job.state) && link !== undefined && (isOpenState(parent) || parent === 'failed')
  );
}

/** Returns false if the entry must wait for a key, or for room on a disk or in a quota. */
export function tellCaller(context: PlanContext, caller: Job, id: string, serial: number): boolean {
  if (!isOpenState(caller.state) && !mayRunAgain(caller)) return true;
  const jobs = context.state.feature(Jobs);
  const child = jobs.get(serial);
  const link = jobs.side.get(sideKey(caller.tenant, SIDE.WAITER, serial, caller.serial));
  const hasUndo = isCallWith(link, CALL.UNDO);
  const isOwed = hasUndo && child?.state === 'completed';
  const final = isOwed || isFinal(caller, child) || undefined;
  // A child whose result does not arrive has still had its effect.
  const ifFailed = { completed: isOwed || undefined, final };
  let json = entryOf(context, id, child, ifFailed);
  if (json === undefined) return false;
  const refusal = refuseEntries(context, caller, [{ json }]);
  const isTooLong = refusal?.code === 'history_full' || refusal?.code === 'payload_too_large';
  if (refusal !== undefined && !isTooLong) return false;
  if (isTooLong) {
    const text = `its result was not passed on: ${refusal.message}`;
    json = failure(id, 'failed', text, ifFailed);
  }
  const isSecret = child !== undefined && hasSealedData(child);
  let history = withEntry(context, caller, json, { isSecret });
  history = { ...history, openChildren: history.openChildren - 1 };
  if (hasUndo) {
    const { owed, undoCalls } = history.books!;
    history = withBooks(history, { owed: owed + Number(isOwed), undoCalls: undoCalls - 1 });
  }
  if (isOpenState(caller.state)) raise(context, caller, { kind: 'notified', history });
  else amend(context, caller, { kind: 'recorded', history });
  return true;
}

/** Ends the call of a child that goes on for others. */
export function detachChild(context: PlanContext, caller: Job, child: Job): void {
  setSide(context, sideKey(caller.tenant, SIDE.WAITER, child.serial, caller.serial));
  const told = withEntry(context, caller, { kind: 'child', job: child.id, state: 'detached' });
  const history = { ...told, openChildren: told.openChildren - 1 };
  raise(context, caller, { kind: 'notified', history });
}

/** Whether a child has failed, and no call of this caller can open it again. */
function isFinal(caller: Job, child: Job | undefined): boolean {
  return (
    child?.state === 'failed' &&
    (hasFlag(child, JOB_FLAG.COMPENSATED) || !isOwnChild(caller, child))
  );
}

/** Undefined if this node cannot decrypt the child's data. */
function entryOf(
  { state }: PlanContext,
  id: string,
  child: Job | undefined,
  ifFailed: object,
): Uint8Array | undefined {
  if (child === undefined) return failure(id, 'removed', 'it has no record any more');
  const opener = state.feature(Routes).cipherOf?.(child.tenant).opener;
  if (opener === undefined && hasSealedData(child)) return undefined;
  const isCompleted = child.state === 'completed' && !isResultLost(child);
  const name = isCompleted ? 'result' : 'error';
  const end = child.state === 'completed' && !isCompleted ? 'failed' : child.state;
  try {
    const data = openSecretBytes(withLoadedData(state, child), name, opener!);
    const more = end === 'failed' && ifFailed;
    const head = JSON.stringify({ kind: 'child', job: id, state: end, ...more }).slice(0, -1);
    if (data === undefined) return encodeUtf8(`${head}}`);
    return concatBytes([encodeUtf8(`${head},"${name}":`), data, encodeUtf8('}')]);
  } catch (error) {
    if (error instanceof BrokerError) return undefined;
    throw error;
  }
}

/** The entry of a child that has ended without an error of its own. */
export function failure(job: string, state: string, error: string, more?: object): Uint8Array {
  return encodeUtf8(JSON.stringify({ kind: 'child', job, state, ...more, error }));
}
