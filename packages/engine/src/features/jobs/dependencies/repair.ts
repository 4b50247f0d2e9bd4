// Opens failed jobs again: one on request, and the jobs that failed with a dependency.

import { formatUuid } from '@queen-ts/base';
import { SEALING } from '@queen-ts/protocol';
import type { CommandOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import { deadLetterId } from '../../../messaging/dead-letters/id.ts';
import { readDeadLetter } from '../../../messaging/dead-letters/record.ts';
import { planReplayDeadLetter } from '../../../messaging/dead-letters/replay.ts';
import { derivedId } from '../../../messaging/push/derived-id.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { COST_BYTES_PER_WORK, STEP_WORK } from '../../../state/work.ts';
import type { Row } from '../../../tables/page.ts';
import { queueHolder } from '../../quotas/holders.ts';
import { isKeyTaken } from '../catch-up.ts';
import { jobToChange } from '../change.ts';
import { reopening } from '../history/append.ts';
import { raise } from '../lifecycle/raise.ts';
import { SIDE, lastNumber, numbersKey, sideKey } from '../records/keys.ts';
import { JOB_FLAG, hasFlag, isBlocked, keepsMessage } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { LEADER_LACKS_KEY } from '../../../state/sealed-text.ts';
import { sealAgain } from '../records/secrets.ts';
import { setSide } from '../records/side-rows.ts';
import { indexBytes } from '../records/size.ts';
import { Jobs } from '../records/state.ts';
import { retryBlocked } from '../suspension/blocked.ts';
import { LINK_KINDS, awaitedBy, hasFailed, lastFailed, link, unlink } from './links.ts';

/** How long a replay waits that a quota, maintenance or a missing key has refused. */
const REFUSED_WAIT_US = 5_000_000;

/** Plans one step of `POST /jobs/:id/retry`. If the request ends early, background work opens the other dependents. */
export function planRetryJob(
  context: PlanContext,
  { id, dependents, force, previous }: CommandOf<'retryJob'>,
): OutcomeFor<'retryJob'> | Refused {
  const { state, scope } = context;
  const jobs = state.feature(Jobs);
  let { retried, next } = previous ?? { retried: false, next: 0 };
  if (previous === undefined) {
    const job = jobToChange(context, id, 'produce');
    if ('kind' in job) return job;
    const result = isBlocked(job) ? retryBlocked(context, job, force) : reopen(context, job);
    if (typeof result === 'object') return result;
    [retried, next] = [result, job.serial];
    if (dependents && !hasFailed(jobs, job.serial)) repairLater(context, job.serial, job);
  }
  const prefix = sideKey(scope.tenant, SIDE.REPAIR, next!).slice();
  const costEnd = state.openBlocks.costBytes + STEP_WORK * COST_BYTES_PER_WORK;
  while (state.openBlocks.costBytes < costEnd && context.hasRoom()) {
    const [row] = jobs.side.rows({ prefix });
    if (row === undefined || row.deadlineUs > state.nowUs)
      return { kind: 'retryJob', retried, next: undefined };
    stepRepair(context, scope.tenant, { ...row, key: row.key.slice(), value: row.value.slice() });
  }
  return { kind: 'retryJob', retried, next };
}

/** Returns false if the job has not failed, has no message, waits on a failure, or its key is taken. */
function reopen(context: PlanContext, job: Job): boolean | Refused {
  const { state } = context;
  if (job.state !== 'failed' || hasFlag(job, JOB_FLAG.COMPENSATED) || isKeyTaken(context, job))
    return false;
  if (!keepsMessage(job)) return replay(context, job);
  if (lastFailed(state, job) !== undefined) return false;
  const refusal = refuseOpening(context, job);
  if (refusal !== undefined) return refusal;
  unlink(context, job);
  const blockers = link(context, job, awaitedBy(state, job));
  raise(context, job, { kind: 'retried', ...reopening(context, job), blockers });
  return true;
}

/** An open job takes more memory than a failed one. It may use as much of the reserve as a first step. */
function refuseOpening(context: PlanContext, job: Job): Refused | undefined {
  const { scope, quotas } = context;
  const bytes = indexBytes({ ...job, state: 'waiting' }) - indexBytes(job);
  return quotas.refuseStateGrowth(context, {
    bytes,
    isFinishing: scope.narrowing === undefined,
    rank: 0,
    parts: () => [{ holder: queueHolder(scope, job.queue), bytes }],
  });
}

/** Replays the job's dead letter to its group. */
function replay(context: PlanContext, job: Job): boolean | Refused {
  const { state } = context;
  const row = job.letter && state.deadLetters.numbers.get(job.letter);
  const partitionRow = row && state.deadLetters.partitionRow.get(row);
  const queue = partitionRow && context.scope.queueOf(partitionRow);
  if (!queue) return false;
  const [id, letter] = [deadLetterId(state, row), readDeadLetter(state, row)];
  const isSecret = letter.isEncrypted || queue.options.encryptionEnabled;
  const place = {
    ...job,
    queue: queue.name,
    partition: state.partitions.names.nameText(partitionRow),
  };
  const message = { ...letter, id: formatUuid(letter.messageId) };
  const payload = isSecret ? sealAgain(state, place, message, `dlq:${formatUuid(id)}`) : undefined;
  if (isSecret && payload === undefined) return LEADER_LACKS_KEY;
  const outcome = planReplayDeadLetter(context, {
    kind: 'replayDeadLetter',
    id,
    queue: undefined,
    partition: undefined,
    onlyFailedGroup: true,
    messageId: derivedId(context, formatUuid(id)),
    ...(payload && { payload, sealing: SEALING.SEALED }),
  });
  if (outcome.kind === 'refused') return outcome;
  const error = outcome.push?.errors?.get(0);
  return error === undefined ? outcome.result === 'moved' : { kind: 'refused', ...error };
}

/** The same without a caller. Returns `later` after it has put `row` off. */
function reopenFor(context: PlanContext, job: Job, { key, value }: Row): boolean | 'later' {
  const result = context.isDiskFull
    ? undefined
    : context.within({ access: { tenant: job.tenant } }, () => reopen(context, job));
  if (typeof result === 'boolean') return result;
  if (result?.code === 'bad_request') return false;
  setSide(context, key, value, context.state.nowUs + REFUSED_WAIT_US);
  return 'later';
}

function repairLater(context: PlanContext, root: number, { tenant, serial }: Job): void {
  const { state } = context;
  const key = sideKey(tenant, SIDE.REPAIR, root, serial);
  setSide(context, key, numbersKey(0, 0), state.nowUs);
}

/** Handles a `REPAIR` row: opens the next dependent of its job again, unless that also waits on another failure. */
export function stepRepair(context: PlanContext, tenant: string, row: Row): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const { key, value, deadlineUs } = row;
  const [serial, kind] = [lastNumber(key), lastNumber(value, 1)];
  const [edge] = jobs.side.rows({
    prefix: sideKey(tenant, LINK_KINDS[kind]!, serial),
    after: sideKey(tenant, LINK_KINDS[kind]!, serial, lastNumber(value)),
  });
  if (edge === undefined)
    return kind === 0 ? setSide(context, key, numbersKey(1, 0), deadlineUs) : setSide(context, key);
  const position = lastNumber(edge.key);
  const dependent = jobs.get(position);
  if (dependent && keepsMessage(dependent) && lastFailed(state, dependent) === undefined) {
    const result = reopenFor(context, dependent, row);
    if (result === 'later') return;
    if (result) repairLater(context, lastNumber(key, 1), dependent);
  }
  setSide(context, key, numbersKey(kind, position), deadlineUs);
}
