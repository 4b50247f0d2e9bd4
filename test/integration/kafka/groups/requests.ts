// The requests of one group member on one connection.

import { ByteWriter } from '@queen-ts/base';
import {
  ASSIGNMENT,
  encode,
  ERROR,
  FIXED,
  HEARTBEAT,
  JOIN_GROUP,
  OFFSET_COMMIT,
  OFFSET_FETCH,
  SUBSCRIPTION,
  SYNC_GROUP,
} from '@queen-ts/kafka/testing';
import type { KafkaNode } from '../nodes.ts';
import type { RawClient } from '../raw-client.ts';

/** Makes a queue a topic. */
export async function createTopic(
  { client }: KafkaNode,
  queue: string,
  kafkaPartitions: number,
): Promise<void> {
  await client.queue(queue).config({ kafkaPartitions }).create();
}

/** A consumer of one topic. It remembers the member id and the generation of its last join. */
export class GroupMember {
  client: RawClient;
  sessionTimeoutMs = 60_000;
  readonly topic: string;
  readonly claim: {
    groupId: string;
    memberId: string;
    generationId: number;
    groupInstanceId: string | null;
  };

  constructor(
    client: RawClient,
    groupId: string,
    topic: string,
    groupInstanceId: string | null = null,
  ) {
    this.client = client;
    this.topic = topic;
    this.claim = { groupId, memberId: '', generationId: -1, groupInstanceId };
  }

  /** Joins, and repeats the request when it is told its id. */
  async join(version = JOIN_GROUP.versionMax) {
    const metadata = new ByteWriter();
    encode(metadata, SUBSCRIPTION, { topics: [this.topic] }, FIXED);
    const timeouts = { sessionTimeoutMs: this.sessionTimeoutMs, rebalanceTimeoutMs: 60_000 };
    const protocols = [{ name: 'range', metadata: metadata.copy() }];
    for (;;) {
      const body = { ...this.claim, ...timeouts, protocolType: 'consumer', protocols };
      const joined = await this.client.request(JOIN_GROUP, body, version);
      Object.assign(this.claim, { memberId: joined.memberId, generationId: joined.generationId });
      if (joined.errorCode !== ERROR.MEMBER_ID_REQUIRED) return joined;
    }
  }

  /** Syncs. The n-th of `members` gets partition n. */
  sync(members: readonly { memberId: string }[] = [], version = SYNC_GROUP.versionMax) {
    const assignments = members.map(({ memberId }, n) => {
      const assignment = new ByteWriter();
      encode(assignment, ASSIGNMENT, { topics: [{ name: this.topic, partitions: [n] }] }, FIXED);
      return { memberId, assignment: assignment.copy() };
    });
    return this.client.request(SYNC_GROUP, { ...this.claim, assignments }, version);
  }

  /** Joins and syncs; resolves with the error of the sync. */
  async settle(): Promise<number> {
    return (await this.sync((await this.join()).members)).errorCode;
  }

  async heartbeat(version = HEARTBEAT.versionMax): Promise<number> {
    return (await this.client.request(HEARTBEAT, this.claim, version)).errorCode;
  }

  /** Commits for partition 0; resolves with its error. */
  async commit(committedOffset: number, generation = this.claim.generationId): Promise<number> {
    const topics = [{ name: this.topic, partitions: [{ committedOffset }] }];
    const body = { ...this.claim, generationIdOrMemberEpoch: generation, topics };
    return (await this.client.request(OFFSET_COMMIT, body)).topics[0]!.partitions[0]!.errorCode;
  }

  /** The commit for partition 0. */
  async committed(): Promise<number | undefined> {
    const body = { ...this.claim, topics: [{ name: this.topic, partitionIndexes: [0] }] };
    return (await this.client.request(OFFSET_FETCH, body, 7)).topics[0]?.partitions[0]
      ?.committedOffset;
  }
}
