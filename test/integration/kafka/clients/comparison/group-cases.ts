// The comparison's requests about groups and their offsets.

import {
  DELETE_GROUPS,
  DELETE_TOPICS,
  DESCRIBE_GROUPS,
  FIND_COORDINATOR,
  HEARTBEAT,
  JOIN_GROUP,
  LEAVE_GROUP,
  LIST_GROUPS,
  OFFSET_COMMIT,
  OFFSET_DELETE,
  OFFSET_FETCH,
  SYNC_GROUP,
} from '@queen-ts/kafka/testing';
import { eventually } from '../../../../support/eventually.ts';
import type { Session } from './session.ts';

/** A consumer's subscription to the topic `g`, in version 0. */
const SUBSCRIPTION = Buffer.from('0000' + '00000001' + '000167' + 'ffffffff', 'hex');

interface Member {
  readonly groupId: string;
  readonly memberId: string;
  readonly generationId: number;
  readonly groupInstanceId?: string;
}

export function join(groupId: string, more: object = {}) {
  const protocols = [{ name: 'range', metadata: SUBSCRIPTION }];
  const timeouts = { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000 };
  return { groupId, protocolType: 'consumer', protocols, ...timeouts, ...more };
}

export function sync(member: Member, ...assignedIds: string[]) {
  const assignments = assignedIds.map((memberId, i) => ({ memberId, assignment: Buffer.of(i) }));
  return { ...member, protocolType: 'consumer', protocolName: 'range', assignments };
}

export function commit(member: Partial<Member>, partition: object = {}, name = 'g') {
  const partitions = [{ committedOffset: 5, committedMetadata: 'note', ...partition }];
  const generationIdOrMemberEpoch = member.generationId ?? -1;
  return { ...member, generationIdOrMemberEpoch, topics: [{ name, partitions }] };
}

function offsets(groupId: string, name?: string) {
  const topics = name === undefined ? null : [{ name, partitionIndexes: [0, 1, 9] }];
  return { groupId, topics, groups: [{ groupId, topics }] };
}

function leave({ groupId, memberId }: Pick<Member, 'groupId' | 'memberId'>) {
  return { groupId, memberId, members: [{ memberId }] };
}

export function deleteOffset(groupId: string, name = 'g', partitionIndex = 0) {
  return { groupId, topics: [{ name, partitions: [{ partitionIndex }] }] };
}

/** Gets a member id, and shows it as `label` from now on. */
async function newMemberId(s: Session, groupId: string, label: string): Promise<string> {
  const { memberId } = await s.call(JOIN_GROUP, join(groupId));
  s.name(memberId, label);
  return memberId;
}

/** Makes a stable group of one member. */
async function soleMember(s: Session, groupId: string): Promise<Member> {
  const { memberId, generationId } = await s.call(JOIN_GROUP, join(groupId), 3);
  const member = { groupId, memberId, generationId };
  await s.call(SYNC_GROUP, sync(member, memberId));
  return member;
}

export async function commits(s: Session): Promise<void> {
  await s.topic('g', 2);
  const find = (key: string, keyType = 0) => ({ key, keyType, coordinatorKeys: [key] });
  // Kafka creates the topic of its coordinator on the first look-up.
  await eventually('a coordinator', async () => {
    await s.call(FIND_COORDINATOR, find('c'));
    return (await s.call(OFFSET_FETCH, offsets('c'))).groups[0]!.errorCode === 0;
  });
  await s.askInEveryVersion('group', FIND_COORDINATOR, () => find('c'));
  await s.ask('empty name', FIND_COORDINATOR, find(''));
  await s.ask('unknown kind', FIND_COORDINATOR, find('c', 9));
  const groupId = 'c';
  await s.askInEveryVersion('no member', OFFSET_COMMIT, () => commit({ groupId }));
  await s.askInEveryVersion('one topic', OFFSET_FETCH, () => offsets(groupId, 'g'));
  await s.askInEveryVersion('all topics', OFFSET_FETCH, () => offsets(groupId), 2);
  await s.ask('unknown group', OFFSET_FETCH, offsets('absent', 'g'));
  await s.ask('unknown topic', OFFSET_FETCH, offsets(groupId, 'absent'));
  const changes = {
    'null metadata': { committedMetadata: null },
    'leader epoch': { committedLeaderEpoch: 3 },
    'negative offset': { committedOffset: -5 },
    'long metadata': { committedMetadata: 'm'.repeat(4097) },
    'unknown partition': { partitionIndex: 2 },
  };
  for (const [label, change] of Object.entries(changes)) {
    await s.ask(label, OFFSET_COMMIT, commit({ groupId }, change));
    await s.ask(`after ${label}`, OFFSET_FETCH, offsets(groupId));
  }
  await s.ask('unknown topic', OFFSET_COMMIT, commit({ groupId }, {}, 'absent'));
  const stranger = { memberId: 'stranger', generationId: 1 };
  await s.ask('member of an empty group', OFFSET_COMMIT, commit({ groupId, ...stranger }));
  await s.ask(
    'member of no group, v8',
    OFFSET_COMMIT,
    commit({ groupId: 'absent', ...stranger }),
    8,
  );
  await s.ask('member of no group', OFFSET_COMMIT, commit({ groupId: 'absent', ...stranger }));
  await s.askInEveryVersion('only offsets', DESCRIBE_GROUPS, () => ({
    groups: [groupId, 'absent'],
  }));
  await s.askInEveryVersion('only offsets', LIST_GROUPS, () => ({}));
  await s.ask('unknown group', OFFSET_DELETE, deleteOffset('absent'));
  await s.ask('unknown topic', OFFSET_DELETE, deleteOffset(groupId, 'absent'));
  await s.ask('no commit', OFFSET_DELETE, deleteOffset(groupId, 'g', 1));
  await s.ask('a commit', OFFSET_DELETE, deleteOffset(groupId));
  await s.ask('after a deletion', OFFSET_FETCH, offsets(groupId));
  await s.topic('gone');
  await s.call(OFFSET_COMMIT, commit({ groupId }, {}, 'gone'));
  await s.call(DELETE_TOPICS, { topics: [{ name: 'gone' }], timeoutMs: 10_000 });
  await eventually('the commits to go with their topic', async () => {
    return (await s.call(OFFSET_FETCH, offsets(groupId))).groups[0]!.topics.length === 0;
  });
  await s.call(OFFSET_COMMIT, commit({ groupId }));
  await s.askInEveryVersion('once', DELETE_GROUPS, () => ({ groupsNames: [groupId] }));
  await s.ask('empty group name', OFFSET_COMMIT, commit({ groupId: '' }));
  await s.ask('empty name', DELETE_GROUPS, { groupsNames: [''] });
}

export async function joins(s: Session): Promise<void> {
  await s.askInEveryVersion('first', JOIN_GROUP, (version) => join(`join-${version}`));
  await s.ask('empty name, first step', JOIN_GROUP, join(''));
  // Version 3 is the last in which a member joins with one request.
  await s.ask('empty name', JOIN_GROUP, join(''), 3);
  await s.ask('short session', JOIN_GROUP, join('j', { sessionTimeoutMs: 5999 }), 3);
  await s.ask('long session', JOIN_GROUP, join('j', { sessionTimeoutMs: 1_800_001 }), 3);
  await s.ask('no protocols', JOIN_GROUP, join('j', { protocols: [] }), 3);
  await s.ask('no protocol type', JOIN_GROUP, join('j', { protocolType: '' }), 3);
  const stranger = { groupId: 'absent', memberId: 'stranger', generationId: 1 };
  await s.ask('unknown group', JOIN_GROUP, join('absent', stranger));
  await s.ask('unknown group', SYNC_GROUP, sync(stranger));
  await s.ask('unknown group', HEARTBEAT, stranger);
  await s.ask('unknown group', LEAVE_GROUP, leave(stranger));
  await s.ask('unknown group, v2', LEAVE_GROUP, leave(stranger), 2);

  const member = await soleMember(s, 'j');
  await s.askInEveryVersion('stable', SYNC_GROUP, () => sync(member));
  await s.askInEveryVersion('stable', HEARTBEAT, () => member);
  await s.askInEveryVersion('stable', DESCRIBE_GROUPS, () => ({ groups: ['j'] }));
  await s.ask('operations', DESCRIBE_GROUPS, { groups: ['j'], includeAuthorizedOperations: true });
  for (const type of ['Classic', 'consumer', 'nonsense']) {
    await s.ask(`of type ${type}`, LIST_GROUPS, { statesFilter: ['stable'], typesFilter: [type] });
  }
  await s.ask('by state', LIST_GROUPS, { statesFilter: ['stable'] });
  await s.ask('other type', JOIN_GROUP, join('j', { protocolType: 'connect' }), 3);
  await s.ask('other protocol', JOIN_GROUP, join('j', { protocols: [{ name: 'other' }] }), 3);
  await s.ask('other protocol', SYNC_GROUP, { ...sync(member), protocolName: 'other' });
  const wrong = {
    'unknown member': { memberId: 'stranger' },
    'other generation': { generationId: 9 },
  };
  for (const [label, change] of Object.entries(wrong)) {
    await s.ask(label, SYNC_GROUP, sync({ ...member, ...change }));
    await s.ask(label, HEARTBEAT, { ...member, ...change });
    await s.ask(label, OFFSET_COMMIT, commit({ ...member, ...change }));
  }
  await s.ask('outsider', OFFSET_COMMIT, commit({ groupId: 'j' }));
  await s.ask('member', OFFSET_COMMIT, commit(member));
  await s.ask('subscribed', OFFSET_DELETE, deleteOffset('j'));
  await s.ask('not subscribed', OFFSET_DELETE, deleteOffset('j', 'first'));
  await s.ask('with members', DELETE_GROUPS, { groupsNames: ['j'] });
  await s.ask('unknown member', LEAVE_GROUP, leave({ ...member, memberId: 'stranger' }));
  for (let version = 0; version <= LEAVE_GROUP.versionMax; version += 1) {
    await s.ask(
      `last, v${version}`,
      LEAVE_GROUP,
      leave(await soleMember(s, `leave-${version}`)),
      version,
    );
  }
  await s.call(LEAVE_GROUP, leave(member));
  await s.ask('left', DESCRIBE_GROUPS, { groups: ['j'] });
  await s.ask('left', HEARTBEAT, member);
  await s.ask('after all have left', JOIN_GROUP, join('j'), 3);
}

export async function rebalance(s: Session): Promise<void> {
  const groupId = 'r';
  const describe = (label: string) => s.ask(label, DESCRIBE_GROUPS, { groups: [groupId] });
  const a = { groupId, memberId: await newMemberId(s, groupId, 'a'), generationId: 1 };
  await s.ask('with its id', JOIN_GROUP, join(groupId, a));
  // Kafka describes a new group only some time after it has responded to the join.
  await eventually('the group', async () => {
    const { groups } = await s.call(DESCRIBE_GROUPS, { groups: [groupId] });
    return groups[0]?.groupState !== 'Dead';
  });
  await describe('awaiting the sync');
  await s.ask('awaiting the sync', HEARTBEAT, a);
  await s.ask('awaiting the sync', OFFSET_COMMIT, commit(a));
  await s.ask('awaiting the sync', JOIN_GROUP, join(groupId, a));
  await s.ask('leader', SYNC_GROUP, sync(a, a.memberId));

  const b = { groupId, memberId: await newMemberId(s, groupId, 'b'), generationId: 2 };
  const joined = s.ask('second member', JOIN_GROUP, join(groupId, b));
  await eventually('a rebalance', async () => (await s.call(HEARTBEAT, a)).errorCode === 27);
  await describe('collecting joins');
  await s.ask('collecting joins', OFFSET_COMMIT, commit(a));
  await s.ask('collecting joins', SYNC_GROUP, sync(a));
  await s.ask('leader of two', JOIN_GROUP, join(groupId, a));
  await joined;
  await s.ask('old generation', OFFSET_COMMIT, commit(a));
  await Promise.all([
    s.ask('follower without an assignment', SYNC_GROUP, sync(b)),
    s.ask('leader of two', SYNC_GROUP, sync({ ...a, generationId: 2 }, a.memberId)),
  ]);
  await s.ask('unchanged follower', JOIN_GROUP, join(groupId, b));
  await s.ask('after an unchanged follower', HEARTBEAT, b);
  await s.ask('leader of two', LEAVE_GROUP, leave(a));
  await s.ask('after a leave', HEARTBEAT, b);
  await s.ask('new leader', JOIN_GROUP, join(groupId, b));
}

export async function staticMembers(s: Session): Promise<void> {
  const instance = { groupId: 's', groupInstanceId: 'one' };
  const { memberId } = (await s.ask('instance', JOIN_GROUP, join('s', instance)))!;
  s.name(memberId, 'old');
  const old = { ...instance, memberId, generationId: 1 };
  await s.ask('instance', SYNC_GROUP, sync(old, memberId));
  const next = (await s.ask('instance again', JOIN_GROUP, join('s', instance)))!;
  await s.ask('instance again', SYNC_GROUP, sync({ ...old, memberId: next.memberId }));
  await s.ask('fenced', HEARTBEAT, old);
  await s.ask('fenced', SYNC_GROUP, sync(old));
  await s.ask('fenced', OFFSET_COMMIT, commit(old));
  await s.ask('fenced', JOIN_GROUP, join('s', old));
  await s.ask('fenced', LEAVE_GROUP, { groupId: 's', members: [old] });
  s.name(next.memberId, 'next');
  await s.ask('instance again, v8', JOIN_GROUP, join('s', instance), 8);
  await s.ask('unknown instance', HEARTBEAT, { ...old, groupInstanceId: 'two' });
  await s.ask('instance', DESCRIBE_GROUPS, { groups: ['s'] });
  await s.ask('by instance', LEAVE_GROUP, { groupId: 's', members: [instance] });
}
