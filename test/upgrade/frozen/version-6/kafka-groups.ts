// A classic Kafka group and one of the consumer protocol, each with a member that owns a topic and has committed.

import assert from 'node:assert/strict';
import { CONSUMER_GROUP_HEARTBEAT, ERROR } from '@queen-ts/kafka/testing';
import { GroupMember } from '../../../integration/kafka/groups/requests.ts';
import type { RawClient } from '../../../integration/kafka/raw-client.ts';
import { eventually } from '../../../support/eventually.ts';
import type { HttpClient } from '../../../support/http-client.ts';

/** The longest session, so that no member is removed while the recorder runs. */
const SESSION_MS = 1_800_000;

/** The settings of the recorded nodes. */
export const GROUP_SETTINGS = { QUEEN_KAFKA_GROUP_SESSION_TIMEOUT_MS: String(SESSION_MS) };

/** What the members held. For the consumer protocol, `generationId` is the member's epoch. */
export interface KafkaGroups {
  readonly topic: string;
  readonly classic: GroupMember['claim'];
  readonly consumer: GroupMember['claim'];
}

/** Each member commits the offset 1. */
export async function populateGroups(
  http: HttpClient,
  kafka: RawClient,
  namespace: string,
): Promise<KafkaGroups> {
  const topic = `${namespace}.grouped`;
  await http.configure(topic, { kafkaPartitions: 1 });
  await http.push([0, 1, 2].map((payload) => ({ queue: topic, payload })));
  const classic = new GroupMember(kafka, `${namespace}.classic`, topic);
  classic.sessionTimeoutMs = SESSION_MS;
  assert.equal(await classic.settle(), 0);

  const consumer = new GroupMember(kafka, `${namespace}.consumer`, topic);
  Object.assign(consumer.claim, { memberId: 'first', generationId: 0 });
  const { assignment } = await heartbeat(consumer, joinOf(topic));
  assert.equal(assignment?.topicPartitions.length, 1);
  assert.equal((await heartbeat(consumer, assignment)).errorCode, 0);
  for (const member of [classic, consumer]) assert.equal(await member.commit(1), 0);
  return { topic, classic: classic.claim, consumer: consumer.claim };
}

/** Both members go on without joining again, and a second member gets nothing that the first one owns. */
export async function expectGroups(kafka: RawClient, groups: KafkaGroups): Promise<void> {
  const memberWith = (claim: GroupMember['claim']): GroupMember => {
    const member = new GroupMember(kafka, claim.groupId, groups.topic);
    Object.assign(member.claim, claim);
    return member;
  };
  const [classic, consumer] = [memberWith(groups.classic), memberWith(groups.consumer)];
  assert.equal(await classic.heartbeat(), 0);
  assert.ok(Buffer.from((await classic.sync()).assignment).includes(groups.topic));
  assert.equal((await heartbeat(consumer)).errorCode, 0);
  assert.deepEqual(consumer.claim, groups.consumer);
  for (const member of [classic, consumer]) {
    assert.equal(await member.committed(), 1);
    assert.notEqual(await member.commit(3, member.claim.generationId + 1), 0);
    assert.equal(await member.commit(2), 0);
    assert.equal(await member.committed(), 2);
  }
  const second = memberWith({ ...groups.consumer, memberId: 'second', generationId: 0 });
  const { errorCode, assignment } = await heartbeat(second, joinOf(groups.topic));
  assert.deepEqual([errorCode, assignment?.topicPartitions ?? []], [0, []]);
}

/** A member of the consumer protocol that got a new epoch, and has kept its partition of `topic`. */
export interface KeptPartition {
  readonly topic: string;
  /** With the earlier epoch. */
  readonly claim: GroupMember['claim'];
}

/** The member subscribes to a second topic. From cluster version 7 on, the group stores since when it has had the first. */
export async function populateKeptPartition(
  http: HttpClient,
  kafka: RawClient,
  namespace: string,
): Promise<KeptPartition> {
  const [topic, added] = [`${namespace}.grouped`, `${namespace}.added`];
  await http.configure(added, { kafkaPartitions: 1 });
  const member = new GroupMember(kafka, `${namespace}.kept`, topic);
  Object.assign(member.claim, { memberId: 'first', generationId: 0 });
  await heartbeat(member, (await heartbeat(member, joinOf(topic))).assignment!);
  const claim = { ...member.claim };
  const { assignment } = await heartbeat(member, { subscribedTopicNames: [topic, added] });
  assert.equal((await heartbeat(member, assignment!)).errorCode, 0);
  assert.ok(member.claim.generationId > claim.generationId);
  return { topic, claim };
}

/** A commit with the earlier epoch is accepted. */
export async function expectKeptPartition(kafka: RawClient, kept: KeptPartition): Promise<void> {
  const member = new GroupMember(kafka, kept.claim.groupId, kept.topic);
  Object.assign(member.claim, kept.claim);
  assert.equal(await member.commit(2), 0);
  assert.equal(await member.committed(), 2);
}

function joinOf(topic: string): object {
  return { rebalanceTimeoutMs: 60_000, subscribedTopicNames: [topic], topicPartitions: [] };
}

/** Sends a heartbeat of the consumer protocol, again if it is told to, and keeps the new epoch. */
async function heartbeat({ client, claim }: GroupMember, fields: object = {}) {
  const response = await eventually('the coordinator', async () => {
    const body = { ...claim, memberEpoch: claim.generationId, ...fields };
    const sent = await client.request(CONSUMER_GROUP_HEARTBEAT, body);
    return sent.errorCode !== ERROR.COORDINATOR_LOAD_IN_PROGRESS && sent;
  });
  claim.generationId = response.memberEpoch;
  return response;
}
