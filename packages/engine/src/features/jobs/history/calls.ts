// Plans a write whose entries call children: it submits them, or opens again those that have failed.

import { concatBytes, encodeUtf8 } from '@queen-ts/base';
import { SEALING, jobTransactionId, mintedJobId } from '@queen-ts/protocol';
import type {
  HistoryWrite,
  JobItem,
  JobsCommand,
  JobsOutcome,
  Refused,
  SentEntry,
} from '@queen-ts/protocol';
import { encryptionRequired } from '../../../messaging/push/sealing.ts';
import { refuseCost } from '../../../state/cost.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { leavePlaces } from '../cancellation/tombstones.ts';
import { NEVER_FITS } from '../children/stalls.ts';
import { prepareChildren } from '../children/prepare.ts';
import { nameJob, raise } from '../lifecycle/raise.ts';
import { CALL, SIDE, numbersKey, sideKey } from '../records/keys.ts';
import { JOB_FLAG, hasFlag, hasMessageRow } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { isSecretJob, sealAgain } from '../records/secrets.ts';
import { setSide } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';
import { envelopeOfJob, holdMessage, recalledTransactionId } from '../submit/message.ts';
import { jobOfAlias } from '../submit/names.ts';
import { withStableKey } from '../submit/stable-key.ts';
import { reopening } from './append.ts';
import { failure, isOwnChild } from './child-ends.ts';
import { admitWrite, storeWrite } from './write.ts';
import type { Admitted } from './write.ts';

/** The most that opening a child again writes beside its payload, its record and its history. */
const REOPEN_BYTES = 1024;

export function planCalls(
  context: PlanContext,
  command: JobsCommand,
  write: HistoryWrite,
): JobsOutcome | Refused {
  const jobs = context.state.feature(Jobs);
  const admitted = admitWrite(context, write);
  if ('kind' in admitted) return admitted;
  if ('status' in admitted)
    return { kind: 'jobs', idBase: command.idBase, found: [], refused: [], written: admitted };
  const { job, group } = admitted;
  const calls = write.entries.filter(({ kind }) => kind === 'call');
  const refusal =
    refuseSharedUndo(context, job, command.items, calls) ??
    refusePlain(context, job, command.items) ??
    refuseCost(context, { bytes: reopeningBytes(jobs, job, command), work: 0 });
  const items = command.items.map((item, i) => {
    const key = calls[i]!.idempotencyKey;
    return key ? { ...item, headers: withStableKey(context, item.headers, `call ${key}`) } : item;
  });
  const children = refusal ?? prepareChildren(context, { ...command, items }, job, group);
  if (children === NEVER_FITS) return failCalls(context, command, write, admitted);
  if (children.kind === 'refused') return children;
  const { outcome, ids } = children.commit();
  const called = { openChildren: 0, undoCalls: 0 };
  const shared = new Set<string>();
  ids.forEach((id, i) => {
    const child = jobs.get(nameJob(context, job.tenant, id))!;
    if (mayReopen(job, child, children.items[i]!)) reopen(context, child, children.items[i]!);
    if (!isOwnChild(job, child)) shared.add(id);
    if (!link(context, job, child, calls[i]!)) return;
    called.openChildren += 1;
    called.undoCalls += Number(calls[i]!.hasUndo === true);
  });
  const current = { ...admitted, job: jobs.inMemory(job.serial)! };
  const written = storeWrite(context, withIds(write, ids, shared), current, called);
  return { ...outcome, written };
}

/** The children of an encrypted job are encrypted too. The node that has got the call seals them, and sends it again. */
function refusePlain(
  { state }: PlanContext,
  job: Job,
  items: readonly JobItem[],
): Refused | undefined {
  if (!isSecretJob(state, job)) return undefined;
  if (items.some(({ sealing }) => sealing === SEALING.NONE)) return encryptionRequired(job.queue);
  if (items.every(({ sealing }) => sealing !== SEALING.KEYLESS)) return undefined;
  const message = 'the children of an encrypted job are encrypted, and this node has no key';
  return { kind: 'refused', code: 'encryption_key_missing', message };
}

/** An undo would take the effect of a child from its other callers. */
function refuseSharedUndo(
  { state, scope }: PlanContext,
  job: Job,
  items: readonly JobItem[],
  calls: readonly SentEntry[],
): Refused | undefined {
  if (!calls.some(({ hasUndo }) => hasUndo)) return undefined;
  const jobs = state.feature(Jobs);
  const named = new Set<string | undefined>();
  const position = items.findIndex((item, i) => {
    const { id, transactionId, queue } = item;
    const known =
      (id === undefined ? undefined : jobs.find(job.tenant, id)) ?? jobOfAlias(scope, item);
    const names = [id, known?.id, transactionId && `${queue} ${transactionId}`];
    const isRepeat = names.some((it) => it !== undefined && named.has(it));
    for (const it of names) named.add(it);
    if (!calls[i]!.hasUndo) return false;
    if (isRepeat || item.key !== undefined || item.followUp) return true;
    if (known === undefined) return false;
    const isAwaited = jobs.side.get(sideKey(job.tenant, SIDE.WAITER, known.serial, job.serial));
    return isAwaited !== undefined || !isOwnChild(job, known);
  });
  const message = `children[${position}]: a call with an undo needs a child of its own: give it no key, and no id or transactionId that another call or submit uses`;
  return position < 0 ? undefined : { kind: 'refused', code: 'bad_request', message };
}

/** Stores the calls together with the failure of their children, so the code gets the error, and a retry calls again. */
function failCalls(
  context: PlanContext,
  { items, idBase }: JobsCommand,
  write: HistoryWrite,
  admitted: Admitted,
): JobsOutcome {
  const jobs = context.state.feature(Jobs);
  const { tenant, serial } = admitted.job;
  const ids = items.map((it, i) => it.id ?? mintedJobId(idBase, i));
  const ends = [...new Set(ids)]
    .filter((id) => !jobs.side.get(sideKey(tenant, SIDE.WAITER, jobs.serialOf(tenant, id), serial)))
    .map((id) => ({
      json: failure(id, 'failed', `StepError [state_full]: ${NEVER_FITS.message}`),
    }));
  const written = storeWrite(context, withIds(write, ids), admitted, { ends });
  return { kind: 'jobs', idBase, found: [], refused: [], written };
}

/** A call is stored with the id of its child, and says if the caller does not own that. */
function withIds(
  write: HistoryWrite,
  ids: readonly string[],
  shared?: ReadonlySet<string>,
): HistoryWrite {
  let next = 0;
  const entries = write.entries.map((it) => {
    if (it.kind !== 'call') return it;
    const id = ids[next++]!;
    const rest = encodeUtf8(`,"job":"${id}"${shared?.has(id) ? ',"shared":true' : ''}}`);
    return { ...it, json: concatBytes([it.json.subarray(0, -1), rest]) };
  });
  return { ...write, entries };
}

/** Returns false if the caller waits for this child already. The end of a finished one is told in the background too. */
function link(
  context: PlanContext,
  { tenant, serial }: Job,
  child: Job,
  { isSpared, hasUndo }: SentEntry,
): boolean {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const key = sideKey(tenant, SIDE.WAITER, child.serial, serial);
  if (jobs.side.get(key) !== undefined) return false;
  const bits = (isSpared ? CALL.SPARED : 0) | (hasUndo ? CALL.UNDO : 0);
  setSide(context, key, bits === 0 ? numbersKey() : numbersKey(bits));
  if (!jobs.isPending(child.serial))
    setSide(context, sideKey(tenant, SIDE.ENDED, child.serial), encodeUtf8(child.id), state.nowUs);
  return true;
}

function mayReopen(caller: Job, child: Job, item: JobItem): boolean {
  return (
    child.state === 'failed' &&
    isOwnChild(caller, child) &&
    child.id === item.id &&
    child.queue === item.queue &&
    child.letter === 0 &&
    !hasFlag(child, JOB_FLAG.COMPENSATED) &&
    !hasMessageRow(child)
  );
}

/** What the children that open again add to the entry, with the others. */
function reopeningBytes(jobs: Jobs, caller: Job, { items }: JobsCommand): number {
  let bytes = 0;
  for (const item of items) {
    const child = item.id === undefined ? undefined : jobs.find(caller.tenant, item.id);
    bytes += REOPEN_BYTES + item.payload.length + item.headers.length;
    if (child === undefined || !mayReopen(caller, child, item)) continue;
    // An archived history is copied out of its page.
    const isArchived = jobs.inMemory(child.serial) === undefined;
    bytes += (isArchived ? child.history?.bytes : child.history?.chunks.length) ?? 0;
  }
  return bytes;
}

/** The child has no dead letter, so it gets the message of this call. It keeps its history. */
function reopen(context: PlanContext, child: Job, item: JobItem): void {
  const { state, scope } = context;
  const queue = scope.queueNamed(child.queue);
  const isSealed = item.sealing === SEALING.SEALED;
  const dueUs = Math.max(state.nowUs, child.dueUs + 1);
  const transactionId = jobTransactionId(child.id, item.group);
  const sent = { ...item, id: child.id, transactionId, isEncrypted: true, isMinted: false };
  const payload = isSealed
    ? sealAgain(state, child, sent, recalledTransactionId(child.id, dueUs))
    : item.payload;
  if (queue === undefined || payload === undefined) return;
  leavePlaces(context, child);
  holdMessage(
    context,
    child,
    envelopeOfJob({ ...item, partition: child.partition, payload }, null),
  );
  raise(context, child, {
    kind: 'recalled',
    ...reopening(context, child),
    queue: queue.number,
    dueUs,
    isSealed,
  });
}
