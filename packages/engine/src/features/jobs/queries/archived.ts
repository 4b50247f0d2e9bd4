// Searches the archive for lists, counts and erasures. The filter of a page spares most reads for a partition or a
// parent. A prefix has to read every page.

import { utf8Size } from '@queen-ts/base';
import { JOB_STATES, isGranted } from '@queen-ts/protocol';
import type { JobState } from '@queen-ts/protocol';
import type { EngineView, Read } from '../../../state/view.ts';
import type { Numbers } from '../../../tables/sorted-rows.ts';
import { archivedIn, recordIn, slotsRangeOf } from '../archive/page.ts';
import type { Slot } from '../archive/page.ts';
import { hashOfPartition } from '../archive/pages.ts';
import { BEYOND, hashOfSerial } from '../records/keys.ts';
import { FIRST_END, TEXT, hasText, isInPartitions } from '../records/record.ts';
import type { Job, JobPartitions } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { PAGE_READ_UNITS, jobTallies } from './read.ts';

/** The work of testing a page's filter, and of decoding a record. */
const FILTER_UNITS = 12;
const DECODE_UNITS = 16;

/** A search for a prefix ends its page of a list after so many jobs of other partitions. */
const MISSES_MAX = 20_000;

/** The newest jobs that pass a filter. None is missing from the serial `floor` on. */
export interface Newest {
  readonly jobs: readonly Job[];
  readonly floor: number;
}

interface ArchiveFilter extends JobPartitions {
  readonly queue: string | undefined;
  readonly state?: JobState | undefined;
  readonly parent?: number | undefined;
}

/** Finds up to `count` jobs with serials below `before`. Pages overlap, so it reads them by their last serials. */
export function* newestArchived(
  view: EngineView,
  filter: ArchiveFilter & { readonly before: number },
  count: number,
): Read<Newest> {
  const { state, parent, before, partition } = filter;
  const { archive } = view.state.feature(Jobs);
  if (archive.isEmpty) return { jobs: [], floor: 0 };
  const hash = hashOf(view, filter);
  const positions = [...JOB_STATES.keys()].filter(
    (it) => it >= FIRST_END && JOB_STATES[it] === (state ?? JOB_STATES[it]),
  );
  // The next row of `bySerial` for each list and state, the newest last.
  const heads: Numbers[] = [];
  const skips = (numbers: Float64Array, at: number): boolean => {
    const isTooNew = numbers[at + 3]! >= before;
    view.charge(isTooNew ? 1 : FILTER_UNITS);
    return isTooNew || (hash !== undefined && !archive.mayHold(numbers[at + 4]!, hash));
  };
  const addHead = (key: Numbers): void => {
    const row = archive.bySerial.floorSkipping(key, 2, skips);
    if (row) heads.splice(heads.findLastIndex((it) => it[2]! < row[2]!) + 1, 0, row);
  };
  for (const { list } of yield* jobTallies(view, filter.queue)) {
    for (const position of positions) addHead([list, position, BEYOND]);
    if (view.spend(positions.length * FILTER_UNITS + heads.length)) yield;
  }
  let jobs: Job[] = [];
  let [floor, misses] = [0, 0];
  // Children are newer than their parent.
  for (
    let head = heads.pop();
    head && head[2]! >= Math.max(floor, parent ?? 0);
    head = heads.pop()
  ) {
    const [, , last, first, number] = head as [number, number, number, number, number];
    // A cursor would tell a caller with a grant for one partition about the jobs of others.
    if (misses > MISSES_MAX && hash === undefined && last + 1 < before)
      return { jobs, floor: last + 1 };
    for (const slot of first < before ? yield* slotsOf(view, number, filter, hash) : []) {
      if (slot.serial >= before || slot.serial < floor) continue;
      const { job } = archivedIn(slot);
      view.charge(DECODE_UNITS);
      const isWanted = job.parent === (parent ?? job.parent) && isInPartitions(job, filter);
      if (isWanted) jobs.push(job);
      else misses += Number(partition === undefined);
    }
    if (jobs.length >= count) {
      jobs = jobs.toSorted((a, b) => b.serial - a.serial).slice(0, count);
      floor = jobs.at(-1)!.serial;
    }
    addHead(head.with(4, number - 1));
    if (view.spend(FILTER_UNITS)) yield;
  }
  return { jobs, floor };
}

/** Visits the caller's jobs in some partitions, each once. */
export function* eachArchived(
  view: EngineView,
  filter: ArchiveFilter,
  visit: (job: Job) => void,
): Read<void> {
  const { tenant, grants } = view.scope;
  const { lists, archive } = view.state.feature(Jobs);
  const queues = archive.isEmpty ? undefined : lists.tenants.get(tenant)?.queues;
  for (const queue of filter.queue === undefined ? (queues?.keys() ?? []) : [filter.queue]) {
    if (view.spend(1)) yield;
    if (isGranted(grants, queue)) yield* search(view, { ...filter, queue }, visit);
  }
}

/** Those of the wanted queues that have archived jobs under a partition name. */
export function* queuesWithArchived(
  view: EngineView,
  partition: string,
  isWanted: (queue: string) => boolean,
): Read<string[]> {
  const found: string[] = [];
  const queues = view.state.feature(Jobs).lists.tenants.get(view.scope.tenant)?.queues;
  for (const queue of queues?.keys() ?? []) {
    if (view.spend(1)) yield;
    if (isWanted(queue) && (yield* search(view, { queue, partition }, () => true)))
      found.push(queue);
  }
  return found;
}

/** Visits the jobs of one queue until `visit` returns true, and returns whether it has. */
function* search(
  view: EngineView,
  filter: ArchiveFilter & { readonly queue: string },
  visit: (job: Job) => true | void,
): Read<boolean> {
  const { lists, archive } = view.state.feature(Jobs);
  const list = lists.tallyOf({ tenant: view.scope.tenant, queue: filter.queue })?.list;
  const hash = list === undefined ? undefined : hashOf(view, filter);
  for (const [, number] of list === undefined ? [] : archive.byNumber.rows([list])) {
    for (const slot of yield* slotsOf(view, number!, filter, hash)) {
      const { job } = archivedIn(slot);
      view.charge(DECODE_UNITS);
      if (isInPartitions(job, filter) && visit(job) === true) return true;
    }
    if (view.spend(FILTER_UNITS)) yield;
  }
  return false;
}

/** What the filter of a page must have. */
function hashOf(
  { state, scope }: EngineView,
  { parent, partition }: ArchiveFilter,
): number | undefined {
  if (parent !== undefined) return hashOfSerial(state, parent);
  return partition === undefined ? undefined : hashOfPartition(state, scope.tenant, partition);
}

/** The jobs of a page that may pass a filter with this hash. It waits for the disk without blocking. */
function* slotsOf(
  view: EngineView,
  number: number,
  { partition }: ArchiveFilter,
  hash: number | undefined,
): Read<Slot[]> {
  const { payload } = view.state;
  const { archive } = view.state.feature(Jobs);
  if (hash !== undefined && !archive.mayHold(number, hash)) return [];
  yield* view.loading(() => {
    const page = archive.page(number);
    return page === undefined || (payload.stored?.prefetchRange(slotsRangeOf(page)) ?? true);
  });
  const page = archive.page(number);
  view.charge(PAGE_READ_UNITS);
  const slots = page === undefined ? [] : archive.slots(page);
  const isAscii = partition !== undefined && utf8Size(partition) === partition.length;
  return isAscii ? slots.filter((it) => hasText(recordIn(it), TEXT.PARTITION, partition)) : slots;
}
