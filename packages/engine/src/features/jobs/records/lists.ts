// Counts jobs, and finds them by state, partition name, key and time of their end. All of it is derived from the records.

import { JOB_STATES } from '@queen-ts/protocol';
import type { JobState } from '@queen-ts/protocol';
import { TurnIndex } from '../../../state/background/turn-index.ts';
import type { Owner } from '../../../state/background/turn-index.ts';
import { JobLimits } from '../../../state/job-limits.ts';
import { StateBudget } from '../../../state/state-budget.ts';
import type { State } from '../../../state/state.ts';
import { SortedRows } from '../../../tables/sorted-rows.ts';
import { addTo } from '../../../tables/sums.ts';
import { hashOfNames } from './keys.ts';
import { JOB_FLAG, hasFlag, isBlocked, isBrief, isFinished, isOpenState } from './record.ts';
import type { Job } from './record.ts';

/** While a tenant has fewer queues with jobs, its listings merge those of its queues. That saves an index. */
const MERGED_QUEUES_MAX = 32;

/** A finished job stays in memory for at least this long, so that its waits read it there. */
export const ARCHIVE_GRACE_US = 250_000;

const NO_KEY = new Uint8Array(0);

/** The jobs of a tenant, or of a queue's name. */
export interface JobTally {
  /** It names their list in `byState`. It differs between nodes. */
  readonly list: number;
  /** By position in `JOB_STATES`, archived ones included. */
  readonly counts: number[];
  total: number;
}

/** The jobs of a queue's name. */
export interface QueueJobs extends JobTally, Owner {
  readonly all: TenantJobs;
  /** About what its records, held messages, lists of dependencies and pages take in memory. */
  bytes: number;
  archivedCount: number;
  blockedCount: number;
  /** Only for a queue with `keepFinishedJobs`, once this node has led. */
  finished: FinishedJobs | undefined;
  /** How many more jobs must end before the leader's next pass fills a page, and the earliest time of that pass. */
  endsToPass: number;
  passUs: number;
}

/** The finished jobs of a queue that are in memory, in the order of their end. */
export interface FinishedJobs {
  /** (time of the end, serial). It leaves out the jobs that are to expire as soon as nothing needs them. */
  readonly index: SortedRows;
  countMax: number;
  /** While the leader adds the jobs that had ended before: the state's position and the serial to go on with. */
  from: readonly [position: number, serial: number] | undefined;
}

interface TenantJobs extends JobTally {
  readonly queues: Map<string, QueueJobs>;
  /** The lists of the few queues that have jobs outside the tenant's list, each with the number of those. */
  readonly merged: Map<number, number>;
  /** By the name of a queue: its open jobs that are brief children, and those of them that wait for their own. */
  readonly briefChildren: Map<string, number>;
  readonly briefParents: Map<string, number>;
}

export class JobLists {
  /** (list, serial), by position in `JOB_STATES`. Like the next three, it has only the jobs in memory. */
  readonly byState: readonly SortedRows[];
  /** (hash of the partition's name, list of the queue, serial), without erased jobs. */
  readonly byEntity: SortedRows;
  /** (two hashes of the queue and key, one of the {@link keyScopes}, serial) of open jobs. */
  readonly byKey: SortedRows;
  /** (serial of the parent, serial). */
  readonly byParent: SortedRows;
  /** (list of the queue, serial). */
  readonly blocked: SortedRows;
  readonly tenants = new Map<string, TenantJobs>();
  /** The jobs of all tenants, by position in `JOB_STATES`. */
  readonly counts = JOB_STATES.map(() => 0);
  /** When the leader looks for jobs to archive in a queue. */
  readonly passes = new TurnIndex();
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
    this.blocked = new SortedRows(2, budget);
  }

  tallyOf({ tenant, queue }: Pick<Job, 'tenant' | 'queue'>): QueueJobs | undefined {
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

  /** Follows the start or the completion of a plain job. */
  changeState(own: QueueJobs, serial: number, flags: number, from: JobState, to: JobState): void {
    if (from === to) return;
    this.#count(own, serial, flags, from, -1);
    this.#count(own, serial, flags, to, 1);
    if (own.finished !== undefined && !isOpenState(to))
      this.#addFinished(own, this.#state.nowUs, serial);
  }

  /** Follows the change of a page of the archive. */
  countArchived(page: Owner & Pick<Job, 'state'>, count: number, bytes: number): void {
    const own = this.tallyOf(page) ?? this.#addQueue(page);
    own.archivedCount += count;
    own.bytes += bytes;
    this.#addToCounts(own, JOB_STATES.indexOf(page.state), count);
    this.#dropIfEmpty(own);
  }

  /** Sets the time of a queue's next pass. Infinity stands for never. */
  schedulePass(own: QueueJobs, dueUs: number): void {
    this.passes.set(own, NO_KEY, dueUs);
  }

  #move(old: Job | undefined, job: Job | undefined, growthBytes: number): void {
    const either = (old ?? job)!;
    const { tenant, queue, key, serial, flags } = either;
    const own = this.tallyOf(either) ?? this.#addQueue(either);
    own.bytes += growthBytes;
    if (own.finished !== undefined && isFinished(old) !== isFinished(job)) {
      if (isFinished(old)) own.finished.index.delete([old!.finishedUs, serial]);
      else this.#addFinished(own, job!.finishedUs, serial);
    }
    if (either.parent !== 0) {
      countBrief(own, old, -1);
      countBrief(own, job, 1);
    }
    const blocked = Number(isBlocked(job)) - Number(isBlocked(old));
    if (blocked !== 0) {
      this.blocked.toggle([own.list, serial], blocked);
      own.blockedCount += blocked;
    }
    const from = old?.state;
    const to = job?.state;
    if (from === to) return;
    if (from !== undefined) this.#count(own, serial, flags, from, -1);
    if (to !== undefined) this.#count(own, serial, flags, to, 1);
    const added = Number(to !== undefined) - Number(from !== undefined);
    if (added !== 0 && !hasFlag(either, JOB_FLAG.TENANT_LISTED))
      addTo(own.all.merged, own.list, added);
    if (added !== 0 && either.parent !== 0) this.byParent.toggle([either.parent, serial], added);
    this.#dropIfEmpty(own);
    const listed = Number((to ?? 'erased') !== 'erased') - Number((from ?? 'erased') !== 'erased');
    if (listed !== 0) this.byEntity.toggle([this.entityOf(either), own.list, serial], listed);
    const opened = key === undefined ? 0 : Number(isOpenState(to)) - Number(isOpenState(from));
    if (opened === 0) return;
    const hashes = hashOfNames(this.#state, tenant, queue, key!);
    for (const scope of this.keyScopes(either))
      this.byKey.toggle([...hashes, scope, serial], opened);
  }

  #count(own: QueueJobs, serial: number, flags: number, state: JobState, change: number): void {
    const position = JOB_STATES.indexOf(state);
    this.#addToCounts(own, position, change);
    const index = this.byState[position]!;
    index.toggle([own.list, serial], change);
    if (flags & JOB_FLAG.TENANT_LISTED) index.toggle([own.all.list, serial], change);
    if (change > 0 && !isOpenState(state) && --own.endsToPass === 0)
      this.schedulePass(own, Math.max(own.passUs, this.#state.nowUs + ARCHIVE_GRACE_US));
  }

  #addToCounts(own: QueueJobs, position: number, change: number): void {
    this.counts[position]! += change;
    own.all.counts[position]! += change;
    own.all.total += change;
    own.counts[position]! += change;
    own.total += change;
  }

  #addFinished(own: QueueJobs, finishedUs: number, serial: number): void {
    const { index, countMax } = own.finished!;
    index.add([finishedUs, serial]);
    if (index.count + own.archivedCount > countMax) this.#state.feature(JobLimits).check(own);
  }

  #dropIfEmpty(own: QueueJobs): void {
    if (own.total > 0) return;
    this.schedulePass(own, Infinity);
    own.all.queues.delete(own.queue);
    if (own.all.total === 0) this.tenants.delete(own.tenant);
  }

  #addTenant(tenant: string): TenantJobs {
    const brief = { briefChildren: new Map(), briefParents: new Map() };
    const all = { ...this.#newTally(), queues: new Map(), merged: new Map(), ...brief };
    this.tenants.set(tenant, all);
    return all;
  }

  #addQueue({ tenant, queue }: Owner): QueueJobs {
    const all = this.tenants.get(tenant) ?? this.#addTenant(tenant);
    const unused = {
      bytes: 0,
      archivedCount: 0,
      blockedCount: 0,
      finished: undefined,
      endsToPass: 1,
      passUs: 0,
    };
    const own = { ...this.#newTally(), tenant, queue, all, ...unused };
    all.queues.set(queue, own);
    if (this.#state.tenants.queuesOf(tenant).get(queue)?.options.keepFinishedJobs)
      this.#state.feature(JobLimits).check(own);
    return own;
  }

  #newTally(): JobTally {
    this.#nextList += 1;
    return { list: this.#nextList, counts: JOB_STATES.map(() => 0), total: 0 };
  }
}

function countBrief({ all, queue }: QueueJobs, job: Job | undefined, change: number): void {
  if (job === undefined || !isBrief(job) || !isOpenState(job.state)) return;
  addTo(all.briefChildren, queue, change);
  if (job.history?.openChildren) addTo(all.briefParents, queue, change);
}
