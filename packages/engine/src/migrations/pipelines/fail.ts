// Makes a dead letter of each open pipeline. It writes only what a leader of release 0.7.0 can go on with.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { BrokerError, EFFECT, EXIT, NO_OPENER } from '@queen-ts/protocol';
import { awaitedBy } from '../../features/jobs/dependencies/links.ts';
import { storeJob } from '../../features/jobs/lifecycle/store.ts';
import { groupsAt, isAhead, nextOffsetOf, placeAt } from '../../features/jobs/places.ts';
import { withLoadedData } from '../../features/jobs/records/data.ts';
import { lastNumber, numbersKey } from '../../features/jobs/records/keys.ts';
import { hasSealedData, isOpenPipeline } from '../../features/jobs/records/record.ts';
import type { Job } from '../../features/jobs/records/record.ts';
import { isSecretJob, openSecretBytes } from '../../features/jobs/records/secrets.ts';
import { Jobs } from '../../features/jobs/records/state.ts';
import { flagsWithPhase } from '../../features/jobs/records/phase.ts';
import { ATTACHMENT_MARK } from '../../messaging/ack/error-text.ts';
import { fileDeadLetter } from '../../messaging/dead-letters/file.ts';
import { appendNotices } from '../../messaging/dead-letters/notices.ts';
import { seedOfGroup } from '../../messaging/groups/create.ts';
import { NO_ATTEMPT, movedTo, readCursor } from '../../messaging/groups/cursor-row.ts';
import { putCursor, settleHandouts } from '../../messaging/groups/moves.ts';
import { leasedUntilUs, passNextSkipped, stopAtHeld } from '../../messaging/groups/skipping.ts';
import { byQueue, dueRows } from '../../state/background/due-rows.ts';
import type { BackgroundWork } from '../../state/background/work.ts';
import type { GroupAt } from '../../state/job-hooks.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { Routes } from '../../state/routing/routes.ts';
import { sealText } from '../../state/sealed-text.ts';
import type { State } from '../../state/state.ts';
import { WORK, chargeWork } from '../../state/work.ts';

const ERROR =
  'the broker no longer runs pipelines: submit this payload to a task. The dead letter has its state and its children';

/** When the leader looks again at a pipeline that cannot fail yet. That writes nothing. */
const RECHECK_US = 1_000_000;

/** The deadline in the record of such a pipeline, which a leader of release 0.7.0 would act on. */
const STORED_RECHECK_US = 600_000_000;

/** Queues take turns. */
export const FAIL_PIPELINES: BackgroundWork = dueRows({
  job: 'job upkeep',
  table: (state) => state.feature(Jobs).turns.pipelines.table,
  turns: byQueue,
  plan: (context, { key }) =>
    failPipeline(context, context.state.feature(Jobs).inMemory(lastNumber(key))!),
});

/** Files the dead letter of an open pipeline, or puts that off. */
export function failPipeline(context: PlanContext, job: Job): void {
  const { state, quarantine } = context;
  chargeWork(state, WORK.ROW);
  const mayFile =
    context.mayFile && quarantine.admits({ tenant: job.tenant, name: job.queue }, () => job.id);
  const reached = mayFile ? reachedPlace(state, job) : undefined;
  const storedError = reached && errorWithState(state, job, reached[0]);
  if (storedError === undefined) putOff(context, job);
  else reject(context, ...reached!, storedError);
}

/** A group may stop at the job meanwhile, and only the stored flag tells release 0.7.0 to let that group go on. */
function putOff(context: PlanContext, job: Job): void {
  const { nowUs } = context.state;
  const jobs = context.state.feature(Jobs);
  if (job.phase === 'queued' || jobs.deadlineOf(job) <= nowUs) {
    const stopped = { ...job, phase: job.phase === 'queued' ? 'suspended' : job.phase } as const;
    const flags = flagsWithPhase(stopped);
    storeJob(context, job, { job: { ...stopped, flags }, deadlineUs: nowUs + STORED_RECHECK_US });
  }
  jobs.turns.pipelines.set(job, numbersKey(job.serial), nowUs + RECHECK_US);
}

/** Where the job's group has no earlier message to deliver. A worker that holds the job may still complete it. */
function reachedPlace(state: State, job: Job): [at: GroupAt, offset: number] | undefined {
  const ways = job.places.flatMap((place) =>
    groupsAt(state, job, place)
      .filter((at) => isAhead(state, at, place.offset))
      .map((at): [GroupAt, number] => [at, place.offset]),
  );
  if (ways.some((it) => leasedUntilUs(state, ...it) > 0)) return undefined;
  const own = ways.filter(([{ group }]) => group.number === job.runner);
  return (own.length > 0 ? own : ways).find((it) => isNext(state, ...it));
}

function isNext(state: State, at: GroupAt, offset: number): boolean {
  const { cursors, handouts, partitions, skips } = state;
  const { group, row } = at;
  const cursorRow = cursors.find(row, group.number);
  if (group.isPopMode && cursorRow === 0) return false;
  if (group.isPopMode && handouts.find(cursorRow, offset) !== 0) return true;
  const next =
    cursorRow === 0
      ? Math.max(seedOfGroup(state, group, row), partitions.logStart.get(row))
      : nextOffsetOf(state, at, cursorRow);
  const isConflated = group.conflation && !group.isPopMode;
  return (isConflated ? skips.nextHeld(at, next) : next) === offset;
}

/** The error as the dead letter stores it. Undefined if this node lacks a key. */
function errorWithState(state: State, job: Job, { group }: GroupAt): string | undefined {
  const routes = state.feature(Routes);
  const opener = routes.cipherOf?.(job.tenant).opener ?? NO_OPENER;
  let members: Uint8Array | undefined;
  try {
    members = openSecretBytes(withLoadedData(state, job), 'extra', opener);
  } catch (error) {
    if (error instanceof BrokerError) return undefined;
    throw error;
  }
  // The stored object has only the member `stepState`, whose JSON stays as it was sent.
  const carried = members === undefined ? '' : `,${decodeUtf8(members, 1, members.length - 1)}`;
  const children = JSON.stringify(awaitedBy(state, job).map(([id]) => id));
  const text = `${ERROR}${ATTACHMENT_MARK}{"step":${job.step}${carried},"children":${children}}`;
  const isEncrypted = isSecretJob(state, job) || group.queue.base.options.encryptionEnabled;
  return hasSealedData(job) || (isEncrypted && !routes.isSealingWaived)
    ? sealText(state, job.tenant, 'error', encodeUtf8(text))
    : text;
}

/** Ends the message as a worker's `dlq` ack does, but also for a group that keeps no dead letters. */
function reject(context: PlanContext, at: GroupAt, offset: number, storedError: string): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const [partition, group] = [state.partitions.number.get(at.row), at.group.number];
  stopAtHeld(context, at, offset);
  context.letters.restart();
  fileDeadLetter(context, { partition, group, offset, retryCount: 0, error: ERROR, storedError });
  if (at.group.isPopMode) {
    const exit = EXIT.DEAD_LETTERED;
    settleHandouts(context, {
      kind: EFFECT.HANDOUT_SETTLE,
      partition,
      group,
      offset,
      count: 1,
      exit,
    });
  } else {
    const cursor = readCursor(state, state.cursors.find(at.row, group));
    putCursor(context, { ...movedTo(cursor, offset + 1), ...NO_ATTEMPT });
    passNextSkipped(context, at);
  }
  appendNotices(context);
  const next = jobs.inMemory(jobs.places.steppedFrom(placeAt(state, at.row, offset))?.serial ?? 0);
  if (next && isOpenPipeline(next))
    jobs.turns.pipelines.set(next, numbersKey(next.serial), state.nowUs);
}
