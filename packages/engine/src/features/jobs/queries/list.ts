// Lists jobs, newest first, and counts those of some partitions. In memory, each filter but a prefix is a union of ranges of an index, and two filters leapfrog each other, so
// a page visits few jobs that are not on it.

import { JOB_STATES, isGranted } from '@queen-ts/protocol';
import type { JobState } from '@queen-ts/protocol';
import type { EngineView, Read } from '../../../state/view.ts';
import type { SortedRows } from '../../../tables/sorted-rows.ts';
import { BEYOND } from '../records/keys.ts';
import type { JobTally } from '../records/lists.ts';
import { isInPartitions, isOpenState } from '../records/record.ts';
import type { Job, JobPartitions } from '../records/record.ts';
import { eachArchived, newestArchived } from './archived.ts';
import type { Newest } from './archived.ts';
import { hasExpiredLease } from './expired-leases.ts';
import {
  JOB_PAGE_BYTES,
  JOB_READ_UNITS,
  jobLists,
  jobTallies,
  readJobSummary,
  requireJob,
  viewOfJob,
  withPageReads,
} from './read.ts';
import type { JobView } from './read.ts';
import { Jobs } from '../records/state.ts';

/** The work that a page may spend on jobs that pass only one of two filters: about 10,000 of them. */
const MISSES_UNITS_MAX = 1_000_000;

/** Which jobs to list. */
export interface JobFilter extends JobPartitions {
  readonly queue: string | undefined;
  readonly state: JobState | undefined;
  /** Only the children of this job, from all its steps. It replaces `partition`. */
  readonly parent?: string | undefined;
  /** Only the open jobs with a failed attempt. */
  readonly retrying?: boolean | undefined;
  readonly blocked?: boolean | undefined;
  readonly limit: number;
  /** Only jobs with a lower serial. */
  readonly before: number;
}

/** The serials under one prefix of an index. `head` is the highest that has not been passed, or 0. */
interface Run {
  readonly index: SortedRows;
  readonly prefix: readonly number[];
  head: number;
}

/** The highest serial of the runs that is at most `max`, or 0. */
function* newest(view: EngineView, runs: readonly Run[], max: number): Read<number> {
  let found = 0;
  for (const run of runs) {
    const { index, prefix } = run;
    if (run.head > max) {
      run.head = index.floor([...prefix, max], prefix.length)?.at(-1) ?? 0;
      view.charge(JOB_READ_UNITS);
    }
    found = Math.max(found, run.head);
    if (view.spend(1)) yield;
  }
  return found;
}

/** The runs of the jobs under a partition name, by the name of their queue. It checks no grants. */
export function* entityRuns(
  view: EngineView,
  partition: string,
  queue: string | undefined,
): Read<Map<string, Run>> {
  const { state, scope } = view;
  const jobs = state.feature(Jobs);
  const runs = new Map<string, Run>();
  const queues = jobs.lists.tenants.get(scope.tenant)?.queues;
  if (queues === undefined) return runs;
  const entity = jobs.lists.entityOf({ tenant: scope.tenant, partition });
  for (let list = queue === undefined ? 0 : (queues.get(queue)?.list ?? BEYOND); ; list += 1) {
    const row = jobs.lists.byEntity.ceiling([entity, list], 1);
    const job = row && jobs.get(row[2]!);
    if (job === undefined || job.queue !== (queue ?? job.queue)) return runs;
    list = row![1]!;
    runs.set(job.queue, { index: jobs.lists.byEntity, prefix: [entity, list], head: Infinity });
    if (view.spend(JOB_READ_UNITS)) yield;
  }
}

/** The runs of the caller's jobs in one state or in all. */
function* stateRuns(view: EngineView, queue: string | undefined, state?: JobState): Read<Run[]> {
  const { byState } = view.state.feature(Jobs).lists;
  const indexes = state === undefined ? byState : [byState[JOB_STATES.indexOf(state)]!];
  return (yield* jobLists(view, queue)).flatMap((list) =>
    indexes.map((index) => ({ index, prefix: [list], head: Infinity })),
  );
}

function* blockedRuns(view: EngineView, queue: string | undefined): Read<Run[]> {
  const { tenant, grants } = view.scope;
  const { tenants, blocked } = view.state.feature(Jobs).lists;
  const runOf = ({ list }: JobTally): Run => ({ index: blocked, prefix: [list], head: Infinity });
  if (queue !== undefined) return (yield* jobTallies(view, queue)).map(runOf);
  const runs: Run[] = [];
  for (const [name, tally] of tenants.get(tenant)?.queues ?? []) {
    if (tally.blockedCount > 0 && isGranted(grants, name)) runs.push(runOf(tally));
    if (view.spend(1)) yield;
  }
  return runs;
}

/** Like `readJobSummary`, for some partitions. It reads each job of a partition, or for a prefix each job of the queue. */
export function* countJobsIn(
  view: EngineView,
  filter: Pick<JobFilter, 'queue' | keyof JobPartitions>,
): ReturnType<typeof readJobSummary> {
  const { queue, partition, partitionPrefix } = filter;
  if ((partition ?? partitionPrefix) === undefined) return yield* readJobSummary(view, queue);
  const jobs = view.state.feature(Jobs);
  // It also refuses a queue outside the caller's grants.
  let runs = yield* stateRuns(view, queue);
  if (partition !== undefined)
    runs = [...(yield* entityRuns(view, partition, queue))].flatMap(([name, run]) =>
      isGranted(view.scope.grants, name) ? run : [],
    );
  const counts = Object.fromEntries(JOB_STATES.map((it) => [it, 0]));
  let leaseExpired = 0;
  // A job may move to the archive after it was counted.
  const counted = new Set<number>();
  for (let serial = Number.MAX_SAFE_INTEGER; serial > 0;) {
    serial = yield* newest(view, runs, serial - 1);
    const job = jobs.inMemory(serial);
    if (job === undefined || !isInPartitions(job, filter)) continue;
    counts[job.state]! += 1;
    leaseExpired += Number(hasExpiredLease(view, job));
    counted.add(serial);
  }
  yield* eachArchived(view, filter, (job) => {
    if (!counted.has(job.serial)) counts[job.state]! += 1;
  });
  return { counts, leaseExpired };
}

/** Each step that has ended took one delivery, and so does the one that runs. */
function isRetrying({ state, attempts, step }: Job): boolean {
  return isOpenState(state) && attempts > step + Number(state === 'running');
}

/** Reads a page. `next` is the `before` of the next one; a page with it may be short or empty. */
export function* readJobPage(
  view: EngineView,
  filter: JobFilter,
): Read<{ readonly jobs: JobView[]; readonly next?: number }> {
  const { state, limit } = filter;
  const jobs = view.state.feature(Jobs);
  const parent = filter.parent === undefined ? undefined : requireJob(view, filter.parent).serial;
  // Memory comes first, because jobs move from there to the archive meanwhile.
  const parts = [yield* newestInMemory(view, filter, parent)];
  if (!filter.retrying && !filter.blocked)
    parts.push(yield* newestArchived(view, { ...filter, parent }, limit + 1));
  const floor = Math.max(...parts.map((it) => it.floor));
  const found = new Map(parts.flatMap((it) => it.jobs).map((it) => [it.serial, it.id]));
  const page: JobView[] = [];
  let bytes = 0;
  for (const [serial, id] of [...found].toSorted(([a], [b]) => b - a)) {
    if (serial < floor) break;
    if (page.length === limit || bytes >= JOB_PAGE_BYTES)
      return { jobs: page, next: page.at(-1)!.job.serial };
    if (view.spend(JOB_READ_UNITS)) yield;
    const job = withPageReads(view, () => jobs.find(view.scope.tenant, id));
    if (job?.serial !== serial || job.state !== (state ?? job.state)) continue;
    if (!isInPartitions(job, filter)) continue;
    page.push(viewOfJob(view, job));
    bytes += page.at(-1)!.sizeBytes;
  }
  return floor === 0 ? { jobs: page } : { jobs: page, next: floor };
}

/** Finds one job more than a page has. */
function* newestInMemory(view: EngineView, filter: JobFilter, parent?: number): Read<Newest> {
  const { queue, state, partition, limit } = filter;
  const jobs = view.state.feature(Jobs);
  const byState = yield* filter.blocked ? blockedRuns(view, queue) : stateRuns(view, queue, state);
  let byEntity: Run[] | undefined;
  if (parent !== undefined)
    byEntity = [{ index: jobs.lists.byParent, prefix: [parent], head: Infinity }];
  else if (partition !== undefined)
    byEntity = [...(yield* entityRuns(view, partition, queue)).values()];
  const found: Job[] = [];
  for (let max = filter.before - 1, missedUnits = 0; max > 0;) {
    const serial = yield* newest(view, byState, max);
    max = byEntity === undefined ? serial : yield* newest(view, byEntity, serial);
    if (max !== serial) {
      missedUnits += 2 * JOB_READ_UNITS + byState.length + byEntity!.length;
      // `max` is a job of the partition, so the cursor tells nothing about those of others.
      if (max > 0 && missedUnits > MISSES_UNITS_MAX) return { jobs: found, floor: max + 1 };
      continue;
    }
    max -= 1;
    const job = jobs.inMemory(serial);
    if (job === undefined || job.state !== (state ?? job.state)) continue;
    if (!isInPartitions(job, filter) || (filter.retrying && !isRetrying(job))) {
      missedUnits += 2 * JOB_READ_UNITS + byState.length;
      if (missedUnits > MISSES_UNITS_MAX) return { jobs: found, floor: serial };
    } else if (found.push(job) > limit) return { jobs: found, floor: serial };
  }
  return { jobs: found, floor: 0 };
}
