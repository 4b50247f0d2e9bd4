// OffsetCommit, OffsetFetch and OffsetDelete.

import { checkKafkaReader, readKafkaCommits } from '@queen-ts/engine';
import { NAME_BUDGET_BYTES } from '@queen-ts/protocol';
import type { KafkaCommit } from '@queen-ts/protocol';
import { leaderEpochOf, reportedEpoch } from '../fetch/leader-epochs.ts';
import { route } from '../port/route.ts';
import type { RequestContext, Route } from '../port/route.ts';
import { OFFSET_COMMIT, OFFSET_DELETE, OFFSET_FETCH } from '../wire/apis/offsets.ts';
import { ERROR } from '../wire/error-codes.ts';
import type { Decoded, Encodable } from '../wire/schema.ts';
import { coordinateItems, readLatest } from './coordinator.ts';
import { ResponseSize } from './response-size.ts';

type ListedGroup = Decoded<typeof OFFSET_FETCH.request>['groups'][number];
type AskedGroup = Partial<ListedGroup> & Pick<ListedGroup, 'groupId' | 'topics'>;
type FetchedGroup = Encodable<Decoded<typeof OFFSET_FETCH.response>['groups'][number]>;

interface Topic {
  readonly name: string;
  readonly partitions: readonly { readonly partitionIndex: number }[];
}

/** The first versions of OffsetFetch with an error for the whole group, and with a list of groups. */
const GROUP_ERROR_FROM = 2;
const GROUP_LIST_FROM = 8;

/** What a partition takes in a response, besides its metadata. */
const PARTITION_BYTES = 128;

const NO_COMMIT = { offset: -1, leaderEpoch: -1, metadata: '' };

const COMMIT_ROUTE = route({
  api: OFFSET_COMMIT,
  roles: ['read-write'],
  family: 'commit',
  async handle(request, context) {
    const items = commitsOf(request.topics);
    const list = { group: request.groupId, family: 'commit', items } as const;
    const { itemCodes } = await coordinateItems(context, list, (commits) => ({
      op: 'commit',
      memberId: request.memberId,
      instanceId: request.groupInstanceId ?? undefined,
      generation: request.generationIdOrMemberEpoch,
      retentionMs: request.retentionTimeMs,
      commits,
    }));
    return { topics: withErrors(request.topics, (i) => itemCodes[i]!) };
  },
  refuse: ({ topics }, { errorCode }) => ({ topics: withErrors(topics, () => errorCode) }),
});

const FETCH_ROUTE = route({
  api: OFFSET_FETCH,
  roles: ['read-only'],
  family: 'group',
  async handle(request, context) {
    const hasList = context.version >= GROUP_LIST_FROM;
    const groups: FetchedGroup[] = [];
    const size = new ResponseSize(context);
    // A group that is named again is reported once, as are partitions.
    const byId = new Map(request.groups.map((it) => [it.groupId, it]));
    for (const asked of hasList ? byId.values() : [request]) {
      if (size.isFull) {
        groups.push(failedGroup(context, asked, ERROR.POLICY_VIOLATION));
        continue;
      }
      const group = await fetchGroup(context, asked, request.requireStable);
      let bytes = 0;
      for (const { partitions = [] } of group.topics ?? []) {
        for (const { metadata } of partitions) bytes += PARTITION_BYTES + (metadata?.length ?? 0);
      }
      await size.add(bytes);
      groups.push(group);
    }
    return hasList ? { groups } : groups[0];
  },
  refuse: (request, { errorCode }, context) => ({
    ...failedGroup(context, request, errorCode),
    groups: request.groups.map((asked) => failedGroup(context, asked, errorCode)),
  }),
});

/** The offsets of a request, in its order. */
export function commitsOf(
  topics: Decoded<typeof OFFSET_COMMIT.request>['topics'],
): KafkaCommit['commits'] {
  return topics.flatMap(({ name, partitions }) =>
    partitions.map((it) => ({
      topic: clipped(name),
      lane: it.partitionIndex,
      offset: it.committedOffset,
      leaderEpoch: it.committedLeaderEpoch,
      metadata: it.committedMetadata ?? '',
    })),
  );
}

/** A command repeats the name for each partition. A name that is too long for a queue stays too long. */
function clipped(name: string): string {
  return name.slice(0, NAME_BUDGET_BYTES + 1).toWellFormed();
}

async function fetchGroup(
  context: RequestContext,
  asked: AskedGroup,
  requireStable: boolean,
): Promise<FetchedGroup> {
  const { groupId, memberId, memberEpoch: generation = -1 } = asked;
  // A partition that is named again is reported once, so that a small request cannot ask for a huge response.
  const lanes = new Map<string, Set<number>>();
  for (const { name, partitionIndexes } of asked.topics ?? []) {
    const known = lanes.get(name) ?? new Set();
    for (const lane of partitionIndexes) known.add(lane);
    lanes.set(name, known);
  }
  const named = Array.from(lanes, ([name, set]) => ({ name, lanes: [...set] }));
  const topics = asked.topics === null ? undefined : named;
  const found = await readLatest(context, function* (view) {
    const claim = { memberId: memberId ?? '', instanceId: undefined, generation };
    const error = memberId || generation >= 0 ? checkKafkaReader(view, groupId, claim) : undefined;
    if (error !== undefined) return error;
    const commits = yield* readKafkaCommits(view, groupId, topics, requireStable);
    return typeof commits === 'string' ? commits : { commits, epoch: leaderEpochOf(view) };
  });
  if (typeof found === 'string') return failedGroup(context, asked, ERROR[found]);
  return {
    groupId,
    topics: found.commits.map((topic) => ({
      name: topic.name,
      partitions: topic.lanes.map(({ lane, error, commit = NO_COMMIT }) => ({
        partitionIndex: lane,
        committedOffset: commit.offset,
        committedLeaderEpoch: reportedEpoch(commit.leaderEpoch, found.epoch),
        metadata: commit.metadata,
        errorCode: ERROR[error],
      })),
    })),
  };
}

function failedGroup(
  { version }: RequestContext,
  asked: AskedGroup,
  errorCode: number,
): FetchedGroup {
  const topics = version < GROUP_ERROR_FROM ? (asked.topics ?? []) : [];
  return {
    groupId: asked.groupId,
    errorCode,
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        committedOffset: NO_COMMIT.offset,
        errorCode,
      })),
    })),
  };
}

const DELETE_ROUTE = route({
  api: OFFSET_DELETE,
  roles: ['admin'],
  family: 'group',
  async handle({ groupId, topics }, context) {
    const items = topics.flatMap(({ name, partitions }) =>
      partitions.map((it) => ({ topic: clipped(name), lane: it.partitionIndex })),
    );
    const list = { group: groupId, family: 'group', items } as const;
    const { errorCode, itemCodes } = await coordinateItems(context, list, (partitions) => ({
      op: 'deleteCommits',
      partitions,
    }));
    if (errorCode !== ERROR.NONE) return { errorCode };
    return { topics: withErrors(topics, (i) => itemCodes[i]!) };
  },
  refuse: (_request, { errorCode }) => ({ errorCode }),
});

/** The topics of a request, with an error for each partition by its position among all of them. */
export function withErrors(
  topics: readonly Topic[],
  errorAt: (position: number) => number,
): Decoded<typeof OFFSET_DELETE.response>['topics'] {
  let position = 0;
  return topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode: errorAt(position++),
    })),
  }));
}

export const OFFSET_ROUTES: readonly Route[] = [COMMIT_ROUTE, FETCH_ROUTE, DELETE_ROUTE];
