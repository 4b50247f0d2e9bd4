// Appends the end of a child to the history of the job that has called it.

import { concatBytes, encodeUtf8 } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import { Routes } from '../../../state/routing/routes.ts';
import { amend, raise } from '../lifecycle/raise.ts';
import { withLoadedData } from '../records/data.ts';
import { SIDE, sideKey } from '../records/keys.ts';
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
import { Jobs } from '../records/state.ts';
import { refuseEntries, withEntry } from './append.ts';

/** Whether the failure of an open job would reach the code of its parent. That of a compensation does not. */
export function isAwaitedByCaller(jobs: Jobs, job: Job): boolean {
  if (!hasFlag(job, JOB_FLAG.CALLED) || isCancelling(job)) return false;
  const parent = jobs.stateOf(job.parent);
  const link = jobs.side.get(sideKey(job.tenant, SIDE.WAITER, job.serial, job.parent));
  return (
    isOpenState(job.state) && link !== undefined && (isOpenState(parent) || parent === 'failed')
  );
}

/** Returns false if the entry must wait for a key, or for room on a disk or in a quota. */
export function tellCaller(context: PlanContext, caller: Job, id: string, serial: number): boolean {
  if (!isOpenState(caller.state) && !mayRunAgain(caller)) return true;
  const child = context.state.feature(Jobs).get(serial);
  let json = entryOf(context, id, child);
  if (json === undefined) return false;
  const refusal = refuseEntries(context, caller, [{ json }], { steps: 0 });
  if (refusal?.code === 'history_full' || refusal?.code === 'payload_too_large')
    json = failure(id, 'failed', `its result was not passed on: ${refusal.message}`);
  else if (refusal !== undefined) return false;
  const isSecret = child !== undefined && hasSealedData(child);
  const told = withEntry(context, caller, json, { isSecret });
  const history = { ...told, openChildren: told.openChildren - 1 };
  if (isOpenState(caller.state)) raise(context, caller, { kind: 'notified', history });
  else amend(context, caller, { kind: 'recorded', history });
  return true;
}

/** Undefined if this node cannot decrypt the child's data. */
function entryOf({ state }: PlanContext, id: string, child?: Job): Uint8Array | undefined {
  if (child === undefined) return failure(id, 'removed', 'it has no record any more');
  const opener = state.feature(Routes).cipherOf?.(child.tenant).opener;
  if (opener === undefined && hasSealedData(child)) return undefined;
  const isCompleted = child.state === 'completed' && !isResultLost(child);
  const name = isCompleted ? 'result' : 'error';
  const end = child.state === 'completed' && !isCompleted ? 'failed' : child.state;
  try {
    const data = openSecretBytes(withLoadedData(state, child), name, opener!);
    const head = `{"kind":"child","job":"${id}","state":"${end}"`;
    if (data === undefined) return encodeUtf8(`${head}}`);
    return concatBytes([encodeUtf8(`${head},"${name}":`), data, encodeUtf8('}')]);
  } catch (error) {
    if (error instanceof BrokerError) return undefined;
    throw error;
  }
}

/** The entry of a child that has ended without an error of its own. */
export function failure(job: string, state: string, error: string): Uint8Array {
  return encodeUtf8(JSON.stringify({ kind: 'child', job, state, error }));
}
