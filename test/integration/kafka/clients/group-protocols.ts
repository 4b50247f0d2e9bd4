// Upgrades the consumers of one group to `group.protocol=consumer` one by one, restarts every node, and takes them back.
// After each step every partition gets a record. All records must be read once.

import assert from 'node:assert/strict';
import type { Stage } from '@queen-ts/bench/stage';
import { CONSUMER_GROUP_DESCRIBE } from '@queen-ts/kafka/testing';
import { withConnection } from '../../../e2e/cluster/workloads/kafka-producer.ts';
import { startTool } from './java.ts';
import { connected, kafkaFor, send } from './kafkajs.ts';
import { LIBRARIES } from './libraries.ts';
import { Program } from './program.ts';
import { startCluster } from './targets.ts';

const NAMES = ['java', 'confluent-kafka', 'franz-go'];
const PARTITIONS = 6;

export async function groupProtocols(stage: Stage): Promise<string> {
  const { cluster, address } = await startCluster(stage);
  const group = new Group(stage, address);
  const tool = async (line: string) =>
    (await startTool(stage, 'consumer.group.ConsumerGroupCommand', address, line).finish()).join(
      '\n',
    );
  await group.addTopic('t');
  for (const name of NAMES) await group.restart(name, 'classic');
  for (const name of NAMES) await group.restart(name, 'consumer');
  await group.addTopic('t2');
  await group.readRound();
  assert.match(await tool('--list --type'), /^t +Consumer/m);
  assert.match(await tool('--describe --group t --state'), / uniform +Stable +3/);
  assert.match(await tool('--describe --group t'), /^t +t2 +0 +1 +1 +0 +\S+ +\/127/m);

  const described = () =>
    withConnection(address.split(',')[0]!, (it) =>
      it.request(CONSUMER_GROUP_DESCRIBE, { groupIds: ['t'] }),
    );
  const before = await described();
  const leader = await cluster.electedLeader();
  await cluster.kill(leader);
  await cluster.electedLeader();
  await group.readRound();
  await cluster.start(leader);
  await cluster.healthy();
  await group.readRound();
  assert.deepEqual(await described(), before);

  // Every member loses its connection, and must get new partitions over the next one.
  for (const id of cluster.members.filter((it) => it !== leader)) {
    await cluster.terminate(id);
    await cluster.start(id);
    await cluster.healthy();
  }
  await group.addTopic('t3');
  await group.readRound();
  const idsIn = ({ groups }: typeof before) => groups[0]!.members.map((it) => it.memberId);
  assert.deepEqual(idsIn(await described()), idsIn(before));

  for (const name of NAMES) await group.restart(name, 'classic');
  assert.match(await tool('--list --type'), /^t +Classic/m);
  return `${NAMES.join(', ')}: ${group.sent.length} records once through an upgrade, a failover and a downgrade`;
}

/** The group `t`, whose members subscribe to `t.*`. They print their number of partitions, and each record. */
class Group {
  readonly sent: string[] = [];
  readonly #stage: Stage;
  readonly #address: string;
  readonly #topics: string[] = [];
  readonly #members = new Map<string, Program>();
  readonly #programs: Program[] = [];

  constructor(stage: Stage, address: string) {
    this.#stage = stage;
    this.#address = address;
  }

  async addTopic(topic: string): Promise<void> {
    await connected(kafkaFor({ address: this.#address }).admin(), (it) =>
      it.createTopics({ topics: [{ topic, numPartitions: PARTITIONS }] }),
    );
    this.#topics.push(topic);
  }

  async restart(name: string, protocol: string): Promise<void> {
    await this.#members.get(name)?.finish('leave\n');
    const command = LIBRARIES[name]!.command(name, this.#stage, { address: this.#address });
    const program = new Program(this.#stage, command, {
      KAFKA_ADDRESS: this.#address,
      KAFKA_GROUP_PROTOCOL: protocol,
    });
    program.write('member t\n');
    this.#members.set(name, program);
    this.#programs.push(program);
    await this.readRound();
  }

  async readRound(): Promise<void> {
    const share = String((this.#topics.length * PARTITIONS) / this.#members.size);
    for (const [name, it] of this.#members) {
      await it.until(
        `${share} partitions for ${name} after ${this.#programs.length} starts`,
        () => {
          assert.deepEqual(printed(it, 'error'), []);
          return printed(it, 'owns').at(-1) === share;
        },
      );
    }
    for (const topic of this.#topics) {
      const records = Array.from({ length: PARTITIONS }, (_, partition) => ({
        partition,
        value: String(this.sent.length + partition),
      }));
      await send(kafkaFor({ address: this.#address }), topic, records);
      this.sent.push(...records.map((it) => it.value));
    }
    const read = () => this.#programs.flatMap((it) => printed(it, 'read'));
    await this.#programs.at(-1)!.until('the records', () => {
      assert.deepEqual(
        this.#programs.flatMap((it) => printed(it, 'error')),
        [],
      );
      return read().length >= this.sent.length;
    });
    assert.deepEqual(read().sort(), this.sent.toSorted());
  }
}

function printed({ lines }: Program, word: string): string[] {
  return lines.filter((it) => it.startsWith(word)).map((it) => it.slice(word.length + 1));
}
