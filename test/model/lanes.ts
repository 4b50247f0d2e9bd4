// The model's lanes: for each Kafka partition of a topic, a list of copies of the messages that hash to it.

import { deepStrictEqual } from 'node:assert/strict';
import { encodeUtf8 } from '@queen-ts/base';
import type { Engine } from '@queen-ts/engine';
import { laneRecords } from '@queen-ts/engine/testing';
import { laneOf, TRIM_ERROR } from '@queen-ts/protocol';
import { SECOND_US } from './state.ts';
import type { ModelLane, ModelMessage, ModelQueue, ModelQueues } from './state.ts';

/**
 * Adds a stored message to its lane, if its queue is a topic.
 * @param at.touched the lanes that the same push has added to. All its records in a lane have one time.
 */
export function addToLane(
  queue: ModelQueue,
  partition: string,
  message: ModelMessage,
  at: { readonly nowUs: number; readonly touched: Set<ModelLane> },
): void {
  const { kafkaPartitions } = queue.options;
  if (kafkaPartitions === undefined) return;
  const name = encodeUtf8(partition);
  const lane = (queue.lanes[laneOf(name, 0, name.length, kafkaPartitions)] ??= emptyLane());
  const lastUs = lane.records.at(-1)?.createdUs ?? 0;
  const createdUs = at.touched.has(lane) ? lastUs : Math.max(at.nowUs, lastUs + 1);
  at.touched.add(lane);
  lane.records.push({ partition, message, createdUs });
}

function emptyLane(): ModelLane {
  return { start: 0, records: [] };
}

/** Removes records by age. No Kafka group has a commit, so all of them count as completed. */
export function retireLanes({ options, lanes }: ModelQueue, nowUs: number): void {
  const { maxWaitTimeSeconds, retentionSeconds, completedRetentionSeconds } = options;
  const enabled = options.retentionEnabled ? [retentionSeconds, completedRetentionSeconds] : [];
  const ageUs = Math.min(...[maxWaitTimeSeconds, ...enabled].filter((it) => it > 0)) * SECOND_US;
  for (const lane of Object.values(lanes)) {
    const old = lane.records.filter(({ createdUs }) => nowUs - createdUs > ageUs);
    lane.start = Math.max(lane.start, old.length);
  }
}

/** Moves the start of a lane, and returns the result that the engine must report. */
export function modelTrimLane(
  queue: ModelQueue | undefined,
  index: number,
  offset: number,
): number {
  if (queue === undefined || index >= (queue.options.kafkaPartitions ?? 0)) {
    return TRIM_ERROR.UNKNOWN;
  }
  const lane = queue.lanes[index] ?? emptyLane();
  if (offset > lane.records.length) return TRIM_ERROR.OUT_OF_RANGE;
  lane.start = Math.max(lane.start, offset === -1 ? lane.records.length : offset);
  return lane.start;
}

/** Reads every lane of the engine. Throws an AssertionError at the first difference. */
export function compareLanes(queues: ModelQueues, engine: Engine): void {
  for (const { name, options, lanes } of queues.values()) {
    for (let lane = 0; lane < (options.kafkaPartitions ?? 0); lane += 1) {
      const { start, records } = lanes[lane] ?? emptyLane();
      const found = laneRecords(engine, name, { lane }).map((it) => {
        return [it.offset, it.partition, it.partitionOffset, it.text];
      });
      const expected = records.map(({ partition, message }, offset) => {
        return [offset, partition, message.offset, message.payload];
      });
      deepStrictEqual(found, expected.slice(start), `lane ${lane} of ${name}`);
    }
  }
}
