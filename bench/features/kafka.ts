// The Kafka port through KafkaJS. The calls of one turn share a request, as they do in Java's producer.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import type { Message, Producer, ProducerConfig, ProducerRecord } from 'kafkajs';
import { arrivals } from './scene.ts';
import type { Arrive, Call, Feature, Features, Scene } from './scene.ts';
import { consume } from './sdk.ts';

const topic = 'in';

/** Java's producer has the same limit. */
const REQUEST_BYTES_MAX = 1_000_000;

type Send = (producer: Producer, record: ProducerRecord) => Promise<unknown>;

const plainly: Send = (producer, record) => producer.send(record);

const atomically: Send = async (producer, record) => {
  const transaction = await producer.transaction();
  await transaction.send(record);
  await transaction.commit();
};

async function consumeTopic({ stage }: Scene, kafka: Kafka, arrive: Arrive): Promise<void> {
  const consumer = kafka.consumer({ groupId: 'workers' });
  stage.defer(() => consumer.disconnect());
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async () => arrive() });
}

function produced(receive: typeof consumeTopic, send: Send, config: ProducerConfig = {}): Feature {
  const measure = arrivals(async (scene, arrive): Promise<Call> => {
    const kafka = new Kafka({ brokers: [...scene.brokers], logLevel: logLevel.NOTHING });
    const admin = kafka.admin();
    await admin.createTopics({ topics: [{ topic }] }).finally(() => admin.disconnect());
    await receive(scene, kafka, arrive);
    const producer = kafka.producer({
      createPartitioner: Partitioners.DefaultPartitioner,
      ...config,
    });
    scene.stage.defer(() => producer.disconnect());
    await producer.connect();
    const value = JSON.stringify(scene.payload);
    let [open, sending]: [Message[], Promise<unknown>] = [[], Promise.resolve()];
    return (key) => {
      if (open.length * value.length > REQUEST_BYTES_MAX) open = [];
      const messages = open;
      if (messages.push({ key, value }) > 1) return sending;
      return (sending = sending.then(async () => {
        await nextTurn();
        if (open === messages) open = [];
        await send(producer, { topic, messages });
      }));
    };
  });
  return { needsKafka: true, measure };
}

/** Keyed records, with one consumer in a group. */
export const KAFKA: Features = {
  'kafka-message': produced(consumeTopic, plainly),
  'kafka-transaction': produced(consumeTopic, atomically, {
    transactionalId: 'writer',
    idempotent: true,
  }),
  'kafka-to-sdk': produced((scene, _, arrive) => consume(scene, topic, arrive), plainly),
};
