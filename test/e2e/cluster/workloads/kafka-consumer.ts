// A member of the consumer protocol, which kafkajs lacks. Each round goes to another node.

import {
  CONSUMER_GROUP_HEARTBEAT,
  ERROR,
  FETCH,
  OFFSET_COMMIT,
  OFFSET_FETCH,
  recordsOf,
} from '@queen-ts/kafka/testing';
import { setTimeout as pause } from 'node:timers/promises';
import type { RawClient } from '../../../integration/kafka/raw-client.ts';
import type { HandledRecord } from '../history/records.ts';
import { withConnection } from './kafka-producer.ts';

const PAUSE_MS = 500;

/** It leaves once in this many rounds, so that partitions move during faults. */
const ROUNDS_PER_LEAVE = 40;

/** Reads its partitions from their commits on, and then commits. */
export class KafkaConsumer {
  /** The first error on which a real client would give up. */
  failure: Error | undefined;
  readonly #topic: string;
  readonly #consumed: HandledRecord[];
  readonly #member: { groupId: string; memberId: string; memberEpoch: number };
  #owned: readonly { topicId: Uint8Array; partitions: readonly number[] }[] = [];
  #isStopped = false;
  #running: Promise<void> | undefined;

  constructor(topic: string, groupId: string, memberId: string, consumed: HandledRecord[]) {
    this.#topic = topic;
    this.#consumed = consumed;
    this.#member = { groupId, memberId, memberEpoch: 0 };
  }

  start(addresses: readonly string[], firstRound: number): void {
    this.#running = this.#run(addresses, firstRound);
  }

  async disconnect(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(addresses: readonly string[], firstRound: number): Promise<void> {
    for (let round = firstRound; !this.#isStopped; round += 1) {
      if (round % ROUNDS_PER_LEAVE === 0) this.#member.memberEpoch = -1;
      // A node may be down. The commits show at the end whether the member has gone on.
      await withConnection(addresses[round % addresses.length]!, (it) => this.#round(it)).catch(
        () => {},
      );
      await pause(PAUSE_MS);
    }
  }

  async #round(client: RawClient): Promise<void> {
    if (this.#member.memberEpoch <= 0) this.#owned = [];
    const fields = {
      rebalanceTimeoutMs: 20_000,
      subscribedTopicNames: [this.#topic],
      topicPartitions: this.#owned,
    };
    const beat = () => client.request(CONSUMER_GROUP_HEARTBEAT, { ...this.#member, ...fields });
    // A member must repeat its first heartbeat on a new connection.
    const first = await beat();
    const { errorCode, memberEpoch, assignment } =
      first.errorCode === ERROR.COORDINATOR_LOAD_IN_PROGRESS ? await beat() : first;
    if (errorCode === ERROR.COORDINATOR_NOT_AVAILABLE) return;
    // An earlier heartbeat, whose response was lost, has arrived in between.
    if (errorCode === ERROR.COORDINATOR_LOAD_IN_PROGRESS) return;
    if (
      ![ERROR.NONE, ERROR.UNKNOWN_MEMBER_ID, ERROR.FENCED_MEMBER_EPOCH].some(
        (it) => it === errorCode,
      )
    )
      this.failure ??= new Error(`a heartbeat got error ${errorCode}`);
    this.#member.memberEpoch = Math.max(0, memberEpoch);
    this.#owned = assignment?.topicPartitions ?? [];
    const topics = [{ name: this.#topic, partitionIndexes: this.#owned[0]?.partitions ?? [] }];
    const { groups } = await client.request(OFFSET_FETCH, {
      groups: [{ ...this.#member, topics }],
    });
    for (const it of groups[0]!.topics[0]?.partitions ?? [])
      await this.#read(client, it.partitionIndex, Math.max(0, it.committedOffset));
  }

  async #read(client: RawClient, partition: number, fetchOffset: number): Promise<void> {
    const topic = this.#topic;
    const { responses } = await client.request(FETCH, {
      topics: [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 100_000 }] }],
    });
    const records = recordsOf(responses[0]!.partitions[0]!.records);
    if (records.length === 0) return;
    for (const { offset, value } of records)
      this.#consumed.push({
        queue: topic,
        partition: String(partition),
        offset,
        payload: String(value),
      });
    const partitions = [{ partitionIndex: partition, committedOffset: records.at(-1)!.offset + 1 }];
    await client.request(OFFSET_COMMIT, {
      ...this.#member,
      generationIdOrMemberEpoch: this.#member.memberEpoch,
      topics: [{ name: topic, partitions }],
    });
  }
}
