// Counts jobs, and finds them by state, partition name, key and time of their end. All of it is derived from the records.

import { JOB_STATES } from '@queen-ts/protocol';
import type { JobState } from '@queen-ts/protocol';
import { JobLimits } from '../../../state/job-limits.ts';
import { StateBudget } from '../../../state/state-budget.ts';
import type { State } from '../../../state/state.ts';
import { SortedRows } from '../../../tables/sorted-rows.ts';
import { addTo } from '../../../tables/sums.ts';
import { hashOfNames } from './keys.ts';
import { JOB_FLAG, hasFlag, isFinished, isOpenState } from './record.ts';
import type { Job } from './record.ts';

/** While a tenant has fewer queues with jobs, its listings merge those of its queues. That saves an index. */
const MERGED_QUEUES_MAX = 32;

/** The jobs of a tenant, or of a queue's name. */
export interface JobTally {
  /** It names their list in `byState`. It differs between nodes. */
  readonly list: number;
  /** By position in `JOB_STATES`. */
  readonly counts: number[];
  total: number;
  /** Of a queue: about what its records, held messages and lists of dependencies take in memory. */
  bytes: number;
  /** Only for a queue with `keepFinishedJobs`, once this node has led. */
  finished: FinishedJobs | undefined;
}

/** The finished jobs of a queue, in the order of their end. */
export interface FinishedJobs {
  /** (time of the end, serial). It leaves out the jobs that are to expire as soon as nothing needs them. */
  readonly index: SortedRows;
  countMax: number;
  /** While the leader adds the jobs that had ended before: the state's position and the serial to go on with. */
  from: readonly [position: number, serial: number] | undefined;
}

interface TenantJobs extends JobTally {
  readonly queues: Map<string, JobTally>;
  /** The lists of the few queues that have jobs outside the tenant's list, each with the number of those. */
  readonly merged: Map<number, number>;
}

export class JobLists {
  /** (list, serial), by position in `JOB_STATES`. */
  readonly byState: readonly SortedRows[];
  /** (hash of the partition's name, list of the queue, serial), without erased jobs. */
  readonly byEntity: SortedRows;
  /** (two hashes of the queue and key, one of the {@link keyScopes}, serial) of open jobs. */
  readonly byKey: SortedRows;
  /** (serial of the parent, serial). */
  readonly byParent: SortedRows;
  readonly tenants = new Map<string, TenantJobs>();
  /** The jobs of all tenants, by position in `JOB_STATES`. */
  readonly counts = JOB_STATES.map(() => 0);
  readonly #state: State;
  #nextList = 0;
  /** The result of {@link entityOf} that was asked for last. */
  #entity = { tenant: '', partition: '', hash: 0 };

  constructor(state: State) {
    const budget = state.feature(StateBudget);
    this.#state = state;
    this.byState = JOB_STATES.map(() => new SortedRows(2, budget));
    this.byEntity = new SortedRows(3, budget);
    this.byKey = new SortedRows(4, budget);
    this.byParent = new SortedRows(2, budget);
  }

  tallyOf({ tenant, queue }: Pick<Job, 'tenant' | 'queue'>): JobTally | undefined {
    return this.tenants.get(tenant)?.queues.get(queue);
  }

  /** The hash of a partition's name. */
  entityOf({ tenant, partition }: Pick<Job, 'tenant' | 'partition'>): number {
    if (this.#entity.partition !== partition || this.#entity.tenant !== tenant)
      this.#entity = { tenant, partition, hash: hashOfNames(this.#state, tenant, partition)[0] };
    return this.#entity.hash;
  }

  /**
   * The jobs that a job shares its key with: those of its partition, and those of its submitter. All submitters that
   * may use every partition of the queue count as one, with the number 0.
   */
  keyScopes(job: Pick<Job, 'tenant' | 'partition' | 'flags' | 'submitter'>): [number, number] {
    return [this.entityOf(job), (job.flags & JOB_FLAG.CONFINED) === 0 ? 0 : job.submitter];
  }

  /** The serials of the open jobs with a key in one of its scopes, oldest first. */
  *withKey(
    { tenant, queue, key }: Pick<Job, 'tenant' | 'queue' | 'key'>,
    scope: number,
  ): Generator<number> {
    for (const row of this.byKey.rows([...hashOfNames(this.#state, tenant, queue, key!), scope]))
      yield row[3]!;
  }

  /** The open jobs that keep a job from opening again with its key: at most one for each scope. */
  keyHolders(job: Job): number[] {
    if (job.key === undefined) return [];
    return this.keyScopes(job).flatMap((it) => this.withKey(job, it).next().value ?? []);
  }

  /** The flag that decides how a new job of a tenant is listed. */
  listingFlag(tenant: string): number {
    const isMerged = (this.tenants.get(tenant)?.queues.size ?? 0) < MERGED_QUEUES_MAX;
    return isMerged ? 0 : JOB_FLAG.TENANT_LISTED;
  }

  /** Follows the change of a record, which takes `oldBytes` and `bytes` of memory before and after. */
  update(old: Job | undefined, job: Job | undefined, oldBytes: number, bytes: number): void {
    const isMoved =
      old &&
      job &&
      (old.queue !== job.queue || old.partition !== job.partition || old.key !== job.key);
    if (!isMoved) return this.#move(old, job, bytes - oldBytes);
    this.#move(old, undefined, -oldBytes);
    this.#move(undefined, job, bytes);
  }

  #move(old: Job | undefined, job: Job | undefined, growthBytes: number): void {
    const either = (old ?? job)!;
    const { tenant, queue, key, serial } = either;
    const all = this.tenants.get(tenant) ?? this.#addTenant(tenant);
    const own = all.queues.get(queue) ?? this.#addQueue(all, either);
    own.bytes += growthBytes;
    if (own.finished !== undefined) this.#order(own.finished, old, job);
    const [from, to] = [old?.state, job?.state];
    if (from === to) return;
    if (from !== undefined) this.#count(either, all, own, from, -1);
    if (to !== undefined) this.#count(either, all, own, to, 1);
    const added = Number(to !== undefined) - Number(from !== undefined);
    if (added !== 0 && !hasFlag(either, JOB_FLAG.TENANT_LISTED)) addTo(all.merged, own.list, added);
    if (added !== 0 && either.parent !== 0) this.byParent.toggle([either.parent, serial], added);
    if (own.total === 0) all.queues.delete(queue);
    if (all.total === 0) this.tenants.delete(tenant);
    const listed = Number((to ?? 'erased') !== 'erased') - Number((from ?? 'erased') !== 'erased');
    if (listed !== 0) this.byEntity.toggle([this.entityOf(either), own.list, serial], listed);
    const opened = key === undefined ? 0 : Number(isOpenState(to)) - Number(isOpenState(from));
    if (opened === 0) return;
    const hashes = hashOfNames(this.#state, tenant, queue, key!);
    for (const scope of this.keyScopes(either))
      this.byKey.toggle([...hashes, scope, serial], opened);
  }

  #count(job: Job, all: JobTally, own: JobTally, state: JobState, change: number): void {
    const position = JOB_STATES.indexOf(state);
    this.counts[position]! += change;
    all.counts[position]! += change;
    all.total += change;
    own.counts[position]! += change;
    own.total += change;
    const index = this.byState[position]!;
    index.toggle([own.list, job.serial], change);
    if (hasFlag(job, JOB_FLAG.TENANT_LISTED)) index.toggle([all.list, job.serial], change);
  }

  #order({ index, countMax }: FinishedJobs, old: Job | undefined, job: Job | undefined): void {
    if (isFinished(old) === isFinished(job)) return;
    if (isFinished(old)) return void index.delete([old!.finishedUs, old!.serial]);
    index.add([job!.finishedUs, job!.serial]);
    if (index.count > countMax) this.#state.feature(JobLimits).check(job!);
  }

  #addTenant(tenant: string): TenantJobs {
    const all = { ...this.#newTally(), queues: new Map(), merged: new Map() };
    this.tenants.set(tenant, all);
    return all;
  }

  #addQueue({ queues }: TenantJobs, job: Job): JobTally {
    const own = this.#newTally();
    queues.set(job.queue, own);
    const queue = this.#state.tenants.queuesOf(job.tenant).get(job.queue);
    if (queue?.options.keepFinishedJobs) this.#state.feature(JobLimits).check(job);
    return own;
  }

  #newTally(): JobTally {
    this.#nextList += 1;
    const counts = JOB_STATES.map(() => 0);
    return { list: this.#nextList, counts, total: 0, bytes: 0, finished: undefined };
  }
}
