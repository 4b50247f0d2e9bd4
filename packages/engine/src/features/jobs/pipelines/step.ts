// Ends a step of a job: stores its children, and gives its message back to wait for them, in one entry.

import { utf8Size } from '@queen-ts/base';
import type {
  JobHolder,
  JobItem,
  JobsCommand,
  JobsOutcome,
  JobStep,
  Refused,
} from '@queen-ts/protocol';
import { bytesOfWrite, mintedJobId } from '@queen-ts/protocol';
import { countUnstarted, refund } from '../../../messaging/flow-control/refund.ts';
import { readCursor, released } from '../../../messaging/groups/cursor-row.ts';
import { stopAtHeld } from '../../../messaging/groups/skipping.ts';
import { admitCost } from '../../../state/cost.ts';
import type { PreparedRider } from '../../../state/feature-types.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState } from '../../../state/queue-state.ts';
import { WORK } from '../../../state/work.ts';
import { kvExcess, refuseKvGrowth } from '../../quotas/feature-limits.ts';
import { queueHolder } from '../../quotas/holders.ts';
import { fitsShare } from '../../quotas/state-growth.ts';
import { NOT_HELD, holderOf, jobToChange, markOf } from '../change.ts';
import { childrenOf, hasFailed, link, storeList, unlink } from '../dependencies/links.ts';
import type { Dependency } from '../dependencies/links.ts';
import { retainedRow } from '../places.ts';
import { SIDE, sideKey } from '../records/keys.ts';
import { JOB_FLAG, hasFlag, isDurable, isOpenState, isSuspended } from '../records/record.ts';
import type { Job, JobPlace } from '../records/record.ts';
import { fitProgress } from '../records/room.ts';
import { LEADER_LACKS_KEY } from '../../../state/sealed-text.ts';
import { lacksKeyFor, sealSecret } from '../records/secrets.ts';
import { Jobs } from '../records/state.ts';
import { nameJob, setSide, updateJob } from '../records/write.ts';
import { prepareJobs } from '../submit/admit.ts';
import { placeChildren } from './child-partitions.ts';
import { BatchLimits } from './batch-limits.ts';
import { refuseDeadlock } from './deadlock.ts';
import { NEVER_FITS, isStalled, noteAdmitted } from './stalls.ts';

/** What the link to a child takes in memory beside its tenant, and what its id takes in the list. */
const LINK_BYTES = 48;
const LISTED_BYTES = 88;

const DURABLE: Refused = {
  kind: 'refused',
  code: 'bad_request',
  message: 'this job has durable steps: submit its children with "call" entries',
};

/** A delivery of a job. */
export interface Delivery {
  readonly group: GroupState;
  readonly place: JobPlace;
}

/** `items` have their partitions and priorities. `commit` stores them, and returns the id that each has got. */
export interface PreparedChildren {
  readonly kind: 'prepared';
  readonly items: readonly JobItem[];
  readonly commit: () => { readonly outcome: JobsOutcome; readonly ids: readonly string[] };
}

/** Plans `POST /jobs/:id/children`. */
export function planStep(
  context: PlanContext,
  sent: JobsCommand,
  step: JobStep,
): JobsOutcome | Refused {
  const job = jobToChange(context, step.id, 'consume');
  if ('kind' in job) return job;
  if (isDurable(job)) return DURABLE;
  const held = deliveryOf(context, step, job);
  if (held === undefined) return repeatedStep(context, sent, job) ?? notHeld(job);
  if (lacksKeyFor(context.state, job)) return LEADER_LACKS_KEY;
  const children = prepareChildren(context, sent, job, held.group);
  if (children.kind === 'refused') return children;
  const { outcome, ids } = children.commit();
  suspend(context, job.serial, held.group, step, ids);
  giveBack(context, held);
  return outcome;
}

/** The group for which the caller holds a job that runs, and the place of its message. */
export function deliveryOf(
  { state, scope }: PlanContext,
  holder: JobHolder,
  job: Job,
): Delivery | undefined {
  const isRunnable = isOpenState(job.state) && !isSuspended(job);
  const group = state.groups.get((isRunnable && holderOf(scope, holder, job)) || 0);
  const place = job.places.find((it) => it.queue === group?.queue.number && retainedRow(state, it));
  return place && { group: group!, place };
}

/** Decides whether a job, which `group` runs, may submit these children. */
export function prepareChildren(
  context: PlanContext,
  sent: JobsCommand,
  job: Job,
  group: GroupState,
): PreparedChildren | Refused {
  const items = placeChildren(context, sent, job, group);
  let command = { ...sent, items };
  const rank = rankOf(context.state.feature(Jobs), job);
  let submit = prepareJobs(context, command, undefined, rank);
  const usesReserve =
    submit.kind !== 'refused' && needsReserve(context, command, submit.growthBytes);
  if (usesReserve) {
    // The reserve must come back for the next steps. A child's record still lasts while its parent needs it.
    const brief = { keepSeconds: 1, hasOwnLifetime: true } as const;
    command = { ...sent, items: items.map((it) => ({ ...it, ...brief })) };
    submit = prepareJobs(context, command, undefined, rank);
  }
  if (submit.kind === 'refused') return submit;
  const commit: PreparedChildren['commit'] = () => {
    noteAdmitted(context, job, usesReserve);
    const outcome = submit.commit();
    const found = new Map(outcome.found.map(({ position, id }) => [position, id]));
    const ids = items.map((it, i) => found.get(i) ?? it.id ?? mintedJobId(command.idBase, i));
    return { outcome, ids };
  };
  const refusal =
    refuseDeadlock(context, command, job, group) ?? refuseRoom(context, job, command, submit);
  if (refusal?.code === 'state_full' && isStalled(context, job)) return NEVER_FITS;
  return refusal ?? { kind: 'prepared', items, commit };
}

/** The outcome for a worker that has not received the first one. */
function repeatedStep(
  { state }: PlanContext,
  { items, idBase, step }: JobsCommand,
  job: Job,
): JobsOutcome | undefined {
  if (job.step === 0 || job.state === 'completed' || job.acker !== markOf(step!)) return undefined;
  const found = childrenOf(state, job).map(([id], position) => ({ position, id }));
  return found.length === items.length ? { kind: 'jobs', idBase, found, refused: [] } : undefined;
}

function notHeld({ state }: Job): Refused {
  const message = `the job has ended as ${state}, so it takes no children: ack its message`;
  return isOpenState(state) ? NOT_HELD : { ...NOT_HELD, message };
}

function linkBytesOf({ scope }: PlanContext, { items }: JobsCommand): number {
  return (items.length + 2) * (LINK_BYTES + scope.tenant.length);
}

/** See `Growth.rank`. A durable job keeps no children between its calls, so it counts only as an ancestor, and once. */
function rankOf(jobs: Jobs, job: Job | undefined, isAncestor = false): number {
  if (job === undefined) return 0;
  return (
    (isDurable(job) ? Number(isAncestor) : job.step) + rankOf(jobs, jobs.get(job.parent), true)
  );
}

function needsReserve(context: PlanContext, command: JobsCommand, growthBytes: number): boolean {
  const bytes = growthBytes + linkBytesOf(context, command);
  const rows = command.items.length;
  return !fitsShare(context, bytes) || kvExcess(context, { rows, bytes }) !== undefined;
}

/** A step finishes work, as a transaction with an ack does, so it may use the reserve. */
function refuseRoom(
  context: PlanContext,
  job: Job,
  command: JobsCommand,
  { cost, growthBytes, growthParts }: PreparedRider<JobsOutcome>,
): Refused | undefined {
  const { state, scope, quotas } = context;
  const { items, step, calls } = command;
  const finishing = { isFinishing: true, rank: rankOf(state.feature(Jobs), job) };
  const linkBytes = linkBytesOf(context, command);
  const dataBytes = items.length * LISTED_BYTES + utf8Size(step?.state ?? '') + bytesOfWrite(calls);
  return (
    admitCost(context, {
      bytes: cost.bytes + linkBytes + dataBytes,
      work: cost.work + items.length * WORK.ROW,
    }) ??
    refuseKvGrowth(context, {
      rows: 0,
      bytes: growthBytes + linkBytes + dataBytes,
      ...finishing,
    }) ??
    quotas.refuseStateGrowth(context, {
      bytes: growthBytes + linkBytes,
      ...finishing,
      parts: () => [...growthParts!(), { holder: queueHolder(scope, job.queue), bytes: linkBytes }],
    })
  );
}

/** From here on, the job belongs to the group that runs it. */
function suspend(
  context: PlanContext,
  serial: number,
  group: GroupState,
  step: JobStep,
  ids: readonly string[],
): void {
  const { state } = context;
  const jobs = state.feature(Jobs);
  const job = jobs.get(serial)!;
  const list = ids.map((id): Dependency => [id, nameJob(context, job.tenant, id)]);
  const isDoomed = !step.continues && list.some(([, child]) => hasFailed(jobs, child));
  unlink(context, job);
  // The submitter of a follow-up has not named the job before it, so no later step may read that result.
  const dropped = job.step === 0 && hasFlag(job, JOB_FLAG.TOLERANT) ? JOB_FLAG.DEPENDENT : 0;
  if (dropped !== 0) setSide(context, sideKey(job.tenant, SIDE.DEPENDENCIES, serial));
  storeList(context, job, SIDE.CHILDREN, list);
  const carried = step.state && `{"stepState":${step.state}}`;
  updateJob(context, job, {
    state: 'waiting',
    flags:
      (job.flags & ~(JOB_FLAG.TOLERANT | JOB_FLAG.CHILD_FAILED | JOB_FLAG.KV_WORKER | dropped)) |
      JOB_FLAG.SUSPENDED |
      (step.continues ? JOB_FLAG.TOLERANT : 0) |
      (isDoomed ? JOB_FLAG.CHILD_FAILED : 0),
    group: group.name,
    step: job.step + 1,
    blockers: link(context, job, list),
    acker: markOf(step),
    progress: fitProgress(context, job, step.progress),
    error: undefined,
    history: undefined,
    extra: carried ? sealSecret(state, job, 'extra', carried) : undefined,
  });
}

/** Ends the job's delivery. In an ordered group that ends the lease, whose other messages are delivered again. */
export function giveBack(context: PlanContext, { group, place }: Delivery): void {
  const { state } = context;
  const at = { group, row: retainedRow(state, place) };
  if (group.isPopMode) return void stopAtHeld(context, at, place.offset);
  const cursorRow = state.cursors.find(at.row, group.number);
  const unstarted = countUnstarted(context, cursorRow, [place.offset]);
  const leaseEnd = state.cursors.deliveries.leaseToExclusive.get(cursorRow);
  state.feature(BatchLimits).noteStep(at, place.offset, leaseEnd > place.offset + 1);
  const next = Math.max(state.cursors.next.get(cursorRow), state.partitions.logStart.get(at.row));
  if (next === place.offset || group.conflation) stopAtHeld(context, at, place.offset);
  else context.emit(released(readCursor(state, cursorRow)));
  refund(context, cursorRow, unstarted);
}
