// Kills the leader of three nodes under Kafka's verifiable producer and consumer, and checks their reports.

import assert from 'node:assert/strict';
import { propertiesFile } from '@queen-ts/bench/apache-kafka';
import type { Stage } from '@queen-ts/bench/stage';
import { startTool } from './java.ts';
import type { Program } from './program.ts';
import { startCluster } from './targets.ts';

const [RECORDS, RECORDS_PER_SECOND, KEYS, PARTITIONS] = [6000, 500, 100, 6];
const CONSUMERS = 2;

/** A line of a verifiable tool. */
interface Report {
  readonly name: string;
  readonly timestamp: number;
  readonly partition: number;
  readonly offset: number;
  readonly value: string;
  readonly success?: boolean;
}

export async function failover(stage: Stage): Promise<string> {
  const { cluster, address } = await startCluster(stage);
  const start = (tool: string, line: string) =>
    startTool(stage, tool, address, `--topic t ${line}`);

  await start('TopicCommand', `--create --partitions ${PARTITIONS}`).finish();
  const consumers = Array.from({ length: CONSUMERS }, () =>
    start('VerifiableConsumer', '--group-id g --verbose'),
  );
  const share = (consumer: Program) =>
    consumer.lines.findLast((it) => it.includes('partitions_assigned'))?.match(/"partition"/g)
      ?.length;
  await consumers[0]!.until('a stable group', () =>
    consumers.every((it) => share(it) === PARTITIONS / CONSUMERS),
  );
  // This tool turns off the retries and the idempotence that Java's producer has by default.
  const defaults = { retries: String(2 ** 31 - 1), 'enable.idempotence': 'true', acks: 'all' };
  const producer = start(
    'VerifiableProducer',
    `--command-config ${propertiesFile(stage, defaults)} --max-messages ${RECORDS} --throughput ${RECORDS_PER_SECOND} --repeating-keys ${KEYS}`,
  );
  await producer.until('a third of the records', () => producer.lines.length > RECORDS / 3);
  const leader = await cluster.electedLeader();
  const killedMs = Date.now();
  await cluster.kill(leader);
  await cluster.electedLeader();
  const electionMs = Date.now() - killedMs;
  await producer.finish();
  const acknowledged = reports([producer], 'producer_send_success');
  assert.equal(
    acknowledged.length,
    RECORDS,
    JSON.stringify(reports([producer], 'producer_send_error')[0]),
  );
  const lastValues = new Map(acknowledged.map(({ partition, value }) => [partition, value]));
  await consumers[0]!.until('the last records', () => {
    const values = new Set(reports(consumers, 'record_data').map(({ value }) => value));
    return [...lastValues.values()].every((value) => values.has(value));
  });

  const consumed = reports(consumers, 'record_data');
  for (let partition = 0; partition < PARTITIONS; partition += 1) {
    const own = (all: Report[]) =>
      all.filter((it) => it.partition === partition).map((it) => [it.offset, Number(it.value)]);
    const inOrderOfSending = own(acknowledged).toSorted((a, b) => a[1]! - b[1]!);
    const expected = inOrderOfSending.map(([, value], offset) => [offset, value]);
    assert.deepEqual(own(acknowledged), expected, `acknowledged in partition ${partition}`);
    assert.deepEqual(own(consumed), expected, `consumed from partition ${partition}`);
  }
  const since = (name: string) => reports(consumers, name).filter((it) => it.timestamp >= killedMs);
  assert.deepEqual([...since('partitions_revoked'), ...since('partitions_assigned')], []);
  assert.deepEqual(
    since('offsets_committed').filter(({ success }) => !success),
    [],
  );
  const [writing, reading] = [acknowledged, consumed].map((it) => longestPause(it, killedMs));
  return `${RECORDS} records once and in order, no rebalance; election ${electionMs} ms, pause ${writing} ms writing, ${reading} ms reading`;
}

function reports(programs: Program[], name: string): Report[] {
  const lines = programs.flatMap((it) => it.lines).filter((line) => line.includes(`"${name}"`));
  return lines.map((line) => JSON.parse(line));
}

/** The longest time without a record in any one partition, among those that end after `sinceMs`. */
function longestPause(records: Report[], sinceMs: number): number {
  const latest = new Map<number, number>();
  let longest = 0;
  for (const { partition, timestamp } of records) {
    if (timestamp >= sinceMs)
      longest = Math.max(longest, timestamp - (latest.get(partition) ?? sinceMs));
    latest.set(partition, timestamp);
  }
  return longest;
}
