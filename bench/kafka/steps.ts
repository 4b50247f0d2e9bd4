// The requests of the Kafka benchmark, and the HTTP requests that do the same. Each counts in units of 100 messages.

import {
  ADD_PARTITIONS_TO_TXN,
  batchOf,
  END_TXN,
  FETCH,
  INIT_PRODUCER_ID,
  PRODUCE,
  requestFrame,
  setProducer,
} from '@queen-ts/kafka/testing';
import { laneOf } from '@queen-ts/protocol';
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
const TRANSACTION_RECORDS = 1000;
const TRANSACTIONAL = { attributes: 16 };

/** The batches of one Produce, by lane. */
type Batches = readonly { readonly index: number; readonly records: Buffer }[];

interface Claim {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** The transactional producer of each connection. */
type Claims = WeakMap<KafkaConnection, Claim>;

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
export function keyedProduces(lanes: number, claims?: Claims): Step<KafkaConnection> {
  const requests = entityRequests().map((records) => {
    const byLane = Map.groupBy(records, ({ key }) =>
      laneOf(Buffer.from(key), 0, key.length, lanes),
    );
    return [...byLane].map(([index, batch]) => ({
      index,
      records: batchOf(batch, claims && TRANSACTIONAL),
    }));
  });
  return produces(requests, claims);
}

/** Returns a step that produces one batch without keys to each lane in turn. */
export function keylessProduces(lanes: number, claims?: Claims): Step<KafkaConnection> {
  const payloads = new PayloadMaker(PAYLOAD_BYTES);
  const batch = (): Buffer =>
    batchOf(
      times(BATCH, () => ({ value: payloads.make(0, 0) })),
      claims && TRANSACTIONAL,
    );
  return produces(
    times(lanes, (index) => [{ index, records: batch() }]),
    claims,
  );
}

/** Returns a step that produces 1,000 records in requests of 100: as one transaction, or else idempotently. */
export function thousands(
  lanes: number,
  { isKeyed, isTransactional }: Record<'isKeyed' | 'isTransactional', boolean>,
): Step<KafkaConnection> {
  const claims = new WeakMap<KafkaConnection, Claim>();
  const produce = (isKeyed ? keyedProduces : keylessProduces)(
    lanes,
    isTransactional ? claims : undefined,
  );
  const requestCount = TRANSACTION_RECORDS / BATCH;
  const produceAll: Step<KafkaConnection> = async (connection, count, position) => {
    for (let i = 0; i < requestCount; i += 1)
      await produce(connection, count * requestCount + i, position);
    return requestCount;
  };
  if (!isTransactional) return produceAll;
  return async (connection, count, position) => {
    if (!claims.has(connection)) {
      const init = { transactionalId: `writer-${position}`, transactionTimeoutMs: 60_000 };
      claims.set(connection, { ...init, ...(await connection.request(INIT_PRODUCER_ID, init)) });
    }
    const claim = claims.get(connection)!;
    await connection.request(ADD_PARTITIONS_TO_TXN, {
      v3AndBelowTransactionalId: claim.transactionalId,
      v3AndBelowProducerId: claim.producerId,
      v3AndBelowProducerEpoch: claim.producerEpoch,
      v3AndBelowTopics: [{ name: QUEUE, partitions: times(lanes, (lane) => lane) }],
    });
    await produceAll(connection, count, position);
    const { errorCode } = await connection.request(END_TXN, { ...claim, committed: true });
    if (errorCode === 0) return requestCount;
    throw new Error(`an EndTxn got error ${errorCode}`);
  };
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
function produces(requests: readonly Batches[], claims?: Claims): Step<KafkaConnection> {
  const producers = new WeakMap<KafkaConnection, { id: number; sequences: number[] }>();
  return async (connection, count) => {
    const claim = claims?.get(connection);
    if (!producers.has(connection)) {
      const { producerId } =
        claim ?? (await connection.request(INIT_PRODUCER_ID, { transactionalId: null }));
      producers.set(connection, { id: producerId, sequences: [] });
    }
    const { id, sequences } = producers.get(connection)!;
    const partitionData = requests[count % requests.length]!;
    for (const { index, records } of partitionData) {
      const sequence = sequences[index] ?? 0;
      setProducer(records, [id, claim?.producerEpoch ?? 0, sequence]);
      sequences[index] = sequence + records.readInt32BE(COUNT_AT);
    }
    const request = { acks: -1, timeoutMs: 30_000, topicData: [{ name: QUEUE, partitionData }] };
    const { responses } = await connection.request(PRODUCE, { ...claim, ...request });
    const failed = responses[0]!.partitionResponses.find(({ errorCode }) => errorCode !== 0);
    if (failed === undefined) return 1;
    throw new Error(`a Produce got error ${failed.errorCode}: ${failed.errorMessage}`);
  };
}
