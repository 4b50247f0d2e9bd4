// Runs Apache Kafka's own performance tools against a broker: one producer fills a new topic, then one consumer
// reads it.

import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { javaCommand } from '../peers/kafka/apache-kafka.ts';
import { cpuMeter } from '../probes/node-use.ts';
import type { Turn } from '../runner/run.ts';
import type { Server, Stage } from '../runner/stage.ts';

const RECORD_BYTES = 256;

/** The producer's last line. Only that one has percentiles. */
const PRODUCER_SUMMARY = /^(\d+) records sent, ([\d.]+) records\/sec.* (\d+) ms 99th/m;

/** Returns a turn that moves `records` keyless records, with the clients' default settings. */
export function toolsTurn(
  stage: Stage,
  broker: Server & { readonly address: string },
  records: number,
): Turn {
  let topicCount = 0;
  const run = async (tool: string, flags: string): Promise<string> => {
    const child = stage.spawn(...javaCommand(`org.apache.kafka.tools.${tool}`, flags.split(' ')));
    const [output] = await Promise.all([text(child.stdout!), once(child, 'exit')]);
    return output;
  };
  return async () => {
    const topic = `--topic tools-${topicCount++}`;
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
    const column = (name: string): number => Number(values[names.indexOf(name)]);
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
