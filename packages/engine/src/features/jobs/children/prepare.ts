// Decides whether a job may submit the children that it calls.

import type { JobItem, JobsCommand, JobsOutcome, Refused } from '@queen-ts/protocol';
import { bytesOfWrite, mintedJobId } from '@queen-ts/protocol';
import { admitCost } from '../../../state/cost.ts';
import type { PreparedRider } from '../../../state/feature-types.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState } from '../../../state/queue-state.ts';
import { WORK } from '../../../state/work.ts';
import { kvExcess, refuseKvGrowth } from '../../quotas/feature-limits.ts';
import { queueHolder } from '../../quotas/holders.ts';
import { fitsShare } from '../../quotas/state-growth.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { prepareJobs } from '../submit/admit.ts';
import { placeChildren } from './partitions.ts';
import { refuseDeadlock } from './deadlock.ts';
import { NEVER_FITS, isStalled, noteAdmitted } from './stalls.ts';

/** What the link to a child takes in memory beside its tenant, and what its id takes in the list. */
const LINK_BYTES = 48;
const LISTED_BYTES = 88;

/** `items` have their partitions and priorities. `commit` stores them, and returns the id that each has got. */
export interface PreparedChildren {
  readonly kind: 'prepared';
  readonly items: readonly JobItem[];
  readonly commit: () => { readonly outcome: JobsOutcome; readonly ids: readonly string[] };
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

function linkBytesOf({ scope }: PlanContext, { items }: JobsCommand): number {
  return (items.length + 2) * (LINK_BYTES + scope.tenant.length);
}

/** See `Growth.rank`. It is the number of the job's ancestors. */
function rankOf(jobs: Jobs, job: Job): number {
  const parent = jobs.get(job.parent);
  return parent === undefined ? 0 : 1 + rankOf(jobs, parent);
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
  const { items, calls } = command;
  const finishing = { isFinishing: true, rank: rankOf(state.feature(Jobs), job) };
  const linkBytes = linkBytesOf(context, command);
  const dataBytes = items.length * LISTED_BYTES + bytesOfWrite(calls);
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
