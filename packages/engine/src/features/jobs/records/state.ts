// The jobs of all tenants: those in memory, their side rows, and the archive of finished ones. The indexes and counts
// follow from those.

import { assert } from '@queen-ts/base';
import type { EffectOf, JobState } from '@queen-ts/protocol';
import type { GroupState } from '../../../state/queue-state.ts';
import { firstKeys } from '../../../state/scans.ts';
import { StateBudget } from '../../../state/state-budget.ts';
import type { State } from '../../../state/state.ts';
import { OrderedTable } from '../../../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../../../tables/page.ts';
import type { Row } from '../../../tables/page.ts';
import { addTo } from '../../../tables/sums.ts';
import { KvState } from '../../kv/state.ts';
import { SkippedPlaces } from '../cancellation/skipped-places.ts';
import { JobArchive } from '../archive/state.ts';
import { chunksOf, releasedSize } from '../history/history.ts';
import type { History } from '../history/history.ts';
import { rowsIn } from './checkpoint.ts';
import { addressCount, addressOf, loggedBytes, sizeInLog } from './data.ts';
import type { DataAddress } from './data.ts';
import { decodeChange } from './delta.ts';
import type { JobChange } from './delta.ts';
import {
  DATA_SIDES,
  SIDE,
  hashOfId,
  lastNumber,
  placeIn,
  queueOfMerged,
  sideKey,
  splitSideKey,
} from './keys.ts';
import { JobLists } from './lists.ts';
import { PlaceIndex } from './place-index.ts';
import {
  DATA_FIELDS,
  JOB_FLAG,
  decodeJob,
  encodeJob,
  hasFlag,
  hasMessageRow,
  isCancelling,
  isPending,
} from './record.ts';
import type { Job, JobPlace } from './record.ts';
import { JobRows } from './rows.ts';
import type { Completion } from './rows.ts';
import { COMPLETION_BYTES, indexBytes, memoryBytes, reportedBytes } from './size.ts';
import { SweepIndex } from './sweep-index.ts';
import { JobTurns } from './turns.ts';

/** Rows are compacted when this many are free and an eighth as many are left, which takes a few milliseconds. */
const FREE_ROWS_MAX = 65_536;

/** The start of the plain job in a row by a group, or its completion. */
export interface PlainRun {
  readonly row: number;
  readonly group: GroupState;
  readonly place: JobPlace;
  readonly completion: Completion | undefined;
}

export class Jobs {
  /** A row's deadline is its expiry, or when the leader must act on it. */
  rows = new JobRows();
  readonly side: OrderedTable;
  readonly archive: JobArchive;
  readonly places: PlaceIndex;
  readonly lists: JobLists;
  readonly turns: JobTurns;
  readonly sweeps = new SweepIndex();
  /** By tenant: what its jobs take in memory, and in the log. */
  readonly bytesByTenant = new Map<string, number>();
  readonly loggedBytes = new Map<string, number>();
  /** By queue number: the bytes of its `MERGED` rows. */
  readonly mergedBytes = new Map<number, number>();
  /** By group number: its `PROVISIONAL` rows. */
  readonly provisional = new Map<number, number>();
  /** How many addresses in the log the records and side rows in memory have. */
  loggedCount = 0;
  /** What workers have added to open jobs whatever the budget: `RETRY_DELAY` rows, and {@link reportedBytes}. */
  unrefusedBytes = 0;
  /** The open jobs whose completion cancels them. */
  cancellingCount = 0;
  lastSerial = 0;
  /** The size of the records with a version, for the digest. Others may be longer after a checkpoint. */
  versionedBytes = 0;
  /** No record has been larger since this state was loaded. */
  largestBytes = 0;
  /** Told of each job that ends or is removed, while clients wait. It must not change the state. */
  onEnded: ((serial: number) => void) | undefined = undefined;
  /** The same for every change. `parent` is 0 for a job without one. */
  onChanged: ((serial: number, parent: number) => void) | undefined = undefined;
  /** The change that the leader emits next, so that it need not decode its own effect. */
  planned: JobChange | undefined = undefined;
  /** The leader keeps the jobs of the page that it is about to emit here, to avoid decoding them again. */
  taken: readonly Job[] | undefined = undefined;
  readonly #skipped: SkippedPlaces;
  readonly #state: State;
  readonly #budget: StateBudget;

  constructor(state: State) {
    this.#state = state;
    this.#skipped = state.feature(SkippedPlaces);
    this.#budget = state.feature(StateBudget);
    this.side = new OrderedTable(this.#budget);
    this.places = new PlaceIndex(state);
    this.lists = new JobLists(state);
    this.turns = new JobTurns(state);
    this.archive = new JobArchive(state, this);
  }

  /** A job in memory, or an archived one that a row may name by its serial. */
  get(serial: number): Job | undefined {
    if (serial === 0) return undefined;
    return this.inMemory(serial) ?? this.archive.withSerial(serial);
  }

  /** It never reads the disk. */
  inMemory(serial: number): Job | undefined {
    const row = this.rows.rowOf(serial);
    return row === 0 ? undefined : this.rows.get(row);
  }

  /** Cheaper than {@link get}. */
  stateOf(serial: number): JobState | undefined {
    const row = this.rows.rowOf(serial);
    return row === 0 ? this.get(serial)?.state : this.rows.stateOf(row);
  }

  /** See {@link isPending}. An archived job never is. */
  isPending(serial: number): boolean {
    const { rows } = this;
    const row = rows.rowOf(serial);
    return row !== 0 && rows.phaseOf(row) !== 'finished';
  }

  /** The deadline of a job in memory. */
  deadlineOf({ serial }: Job): number {
    return this.rows.deadlineOf(this.rows.rowOf(serial));
  }

  /** 0 if the tenant has no such job. {@link get} may not find an archived one: see `nameJob`. */
  serialOf(tenant: string, id: string): number {
    if (this.lastSerial === 0) return 0;
    const hash = hashOfId(this.#state, tenant, id);
    const row = this.rows.rowOfId(hash, tenant, id);
    if (row !== 0) return this.rows.serialOf(row);
    return this.archive.withId(tenant, id, hash)?.job.serial ?? 0;
  }

  find(tenant: string, id: string): Job | undefined {
    if (this.lastSerial === 0) return undefined;
    const hash = hashOfId(this.#state, tenant, id);
    const row = this.rows.rowOfId(hash, tenant, id);
    return row === 0 ? this.archive.withId(tenant, id, hash)?.job : this.rows.get(row);
  }

  /** The stored form of a job's list of dependencies or children. */
  listOf(job: Job, kind: typeof SIDE.DEPENDENCIES | typeof SIDE.CHILDREN): Uint8Array {
    const row = this.side.get(sideKey(job.tenant, kind, job.serial));
    if (row !== undefined) return row.value;
    const { dependencies, children } = this.archive.withId(job.tenant, job.id)!;
    return (kind === SIDE.CHILDREN ? children : dependencies)!;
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
    return [...stored.flatMap((it) => addressOf(it) ?? []), ...chunksOf(job.history)];
  }

  applyChange({ bytes }: EffectOf<'jobChange'>): void {
    this.#change(this.planned ?? decodeChange(bytes, (serial) => this.inMemory(serial)));
  }

  add(job: Job, dueUs: number): void {
    this.#change({ old: undefined, job, dueUs });
  }

  /** Applies the effect of cluster version 6. */
  applyRecord({ key, value: row, dueUs }: EffectOf<'jobSet'>): void {
    const serial = lastNumber(key);
    this.#change({ old: this.inMemory(serial), job: row && decodeJob(serial, row), dueUs, row });
  }

  applyPage(effect: EffectOf<'jobPage'>): void {
    const { taken } = this;
    this.taken = undefined;
    this.archive.apply(effect);
    effect.taken.forEach((serial, i) => {
      const old = taken?.[i] ?? this.inMemory(serial);
      this.#write({ old, job: undefined, dueUs: undefined });
    });
  }

  applyRun({ row, group, place, completion }: PlainRun): void {
    const { rows, lists } = this;
    const { tenant, name } = group.queue;
    const serial = rows.serialOf(row);
    const own = lists.tallyOf({ tenant, queue: name })!;
    const before = this.#budget.usedBytes;
    const to = completion ? 'completed' : 'running';
    lists.changeState(own, serial, rows.flagsOf(row), rows.stateOf(row), to);
    if (completion === undefined) rows.start(row, group.number, this.#state.nowUs);
    else {
      const resultBytes = completion.result?.length ?? 0;
      own.bytes += resultBytes - COMPLETION_BYTES;
      this.places.removePlain(place, serial, rows.namesGroup(row) ? group.name : undefined);
      rows.complete(row, completion, this.#state.nowUs);
      this.#countLogged(tenant, sizeInLog(completion.result), 1);
      this.#budget.usedBytes += resultBytes;
      addTo(this.bytesByTenant, tenant, this.#budget.usedBytes - before);
    }
    this.onChanged?.(serial, 0);
    if (completion !== undefined) this.onEnded?.(serial);
  }

  /** Gives a running job a history that has more entries in its tail. */
  lengthenHistory(job: Job, history: History): void {
    const bytes = history.tail.length - job.history!.tail.length;
    const row = this.rows.rowOf(job.serial);
    this.rows.replaceHistory(row, history, this.#state.nowUs);
    this.largestBytes = Math.max(this.largestBytes, this.rows.sizeOf(row));
    this.#budget.usedBytes += bytes;
    this.unrefusedBytes += bytes;
    this.lists.tallyOf(job)!.bytes += bytes;
    addTo(this.bytesByTenant, job.tenant, bytes);
    this.onChanged?.(job.serial, job.parent);
  }

  /** Returns the memory of a backlog that has been worked off. Row numbers change. */
  compact(): void {
    const { count, allocatedCount } = this.rows;
    if (allocatedCount - count >= FREE_ROWS_MAX && count <= FREE_ROWS_MAX / 8)
      this.rows = this.rows.compacted();
  }

  #change(change: JobChange): void {
    const { old, job } = change;
    this.planned = undefined;
    this.#write(change);
    const { serial, parent } = (job ?? old)!;
    if (job === undefined || job.state === 'erased') this.#state.releases += 1;
    this.onChanged?.(serial, parent);
    if (!isPending(job)) this.onEnded?.(serial);
    if (!job?.version) return;
    const kv = this.#state.feature(KvState);
    kv.lastVersion = Math.max(kv.lastVersion, job.version);
  }

  #write({ old, job, dueUs = Infinity, row: encoded }: JobChange): void {
    const { rows } = this;
    const either = old ?? job;
    assert(either !== undefined, 'a job to change or remove does not exist');
    const { serial, tenant, id } = either;
    this.#skipped.followRecord(old, job);
    const row = old ? rows.rowOf(serial) : rows.add(serial, hashOfId(this.#state, tenant, id));
    if (old?.version) this.versionedBytes -= rows.sizeOf(row);
    if (job === undefined) rows.delete(row);
    else {
      const record = encoded ?? encodeJob(job);
      rows.write(row, job, record, dueUs);
      this.largestBytes = Math.max(this.largestBytes, record.length);
      if (job.version) this.versionedBytes += record.length;
    }
    this.lastSerial = Math.max(this.lastSerial, serial);
    this.#index(old, job);
    this.turns.update(old, job, dueUs);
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
  load(page: Uint8Array): void {
    for (const { serial, record: row, deadlineUs: dueUs } of rowsIn(page)) {
      const job = decodeJob(serial, row);
      this.#write({ old: undefined, job, dueUs, row });
    }
  }

  loadSide(rows: Uint8Array): void {
    this.side.load(rows, (row) => this.#countSide(...splitSideKey(row.key), row, 1));
  }

  #countSide(tenant: string, kind: string, row: Row, sign: number): void {
    const { key, value } = row;
    addTo(this.bytesByTenant, tenant, sign * sizeOf(row));
    this.#skipped.followSide(this.side, kind, row, sign);
    if (kind === SIDE.MESSAGE || kind === SIDE.DEPENDENCIES || kind === SIDE.CHILDREN) {
      const job = this.inMemory(lastNumber(key));
      if (job !== undefined) this.lists.tallyOf(job)!.bytes += sign * sizeOf(row);
      this.#countLogged(tenant, sizeInLog(value), sign);
      if (sign < 0) this.#state.releaseRecord(sizeInLog(value));
    } else if (kind === SIDE.ENDED) {
      const serial = lastNumber(key);
      if (sign < 0) this.turns.clearEnded(tenant, serial);
      else this.turns.setEnded(tenant, serial, this.inMemory(serial)?.queue ?? '', row.deadlineUs);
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

  #index(old: Job | undefined, job: Job | undefined): void {
    const either = (old ?? job)!;
    const { tenant } = either;
    const bytesBefore = this.#budget.usedBytes;
    const had = old ? memoryBytes(old) : 0;
    const has = job ? memoryBytes(job) : 0;
    this.#budget.usedBytes += has - had;
    // The side rows of a job are written before its record, and removed after it.
    const sideBytes =
      old?.queue === job?.queue
        ? 0
        : this.#sideRowsOf(either).reduce((sum, it) => sum + sizeOf(it), 0);
    this.lists.update(
      old,
      job,
      old ? had + indexBytes(old) + sideBytes : 0,
      job ? has + indexBytes(job) + sideBytes : 0,
    );
    this.places.update(old, job);
    this.unrefusedBytes += reportedBytes(job) - reportedBytes(old);
    const oldBytes = old ? loggedBytes(old) : 0;
    this.#countLogged(tenant, oldBytes, -1, old);
    this.#countLogged(tenant, job ? loggedBytes(job) : 0, 1, job);
    if (oldBytes > 0)
      for (const it of DATA_FIELDS)
        if (old![it] !== job?.[it]) this.#state.releaseRecord(sizeInLog(old![it]));
    const released = releasedSize(old?.history, job?.history);
    if (released > 0) this.#state.releaseRecord(released);
    this.cancellingCount += Number(isCancelling(job)) - Number(isCancelling(old));
    addTo(this.bytesByTenant, tenant, this.#budget.usedBytes - bytesBefore);
  }

  /** Without `job`, the bytes have one address. */
  #countLogged(tenant: string, bytes: number, sign: number, job?: Job): void {
    if (bytes === 0) return;
    this.loggedCount += sign * (job ? addressCount(job) : 1);
    addTo(this.loggedBytes, tenant, sign * bytes);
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
