// The archive: finished jobs on disk (ADR 0112). Three tables are replicated: the pages, their filters and the hash
// index. The other indexes follow from the pages.

import { cloneBytes } from '@queen-ts/base';
import { JOB_STATES } from '@queen-ts/protocol';
import type { EffectOf } from '@queen-ts/protocol';
import { StateBudget } from '../../../state/state-budget.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import { OrderedTable } from '../../../tables/ordered-table.ts';
import { SortedRows } from '../../../tables/sorted-rows.ts';
import { addTo } from '../../../tables/sums.ts';
import { hashOfId, hashOfSerial, lastNumber, serialKey } from '../records/keys.ts';
import type { JobLists } from '../records/lists.ts';
import type { Job } from '../records/record.ts';
import { ENTRY_BYTES, HashIndex, PAGE_PERIOD } from './hash-index.ts';
import {
  archivedIn,
  copyOfSlot,
  decodePage,
  findSlots,
  isVacated,
  mayHold,
  readSlots,
  slotsRangeOf,
} from './page.ts';
import type { ArchivedJob, JobPage, Slot } from './page.ts';

/** About what the rows of a page take, beside its queue's name and its filter. */
const PAGE_BYTES = 224;

/** How many pages stay decoded. The jobs of one request often share theirs. */
const READ_PAGES_MAX = 8;

/** How many look-ups stay remembered. The work on a list of 1,000 jobs passes it several times, by id and by serial. */
const LOOK_UPS_MIN = 3072;

/** What a look-up asks for: an id, a serial, or the negated hash of an alias. */
type Name = string | number;

/** A job with its place in the archive. */
export interface FoundInArchive extends ArchivedJob {
  readonly page: JobPage;
  readonly slot: Slot;
}

type ReadPage = readonly [page: JobPage, slots: readonly Slot[]];

/** What the archive shares with the jobs in memory. */
interface Accounts {
  readonly lists: JobLists;
  readonly bytesByTenant: Map<string, number>;
  readonly loggedBytes: Map<string, number>;
}

export class JobArchive {
  /** By number. A row's deadline is when jobs of its page expire, or when the page is written again. */
  readonly pages: OrderedTable;
  readonly filters: OrderedTable;
  readonly hashes: HashIndex;
  /** (list, position of the state, last serial, first serial, number), for the list of the queue and of the tenant. */
  readonly bySerial: SortedRows;
  /** (list of the queue, number). */
  readonly byNumber: SortedRows;
  /** (list of the queue, earliest end, number). */
  readonly byAge: SortedRows;
  lastNumber = 0;
  /** How many pages this node has read. */
  reads = 0;
  /** The pages that were read last, the latest first. */
  #read: ReadPage[] = [];
  /** By page number: the slots that {@link gather} has copied. */
  readonly #gathered = new Map<number, ReadPage>();
  /** By {@link lookUpKey}: copies of the slots that the latest look-ups have found. */
  #lookUps = new Map<string, readonly Slot[]>();
  /** The page that a look-up has searched last. */
  #searched: JobPage | undefined;
  readonly #state: State;
  readonly #accounts: Accounts;

  constructor(state: State, accounts: Accounts) {
    const budget = state.feature(StateBudget);
    this.#state = state;
    this.#accounts = accounts;
    this.pages = new OrderedTable(budget);
    this.filters = new OrderedTable(budget);
    this.hashes = new HashIndex(budget);
    this.bySerial = new SortedRows(5, budget);
    this.byNumber = new SortedRows(2, budget);
    this.byAge = new SortedRows(3, budget);
  }

  get isEmpty(): boolean {
    return this.pages.count === 0;
  }

  page(number: number): JobPage | undefined {
    const row = this.pages.get(serialKey(number));
    return row && decodePage(number, row.value);
  }

  /** Whether a page may have jobs under the hash of a partition's name, or of a parent's serial. */
  mayHold(number: number, hash: number): boolean {
    const filter = this.filters.get(serialKey(number))?.value;
    return filter !== undefined && mayHold(filter, hash);
  }

  /** The slots of a page, vacated ones included. It reads the disk. */
  allSlots(page: JobPage): readonly Slot[] {
    const known = this.#read.find(([it]) => isSameBlock(it, page));
    if (known !== undefined) return known[1];
    const slots = readSlots(cloneBytes(this.#bytesOf(page)));
    this.#read = [[page, slots], ...this.#read.slice(0, READ_PAGES_MAX - 1)];
    return slots;
  }

  /** The slots of a page's jobs. */
  slots(page: JobPage): Slot[] {
    return this.allSlots(page).filter((it) => !isVacated(page, it));
  }

  /**
   * Reads the pages of some ids once each, and keeps their slots until the next call. Look-ups of those jobs then read
   * nothing, in any order. Returns false, without reading, if they lie in over `pagesMax` pages.
   */
  gather(tenant: string, ids: Iterable<string>, pagesMax: number): boolean {
    this.#gathered.clear();
    const hashes = new Set<number>();
    const pages = new Map<number, JobPage>();
    for (const id of this.isEmpty ? [] : ids) hashes.add(hashOfId(this.#state, tenant, id));
    for (const hash of hashes)
      for (const page of this.#pagesOf(hash, tenant)) pages.set(page.number, page);
    if (pages.size > pagesMax) return false;
    for (const page of pages.values()) {
      const slots = findSlots(this.#bytesOf(page), (it) => hashes.has(it.idHash));
      this.#gathered.set(page.number, [page, slots]);
    }
    return true;
  }

  withId(tenant: string, id: string, hash?: number): FoundInArchive | undefined {
    if (this.isEmpty) return undefined;
    const idHash = hash ?? hashOfId(this.#state, tenant, id);
    return this.#find(idHash, tenant, id, (it) => it.idHash === idHash).find(
      ({ job }) => job.id === id,
    );
  }

  /** It finds only the jobs that a row may name by their serials: see `needsSerial`. */
  withSerial(serial: number): Job | undefined {
    if (this.isEmpty) return undefined;
    const hash = hashOfSerial(this.#state, serial);
    return this.#find(hash, undefined, serial, (it) => it.serial === serial)[0]?.job;
  }

  /** The newest job that was submitted with the transaction id of these hashes. */
  withAlias(tenant: string, alias: NonNullable<Job['alias']>): Job | undefined {
    if (this.isEmpty) return undefined;
    const hash = hashOfAlias(alias);
    return this.#find(hash, tenant, -hash, (it) => it.aliasHash === hash)
      .flatMap(({ job }) => (job.alias!.every((it, i) => it === alias[i]) ? job : []))
      .toSorted((a, b) => b.serial - a.serial)[0];
  }

  /** Changes the tables. `Jobs` takes the page's jobs out of memory. */
  apply({ number, value, dueUs, filter, added, removed }: EffectOf<'jobPage'>): void {
    const key = serialKey(number);
    const [old, page] = [this.page(number), value && decodePage(number, value)];
    const oldFilterBytes = this.filters.get(key)?.value.length ?? 0;
    for (const hash of removed) this.hashes.delete(hash, number);
    for (const hash of added) this.hashes.add(hash, number);
    if (value === undefined) for (const table of [this.pages, this.filters]) table.delete(key);
    else this.pages.set(key, value, dueUs);
    if (filter !== undefined) this.filters.set(key, filter);
    if (old !== undefined) this.#index(old, -1);
    // The new row is counted first, so that the queue keeps its list.
    if (page !== undefined) this.#count(page, filter?.length ?? oldFilterBytes, 1);
    if (old !== undefined) this.#count(old, oldFilterBytes, -1);
    if (page !== undefined) this.#index(page, 1);
    if (old && !(page && isSameBlock(old, page))) {
      this.#state.releaseRecord(old.blockSize);
      this.#gathered.delete(number);
    }
    this.lastNumber = Math.max(this.lastNumber, number);
  }

  /** Loads rows of a checkpoint. The filters come before the pages. */
  load({ table, rows }: EffectOf<'jobArchiveRows'>): void {
    if (table === 'hashes') return this.hashes.table.load(rows);
    if (table === 'filters') return this.filters.load(rows);
    this.pages.load(rows, ({ key, value }) => {
      const page = decodePage(lastNumber(key), value);
      this.#count(page, this.filters.get(key)!.value.length, 1);
      this.#index(page, 1);
    });
  }

  #find(
    hash: number,
    tenant: string | undefined,
    name: Name,
    isWanted: (slot: Slot) => boolean,
  ): FoundInArchive[] {
    const found: FoundInArchive[] = [];
    for (const page of this.#pagesOf(hash, tenant)) {
      const known = this.#knownSlots(page, name, isWanted);
      const slots = known ?? this.#searchPage(page, isWanted);
      if (known === undefined) this.#remember(page, name, slots);
      for (const slot of slots) {
        if (isVacated(page, slot)) continue;
        const archived = archivedIn(slot);
        found.push({ page, slot, ...archived });
        for (const it of known ? [] : [archived.job.id, slot.serial])
          this.#remember(page, it, [slot]);
      }
    }
    return found;
  }

  #knownSlots(
    page: JobPage,
    name: Name,
    isWanted: (slot: Slot) => boolean,
  ): readonly Slot[] | undefined {
    // Only slots with one `idHash` are gathered together, so others may have the same alias.
    const isAlias = typeof name === 'number' && name < 0;
    const known = isAlias ? undefined : this.#gathered.get(page.number);
    const gathered = known && isSameBlock(known[0], page) ? known[1].filter(isWanted) : [];
    return gathered.length > 0 ? gathered : this.#lookUps.get(lookUpKey(page, name));
  }

  /** Returns copies. It decodes the whole page only for the second look-up in a row. */
  #searchPage(page: JobPage, isWanted: (slot: Slot) => boolean): Slot[] {
    const isRepeated = this.#searched !== undefined && isSameBlock(this.#searched, page);
    this.#searched = page;
    if (!isRepeated && !this.#read.some(([it]) => isSameBlock(it, page)))
      return findSlots(this.#bytesOf(page), isWanted);
    const all = this.allSlots(page);
    return all.filter(isWanted).map((it) => copyOfSlot(it, all[it.position + 1]?.at));
  }

  #remember(page: JobPage, name: Name, slots: readonly Slot[]): void {
    // It forgets half at once, because a Map finds its oldest key slowly after many deletions.
    if (this.#lookUps.set(lookUpKey(page, name), slots).size > 2 * LOOK_UPS_MIN)
      this.#lookUps = new Map([...this.#lookUps].slice(-LOOK_UPS_MIN));
  }

  /** The bytes of a page's slots, which are valid until the next read. */
  #bytesOf(page: JobPage): Uint8Array {
    const { payload, blocks } = this.#state;
    this.reads += 1;
    blocks.waits.jobPages += 1;
    chargeWork(this.#state, WORK.LOG_READ + page.count / 8);
    return blocks.waits.timed(() => payload.payload(slotsRangeOf(page)));
  }

  #pagesOf(hash: number, tenant: string | undefined): JobPage[] {
    const pages: JobPage[] = [];
    for (const low of this.hashes.pagesOf(hash)) {
      for (let number = low; number <= this.lastNumber; number += PAGE_PERIOD) {
        const page = this.page(number);
        if (page !== undefined && page.tenant === (tenant ?? page.tenant)) pages.push(page);
      }
    }
    return pages;
  }

  #count(page: JobPage, filterBytes: number, sign: number): void {
    const { lists, bytesByTenant, loggedBytes } = this.#accounts;
    const bytes = PAGE_BYTES + page.queue.length + filterBytes + page.hashCount * ENTRY_BYTES;
    lists.countArchived(page, sign * page.count, sign * bytes);
    addTo(bytesByTenant, page.tenant, sign * bytes);
    addTo(loggedBytes, page.tenant, sign * page.blockSize);
  }

  #index(page: JobPage, change: number): void {
    const { number, firstSerial, lastSerial } = page;
    const { list, all } = this.#accounts.lists.tallyOf(page)!;
    for (const it of [list, all.list])
      this.bySerial.toggle(
        [it, JOB_STATES.indexOf(page.state), lastSerial, firstSerial, number],
        change,
      );
    this.byNumber.toggle([list, number], change);
    this.byAge.toggle([list, page.oldestUs, number], change);
  }
}

/** It names the page's block, which never changes. */
function lookUpKey({ entryIndex, blockStart }: JobPage, name: Name): string {
  return `${entryIndex} ${blockStart} ${typeof name} ${name}`;
}

function isSameBlock(a: JobPage, b: JobPage): boolean {
  return a.entryIndex === b.entryIndex && a.blockStart === b.blockStart;
}

/** The entry of an alias in the hash index. It is never 0. */
export function hashOfAlias([first]: NonNullable<Job['alias']>): number {
  return first >>> 0 || 1;
}
