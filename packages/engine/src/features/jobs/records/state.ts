// The jobs of all tenants. Two tables are replicated: the records, and their side rows. The indexes and counts
// follow from those.

import { assert } from '@queen-ts/base';
import type { EffectOf, JobState } from '@queen-ts/protocol';
import { JOB_STATES, isJobId } from '@queen-ts/protocol';
import { firstKeys } from '../../../state/scans.ts';
import { StateBudget } from '../../../state/state-budget.ts';
import type { State } from '../../../state/state.ts';
import { OrderedTable } from '../../../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../../../tables/page.ts';
import type { Row } from '../../../tables/page.ts';
import { addTo } from '../../../tables/sums.ts';
import { KvState } from '../../kv/state.ts';
import { SkippedPlaces } from '../cancellation/skipped-places.ts';
import { addressOf, loggedBytes, sizeInLog } from './data.ts';
import type { DataAddress } from './data.ts';
import { decodeChange } from './delta.ts';
import type { JobChange } from './delta.ts';
import {
  DATA_SIDES,
  SIDE,
  jobIdKey,
  lastNumber,
  placeIn,
  queueOfMerged,
  serialKey,
  sideKey,
  splitSideKey,
} from './keys.ts';
import { JobLists } from './lists.ts';
import { PlaceIndex } from './place-index.ts';
import { RecentJobs } from './recent.ts';
import {
  DATA_FIELDS,
  JOB_FLAG,
  decodeJob,
  decodeJobHead,
  encodeJob,
  hasFlag,
  hasMessageRow,
  isOpenState,
  isPending,
} from './record.ts';
import type { Job, JobPlace } from './record.ts';
import { recordBytes, reportedBytes } from './size.ts';
import { SweepIndex } from './sweep-index.ts';
import { JobTurns } from './turns.ts';

export class Jobs {
  /** By serial. A row's deadline is its expiry, or when the leader must act on it. */
  readonly table: OrderedTable;
  readonly side: OrderedTable;
  /** It is in the order of the ids, because clients of release 0.4.0 list them as KV keys. */
  readonly byId: OrderedTable;
  readonly places: PlaceIndex;
  readonly lists: JobLists;
  readonly turns: JobTurns;
  readonly sweeps = new SweepIndex();
  /** By tenant: what its jobs take in memory, and in the log. A job that began as a KV row counts as that row, in memory. */
  readonly bytesByTenant = new Map<string, number>();
  readonly loggedBytes = new Map<string, number>();
  /** By queue number: the bytes of its `MERGED` rows. */
  readonly mergedBytes = new Map<number, number>();
  /** By group number: its `PROVISIONAL` rows. */
  readonly provisional = new Map<number, number>();
  /** How many rows of both tables have an address in the log. */
  loggedCount = 0;
  /** What workers have added to open jobs whatever the budget: `RETRY_DELAY` rows, and {@link reportedBytes}. */
  unrefusedBytes = 0;
  lastSerial = 0;
  /** No record has been larger since this state was loaded. */
  largestBytes = 0;
  /** Told of each job that ends or is removed, while clients wait. It must not change the state. */
  onEnded: ((serial: number) => void) | undefined = undefined;
  /** The same for every change. `parent` is 0 for a job without one. */
  onChanged: ((serial: number, parent: number) => void) | undefined = undefined;
  /** The change that the leader emits next, with the new row, so that it need not decode its own effect. */
  planned: (JobChange & { readonly row: Uint8Array | undefined }) | undefined = undefined;
  readonly #recent = new RecentJobs();
  readonly #skipped: SkippedPlaces;
  readonly #state: State;
  readonly #budget: StateBudget;

  constructor(state: State) {
    this.#state = state;
    this.#skipped = state.feature(SkippedPlaces);
    this.#budget = state.feature(StateBudget);
    this.table = new OrderedTable(this.#budget);
    this.side = new OrderedTable(this.#budget);
    this.byId = new OrderedTable(this.#budget);
    this.places = new PlaceIndex(state);
    this.lists = new JobLists(state);
    this.turns = new JobTurns(state);
  }

  get(serial: number): Job | undefined {
    const recent = this.#recent.get(serial);
    const row = recent ? undefined : this.table.get(serialKey(serial));
    return row ? decodeJob(serial, row.value) : recent;
  }

  /** Cheaper than {@link get}. */
  stateOf(serial: number): JobState | undefined {
    const recent = this.#recent.get(serial);
    const row = recent ? undefined : this.table.get(serialKey(serial));
    return row ? JOB_STATES[row.value[0]!] : recent?.state;
  }

  /** See {@link isPending}. */
  isPending(serial: number): boolean {
    const recent = this.#recent.get(serial);
    const value = recent ? undefined : this.table.get(serialKey(serial))?.value;
    if (value === undefined) return isPending(recent);
    return isOpenState(JOB_STATES[value[0]!]) || isPending(decodeJobHead(value));
  }

  /** The deadline of the row of a job that exists. */
  deadlineOf({ serial }: Job): number {
    return this.table.get(serialKey(serial))!.deadlineUs;
  }

  /** 0 if the tenant has no such job. */
  serialOf(tenant: string, id: string): number {
    const recent = this.#recent.find(tenant, id);
    if (recent !== undefined) return recent.serial;
    const row = isJobId(id) ? this.byId.get(jobIdKey(tenant, id)) : undefined;
    return row === undefined ? 0 : lastNumber(row.value);
  }

  find(tenant: string, id: string): Job | undefined {
    const serial = this.serialOf(tenant, id);
    return serial === 0 ? undefined : this.get(serial);
  }

  /** The job of a message whose delivery changes its record, or is prevented. */
  at(place: JobPlace): Job | undefined {
    const serial = this.places.serialAt(place);
    return serial === 0 ? undefined : this.get(serial);
  }

  /** The job of a message whose deliveries do not change the record. */
  dormantAt(place: JobPlace): Job | undefined {
    const found = this.places.dormantFrom(place);
    return found?.offset === place.offset ? this.get(found.serial) : undefined;
  }

  /** The key of a job's first waiter, reader or former place. */
  firstEdge(tenant: string, kind: string, serial: number): Uint8Array | undefined {
    return this.side.count === 0
      ? undefined
      : firstKeys(this.side, sideKey(tenant, kind, serial), 1)[0];
  }

  /** Where the data of a job and of its side rows lies in the log. */
  addressesOf(job: Job): DataAddress[] {
    const stored = [
      ...DATA_FIELDS.map((it) => job[it]),
      ...this.#sideRowsOf(job).map((it) => it.value),
    ];
    return stored.flatMap((it) => addressOf(it) ?? []);
  }

  applyChange({ bytes }: EffectOf<'jobChange'>): void {
    if (this.planned !== undefined) return this.#write(this.planned, this.planned.row);
    const change = decodeChange(bytes, (serial) => this.get(serial));
    this.#write(change, change.job && encodeJob(change.job));
  }

  /** Applies the effect of cluster version 6. */
  applyRecord({ key, value, dueUs }: EffectOf<'jobSet'>): void {
    const serial = lastNumber(key);
    const change = this.planned ?? {
      old: this.get(serial),
      job: value && decodeJob(serial, value),
      dueUs,
    };
    this.#write(change, value);
  }

  #write({ old, job, dueUs }: JobChange, row: Uint8Array | undefined): void {
    this.planned = undefined;
    const serial = (old ?? job)?.serial;
    assert(serial !== undefined, 'a job to change or remove does not exist');
    this.#skipped.followRecord(old, job);
    const before = this.#budget.usedBytes;
    if (row === undefined) this.table.delete(serialKey(serial));
    else this.table.set(serialKey(serial), row, dueUs);
    if (job === undefined) this.#recent.delete(serial);
    else this.#recent.set(job, row!.length);
    this.#index(old, job, before);
    this.turns.update(old, job, dueUs);
    if (job === undefined || job.state === 'erased') this.#state.releases += 1;
    this.onChanged?.(serial, (job ?? old)!.parent);
    if (!isPending(job)) this.onEnded?.(serial);
    if (job === undefined) return;
    const kv = this.#state.feature(KvState);
    kv.lastVersion = Math.max(kv.lastVersion, job.version);
    this.lastSerial = Math.max(this.lastSerial, serial);
    this.largestBytes = Math.max(this.largestBytes, row!.length);
  }

  setSide({ key, value, dueUs }: EffectOf<'jobSideSet'>): void {
    const [tenant, kind] = splitSideKey(key);
    const old = this.side.get(key);
    if (old !== undefined) this.#countSide(tenant, kind, old, -1);
    if (value === undefined) return void this.side.delete(key);
    this.side.set(key, value, dueUs);
    this.#countSide(tenant, kind, { key, value, deadlineUs: dueUs ?? Infinity }, 1);
  }

  /** Loads a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (row) => {
      const job = decodeJob(lastNumber(row.key), row.value);
      this.#index(undefined, job, this.#budget.usedBytes - sizeOf(row));
      this.#skipped.followRecord(undefined, job);
      this.turns.update(undefined, job, row.deadlineUs);
      this.largestBytes = Math.max(this.largestBytes, row.value.length);
    });
  }

  loadSide(rows: Uint8Array): void {
    this.side.load(rows, (row) => this.#countSide(...splitSideKey(row.key), row, 1));
  }

  #countSide(tenant: string, kind: string, row: Row, sign: number): void {
    const { key, value } = row;
    addTo(this.bytesByTenant, tenant, sign * sizeOf(row));
    this.#skipped.followSide(this.side, kind, row, sign);
    if (kind === SIDE.MESSAGE || kind === SIDE.DEPENDENCIES || kind === SIDE.CHILDREN) {
      const job = this.get(lastNumber(key));
      if (job !== undefined) this.lists.tallyOf(job)!.bytes += sign * sizeOf(row);
      this.#countLogged(tenant, sizeInLog(value), sign);
      if (sign < 0) this.#state.releaseRecord(sizeInLog(value));
    } else if (kind === SIDE.ENDED) {
      const serial = lastNumber(key);
      if (sign < 0) this.turns.clearEnded(tenant, serial);
      else this.turns.setEnded(tenant, serial, this.get(serial)?.queue ?? '', row.deadlineUs);
    } else if (kind === SIDE.SWEEP) this.sweeps.toggle(lastNumber(key), value, sign);
    else if (kind === SIDE.FORMER)
      this.places.placeDormant(placeIn(key), 1, lastNumber(key, 3), sign);
    else if (kind === SIDE.RETRY_DELAY) this.unrefusedBytes += sign * sizeOf(row);
    else if (kind === SIDE.MERGED) addTo(this.mergedBytes, queueOfMerged(key), sign * sizeOf(row));
    else if (kind === SIDE.PROVISIONAL) {
      addTo(this.provisional, lastNumber(key, 1), sign);
      this.places.count(lastNumber(key, 2), sign);
    } else if (kind === SIDE.TOMBSTONE) this.places.count(lastNumber(key, 2), sign);
  }

  #index(old: Job | undefined, job: Job | undefined, bytesBefore: number): void {
    const either = (old ?? job)!;
    const { tenant, id, rowBytes } = either;
    if (old === undefined) this.byId.set(jobIdKey(tenant, id), serialKey(either.serial));
    if (job === undefined) this.byId.delete(jobIdKey(tenant, id));
    // The side rows of a job are written before its record, and removed after it.
    const sideBytes =
      old?.queue === job?.queue
        ? 0
        : this.#sideRowsOf(either).reduce((sum, it) => sum + sizeOf(it), 0);
    this.lists.update(
      old,
      job,
      old ? recordBytes(old) + sideBytes : 0,
      job ? recordBytes(job) + sideBytes : 0,
    );
    this.places.update(old, job);
    this.unrefusedBytes += reportedBytes(job) - reportedBytes(old);
    const oldBytes = old ? loggedBytes(old) : 0;
    const charged = rowBytes === undefined ? tenant : undefined;
    this.#countLogged(charged, oldBytes, -1);
    this.#countLogged(charged, job ? loggedBytes(job) : 0, 1);
    if (oldBytes > 0)
      for (const it of DATA_FIELDS)
        if (old![it] !== job?.[it]) this.#state.releaseRecord(sizeInLog(old![it]));
    const growth =
      rowBytes === undefined
        ? this.#budget.usedBytes - bytesBefore
        : (job?.rowBytes ?? 0) - (old?.rowBytes ?? 0);
    addTo(this.bytesByTenant, tenant, growth);
  }

  #countLogged(tenant: string | undefined, bytes: number, sign: number): void {
    if (bytes === 0) return;
    this.loggedCount += sign;
    if (tenant !== undefined) addTo(this.loggedBytes, tenant, sign * bytes);
  }

  /** Its held message, and its lists of dependencies and children. */
  #sideRowsOf(job: Job): Row[] {
    if (!hasMessageRow(job) && !hasFlag(job, JOB_FLAG.DEPENDENT) && job.step === 0) return [];
    return DATA_SIDES.flatMap((kind) => this.side.get(sideKey(job.tenant, kind, job.serial)) ?? []);
  }
}

function sizeOf({ key, value }: Row): number {
  return ROW_OVERHEAD_BYTES + key.length + value.length;
}
