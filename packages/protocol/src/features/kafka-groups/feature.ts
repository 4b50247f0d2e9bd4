// Kafka's consumer groups: their commands, outcomes, effects and limits (ADRs 0066 and 0102).

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';
import type { KafkaAssignor, KafkaPattern } from './rows.ts';

/** All are inclusive. */
export const KAFKA_GROUP_LIMITS = {
  /** Of a group id, a member id, an instance id, a client id and a protocol's name or type. */
  nameBytesMax: 512,
  sessionTimeoutMsMin: 6_000,
  sessionTimeoutMsMax: 1_800_000,
  protocolsMax: 16,
  /** Topics that the protocols of one member list together. */
  topicsMax: 131_072,
  /** Of the subscriptions of all members of a group together, and again of their assignments. */
  groupBytesMax: 4 * 1024 * 1024,
  /** In the cluster. */
  groupsMax: 100_000,
  membersMax: 100_000,
  /** Partitions for which one group has a commit, and those that the coordinator assigns in it. */
  commitsMax: 32_768,
  commitMetadataBytesMax: 4_096,
  /** Members or partitions that one command names. */
  itemsMax: 1_024,
} as const;

/** Kafka's names for the results. */
export const KAFKA_GROUP_ERRORS = [
  'NONE',
  'UNKNOWN_TOPIC_OR_PARTITION',
  'OFFSET_METADATA_TOO_LARGE',
  'ILLEGAL_GENERATION',
  'INCONSISTENT_GROUP_PROTOCOL',
  'INVALID_GROUP_ID',
  'UNKNOWN_MEMBER_ID',
  'INVALID_SESSION_TIMEOUT',
  'REBALANCE_IN_PROGRESS',
  'TOPIC_AUTHORIZATION_FAILED',
  'GROUP_AUTHORIZATION_FAILED',
  'NON_EMPTY_GROUP',
  'GROUP_ID_NOT_FOUND',
  'GROUP_MAX_SIZE_REACHED',
  'FENCED_INSTANCE_ID',
  'GROUP_SUBSCRIBED_TO_TOPIC',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'POLICY_VIOLATION',
  'FENCED_MEMBER_EPOCH',
  'UNRELEASED_INSTANCE_ID',
  'STALE_MEMBER_EPOCH',
] as const;

const ERROR = field.oneOf(...KAFKA_GROUP_ERRORS);

export type KafkaGroupError = ReturnType<typeof ERROR.load>;

/** How a request names a member. */
export interface KafkaMemberName {
  readonly memberId: string;
  /** Set for a static member. */
  readonly instanceId: string | undefined;
}

/** A member that speaks for one generation. */
export interface KafkaMemberClaim extends KafkaMemberName {
  readonly generation: number;
}

/** One partition of a topic. */
export interface KafkaPartition {
  readonly topic: string;
  readonly lane: number;
}

export interface KafkaJoin extends KafkaMemberName {
  readonly op: 'join';
  /** Whether the port has just made `memberId`. */
  readonly isNew: boolean;
  readonly clientId: string;
  readonly clientHost: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly protocolType: string;
  readonly protocols: readonly { readonly name: string; readonly metadata: Uint8Array }[];
  /** Undefined when the metadata is not in the format of Kafka's consumers. */
  readonly topics: readonly string[] | undefined;
  /** The settings of the node that took the request. */
  readonly joinDelayMs: number;
  readonly membersMax: number;
}

export interface KafkaSync extends KafkaMemberClaim {
  readonly op: 'sync';
  readonly protocolType: string | undefined;
  readonly protocol: string | undefined;
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Uint8Array }[];
}

/** A client that is no member sends generation -1 and an empty member id. */
export interface KafkaCommit extends KafkaMemberClaim {
  readonly op: 'commit';
  /** 0 or less for the default. */
  readonly retentionMs: number;
  readonly commits: readonly (KafkaPartition & {
    readonly offset: number;
    readonly leaderEpoch: number;
    readonly metadata: string;
  })[];
}

/** The epochs with which a member joins, leaves, or leaves to return with the same instance id. */
export const MEMBER_EPOCH = { JOIN: 0, LEAVE: -1, AWAY: -2 } as const;

const LANES_BY_TOPIC_ID = field.list(field.struct({ id: field.id, lanes: field.list(field.int) }));

/** A heartbeat of the consumer protocol. An optional field is absent if it has not changed. */
export interface KafkaConsumerHeartbeat
  extends
    KafkaMemberName,
    Pick<KafkaJoin, 'clientId' | 'clientHost' | 'sessionTimeoutMs' | 'membersMax'> {
  readonly op: 'consumerHeartbeat';
  readonly epoch: number;
  readonly rackId?: string | undefined;
  readonly rebalanceTimeoutMs?: number | undefined;
  readonly names?: readonly string[] | undefined;
  readonly pattern?: KafkaPattern | undefined;
  readonly assignor?: KafkaAssignor | undefined;
  /** Empty in a join. */
  readonly owned?: ReturnType<typeof LANES_BY_TOPIC_ID.load> | undefined;
  /** From the outcome of the member's previous request on this connection; absent if that has had none. */
  readonly fencingToken?: string | undefined;
  /** Of a leave: the log time of an entry that was applied before its connection opened. */
  readonly connectedUs?: number | undefined;
}

/** The port sends this when a member's pattern matches other topics than before. */
export interface KafkaMatches {
  readonly op: 'matches';
  readonly memberId: string;
  readonly pattern: KafkaPattern;
}

/** What a client asks of its group. */
export type KafkaGroupOperation =
  | KafkaJoin
  | KafkaSync
  | KafkaCommit
  | KafkaConsumerHeartbeat
  | KafkaMatches
  | (KafkaMemberClaim & { readonly op: 'heartbeat' })
  | { readonly op: 'leave'; readonly members: readonly KafkaMemberName[] }
  | { readonly op: 'deleteCommits'; readonly partitions: readonly KafkaPartition[] }
  | { readonly op: 'delete' };

export type KafkaGroupCommand = KafkaGroupOperation & {
  readonly kind: 'kafkaGroup';
  readonly group: string;
};

const OUTCOME = storedRecord(
  'kafkaGroup',
  {
    error: ERROR,
    /** One for each member or partition of the command, unless `error` is set. */
    itemErrors: field.list(ERROR),
    /** The generation that a join gets. It may not have begun yet. With the consumer protocol, the member's epoch. */
    generation: field.uint,
    /** The member id that a static member replaced without a rebalance. */
    replaced: field.optional(field.text),
    /** Set while a deletion has more steps. */
    next: field.optional(field.boolean),
  },
  {
    /** Absent if the member knows it. */
    assignment: LANES_BY_TOPIC_ID,
    /** Whether the member should ask again early, because it waits for partitions. */
    isWaiting: field.boolean,
    /** The member's pattern, with a number that changes when the tenant gains or loses a topic. */
    pattern: field.struct({ text: field.text, digest: field.text, topicsMark: field.int }),
    /** For the member's next request on this connection. Absent if it is no member. */
    fencingToken: field.text,
  },
);

export type KafkaGroupOutcome = RecordOf<typeof OUTCOME>;

const COMMAND: FeatureCommandTraits<KafkaGroupCommand, KafkaGroupOutcome> = {
  kind: 'kafkaGroup',
  outcome: OUTCOME,
  // Consumers free space, so they go on while pushes fill the `store` queue or a disk is full.
  priority: 'settle',
  growsDisk: false,
  // The planner reports a missing grant for each partition, as Kafka does.
  namedQueues: () => [],
  payloadBytes: payloadBytesOf,
  mayBeLong: ({ op }) => op === 'delete',
  nextStep: (command, { next }) => (next === undefined ? undefined : command),
};

function payloadBytesOf(command: KafkaGroupCommand): number {
  if (command.op === 'matches') return sum(command.pattern.topics, (it) => it.length);
  if (command.op === 'consumerHeartbeat') {
    const { names = [], pattern, owned = [] } = command;
    return (
      sum(names.concat(pattern?.topics ?? []), (it) => it.length) +
      sum(owned, (it) => 16 + 4 * it.lanes.length)
    );
  }
  if (command.op === 'join') {
    return (
      sum(command.protocols, (it) => it.name.length + it.metadata.length) +
      sum(command.topics ?? [], (it) => it.length)
    );
  }
  if (command.op === 'leave')
    return sum(command.members, (it) => it.memberId.length + (it.instanceId?.length ?? 0));
  if (command.op === 'deleteCommits') return sum(command.partitions, (it) => it.topic.length);
  if (command.op === 'sync')
    return sum(command.assignments, (it) => it.memberId.length + it.assignment.length);
  return command.op === 'commit'
    ? sum(command.commits, (it) => it.topic.length + it.metadata.length)
    : 0;
}

function sum<T>(items: readonly T[], sizeOf: (item: T) => number): number {
  return items.reduce((total, item) => total + sizeOf(item), 0);
}

/** The commands and effects of Kafka groups. */
export const KAFKA_GROUPS = {
  commands: [COMMAND],
  effects: [
    storedRecord('kafkaGroupPut', {
      key: field.bytes,
      value: field.bytes,
      deadlineUs: field.optional(field.uint),
    }),
    storedRecord('kafkaGroupRemove', { key: field.bytes }),
    // A page of rows; only in checkpoints.
    storedRecord('kafkaGroupRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
