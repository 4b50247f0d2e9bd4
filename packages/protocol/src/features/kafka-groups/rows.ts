// The values in the table of Kafka groups. Their keys are described in docs/internals/format/entry.md.

import { field } from '../../records/field.ts';
import { RecordCodec, storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';

/** The assignors of the consumer protocol. */
export const KAFKA_ASSIGNORS = ['uniform', 'range'] as const;

export type KafkaAssignor = (typeof KAFKA_ASSIGNORS)[number];

const PATTERN = field.struct({
  text: field.text,
  topics: field.list(field.text),
  digest: field.text,
});

/** A regular expression, the topics that it matched, and a digest of their names. An empty text means none. */
export type KafkaPattern = ReturnType<typeof PATTERN.load>;

/** Sorted. Each is its queue's number times 65,536, plus its lane. */
const PARTITIONS = field.list(field.uint);

const GROUP = storedRecord(
  'g',
  {
    state: field.oneOf('Empty', 'PreparingRebalance', 'CompletingRebalance', 'Stable'),
    generation: field.uint,
    /** Empty for a group that only stores commits. */
    protocolType: field.text,
    /** The protocol and the group leader of the generation; empty without members. */
    protocol: field.text,
    leader: field.text,
    /** When the state began. In an empty group, a commit resets it. */
    sinceUs: field.uint,
    /** A rebalance collects joins at least until this time. */
    notBeforeUs: field.uint,
    /** No session is counted from before this time, because members were waiting for the coordinator. */
    sessionsFromUs: field.uint,
    /** How long the commits outlive the last member. */
    retentionMs: field.uint,
  },
  {
    /** Set in a group of the type `consumer`: the epoch for which the members' targets were computed. */
    assignmentEpoch: field.uint,
  },
);

const MEMBER = storedRecord('m', {
  instanceId: field.optional(field.text),
  clientId: field.text,
  clientHost: field.text,
  sessionTimeoutMs: field.uint,
  rebalanceTimeoutMs: field.uint,
  /** The newest generation that it has asked to join. */
  joinedFor: field.uint,
  /** In the order of its preference. A member of the consumer protocol has none. */
  protocols: field.list(field.text),
  subscriptionBytes: field.uint,
});

const SUBSCRIPTION = storedRecord(
  's',
  {
    /** Absent when the metadata is not in the format of Kafka's consumers. */
    topics: field.optional(field.list(field.text)),
    /** One for each protocol of the member. */
    metadata: field.list(field.bytes),
  },
  {
    /** With the consumer protocol, `topics` has these and those of the pattern. */
    names: field.list(field.text),
    pattern: PATTERN,
    assignor: field.oneOf(...KAFKA_ASSIGNORS),
    rackId: field.text,
  },
);

const OWNERSHIP = storedRecord(
  'o',
  {
    epoch: field.int,
    /** The epoch that the member still has if it missed a response. */
    previousEpoch: field.int,
    /** What it may read, and what it has yet to give up. No other member gets either. */
    assigned: PARTITIONS,
    revoking: PARTITIONS,
    /** The part of `assigned` that it has not reported yet, and may still be taking. */
    unreported: PARTITIONS,
    /** Whether it has reported that it owns all of `assigned`. */
    isAcknowledged: field.boolean,
    target: PARTITIONS,
    /** The members that may hold a part of the target; absent if they are many. */
    holders: field.optional(field.list(field.text)),
    /** A hash of its topics and their sizes when the target was computed. */
    topicsHash: field.uint,
    /** Whether one of its topics is unassigned, because the group has too many partitions. */
    isOverLimit: field.boolean,
    /** When it last joined or changed its connection. It rises each time, and is part of its fencing token. */
    boundUs: field.uint,
  },
  {
    /** The partitions that it has held since an earlier epoch, by that epoch. */
    kept: field.list(field.struct({ epoch: field.int, partitions: PARTITIONS })),
  },
);

const COMMIT = storedRecord('c', {
  offset: field.int,
  leaderEpoch: field.int,
  metadata: field.text,
});

export type KafkaGroupRow = RecordOf<typeof GROUP>;
export type KafkaMemberRow = RecordOf<typeof MEMBER>;
export type KafkaSubscriptionRow = RecordOf<typeof SUBSCRIPTION>;
export type KafkaOwnershipRow = RecordOf<typeof OWNERSHIP>;
export type KafkaCommitRow = RecordOf<typeof COMMIT>;

/** Any value of the table, other than an assignment, which is stored as it is. */
export type KafkaRow =
  KafkaGroupRow | KafkaMemberRow | KafkaSubscriptionRow | KafkaOwnershipRow | KafkaCommitRow;

/** Writes and reads the values. */
export const KAFKA_ROWS = new RecordCodec<KafkaRow>([
  GROUP,
  MEMBER,
  SUBSCRIPTION,
  OWNERSHIP,
  COMMIT,
]);
