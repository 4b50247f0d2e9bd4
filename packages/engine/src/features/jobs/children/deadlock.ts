// Refuses a call whose children could never end. A job waits for its dependencies and children, and in an ordered
// partition for a waiting parent ahead of it. No such path may lead from a child to its caller or its ancestors.

import type { JobItem, JobsCommand, Refused } from '@queen-ts/protocol';
import { JOB_LIMITS, shown } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState } from '../../../state/queue-state.ts';
import { firstKeys } from '../../../state/scans.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import { awaitedBy } from '../dependencies/links.ts';
import { groupsAt, isAhead, placeAt, rowNamed } from '../places.ts';
import { SIDE, lastNumber, sideKey } from '../records/keys.ts';
import { isHeldJob, isJobFor, isOpenState, isSuspended } from '../records/record.ts';
import type { Job, JobPlace } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { Submitter, jobOfAlias } from '../submit/names.ts';

/** How many jobs of other parents one call looks at. The direct waits of its children are always checked. */
const VISITS_MAX = 10_000;

/** How many other waiters of the caller and of its ancestors one call looks at. */
const CALLERS_MAX = 64;

/** How many jobs with routed copies one path may pass. Each adds a level of recursion. */
const FORKS_MAX = 64;

/** Call it after the children's admission. `group` runs `parent`. */
export function refuseDeadlock(
  context: PlanContext,
  { items }: JobsCommand,
  parent: Job,
  group: GroupState,
): Refused | undefined {
  const jobs = context.state.feature(Jobs);
  const chain = [{ ...parent, group: group.name, runner: group.number }] as Job[];
  for (let job = jobs.get(parent.parent); job !== undefined; job = jobs.get(job.parent))
    chain.push(job);
  if (chain.length > JOB_LIMITS.depth && items.length > 0)
    return refused(
      `a job may have ${JOB_LIMITS.depth} ancestors: use more steps in place of deeper children`,
    );
  const free = chain.findIndex((it, i) => i > 0 && !waitsFor(jobs, it, chain[i - 1]!.serial));
  const goals = withCallers(context, free < 0 ? chain : chain.slice(0, free));
  const search = new Search(context, parent.tenant, goals);
  const submitter = new Submitter(context.scope);
  for (const [position, item] of items.entries()) {
    const found = search.fromItem(item, submitter);
    if (found === undefined) continue;
    return refused(
      `children[${position}] could never run, because it would wait for job ${shown(found.id)}, which waits for it: ` +
        'give it a partition and a key of its own, and no dependency on an ancestor',
    );
  }
  return undefined;
}

/** Adds the jobs that have found one of these by its id or key, and wait for it. The search follows only a job's own children. */
function withCallers({ state }: PlanContext, chain: readonly Job[]): Job[] {
  const jobs = state.feature(Jobs);
  const goals = [...chain];
  let left = CALLERS_MAX;
  for (const { tenant, serial, parent } of goals)
    for (const key of firstKeys(jobs.side, sideKey(tenant, SIDE.WAITER, serial), left + 1)) {
      const other = lastNumber(key);
      if (other === parent && goals.some((it) => it.serial === other)) continue;
      if (left-- <= 0) return goals;
      chargeWork(state, WORK.ROW);
      const job = jobs.inMemory(other);
      if (job && isCalling(job) && goals.every((it) => it.serial !== other)) goals.push(job);
    }
  return goals;
}

function waitsFor({ side }: Jobs, job: Job, serial: number): boolean {
  const isWaiting = isHeldJob(job) || isSuspended(job) || isCalling(job);
  return isWaiting && side.get(sideKey(job.tenant, SIDE.WAITER, serial, job.serial)) !== undefined;
}

function isCalling(job: Job): boolean {
  return isOpenState(job.state) && Boolean(job.history?.openChildren);
}

function refused(message: string): Refused {
  return { kind: 'refused', code: 'bad_request', message };
}

/** Each method returns the goal that it has reached. */
class Search {
  readonly #context: PlanContext;
  readonly #jobs: Jobs;
  /** The caller, and the jobs that wait for it. */
  readonly #goals: readonly Job[];
  readonly #tenant: string;
  readonly #seen = new Set<number>();
  readonly #open: number[] = [];
  /** The jobs whose copies have led to this search. */
  readonly #forks: readonly number[];
  /** Whether a path has led back to one of them, so that it ends nowhere. */
  #isCyclic = false;
  #visitsLeft = VISITS_MAX;

  constructor(context: PlanContext, tenant: string, goals: readonly Job[], forks: number[] = []) {
    this.#context = context;
    this.#jobs = context.state.feature(Jobs);
    this.#goals = goals;
    this.#tenant = tenant;
    this.#forks = forks;
  }

  fromItem(item: JobItem, submitter: Submitter): Job | undefined {
    const { scope } = this.#context;
    const serialOf = (id: string): number => this.#jobs.serialOf(scope.tenant, id);
    const known =
      (item.id !== undefined && serialOf(item.id)) ||
      jobOfAlias(scope, item)?.serial ||
      submitter.jobOfKey(item)?.serial;
    const awaited = [...(known ? [known] : []), ...item.dependsOn.map(serialOf)];
    const isNew = !known || item.followUp;
    return (
      this.#add(awaited) ??
      (isNew ? this.#behind(item, this.#tailOf(item)) : undefined) ??
      this.#run()
    );
  }

  #run(): Job | undefined {
    let found: Job | undefined;
    while (found === undefined && this.#open.length > 0 && this.#visitsLeft-- > 0)
      found = this.#fromJob(this.#jobs.get(this.#open.pop()!));
    return found;
  }

  #fromJob(job: Job | undefined): Job | undefined {
    chargeWork(this.#context.state, WORK.ROW);
    if (job === undefined || !isOpenState(job.state)) return undefined;
    const found = this.#add(this.#blockersOf(job));
    if (found !== undefined || isHeldJob(job)) return found ?? this.#behind(job, this.#tailOf(job));
    const { state } = this.#context;
    const ways = job.places.filter((place) =>
      groupsAt(state, job, place).some((at) => isAhead(state, at, place.offset)),
    );
    return ways.length > 1
      ? this.#behindAll(job, ways)
      : this.#behind(job, ways[0] ?? job.places[0]);
  }

  /** One copy that can be delivered is enough, so each has a search of its own, and none may get through. */
  #behindAll(job: Job, copies: readonly JobPlace[]): Job | undefined {
    if (this.#forks.length === FORKS_MAX) return undefined;
    let goal: Job | undefined;
    for (const copy of copies) {
      const search = new Search(this.#context, this.#tenant, this.#goals, [
        ...this.#forks,
        job.serial,
      ]);
      search.#visitsLeft = this.#visitsLeft;
      const found = search.#behind(job, copy) ?? search.#run();
      this.#visitsLeft = search.#visitsLeft;
      if (found === undefined && !search.#isCyclic) return undefined;
      goal ??= found;
    }
    this.#isCyclic = true;
    return goal;
  }

  #blockersOf(job: Job): number[] {
    const { state } = this.#context;
    const list = isCalling(job)
      ? this.#jobs.lists.byParent.firstRows([job.serial], VISITS_MAX)
      : job.blockers > 0
        ? awaitedBy(state, job)
        : [];
    chargeWork(state, list.length);
    this.#visitsLeft -= list.length >> 2;
    return list.map(([, serial]) => serial).filter((it) => waitsFor(this.#jobs, job, it));
  }

  #add(serials: readonly number[]): Job | undefined {
    for (const serial of serials) {
      const goal = this.#goals.find((it) => it.serial === serial);
      if (goal !== undefined) return goal;
      if (this.#forks.includes(serial)) this.#isCyclic = true;
      else if (!this.#seen.has(serial)) this.#open.push(serial);
      this.#seen.add(serial);
    }
    return undefined;
  }

  #tailOf({ queue, partition }: Pick<Job, 'queue' | 'partition'>): JobPlace | undefined {
    const { state } = this.#context;
    const known = state.tenants.queuesOf(this.#tenant).get(queue);
    const row = rowNamed(state, known, partition);
    return row === 0 ? undefined : placeAt(state, row, Infinity);
  }

  /** Follows the waits of a message for the jobs ahead of it. */
  #behind(waiter: Pick<Job, 'group'>, place: JobPlace | undefined): Job | undefined {
    if (place === undefined) return undefined;
    const goal = this.#goals.find((it) => this.#blocks(it, waiter, place));
    const { places } = this.#jobs;
    let next = goal ? undefined : places.steppedFrom({ ...place, offset: 0 });
    for (
      ;
      next && this.#visitsLeft-- > 0;
      next = places.steppedFrom({ ...place, offset: next.offset + 1 })
    ) {
      chargeWork(this.#context.state, WORK.ROW);
      const job = this.#jobs.get(next.serial)!;
      if (!isJobFor(waiter, job.group!)) continue;
      if (!this.#blocks(job, waiter, place)) break;
      if (isSuspended(job) || isCalling(job)) this.#add([next.serial]);
    }
    return goal;
  }

  #blocks(parent: Job, waiter: Pick<Job, 'group'>, { partition, offset }: JobPlace): boolean {
    return (
      parent.places.some((it) => it.partition === partition && it.offset < offset) &&
      isJobFor(waiter, parent.group!) &&
      this.#context.state.groups.get(parent.runner)?.keepsOrder !== false
    );
  }
}
