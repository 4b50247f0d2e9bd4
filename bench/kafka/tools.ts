// Runs Apache Kafka's own performance tools against a broker: one producer fills a new topic, then one consumer
// reads it.

import { CREATE_TOPICS, LIST_OFFSETS } from '@queen-ts/kafka/testing';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { javaCommand } from '../peers/kafka/apache-kafka.ts';
import type { KafkaServer } from '../peers/kafka/apache-kafka.ts';
import { cpuMeter } from '../probes/node-use.ts';
import type { Turn } from '../runner/run.ts';
import type { Stage } from '../runner/stage.ts';
import { times, until } from '../runner/timing.ts';
import { KafkaConnection } from './connection.ts';

const RECORD_BYTES = 256;

/** The producer's last line. Only that one has percentiles. */
const PRODUCER_SUMMARY = /^(\d+) records sent, ([\d.]+) records\/sec.* (\d+) ms 99th/m;

/** Returns a turn that moves `records` keyless records, with the clients' default settings. */
export function toolsTurn(
  stage: Stage,
  broker: KafkaServer,
  { lanes, records }: { readonly lanes: number; readonly records: number },
): Turn {
  let topicCount = 0;
  const run = async (tool: string, flags: string): Promise<string> => {
    const child = stage.spawn(...javaCommand(`org.apache.kafka.tools.${tool}`, flags.split(' ')));
    const [output] = await Promise.all([text(child.stdout!), once(child, 'exit')]);
    return output;
  };
  return async () => {
    const name = `tools-${topicCount++}`;
    await createTopic(broker, name, lanes);
    const topic = `--topic ${name}`;
    const cpuUs = cpuMeter([broker]);
    const produced = await run(
      'ProducerPerformance',
      `${topic} --num-records ${records} --record-size ${RECORD_BYTES} --throughput -1 --producer-props bootstrap.servers=${broker.address}`,
    );
    const [, sent, sentPerSecond, p99] = PRODUCER_SUMMARY.exec(produced) ?? [];
    if (Number(sent) !== records) throw new Error(`the producer reported: ${produced}`);
    const produceUs = cpuUs();
    const consumed = await run(
      'ConsumerPerformance',
      `${topic} --messages ${records} --bootstrap-server ${broker.address} --timeout 30000`,
    );
    const [names = [], values = []] = consumed
      .trim()
      .split('\n')
      .slice(-2)
      .map((line) => line.split(', '));
    const column = (head: string): number => Number(values[names.indexOf(head)]);
    if (column('data.consumed.in.nMsg') !== records) {
      throw new Error(`the consumer reported: ${consumed}`);
    }
    return {
      'produced (msg/s)': Number(sentPerSecond),
      'produce p99 (ms)': Number(p99),
      'broker CPU per produced record (µs)': produceUs / records,
      // This rate leaves out the time to join the group.
      'consumed (msg/s)': column('fetch.nMsg.sec'),
      'broker CPU per consumed record (µs)': cpuUs() / records,
    };
  };
}

/** Apache Kafka lists a new partition before it accepts writes. A producer that starts then can lose its first batch. */
export async function createTopic(
  { port }: KafkaServer,
  name: string,
  lanes: number,
): Promise<void> {
  const connection = new KafkaConnection(port);
  const topic = { name, numPartitions: lanes, replicationFactor: 1 };
  const partitions = times(lanes, (partitionIndex) => ({ partitionIndex, timestamp: -1 }));
  const ends = { replicaId: -1, topics: [{ name, partitions }] };
  try {
    await connection.request(CREATE_TOPICS, { topics: [topic], timeoutMs: 30_000 });
    await until(`the topic ${name}`, async () => {
      const { topics } = await connection.request(LIST_OFFSETS, ends);
      return topics[0]!.partitions.every(({ errorCode }) => errorCode === 0);
    });
  } finally {
    connection.close();
  }
}
