// The requests of the Kafka benchmark, and the HTTP requests that do the same. Each moves 100 messages.

import {
  batchOf,
  FETCH,
  INIT_PRODUCER_ID,
  PRODUCE,
  requestFrame,
  setProducer,
} from '@queen-ts/kafka/testing';
import { laneOf } from '@queen-ts/protocol/internal';
import { PayloadMaker, randomBelow } from '../load/message.ts';
import { expectPushed } from '../runner/loads.ts';
import type { Step } from '../runner/loads.ts';
import { times } from '../runner/timing.ts';
import type { KafkaConnection } from './connection.ts';

/** The queue of all steps, and of `prebuiltPushes`. */
export const QUEUE = 'pushed';
/** Messages per request. */
export const BATCH = 100;

/** The size of the entity load's population, and the number of its requests that are built beforehand. */
const ENTITIES = 100_000;
const ENTITY_REQUESTS = 3000;

const PAYLOAD_BYTES = 256;
const COUNT_AT = 57;

/** The batches of one Produce, by lane. */
type Batches = readonly { readonly index: number; readonly records: Buffer }[];

/** Returns a step that pushes each message to a random entity, with a transaction id. */
export function entityPushes(): Step {
  const requests = entityRequests();
  let id = 0;
  return async (connection, count) => {
    const items = requests[count % requests.length]!.map(({ key, value }) => {
      return `{"queue":"${QUEUE}","partition":"${key}","transactionId":"t${id++}","payload":${value}}`;
    });
    const head = connection.head('POST', '/api/v1/push');
    return expectPushed(await connection.send(head, `{"items":[${items.join()}]}`));
  };
}

/** Returns a step that produces the same messages. Their keys choose their lanes, as in Java's producer. */
export function keyedProduces(lanes: number): Step<KafkaConnection> {
  const requests = entityRequests().map((records) => {
    const byLane = Map.groupBy(records, ({ key }) =>
      laneOf(Buffer.from(key), 0, key.length, lanes),
    );
    return [...byLane].map(([index, batch]) => ({ index, records: batchOf(batch) }));
  });
  return produces(requests);
}

/** Returns a step that produces one batch without keys to each lane in turn. */
export function keylessProduces(lanes: number): Step<KafkaConnection> {
  const payloads = new PayloadMaker(PAYLOAD_BYTES);
  const batch = (): Buffer => batchOf(times(BATCH, () => ({ value: payloads.make(0, 0) })));
  return produces(times(lanes, (index) => [{ index, records: batch() }]));
}

/** Returns a step that reads each partition of `prebuiltPushes` in turn. Each must hold one batch. */
export function httpFetches(partitions: number): Step {
  return async (connection, count) => {
    const entry = `{"queue":"${QUEUE}","partition":"p-${count % partitions}","offset":0}`;
    const head = connection.head('POST', '/api/v1/fetch');
    const { body } = await connection.send(head, `{"entries":[${entry}]}`);
    if (body.lastIndexOf(`{"offset":${BATCH - 1},`) > 0) return 1;
    throw new Error(`a fetch got ${body.toString('utf8', 0, 600)}`);
  };
}

/** Returns a step that reads each lane in turn. Each must hold one batch. */
export function kafkaFetches(lanes: number): Step<KafkaConnection> {
  const frames = times(lanes, (partition) => {
    const partitions = [{ partition, partitionMaxBytes: 2 ** 20 }];
    return requestFrame(FETCH, { topics: [{ topic: QUEUE, partitions }] });
  });
  return async (connection, count) => {
    const { responses } = await connection.send(FETCH, frames[count % lanes]!);
    const { errorCode, records } = responses[0]!.partitions[0]!;
    if (records!.length > BATCH * PAYLOAD_BYTES) return 1;
    throw new Error(`a Fetch got error ${errorCode} and ${records!.length} bytes`);
  };
}

function entityRequests(): { readonly key: string; readonly value: string }[][] {
  const payloads = new PayloadMaker(PAYLOAD_BYTES);
  const message = () => ({ key: `p${randomBelow(ENTITIES)}`, value: payloads.make(0, 0) });
  return times(ENTITY_REQUESTS, () => times(BATCH, message));
}

/** Each connection is an idempotent producer, which is the default of Java's client. */
function produces(requests: readonly Batches[]): Step<KafkaConnection> {
  const producers = new WeakMap<KafkaConnection, { id: number; sequences: number[] }>();
  return async (connection, count) => {
    if (!producers.has(connection)) {
      const { producerId } = await connection.request(INIT_PRODUCER_ID, { transactionalId: null });
      producers.set(connection, { id: producerId, sequences: [] });
    }
    const { id, sequences } = producers.get(connection)!;
    const partitionData = requests[count % requests.length]!;
    for (const { index, records } of partitionData) {
      const sequence = sequences[index] ?? 0;
      setProducer(records, [id, 0, sequence]);
      sequences[index] = sequence + records.readInt32BE(COUNT_AT);
    }
    const request = { acks: -1, timeoutMs: 30_000, topicData: [{ name: QUEUE, partitionData }] };
    const { responses } = await connection.request(PRODUCE, request);
    const failed = responses[0]!.partitionResponses.find(({ errorCode }) => errorCode !== 0);
    if (failed === undefined) return 1;
    throw new Error(`a Produce got error ${failed.errorCode}: ${failed.errorMessage}`);
  };
}
