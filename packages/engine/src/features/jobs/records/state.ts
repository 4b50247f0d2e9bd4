// The jobs of all tenants. Two tables are replicated: the records, and their side rows. The indexes and counts
// follow from the records.

import { assert } from '@queen-ts/base';
import type { EffectOf } from '@queen-ts/protocol';
import { JOB_STATES, isJobId } from '@queen-ts/protocol/internal';
import type { JobState } from '@queen-ts/protocol/internal';
import { firstKeys } from '../../../state/scans.ts';
import { StateBudget } from '../../../state/state-budget.ts';
import type { State } from '../../../state/state.ts';
import { CHANGE } from '../../../state/totals/partition-tally.ts';
import { OrderedTable } from '../../../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../../../tables/page.ts';
import type { Row } from '../../../tables/page.ts';
import { addTo } from '../../../tables/sums.ts';
import { KvState } from '../../kv/state.ts';
import {
  SIDE,
  decodeTombstone,
  hashOfNames,
  jobIdKey,
  jobPlaceKey,
  lastNumber,
  numbersKey,
  placeIn,
  sideKey,
  splitSideKey,
} from './keys.ts';
import { resultAddress } from './logged-results.ts';
import type { ResultAddress } from './logged-results.ts';
import { patched } from './patch.ts';
import {
  JOB_FLAG,
  decodeJob,
  decodeJobHead,
  encodeJob,
  hasFlag,
  hasSealedData,
  isCancelledJob,
  isHeldJob,
  isOpenState,
  isPending,
  isWithheld,
} from './record.ts';
import type { Job, JobPlace } from './record.ts';
import { recordBytes } from './size.ts';
import { JobTurns } from './turns.ts';

/** While a tenant has fewer queues with jobs, its listings merge those of its queues. That saves an index. */
const MERGED_QUEUES_MAX = 32;

const NO_VALUE = new Uint8Array(0);
const NO_PLACES: readonly JobPlace[] = [];

/** The jobs of a tenant, or of a queue's name. */
export interface JobTally {
  /** It names their list in `byState`. It differs between nodes. */
  readonly list: number;
  /** By position in `JOB_STATES`. */
  readonly counts: number[];
  total: number;
  /** Of a queue: about what its records, held messages and lists of dependencies take. */
  bytes: number;
}

interface TenantJobs extends JobTally {
  readonly queues: Map<string, JobTally>;
  /** The lists of the few queues that have jobs outside the tenant's list, each with the number of those. */
  readonly merged: Map<number, number>;
}

export class Jobs {
  /** By serial. A row's deadline is its expiry, or when the leader must act on it. */
  readonly table: OrderedTable;
  readonly side: OrderedTable;
  readonly byId: OrderedTable;
  /** The places of the jobs whose delivery matters, and those of the cancelled ones among them. */
  readonly byPlace: OrderedTable;
  readonly cancelled: OrderedTable;
  /** (place, 1 if it is a former one, serial) of the other messages of jobs that can still be cancelled. */
  readonly #dormant: OrderedTable;
  /** (list, serial), by position in `JOB_STATES`. */
  readonly byState: readonly OrderedTable[];
  /** (hash of the partition's name, list of the queue, serial), without erased jobs. */
  readonly byEntity: OrderedTable;
  /** (hash of the queue and key, hash of the partition's name, serial) of open jobs. */
  readonly byKey: OrderedTable;
  /** (entry, start in its payload) of the results that are in the log, with the serial as value. */
  readonly logged: OrderedTable;
  /** Their size by tenant. */
  readonly loggedBytes = new Map<string, number>();
  readonly turns: JobTurns;
  readonly tenants = new Map<string, TenantJobs>();
  readonly bytesByTenant = new Map<string, number>();
  /** By queue number: its rows in `byPlace` that are of sealed jobs, its unfinished sweeps, and its tombstones. */
  readonly sealedPlaces = new Map<number, number>();
  readonly sweeps = new Map<number, number>();
  readonly tombstones = new Map<number, number>();
  /** By queue number and group: its rows in `byPlace` that are of jobs for that group. */
  readonly #namedGroups = new Map<number, Map<string, number>>();
  /** By group number: its `PROVISIONAL` rows. */
  readonly provisional = new Map<number, number>();
  /** The jobs of all tenants, by position in `JOB_STATES`. */
  readonly counts = JOB_STATES.map(() => 0);
  /** How many jobs have a sealed message or sealed data. */
  sealedCount = 0;
  /** The rows of `byPlace` beyond the first of each job: the copies that routes have made. */
  copyCount = 0;
  /** The number of `CANCELLATION` rows. */
  cancellations = 0;
  lastSerial = 0;
  /** No record has been larger since this state was loaded. */
  largestBytes = 0;
  /** Told of each job that ends or is removed, while clients wait. It must not change the state. */
  onEnded: ((serial: number) => void) | undefined = undefined;
  /** The leader's decoded records before and after the effect that it emits next. */
  planned: readonly [old: Job | undefined, job: Job | undefined] | undefined = undefined;
  readonly #state: State;
  readonly #budget: StateBudget;
  #nextList = 0;

  constructor(state: State) {
    this.#state = state;
    this.#budget = state.feature(StateBudget);
    this.table = new OrderedTable(this.#budget);
    this.side = new OrderedTable(this.#budget);
    this.byId = new OrderedTable(this.#budget);
    this.byPlace = new OrderedTable(this.#budget);
    this.cancelled = new OrderedTable(this.#budget);
    this.#dormant = new OrderedTable(this.#budget);
    this.byState = JOB_STATES.map(() => new OrderedTable(this.#budget));
    this.byEntity = new OrderedTable(this.#budget);
    this.turns = new JobTurns(state);
    this.byKey = new OrderedTable(this.#budget);
    this.logged = new OrderedTable(this.#budget);
  }

  get(serial: number): Job | undefined {
    const row = this.table.get(numbersKey(serial));
    return row && decodeJob(serial, row.value);
  }

  /** Cheaper than {@link get}. */
  stateOf(serial: number): JobState | undefined {
    const row = this.table.get(numbersKey(serial));
    return row && JOB_STATES[row.value[0]!];
  }

  /** See {@link isPending}. */
  isPending(serial: number): boolean {
    const value = this.table.get(numbersKey(serial))?.value;
    return (
      value !== undefined && (isOpenState(JOB_STATES[value[0]!]) || isPending(decodeJobHead(value)))
    );
  }

  /** 0 if the tenant has no such job. */
  serialOf(tenant: string, id: string): number {
    const row = isJobId(id) ? this.byId.get(jobIdKey(tenant, id)) : undefined;
    return row === undefined ? 0 : lastNumber(row.value);
  }

  find(tenant: string, id: string): Job | undefined {
    const serial = this.serialOf(tenant, id);
    return serial === 0 ? undefined : this.get(serial);
  }

  at(place: JobPlace): Job | undefined {
    const row = this.byPlace.get(jobPlaceKey(place));
    return row && this.get(lastNumber(row.value));
  }

  /** The job of a message whose deliveries do not change the record. */
  dormantAt(place: JobPlace): Job | undefined {
    const found = this.dormantFrom(place);
    return found?.offset === place.offset ? this.get(found.serial) : undefined;
  }

  /** The first such message of a partition at a place or after it. Its record may be gone. */
  dormantFrom({ partition, offset }: JobPlace): { offset: number; serial: number } | undefined {
    if (this.#dormant.count === 0) return undefined;
    const key = this.#dormant.ceiling(numbersKey(partition, offset))?.key;
    if (key === undefined || lastNumber(key, 3) !== partition) return undefined;
    return { offset: lastNumber(key, 2), serial: lastNumber(key) };
  }

  /** Whether an open job in a queue names this group. */
  namesGroup(queue: number, group: string): boolean {
    return this.#namedGroups.get(queue)?.has(group) === true;
  }

  /** Whether any message must be kept from a group. */
  get hasCancelled(): boolean {
    return this.cancelled.count + this.tombstones.size + this.cancellations > 0;
  }

  /** Whether an open job of its queue has the key of this one. */
  isKeyTaken({ tenant, queue, key }: Job): boolean {
    if (key === undefined) return false;
    return (
      firstKeys(this.byKey, numbersKey(...hashOfNames(this.#state, tenant, queue, key)), 1).length >
      0
    );
  }

  /** A new job with the flag that decides how it is listed. */
  withListing(job: Job): Job {
    const isMerged = (this.tenants.get(job.tenant)?.queues.size ?? 0) < MERGED_QUEUES_MAX;
    return isMerged ? job : { ...job, flags: job.flags | JOB_FLAG.TENANT_LISTED };
  }

  /** The key of a job's first waiter, reader or former place. */
  firstEdge(tenant: string, kind: string, serial: number): Uint8Array | undefined {
    return this.side.count === 0
      ? undefined
      : firstKeys(this.side, sideKey(tenant, kind, serial), 1)[0];
  }

  set({ key, value, dueUs }: EffectOf<'jobSet'>): void {
    const serial = lastNumber(key);
    const [old, job] = this.planned ?? [this.get(serial), value && decodeJob(serial, value)];
    this.planned = undefined;
    for (const place of cancelledPlaces(old)) this.#beforeCount(place);
    for (const place of cancelledPlaces(job)) this.#beforeCount(place);
    const before = this.#budget.usedBytes;
    if (value === undefined) assert(this.table.delete(key), 'a job to remove does not exist');
    else this.table.set(key, value, dueUs);
    this.#index(old, job, before);
    this.turns.update(old, job, dueUs);
    this.largestBytes = Math.max(this.largestBytes, value?.length ?? 0);
    if (job === undefined || job.state === 'erased') this.#state.releases += 1;
    if (!isPending(job)) this.onEnded?.(serial);
    if (job === undefined) return;
    const kv = this.#state.feature(KvState);
    kv.lastVersion = Math.max(kv.lastVersion, job.version);
    this.lastSerial = Math.max(this.lastSerial, serial);
  }

  patch(effect: EffectOf<'jobPatch'>): void {
    const old = this.planned?.[0] ?? this.get(lastNumber(effect.key));
    assert(old !== undefined, 'a job to change does not exist');
    const job = patched(old, effect);
    this.planned = [old, job];
    this.set({ kind: 'jobSet', key: effect.key, value: encodeJob(job), dueUs: effect.dueUs });
  }

  setSide({ key, value, dueUs }: EffectOf<'jobSideSet'>): void {
    const { usedBytes, count } = this.side;
    if (splitSideKey(key)[1] === SIDE.TOMBSTONE) {
      this.#beforeCount(placeIn(key));
      this.#countTombstone(this.side.get(key), -1);
      this.#countTombstone(value && { key, value }, 1);
    }
    if (value === undefined) this.side.delete(key);
    else this.side.set(key, value, dueUs);
    this.#countSide(key, this.side.usedBytes - usedBytes, this.side.count - count, value && dueUs);
  }

  /** Loads a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (row) => {
      const job = decodeJob(lastNumber(row.key), row.value);
      this.#index(undefined, job, this.#budget.usedBytes - sizeOf(row));
      this.turns.update(undefined, job, row.deadlineUs);
      this.largestBytes = Math.max(this.largestBytes, row.value.length);
    });
  }

  loadSide(rows: Uint8Array): void {
    this.side.load(rows, (row) => {
      this.#countSide(row.key, sizeOf(row), 1, row.deadlineUs);
      if (splitSideKey(row.key)[1] === SIDE.TOMBSTONE) this.#countTombstone(row, 1);
    });
  }

  /** Call it before the cancelled jobs of a partition change. */
  #beforeCount({ partition }: JobPlace): void {
    const { partitions, totals } = this.#state;
    const row = partition === 0 ? 0 : partitions.numbers.get(partition);
    if (row !== 0) totals.beforeChange(row, CHANGE.CURSOR);
  }

  #countTombstone(row: Pick<Row, 'key' | 'value'> | undefined, sign: number): void {
    if (row === undefined) return;
    const { group = '', first, last } = decodeTombstone(row);
    this.#state.cancelled.add(placeIn(row.key), group, first, sign * (last - first + 1));
  }

  #countSide(key: Uint8Array, bytes: number, rows: number, dueUs?: number): void {
    const [tenant, kind] = splitSideKey(key);
    addTo(this.bytesByTenant, tenant, bytes);
    if (kind === SIDE.MESSAGE || kind === SIDE.DEPENDENCIES)
      this.#charge(this.get(lastNumber(key)), bytes);
    if (kind === SIDE.SWEEP) addTo(this.sweeps, lastNumber(key, 1), rows);
    if (kind === SIDE.ENDED) {
      const serial = lastNumber(key);
      this.turns.setEnded(tenant, serial, (dueUs && this.get(serial)?.queue) || '', dueUs);
    }
    if (kind === SIDE.MESSAGE && rows < 0) this.#state.releases += 1;
    if (kind === SIDE.FORMER) this.#placeDormant(placeIn(key), [1, lastNumber(key, 3)], rows);
    if (kind === SIDE.CANCELLATION) this.cancellations += rows;
    if (kind === SIDE.PROVISIONAL) addTo(this.provisional, lastNumber(key, 1), rows);
    else if (kind === SIDE.TOMBSTONE) addTo(this.tombstones, lastNumber(key, 2), rows);
    else return;
    this.#countPlaces(lastNumber(key, 2), rows);
  }

  #index(old: Job | undefined, job: Job | undefined, bytesBefore: number): void {
    const either = (old ?? job)!;
    const { tenant, serial } = either;
    if (old === undefined) this.byId.set(jobIdKey(tenant, either.id), numbersKey(serial));
    if (job === undefined) this.byId.delete(jobIdKey(tenant, either.id));
    const sideBytes = old?.queue === job?.queue ? 0 : this.#sideBytesOf(either);
    this.#charge(old, old ? -recordBytes(old) - sideBytes : 0);
    if (
      old &&
      job &&
      (old.queue !== job.queue || old.partition !== job.partition || old.key !== job.key)
    ) {
      this.#list(old, old.state, undefined);
      this.#list(job, undefined, job.state);
    } else if (old?.state !== job?.state) this.#list(either, old?.state, job?.state);
    this.#charge(job, job ? recordBytes(job) + sideBytes : 0);
    this.sealedCount += Number(isSealed(job)) - Number(isSealed(old));
    if (!hasSamePlaces(old, job)) {
      if (old !== undefined) this.#place(old, -1);
      if (job !== undefined) this.#place(job, 1);
    }
    for (const place of dormantPlaces(old)) this.#placeDormant(place, [0, serial], -1);
    for (const place of dormantPlaces(job)) this.#placeDormant(place, [0, serial], 1);
    this.#indexResult(either, resultAddress(old?.result), resultAddress(job?.result));
    const growth =
      either.rowBytes === undefined
        ? this.#budget.usedBytes - bytesBefore
        : (job?.rowBytes ?? 0) - (old?.rowBytes ?? 0);
    addTo(this.bytesByTenant, tenant, growth);
    // Records and tombstones share the rows of these counts, so their bytes belong to no job.
    const { cancelled } = this.#state;
    for (const it of cancelledPlaces(old)) cancelled.add(it, old!.group ?? '', it.offset, -1);
    for (const it of cancelledPlaces(job)) cancelled.add(it, job!.group ?? '', it.offset, 1);
  }

  #indexResult({ tenant, serial }: Job, old?: ResultAddress, now?: ResultAddress): void {
    if (old?.entryIndex === now?.entryIndex && old?.blockStart === now?.blockStart) return;
    addTo(this.loggedBytes, tenant, (now?.blockSize ?? 0) - (old?.blockSize ?? 0));
    if (now) this.logged.set(numbersKey(now.entryIndex, now.blockStart), numbersKey(serial));
    if (old === undefined) return;
    this.logged.delete(numbersKey(old.entryIndex, old.blockStart));
    this.#state.releases += 1;
    this.#state.releasedBytes += old.blockSize;
  }

  #charge(job: Job | undefined, bytes: number): void {
    if (job !== undefined) this.tenants.get(job.tenant)!.queues.get(job.queue)!.bytes += bytes;
  }

  /** The size of the side rows that count for a job's queue. They are written before its record, and removed after it. */
  #sideBytesOf(job: Job): number {
    if (!isHeldJob(job) && !hasFlag(job, JOB_FLAG.DEPENDENT)) return 0;
    return [SIDE.MESSAGE, SIDE.DEPENDENCIES].reduce((sum, kind) => {
      const row = this.side.get(sideKey(job.tenant, kind, job.serial));
      return sum + (row ? sizeOf(row) : 0);
    }, 0);
  }

  #list(job: Job, from: JobState | undefined, to: JobState | undefined): void {
    const { tenant, queue, partition, key, serial } = job;
    const all = this.tenants.get(tenant) ?? {
      ...this.#newTally(),
      queues: new Map<string, JobTally>(),
      merged: new Map<number, number>(),
    };
    const own = all.queues.get(queue) ?? this.#newTally();
    if (own.total === 0) {
      this.tenants.set(tenant, all);
      all.queues.set(queue, own);
    }
    if (from !== undefined) this.#count(job, [all, own], from, -1);
    if (to !== undefined) this.#count(job, [all, own], to, 1);
    if (own.total === 0) all.queues.delete(queue);
    if (all.total === 0) this.tenants.delete(tenant);
    const listed = Number((to ?? 'erased') !== 'erased') - Number((from ?? 'erased') !== 'erased');
    const opened = key === undefined ? 0 : Number(isOpenState(to)) - Number(isOpenState(from));
    if (listed === 0 && opened === 0) return;
    const [entity] = hashOfNames(this.#state, tenant, partition);
    toggle(this.byEntity, numbersKey(entity, own.list, serial), listed);
    if (opened !== 0)
      toggle(
        this.byKey,
        numbersKey(...hashOfNames(this.#state, tenant, queue, key!), entity, serial),
        opened,
      );
  }

  #count(
    job: Job,
    tallies: readonly [TenantJobs, JobTally],
    state: JobState,
    change: number,
  ): void {
    const position = JOB_STATES.indexOf(state);
    this.counts[position]! += change;
    for (const tally of tallies) {
      tally.counts[position]! += change;
      tally.total += change;
    }
    const [all, own] = tallies;
    toggle(this.byState[position]!, numbersKey(own.list, job.serial), change);
    if (hasFlag(job, JOB_FLAG.TENANT_LISTED))
      toggle(this.byState[position]!, numbersKey(all.list, job.serial), change);
    else addTo(all.merged, own.list, change);
  }

  #newTally(): JobTally {
    this.#nextList += 1;
    return { list: this.#nextList, counts: JOB_STATES.map(() => 0), total: 0, bytes: 0 };
  }

  #place(job: Job, change: number): void {
    const places = indexedPlaces(job);
    if (places.length > 1) this.copyCount += change * (places.length - 1);
    for (const place of places) {
      const key = jobPlaceKey(place);
      toggle(this.byPlace, key, change, numbersKey(job.serial));
      if (isWithheld(job)) toggle(this.cancelled, key, change);
      if (hasFlag(job, JOB_FLAG.SEALED)) addTo(this.sealedPlaces, place.queue, change);
      if (job.group !== undefined) this.#countGroup(place.queue, job.group, change);
      this.#countPlaces(place.queue, change);
    }
  }

  #countGroup(queue: number, group: string, change: number): void {
    const groups = this.#namedGroups.get(queue) ?? new Map<string, number>();
    if (groups.size === 0) this.#namedGroups.set(queue, groups);
    addTo(groups, group, change);
    if (groups.size === 0) this.#namedGroups.delete(queue);
  }

  #placeDormant(place: JobPlace, rest: readonly number[], change: number): void {
    toggle(this.#dormant, numbersKey(place.partition, place.offset, ...rest), change);
    this.#countPlaces(place.queue, change);
  }

  #countPlaces(number: number, change: number): void {
    const queue = this.#state.queues.get(number);
    if (queue !== undefined) queue.jobCount += change;
    this.#state.jobCount += change;
  }
}

/** A cancelled job must not be delivered, and a skipped one runs again if a seek brings it back. */
function indexedPlaces(job: Job | undefined): readonly JobPlace[] {
  if (job === undefined || (hasFlag(job, JOB_FLAG.ACKED) && !isCancelledJob(job))) return NO_PLACES;
  return isPending(job) || isWithheld(job) || job.state === 'removed' ? job.places : NO_PLACES;
}

function cancelledPlaces(job: Job | undefined): readonly JobPlace[] {
  return job !== undefined && isCancelledJob(job) ? job.places : NO_PLACES;
}

/** A failed job can run again and then be cancelled, and so can one that awaits its result. */
function dormantPlaces(job: Job | undefined): readonly JobPlace[] {
  if (job?.state === 'failed') return job.places;
  return job?.state === 'running' && hasFlag(job, JOB_FLAG.ACKED) ? job.places : NO_PLACES;
}

function isSealed(job: Job | undefined): boolean {
  return job !== undefined && (hasFlag(job, JOB_FLAG.SEALED) || hasSealedData(job));
}

function hasSamePlaces(old: Job | undefined, job: Job | undefined): boolean {
  if (old === undefined || job === undefined || old.flags !== job.flags) return false;
  if (old.group !== job.group || isWithheld(old) !== isWithheld(job)) return false;
  const [before, after] = [indexedPlaces(old), indexedPlaces(job)];
  return (
    before.length === after.length &&
    before.every((it, i) => it.partition === after[i]!.partition && it.offset === after[i]!.offset)
  );
}

function toggle(
  table: OrderedTable,
  key: Uint8Array,
  change: number,
  value: Uint8Array = NO_VALUE,
): void {
  if (change > 0) table.set(key, value);
  else if (change < 0) assert(table.delete(key), 'an index of jobs lacks a row');
}

function sizeOf({ key, value }: Row): number {
  return ROW_OVERHEAD_BYTES + key.length + value.length;
}
