// The comparison's requests of the consumer protocol.

import {
  CONSUMER_GROUP_DESCRIBE,
  CONSUMER_GROUP_HEARTBEAT,
  DELETE_GROUPS,
  DESCRIBE_GROUPS,
  HEARTBEAT,
  JOIN_GROUP,
  LEAVE_GROUP,
  LIST_GROUPS,
  OFFSET_COMMIT,
  OFFSET_DELETE,
  OFFSET_FETCH,
  SYNC_GROUP,
} from '@queen-ts/kafka/testing';
import { commit, deleteOffset, join, sync } from './group-cases.ts';
import type { Session } from './session.ts';

const JOIN = { rebalanceTimeoutMs: 60_000, subscribedTopicNames: ['g'], topicPartitions: [] };

const BAD_JOINS = {
  'no group': { groupId: '' },
  'no member id': { memberId: '' },
  'empty instance': { instanceId: '' },
  'empty rack': { rackId: '' },
  'no timeout': { rebalanceTimeoutMs: -1 },
  'no topics': { subscribedTopicNames: null },
  'no partitions': { topicPartitions: null },
  'owned partitions': { topicPartitions: [{ partitions: [0] }] },
  'epoch -3': { memberEpoch: -3 },
  'away without an instance': { memberEpoch: -2 },
  'unknown assignor': { serverAssignor: 'sticky' },
  'bad pattern': { subscribedTopicRegex: '(' },
  'unknown group': { groupId: 'never', memberEpoch: 1 },
};

const shifted = (s: Session, epoch: number) => (epoch > 0 ? epoch + s.epochShift : epoch);

function requestsOf(s: Session, groupId: string) {
  return {
    beat: (label: string, memberId: string, memberEpoch: number, more: object = {}) => {
      s.name(memberId, memberId);
      return s.ask(label, CONSUMER_GROUP_HEARTBEAT, {
        groupId,
        memberId,
        memberEpoch: shifted(s, memberEpoch),
        ...(memberEpoch === 0 && JOIN),
        ...more,
      });
    },
    describe: (label: string) => s.ask(label, CONSUMER_GROUP_DESCRIBE, { groupIds: [groupId] }),
  };
}

export async function consumerMembers(s: Session): Promise<void> {
  const groupId = 'n';
  const { beat, describe } = requestsOf(s, groupId);
  const first = await s.call(CONSUMER_GROUP_HEARTBEAT, { groupId: 'n1', memberId: 'a', ...JOIN });
  s.epochShift = first.memberEpoch - 1;
  for (const [label, change] of Object.entries(BAD_JOINS))
    await beat(label, 'a', 0, { groupId: 'bad', ...change });
  await s.ask('no member id, v0', CONSUMER_GROUP_HEARTBEAT, { groupId: 'n0', ...JOIN }, 0);
  const all = await beat('join', 'a', 0, { serverAssignor: 'range', rackId: 'r' });
  await beat('acknowledge', 'a', 1, all!.assignment!);
  await beat('idle', 'a', 1);
  await beat('all fields', 'a', 1, { ...JOIN, ...all!.assignment });
  await beat('later epoch', 'a', 5);
  await beat('unknown member', 'x', 1);
  await s.askInEveryVersion('each kind', CONSUMER_GROUP_DESCRIBE, () => ({
    groupIds: [groupId, 'r', 'never', ''],
  }));
  await s.ask('consumer group', DESCRIBE_GROUPS, { groups: [groupId] });
  await beat('second member waits', 'b', 0);
  const half = await beat('revoke', 'a', 1);
  await describe('revoking');
  await s.ask('reconciling', LIST_GROUPS, {
    statesFilter: ['reconciling'],
    typesFilter: ['consumer'],
  });
  await beat('revoked', 'a', 1, half!.assignment!);
  await beat('previous epoch', 'a', 1, half!.assignment!);
  await beat('previous epoch and partitions', 'a', 1, all!.assignment!);
  await beat('released', 'b', 2);
  for (const [memberId, epoch] of [
    ['a', 2],
    ['a', 1],
    ['a', 3],
    ['x', 2],
    ['', -1],
  ] as const) {
    const label = `"${memberId}" in epoch ${epoch}`;
    await s.ask(
      label,
      OFFSET_COMMIT,
      commit({ groupId, memberId, generationId: shifted(s, epoch) }),
    );
    await s.ask(label, OFFSET_FETCH, {
      groups: [
        { groupId, memberId: memberId || null, memberEpoch: shifted(s, epoch), topics: null },
      ],
    });
  }
  await s.ask(
    'gained partition, earlier epoch',
    OFFSET_COMMIT,
    commit({ groupId, memberId: 'b', generationId: shifted(s, 1) }),
  );
  await s.ask('consumer group', OFFSET_DELETE, deleteOffset(groupId));
  await s.ask('consumer group', DELETE_GROUPS, { groupsNames: [groupId] });
  for (const id of 'abx') await beat(`${id} leaves`, id, -1);
  await describe('empty');
}

export async function staticConsumers(s: Session): Promise<void> {
  const { beat, describe } = requestsOf(s, 'ns');
  const instance = { instanceId: 'one' };
  await beat('instance', 'a', 0, instance);
  await beat('instance in use', 'b', 0, instance);
  await beat('away', 'a', -2, instance);
  await describe('away');
  await beat('instance again', 'b', 0, instance);
  await beat('fenced instance', 'a', 1, instance);
  await beat('unknown instance', 'b', 1, { instanceId: 'two' });
  await s.ask('static consumer', LEAVE_GROUP, {
    groupId: 'ns',
    members: [{ groupInstanceId: 'one' }],
  });
}

export async function mixedMembers(s: Session): Promise<void> {
  const groupId = 'nm';
  // A first member without topics gets epoch 1 in Kafka too.
  s.epochShift = 0;
  const { beat, describe } = requestsOf(s, groupId);
  await beat('before a classic member', 'a', 0, { subscribedTopicNames: [] });
  await s.ask(
    'other type into a consumer group',
    JOIN_GROUP,
    join(groupId, { protocolType: 'connect' }),
    3,
  );
  const { memberId, generationId } = (await s.ask('mixed', JOIN_GROUP, join(groupId), 3))!;
  const member = { groupId, memberId, generationId };
  s.name(memberId, 'classic');
  await s.ask('mixed', SYNC_GROUP, sync(member));
  await s.ask('mixed', HEARTBEAT, member);
  await s.ask('mixed', OFFSET_COMMIT, commit(member));
  await s.ask('mixed, old generation', OFFSET_COMMIT, commit({ ...member, generationId: 1 }));
  await describe('mixed');
  await beat('last consumer leaves', 'a', -1);
  await s.ask('classic again', HEARTBEAT, member);
  await describe('classic again');
}
