// The ways to read a backlog.

import { FETCH } from '@queen-ts/kafka/testing';
import { HttpConnection } from '../http/connection.ts';
import { KafkaConnection } from '../kafka/connection.ts';
import { RunningCheck } from '../load/running-check.ts';
import { Traffic } from '../load/traffic.ts';
import { loadOn, requireVerified } from '../runner/loads.ts';
import { inParallel } from '../runner/timing.ts';
import { poolLoad } from '../runner/traffic.ts';
import { QUEUE } from './fill.ts';
import type { Backlog } from './fill.ts';
import type { StoreNode } from './nodes.ts';

/** The partitions of a topic. */
export const LANES = 16;
const KAFKA_CONSUMERS = 4;

/** The places of a record batch's fields. */
const BATCH = { LENGTH: 8, BODY: 12, LAST_OFFSET_DELTA: 23 } as const;

/** A prime, so that its multiples visit every partition, far apart. */
const STRIDE = 7919;

/** A reader at work. */
interface Reading {
  readonly count: () => number;
  /** Resolves when all is read or the reader was stopped. Rejects if a request failed. */
  readonly done: Promise<unknown>;
}

/** Starts to read a backlog. */
export type Reader = (nodes: readonly StoreNode[], backlog: Backlog, stop: AbortSignal) => Reading;

/** The consumers of the entity load, with more flags. It checks the order of every partition. */
export function workers(flags = ''): Reader {
  return (nodes, { partitions }, stop) => {
    const traffic = new Traffic(loadOn(nodes, `--shape=entity ${flags}`), QUEUE);
    const check = (traffic.check = new RunningCheck(partitions));
    traffic.stopConsumers = stop;
    const done = traffic.consume().then(() => {
      const { errors } = traffic.recorder;
      if (Object.keys(errors).length > 0)
        throw new Error(`requests failed: ${JSON.stringify(errors)}`);
      return requireVerified(check.verify([]));
    });
    return { count: () => traffic.recorder.messages.acked, done };
  };
}

/** The same consumers, in a pool. */
export const pooledWorkers: Reader = (nodes, backlog, stop) => {
  let reading: Reading | undefined;
  const done = poolLoad(nodes[0]!, QUEUE).then(
    () => (reading = workers()(nodes, backlog, stop)).done,
  );
  return { count: () => reading?.count() ?? 0, done };
};

/** One consumer that names a partition, reads all of it, and goes on to a distant one. */
export const byName: Reader = ([node], { partitions }, stop) => {
  const connection = new HttpConnection([node!.url]);
  let count = 0;
  const read = async (): Promise<void> => {
    for (let i = 0; i < partitions && !stop.aborted; i += 1) {
      const place = `queue/${QUEUE}/partition/p${(i * STRIDE) % partitions}`;
      const text = await connection.request(
        'GET',
        `/api/v1/pop/${place}?batch=1000&autoAck=true&consumerGroup=g`,
      );
      if (text !== '') count += (JSON.parse(text) as { messages: unknown[] }).messages.length;
    }
  };
  return { count: () => count, done: read().finally(() => connection.close()) };
};

/** Kafka consumers that share the topic's partitions, and fetch a mebibyte of each at a time. */
export const kafkaConsumers: Reader = ([node], _, stop) => {
  const lanes = Array.from({ length: LANES }, (_lane, partition) => ({
    partition,
    fetchOffset: 0,
    partitionMaxBytes: 2 ** 20,
  }));
  const done = inParallel(KAFKA_CONSUMERS, async (consumer) => {
    const connection = new KafkaConnection(node!.kafkaPort);
    const partitions = lanes.filter(({ partition }) => partition % KAFKA_CONSUMERS === consumer);
    const request = { maxWaitMs: 500, minBytes: 1, topics: [{ topic: QUEUE, partitions }] };
    for (let isAtEnd = false; !isAtEnd && !stop.aborted;) {
      const fetched = (await connection.request(FETCH, request)).responses[0]!.partitions;
      for (const { partitionIndex, errorCode, records } of fetched) {
        if (errorCode !== 0) throw new Error(`a Fetch got error ${errorCode}`);
        const lane = lanes[partitionIndex]!;
        lane.fetchOffset = endOffsetOf(records!) ?? lane.fetchOffset;
      }
      isAtEnd = fetched.every((it) => lanes[it.partitionIndex]!.fetchOffset === it.highWatermark);
    }
    connection.close();
  });
  return { count: () => lanes.reduce((sum, { fetchOffset }) => sum + fetchOffset, 0), done };
};

function endOffsetOf({ buffer, byteOffset, length }: Uint8Array): number | undefined {
  const view = new DataView(buffer, byteOffset, length);
  let end: number | undefined;
  for (let at = 0; at < length; at += BATCH.BODY + view.getInt32(at + BATCH.LENGTH)) {
    end = Number(view.getBigInt64(at)) + view.getInt32(at + BATCH.LAST_OFFSET_DELTA) + 1;
  }
  return end;
}
