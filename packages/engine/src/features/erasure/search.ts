// Finds what the caller's queues hold under one partition name. Timers can precede their partition, and traces and
// the records of lanes can outlive it, so each is searched by name.

import { encodeUtf8 } from '@queen-ts/base';
import { BlockReader, isGranted, LANE_RUN } from '@queen-ts/protocol';
import type { EntityCounts } from '@queen-ts/protocol';
import { topicViewOf } from '../../messaging/lanes/queries.ts';
import { eachSurvivor } from '../../messaging/lanes/read-survivors.ts';
import { blockAt, sliceOf } from '../../messaging/lanes/read.ts';
import type { LaneSlice } from '../../messaging/lanes/read.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { measureRows } from '../../state/scans.ts';
import { entityOf } from '../../state/tenancy/owner.ts';
import {
  BLOCK_READ_UNITS,
  eachDeadLetter,
  partitionRow,
  consumedQueues,
} from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { equalBytes } from '../../tables/bytes.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { queuesWithCopies } from '../jobs/copies.ts';
import { queuesWithArchived } from '../jobs/queries/archived.ts';
import { entityRuns } from '../jobs/queries/list.ts';
import { joined, partitionPrefix, Streams } from '../streams/state.ts';
import { delayedKey } from '../timers/key.ts';
import { readHead } from '../timers/record.ts';
import { decodeRow, Timers } from '../timers/state.ts';
import { eventPrefix, TRACE_ROW, traceOf, Traces } from '../traces/state.ts';

/** Blocks of one entry are stamped a microsecond apart, so a lane's times can be a little ahead of the clock. */
const STAMP_SLACK_US = 1_000_000;

const PREFETCH_RECORDS = 1024;
const PREFETCH_BYTES = 4 * 1024 * 1024;

/** What one queue holds of an entity. See `EraseCommand`. */
export interface EntityPart {
  readonly queue: string;
  readonly counts: Record<keyof EntityCounts, number>;
  readonly inLanes: Set<number>;
  readonly inTraces: number[];
}

/** Searches one queue, or all. The result has up to `limit` queues. */
export function* findEntity(
  view: EngineView,
  name: string,
  filter: { readonly queue: string | undefined; readonly limit: number },
): Read<EntityPart[]> {
  const search = new Search(view, name, filter.queue);
  for (const queue of yield* consumedQueues(view, filter.queue)) {
    if (search.parts.size >= filter.limit && !search.parts.has(queue.name)) continue;
    yield* search.inQueue(queue);
    if (view.spend(8)) yield;
  }
  yield* search.inTimers();
  yield* search.inTraces();
  yield* search.inJobs();
  yield* search.inResults();
  return [...search.parts.values()].slice(0, filter.limit);
}

class Search {
  readonly parts = new Map<string, EntityPart>();
  readonly #view: EngineView;
  readonly #name: string;
  readonly #bytes: Uint8Array;
  readonly #queue: string | undefined;

  constructor(view: EngineView, name: string, queue: string | undefined) {
    this.#view = view;
    this.#name = name;
    this.#bytes = encodeUtf8(name);
    this.#queue = queue;
  }

  *inQueue(queue: QueueState): Read<void> {
    const view = this.#view;
    const { partitions } = view.state;
    const row = partitionRow(view, queue, this.#bytes);
    const untilUs = row === 0 ? Infinity : partitions.createdUs.get(row) + STAMP_SLACK_US;
    const current = row === 0 ? 0 : partitions.number.get(row);
    if (row !== 0) {
      const { counts, inLanes } = this.#partOf(queue.name);
      if (!queue.isHidden) inLanes.add(current);
      counts.messages += partitions.tail.get(row) - partitions.logStart.get(row);
      const { table } = view.state.feature(Streams);
      counts.streamKeys += (yield* measureRows(view, table, partitionPrefix(current))).count;
      for (const letter of eachDeadLetter(view, current)) {
        if (letter === undefined) yield;
        else counts.deadLetters += 1;
      }
    }
    for (let lane = 0; lane < queue.laneCount; lane += 1) {
      yield* this.#inLane(queue, lane, untilUs, current);
      yield* this.#inSurvivors(queue, lane, current);
    }
  }

  *inTimers(): Read<void> {
    const view = this.#view;
    const { state, scope } = view;
    const timers = state.feature(Timers);
    const prefix =
      this.#queue === undefined
        ? tableKey(scope.tenant, '')
        : delayedKey(scope.tenant, this.#queue, '');
    for (let after: Uint8Array | undefined; ;) {
      if (view.spend(BLOCK_READ_UNITS)) yield;
      const [stored] = timers.table.rows({ prefix, after });
      if (stored === undefined) return;
      const { key, entryIndex: index, recordStart: from, headSize } = decodeRow(stored);
      after = key;
      const { queue } = timers.ownerOf(key);
      if (!this.#isWanted(queue)) continue;
      yield* view.loading(
        () =>
          state.payload.stored?.prefetchRange({ index, from, toExclusive: from + headSize }) ??
          true,
      );
      const row = timers.get(key);
      if (row !== undefined && readHead(state, row).partition === this.#name)
        this.#partOf(queue).counts.timers += 1;
    }
  }

  /** The record of a job can precede and outlive its partition. */
  *inJobs(): Read<void> {
    for (const queue of queuesWithCopies(this.#view.scope, this.#name)) {
      if (this.#isWanted(queue)) this.#partOf(queue);
      yield;
    }
    for (const queue of (yield* entityRuns(this.#view, this.#name, this.#queue)).keys())
      if (this.#isWanted(queue)) this.#partOf(queue);
    const isOpen = (queue: string): boolean => this.#isWanted(queue) && !this.parts.has(queue);
    for (const queue of yield* queuesWithArchived(this.#view, this.#name, isOpen))
      this.#partOf(queue);
  }

  /** A result can be all that is left, for example of a cancelled timer. */
  *inResults(): Read<void> {
    const { state, scope } = this.#view;
    if (state.identity === undefined) return;
    const entity = entityOf(state, scope.tenant, this.#name);
    for (const results of [state.clientRequests, state.mintedRequests]) {
      for (const queues of results.queuesOf(entity)) {
        for (const queue of queues.filter((it) => this.#isWanted(it))) this.#partOf(queue);
        yield;
      }
    }
  }

  /** Reads one event of each partition number. */
  *inTraces(): Read<void> {
    const view = this.#view;
    const { table } = view.state.feature(Traces);
    const prefix = tableKey(view.scope.tenant, TRACE_ROW.EVENT, '');
    for (let after: Uint8Array | undefined; ;) {
      const [row] = table.rows({ prefix, after });
      if (row === undefined) return;
      const { queue, partition, partitionName } = traceOf(row.value);
      const events = eventPrefix(view.scope.tenant, partition);
      after = joined(events, Uint8Array.of(0xff));
      const units = 64 + row.value.length / 16;
      if (partitionName === this.#name && this.#isWanted(queue)) {
        const { counts, inTraces } = this.#partOf(queue);
        counts.traces += (yield* measureRows(view, table, events)).count;
        inTraces.push(partition);
      }
      if (view.spend(units)) yield;
    }
  }

  /** Finds the records of removed partitions, which are all older than the current one. */
  *#inLane(queue: QueueState, lane: number, untilUs: number, current: number): Read<void> {
    const view = this.#view;
    const { lanes } = view.state;
    const topic = topicViewOf(queue);
    const end = lanes.end(queue, lane);
    for (let offset = lanes.start(queue, lane), loadedTo = 0; offset < end;) {
      if (offset >= loadedTo) {
        loadedTo = offset + PREFETCH_RECORDS;
        const until = { offset: loadedTo, us: untilUs, payloadBytes: PREFETCH_BYTES };
        yield* view.loading(
          () =>
            queue.isDeleted ||
            lanes.blocks.prefetch(lanes.rowOf(queue.number, lane), offset, until),
        );
      }
      const block = blockAt(view, topic, lane, offset);
      if (block === undefined || block.createdUs > untilUs) return;
      this.#inSlice(
        queue,
        sliceOf(view, { topic, block }, block.baseOffset, { count: Infinity, bytes: Infinity }),
        current,
      );
      offset = block.baseOffset + block.count;
      if (view.spend(0)) yield;
    }
  }

  #inSurvivors(queue: QueueState, lane: number, current: number): Read<void> {
    const wanted = this.#bytes;
    return eachSurvivor(this.#view, { queue: queue.number, lane }, ({ name, partition }) => {
      if (
        partition !== current &&
        name.length === wanted.length &&
        equalBytes(name, 0, wanted, 0, name.length)
      ) {
        const { counts, inLanes } = this.#partOf(queue.name);
        counts.messages += 1;
        inLanes.add(partition);
      }
      return true;
    });
  }

  #inSlice(
    queue: QueueState,
    { entryIndex, stream, names, runs }: LaneSlice,
    current: number,
  ): void {
    const name = this.#bytes;
    let partition: number | undefined;
    for (let at = 0; at < runs.length; at += LANE_RUN.WIDTH) {
      const blockSize = runs[at + LANE_RUN.BLOCK_SIZE]!;
      if (blockSize === 0 || runs[at + LANE_RUN.NAME_LENGTH] !== name.length) continue;
      if (!equalBytes(names, runs[at + LANE_RUN.NAME_START]!, name, 0, name.length)) continue;
      const address = {
        entryIndex,
        blockStart: runs[at + LANE_RUN.BLOCK_START]!,
        blockSize,
        stream,
      };
      partition ??= new BlockReader(this.#view.state.payload, address).partitionNumber;
      if (partition === current) return;
      const { counts, inLanes } = this.#partOf(queue.name);
      counts.messages += runs[at + LANE_RUN.COUNT]!;
      inLanes.add(partition);
    }
  }

  #isWanted(queue: string): boolean {
    return queue === (this.#queue ?? queue) && isGranted(this.#view.scope.grants, queue);
  }

  #partOf(queue: string): EntityPart {
    const counts = { messages: 0, deadLetters: 0, timers: 0, streamKeys: 0, traces: 0 };
    const part = this.parts.get(queue) ?? { queue, counts, inLanes: new Set(), inTraces: [] };
    this.parts.set(queue, part);
    return part;
  }
}
