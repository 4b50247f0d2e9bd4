// The check of `doctor` for the pipelines of a cluster that still runs release 0.7.0. Later releases do not run them.

import type { ClusterMembers, JobState, JobStatus, Queen } from '@queen-ts/client';
import { listOf } from '../conventions/text.ts';
import type { Finding } from './finding.ts';
import { newestJobs, skipIfRefused } from './job-search.ts';

/** The highest cluster version that release 0.7.0 supports. */
const LAST_VERSION_WITH_PIPELINES = 8;

const RELEASES_WITH_PIPELINES = /^0\.[67]\./;

const UPGRADED: Finding = { status: 'ok', detail: 'this release runs no pipelines' };

const STATES = ['running', 'waiting', 'failed'] as const;

const CURE =
  'Before the upgrade, let the open pipelines finish, and run the failed ones again with `queen-ts job retry ID`. The upgrade makes a dead letter of each open pipeline, and no retry continues one afterwards. Write new work as tasks.';

const HOW_TO_LIST =
  'Pipelines are the jobs with a `step` in `queen-ts job list --state STATE --limit COUNT -o json`.';

/** A job's status in release 0.7.0. Only a pipeline has `step` and `children`. */
interface OldStatus extends Pick<JobStatus, 'id' | 'queue' | 'state'> {
  readonly step?: number | undefined;
  readonly children?: Readonly<Record<JobState | 'total', number>> | undefined;
  readonly failedWith?: 'dependency' | 'child' | undefined;
}

/** Names the pipelines that an upgrade would end. The check lists no job of an upgraded node. */
export async function checkPipelines(queen: Queen, cluster?: ClusterMembers): Promise<Finding> {
  const finding = cluster ? judgeByMembers(cluster) : await judgeByRelease(queen);
  return finding ?? findPipelines(queen).catch(skipIfRefused);
}

/** Undefined if the node that was asked runs pipelines. */
function judgeByMembers({ clusterVersion, members }: ClusterMembers): Finding | undefined {
  const old = members.filter((it) => (it.supportedVersion ?? 0) <= LAST_VERSION_WITH_PIPELINES);
  if (clusterVersion > LAST_VERSION_WITH_PIPELINES || old.length === 0) return UPGRADED;
  if (old.some(({ local }) => local)) return undefined;
  return { status: 'skip', detail: 'this node shows no pipelines: ask a member that runs 0.7.0' };
}

/** A tenant's token may not see the members, but may see the node's release. */
async function judgeByRelease(queen: Queen): Promise<Finding | undefined> {
  const { version } = await queen.admin.health();
  return RELEASES_WITH_PIPELINES.test(version) ? undefined : UPGRADED;
}

async function findPipelines(queen: Queen): Promise<Finding> {
  // By id, because a job may change its state between two lists.
  const found = new Map<string, OldStatus>();
  const unfinished: string[] = [];
  for (const state of STATES) {
    const { jobs, hasMore } = await newestJobs(queen, state);
    for (const job of jobs) if (mayGoOn(job)) found.set(job.id, job);
    if (hasMore) unfinished.push(`${jobs.length} ${state} jobs`);
  }
  const pipelines = [...found.values()];
  const open = pipelines.filter(({ state }) => state !== 'failed');
  const failed = pipelines.filter(({ state }) => state === 'failed');
  const detail = [
    open.length > 0 && `open pipelines: ${namesOf(open)}`,
    failed.length > 0 && `failed pipelines that a retry may continue: ${namesOf(failed)}`,
    found.size === 0 && 'found no pipeline that an upgrade would end',
    unfinished.length > 0 && `the search stopped after the newest ${unfinished.join(' and ')}`,
  ]
    .filter(Boolean)
    .join('; ');
  if (found.size > 0) return { status: 'warn', detail, fix: `${CURE} ${HOW_TO_LIST}` };
  if (unfinished.length === 0) return { status: 'ok', detail };
  return { status: 'skip', detail, fix: `Search the rest before the upgrade. ${HOW_TO_LIST}` };
}

/** Whether a job is a pipeline that can still complete. No retry helps once a child was cancelled or removed. */
function mayGoOn({ step, children, failedWith }: OldStatus): boolean {
  if (step === undefined) return false;
  if (failedWith !== 'child' || children === undefined) return true;
  const { waiting, running, completed, failed, total } = children;
  return waiting + running + completed + failed === total;
}

function namesOf(jobs: readonly OldStatus[]): string {
  return listOf(jobs.map(({ id, queue }) => `${id} of ${queue}`));
}
