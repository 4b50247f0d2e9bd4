// Groups of the consumer protocol: how soon a new member reads, and what idle members cost.

import {
  API_VERSIONS,
  batchOf,
  CONSUMER_GROUP_HEARTBEAT,
  ERROR,
  FETCH,
  FIND_COORDINATOR,
  OFFSET_FETCH,
  PRODUCE,
} from '@queen-ts/kafka/testing';
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { KafkaServer } from '../peers/kafka/apache-kafka.ts';
import { cpuMeter, raftStatusOf } from '../probes/node-use.ts';
import { atMost } from '../runner/figure.ts';
import type { Turn } from '../runner/run.ts';
import type { Stage } from '../runner/stage.ts';
import { timed, times, until } from '../runner/timing.ts';
import { KafkaConnection } from './connection.ts';
import { createTopic } from './tools.ts';

export const JOIN_TIME = 'time until a 21st consumer reads (ms)';

/** The name of the topic and of the group. */
const NAME = 'shared';

/** The default of both brokers. Members start spread over one interval. */
const HEARTBEAT_MS = 5000;
const RETRY_MS = 1000;
const POLL_MS = 5;

/** Returns a turn in which a member joins 20 others on 128 partitions, and leaves when it has read a record. */
export async function joinTurn(stage: Stage, broker: KafkaServer): Promise<Turn> {
  const lanes = 128;
  const settled = await startGroup(stage, broker, { lanes, members: 20 });
  const connection = new KafkaConnection(broker.port);
  stage.defer(() => connection.close());
  const partitionData = times(lanes, (index) => ({
    index,
    records: batchOf([{ value: '1', timestamp: Date.now() }]),
  }));
  await connection.request(PRODUCE, {
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name: NAME, partitionData }],
  });
  return async () => {
    await settled();
    const member = new Member(broker, 0);
    stage.defer(() => member.close());
    const timeMs = await timed(async () => {
      const giveUpMs = performance.now() + 10 * HEARTBEAT_MS;
      while (member.lanes.length === 0 && performance.now() < giveUpMs) await delay(POLL_MS);
      await connection.request(OFFSET_FETCH, {
        groups: [{ groupId: NAME, topics: [{ name: NAME, partitionIndexes: member.lanes }] }],
      });
      const partitions = member.lanes.map((partition) => ({ partition, partitionMaxBytes: 1000 }));
      const { responses } = await connection.request(FETCH, {
        topics: [{ topic: NAME, partitions }],
      });
      if (!responses[0]?.partitions[0]?.records?.length)
        throw new Error('the new member read nothing');
    });
    await member.leave();
    return { [JOIN_TIME]: timeMs };
  };
}

/** Returns a turn that watches a stable group, whose members have a partition each, for two heartbeat intervals. */
export async function idleTurn(stage: Stage, node: KafkaServer, members: number): Promise<Turn> {
  const settled = await startGroup(stage, node, { lanes: members, members });
  const entries = async (): Promise<number> => (await raftStatusOf(node))!.committedIndex;
  return async () => {
    await settled();
    const [before, cpuUs] = [await entries(), cpuMeter([node])];
    const timeMs = await timed(() => delay(2 * HEARTBEAT_MS));
    return {
      'CPU (% of a core)': [cpuUs() / timeMs / 10, atMost(5)],
      'log entries': [(await entries()) - before, atMost(0)],
    };
  };
}

/** Returns a function that waits until the members have one epoch and all partitions. */
async function startGroup(
  stage: Stage,
  broker: KafkaServer,
  sizes: Record<'lanes' | 'members', number>,
): Promise<() => Promise<void>> {
  await createTopic(broker, NAME, sizes.lanes);
  const connection = new KafkaConnection(broker.port);
  // Kafka creates the topic of its coordinator on the first look-up.
  await until('a coordinator', async () => {
    await connection.request(FIND_COORDINATOR, { coordinatorKeys: [NAME] });
    const { groups } = await connection.request(OFFSET_FETCH, { groups: [{ groupId: NAME }] });
    return groups[0]!.errorCode === ERROR.NONE;
  }).finally(() => connection.close());
  const members = times(
    sizes.members,
    (i) => new Member(broker, (i * HEARTBEAT_MS) / sizes.members),
  );
  stage.defer(() => members.forEach((it) => it.close()));
  return () =>
    until(
      'a stable group',
      async () =>
        members.flatMap((it) => it.lanes).length === sizes.lanes &&
        members.every((it) => it.isIdle && it.epoch === members[0]!.epoch),
    );
}

/** As real clients do, it acknowledges an assignment at once, and otherwise waits as long as the broker says. */
class Member {
  epoch = 0;
  /** Whether its last heartbeat has changed nothing. */
  isIdle = false;
  readonly #name = { groupId: NAME, memberId: randomUUID() };
  readonly #connection: KafkaConnection;
  readonly #stop = new AbortController();
  readonly #running: Promise<unknown>;
  #owned: readonly { topicId: Uint8Array; partitions: readonly number[] }[] = [];
  #failure: Error | undefined;

  constructor({ port }: KafkaServer, startMs: number) {
    this.#connection = new KafkaConnection(port);
    this.#running = this.#run(startMs).catch((error: Error) => (this.#failure = error));
  }

  /** Throws if the member has failed. */
  get lanes(): readonly number[] {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#owned[0]?.partitions ?? [];
  }

  async leave(): Promise<void> {
    this.#stop.abort();
    await this.#running;
    await this.#connection.request(CONSUMER_GROUP_HEARTBEAT, { ...this.#name, memberEpoch: -1 });
    this.close();
  }

  close(): void {
    this.#stop.abort();
    this.#connection.close();
  }

  async #run(startMs: number): Promise<void> {
    // The interval of a waiting member depends on its library.
    const software = { clientSoftwareName: 'apache-kafka-java', clientSoftwareVersion: '4' };
    await this.#connection.request(API_VERSIONS, software);
    let changes: object = {
      rebalanceTimeoutMs: 300_000,
      subscribedTopicNames: [NAME],
      topicPartitions: [],
    };
    for (let waitMs = startMs; ;) {
      await delay(waitMs, undefined, { signal: this.#stop.signal });
      const request = { ...this.#name, memberEpoch: this.epoch, ...changes };
      const { errorCode, memberEpoch, assignment, heartbeatIntervalMs } =
        await this.#connection.request(CONSUMER_GROUP_HEARTBEAT, request);
      waitMs = RETRY_MS;
      if (errorCode === ERROR.COORDINATOR_NOT_AVAILABLE) continue;
      if (errorCode === ERROR.COORDINATOR_LOAD_IN_PROGRESS) continue;
      if (errorCode !== ERROR.NONE) throw new Error(`a heartbeat got error ${errorCode}`);
      this.isIdle = assignment === null && memberEpoch === this.epoch;
      this.epoch = memberEpoch;
      this.#owned = assignment?.topicPartitions ?? this.#owned;
      [changes, waitMs] = assignment === null ? [{}, heartbeatIntervalMs] : [assignment, 0];
    }
  }
}
