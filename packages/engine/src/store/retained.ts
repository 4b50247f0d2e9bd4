// Tells which stored bytes a state still refers to: by the state itself, or by a copy that does not advance with it.

import { FAMILY, isLaneSeries, LANE_SERIES_FROM, RECORD_SERIES, ROW } from '@queen-ts/base';
import type { IsLive } from '@queen-ts/base';
import { TOPIC_LIMITS } from '@queen-ts/protocol';
import { decodePage } from '../features/jobs/archive/page.ts';
import type { DataAddress } from '../features/jobs/records/data.ts';
import { Jobs } from '../features/jobs/records/state.ts';
import { batchOf, KafkaTransactions } from '../features/kafka-transactions/state.ts';
import { decodeRow, Timers } from '../features/timers/state.ts';
import { decodeMark, ErasureMarks, numberKey } from '../state/erasure-marks.ts';
import { scanRows } from '../state/scans.ts';
import type { State } from '../state/state.ts';
import { isPlaceRow, Survivors } from '../state/survivors.ts';
import type { LaneId } from '../state/survivors.ts';
import type { Read } from '../state/view.ts';
import { EngineView } from '../state/view.ts';
import { NumberMap } from '../tables/number-map.ts';
import { splitTableKey } from '../tables/table-keys.ts';

/** The rows that one step copies. */
const STEP_ROWS = 1024;

/** What a state retains. A deleted queue retains nothing, even before its partitions are removed. */
export interface Retained {
  /** The start of the first retained block of a partition or lane; Infinity if the series is gone. */
  logStart(series: number): number;
  /** What lanes keep of the blocks before that start. */
  readonly survivors: Survivors;
  hasDeadLetter(number: number): boolean;
  /** Whether a partition's blocks are dead even where a lane points to them. */
  isErased(partition: number): boolean;
  /** Whether a pending timer, a staged batch of a Kafka transaction or a job's data has its record at this address. */
  hasTimer(index: number, start: number): boolean;
}

/** Asks the state itself. It has no index of timers by address, so without `hasTimer` they all count as pending. */
export function retainedOf(state: State, hasTimer: Retained['hasTimer'] = () => true): Retained {
  const { partitions, lanes, deadLetters } = state;
  const marks = state.feature(ErasureMarks);
  return {
    survivors: lanes.survivors,
    isErased: (partition) => marks.hasPartition(partition),
    logStart(series) {
      if (isLaneSeries(series)) {
        const { queue, lane } = laneOfSeries(series);
        const row = lanes.rowOf(queue, lane);
        return row === 0 ? Infinity : lanes.logStart.get(row);
      }
      const row = partitions.numbers.get(series);
      return row === 0 || state.queueOf(row) === undefined
        ? Infinity
        : partitions.logStart.get(row);
    },
    hasDeadLetter(number) {
      const row = deadLetters.numbers.get(number);
      return row !== 0 && state.queueOf(deadLetters.partitionRow.get(row)) !== undefined;
    },
    hasTimer,
  };
}

/** See `StoreHost.queueOf`. */
export function queueOfSeries({ partitions }: State, series: number): number | undefined {
  if (isLaneSeries(series)) return laneOfSeries(series).queue;
  const row = partitions.numbers.get(series);
  return row === 0 ? undefined : partitions.queue.get(row);
}

function laneOfSeries(series: number): LaneId {
  const { partitionsMax } = TOPIC_LIMITS;
  const number = series - LANE_SERIES_FROM;
  return { queue: Math.floor(number / partitionsMax), lane: number % partitionsMax };
}

/** See `Judge.releasesOf`. A test of records walks all of them, so it is worth it only after a share has died. */
export function releasesOf(state: State): (family: number) => number {
  const { releases, recordReleases } = state;
  const step = 2 ** Math.floor(Math.log2(Math.max(1, recordCount(state) / 64)));
  const ofRecords = recordReleases - (recordReleases % step);
  return (family) => (family === FAMILY.TIMERS ? ofRecords : releases);
}

/** The timers, staged batches and data of jobs in the log, at most. */
function recordCount(state: State): number {
  const staged = state.feature(KafkaTransactions).table;
  const { loggedCount, archive } = state.feature(Jobs);
  return state.feature(Timers).table.count + staged.count + loggedCount + archive.pages.count;
}

/** See `Judge.testFor`. */
export function* rowTestFor(state: State, family: number): Read<IsLive | undefined> {
  const lastIndex = state.closedIndex;
  if (family > 0 && family < state.nextQueue && state.queues.get(family)?.isDeleted !== false)
    return undefined;
  return rowTest(
    retainedOf(state, family === FAMILY.TIMERS ? yield* copyTimers(state) : undefined),
    lastIndex,
  );
}

/** Tests the rows of entries up to `lastIndex`. Later ones pass, because the state may not know them yet. */
export function rowTest(retained: Retained, lastIndex: number): IsLive {
  return (rows, row) => {
    const index = rows.get(row, ROW.INDEX);
    if (index > lastIndex) return true;
    const series = rows.get(row, ROW.SERIES);
    const owner = rows.get(row, ROW.OWNER);
    if (series === RECORD_SERIES) {
      return owner === 0
        ? retained.hasTimer(index, rows.get(row, ROW.OWNER_AT))
        : retained.hasDeadLetter(owner);
    }
    if (isLaneSeries(series) && owner !== 0 && retained.isErased(owner)) return false;
    const end = rows.get(row, ROW.OFFSET) + rows.get(row, ROW.COUNT);
    if (retained.logStart(series) < end) return true;
    if (!isLaneSeries(series) || owner === 0) return false;
    if (retained.logStart(owner) < rows.get(row, ROW.OWNER_AT)) return true;
    const { survivors } = retained;
    return (
      survivors.count > 0 && survivors.holderOf(laneOfSeries(series), end, owner) !== undefined
    );
  };
}

/**
 * Copies what the state retains of the entries that it contains now. The copy has nothing that was dead before the
 * call, and all that is live at its end. It takes about 21 bytes for each partition, dead letter and timer,
 * and one row for each survivor.
 */
export function* copyRetained(state: State): Read<Retained> {
  const { partitions, lanes, deadLetters, nextPartition, nextDeadLetter } = state;
  const [laneEnd, letterEnd] = [lanes.lastRow, deadLetters.lastRow];
  const current = retainedOf(state);
  // Dead letters have negative keys.
  const copy = new NumberMap(partitions.count + laneEnd + deadLetters.count);
  const hasTimer = yield* copyTimers(state);
  let count = 0;
  for (const queue of state.queues.values()) {
    for (let ordinal = 0; ordinal < queue.partitions.end && !queue.isDeleted; ordinal += 1) {
      const row = queue.partitions.row(ordinal);
      const number = row === 0 ? Infinity : partitions.number.get(row);
      if (number < nextPartition) copy.set(number, partitions.logStart.get(row));
      if (++count % STEP_ROWS === 0) yield;
    }
    if (++count % STEP_ROWS === 0) yield;
  }
  for (let row = 1; row <= laneEnd; row += 1) {
    if (lanes.queue.get(row) !== 0)
      copy.set(LANE_SERIES_FROM + lanes.number.get(row), lanes.logStart.get(row));
    if (row % STEP_ROWS === 0) yield;
  }
  for (let row = 1; row <= letterEnd; row += 1) {
    const number = deadLetters.number.get(row);
    if (number > 0 && number < nextDeadLetter && current.hasDeadLetter(number))
      copy.set(-number, 1);
    if (row % STEP_ROWS === 0) yield;
  }
  return {
    logStart: (series) => copy.get(series) ?? Infinity,
    survivors: yield* copySurvivors(state),
    isErased: yield* copyErased(state),
    hasDeadLetter: (number) => copy.get(-number) !== undefined,
    hasTimer,
  };
}

/** It must follow the copy of the lanes' starts, because a block that leaves its lane may leave survivors. */
function* copySurvivors(state: State): Read<Survivors> {
  const copy = new Survivors();
  yield* scanRows(new EngineView(state, state.nowUs), state.lanes.survivors, (row) => {
    if (isPlaceRow(row)) copy.table.set(row.key, row.value);
    return true;
  });
  return copy;
}

/** Collects the partitions that are erased now. */
function* copyErased(state: State): Read<Retained['isErased']> {
  const { table } = state.feature(ErasureMarks);
  const lastIndex = state.closedIndex;
  const numbers = new NumberMap(table.count);
  yield* scanRows(
    new EngineView(state, state.nowUs),
    { table, prefix: numberKey() },
    ({ key, value }) => {
      if (decodeMark(value).entryIndex <= lastIndex)
        numbers.set(Number(splitTableKey(key, 2)[2]), 1);
      return true;
    },
  );
  return (partition) => numbers.get(partition) !== undefined;
}

/** Collects the addresses of the timers, staged batches and data of jobs that are needed now. */
function* copyTimers(state: State): Read<Retained['hasTimer']> {
  const { table } = state.feature(Timers);
  const lastIndex = state.closedIndex;
  const staged = state.feature(KafkaTransactions).table;
  const jobs = state.feature(Jobs);
  const addresses = new NumberMap(recordCount(state));
  // Entries 2^26 apart share their keys, which at worst keeps a dead record until the other one has fired.
  const keyOf = (index: number, start: number): number => (index % 2 ** 26) * 2 ** 27 + start + 1;
  let after: Uint8Array | undefined;
  for (let count = STEP_ROWS; count === STEP_ROWS; yield) {
    count = 0;
    for (const row of table.rows({ after })) {
      const { key, entryIndex, recordStart } = decodeRow(row);
      if (entryIndex <= lastIndex) addresses.set(keyOf(entryIndex, recordStart), 1);
      after = key;
      if (++count === STEP_ROWS) break;
    }
  }
  yield* scanRows(new EngineView(state, state.nowUs), { table: staged }, (row) => {
    const batch = batchOf(row);
    if (batch && batch.entryIndex <= lastIndex)
      addresses.set(keyOf(batch.entryIndex, batch.recordStart), 1);
    return true;
  });
  const keep = ({ entryIndex, blockStart }: DataAddress): void => {
    if (entryIndex <= lastIndex) addresses.set(keyOf(entryIndex, blockStart), 1);
  };
  let count = 0;
  for (const job of jobs.loggedCount > 0 ? jobs.rows.jobs() : []) {
    jobs.addressesOf(job).forEach(keep);
    if (++count % STEP_ROWS === 0) yield;
  }
  yield* scanRows(new EngineView(state, state.nowUs), { table: jobs.archive.pages }, (row) => {
    keep(decodePage(0, row.value));
    return true;
  });
  return (index, start) => addresses.get(keyOf(index, start)) !== undefined;
}
