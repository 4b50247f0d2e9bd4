// Streams: the commands that register and delete a query and that commit one cycle of it, and their effects.

import type { AckCommand, PushCommand } from '../../commands/commands.ts';
import type { Id128 } from '../../commands/ids.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** Limits of streams. Sizes are bytes of UTF-8. */
export const STREAM_LIMITS = {
  nameBytes: 255,
  queriesPerTenant: 10_000,
  keyBytes: 4096,
  valueBytes: 1024 * 1024,
  /** State operations of a cycle, and keys of a read. */
  ops: 65_536,
  /** The state of one query in one partition. It is read whole, in one response. */
  partitionBytes: 64 * 1024 * 1024,
} as const;

/** Creates a query, or confirms the one of that name. */
export interface RegisterStreamCommand {
  readonly kind: 'registerStream';
  readonly name: string;
  readonly sourceQueue: string;
  readonly sinkQueue: string | undefined;
  readonly configHash: string;
  /** Whether another hash discards the state instead of being refused. */
  readonly reset: boolean;
  /** The id of a new query, and the generation of its state after a reset. */
  readonly mintedId: Id128;
}

/** Deletes a query and its state. */
export interface DeleteStreamCommand {
  readonly kind: 'deleteStream';
  /** Its id or its name. */
  readonly query: string;
}

/** Sets a key to a JSON text, or deletes it. */
export interface StreamStateOp {
  readonly key: string;
  readonly value: string | undefined;
}

/** The ack of a cycle. It stands for the partition's leased batch, or for its beginning. */
export interface StreamAck {
  /** One item, with a lease. Its partition is that of the cycle. */
  readonly item: AckCommand;
  /** False: only the first messages are completed, and the lease is kept. */
  readonly releasesLease: boolean;
  /** How many messages those are; undefined leaves it to the item's transaction id. */
  readonly count: number | undefined;
}

/** State changes, pushes and an ack for one source partition, all or nothing. */
export interface StreamCycleCommand {
  readonly kind: 'streamCycle';
  readonly queryId: string;
  readonly partition: number;
  /** When given, the query must still have this hash. */
  readonly configHash: string | undefined;
  /** When given, the partition's state must still have this version. */
  readonly stateVersion: number | undefined;
  /** No two of them have the same key. */
  readonly ops: readonly StreamStateOp[];
  readonly push: PushCommand | undefined;
  readonly ack: StreamAck | undefined;
}

/** Leases those partitions of a query's source in which the group has nothing to read. */
export interface ClaimStreamCommand {
  readonly kind: 'claimStream';
  readonly queryId: string;
  readonly group: string;
  readonly partitions: readonly number[];
  readonly leaseSeconds: number;
  readonly leaseId: Id128;
}

const CLAIMED = storedRecord('claimStream', {
  leaseId: field.id,
  nowUs: field.uint,
  /** In the order of the command; absent if there is no such query. */
  partitions: field.optional(
    field.list(
      field.struct({
        status: field.oneOf('claimed', 'busy', 'backlog', 'missing'),
        name: field.optional(field.text),
      }),
    ),
  ),
});

const CLAIM: FeatureCommandTraits<ClaimStreamCommand, RecordOf<typeof CLAIMED>> = {
  kind: 'claimStream',
  outcome: CLAIMED,
  priority: 'store',
  growsDisk: false,
  namedQueues: () => [],
};

const REGISTERED = storedRecord('registerStream', {
  status: field.oneOf('fresh', 'unchanged', 'reset', 'mismatch'),
  queryId: field.text,
});

const DELETED = storedRecord('deleteStream', { existed: field.boolean });

const CYCLED = storedRecord(
  'streamCycle',
  {
    /** Why nothing was changed. */
    failure: field.optional(field.struct({ reason: field.text, message: field.text })),
    committed: field.optional(
      field.struct({
        queue: field.text,
        /** Of the first stored message. The others count up from it, in the push's order of groups. */
        firstId: field.optional(field.id),
        duplicates: field.list(field.struct({ position: field.uint, messageId: field.id })),
        ack: field.optional(
          field.struct({ count: field.uint, isReleased: field.boolean, isDead: field.boolean }),
        ),
      }),
    ),
  },
  {
    /** From cluster version 5 on: the message id of each link. It is absent without links. */
    linkIds: field.list(field.id),
  },
);

/** The outcome of a cycle: exactly one of `failure` and `committed`. */
export type StreamCycleOutcome = RecordOf<typeof CYCLED>;

const REGISTER: FeatureCommandTraits<RegisterStreamCommand, RecordOf<typeof REGISTERED>> = {
  kind: 'registerStream',
  outcome: REGISTERED,
  priority: 'store',
  // A runner must be able to start on a full disk, and a reset frees space.
  growsDisk: false,
  namedQueues: ({ sourceQueue, sinkQueue }) => [sourceQueue, sinkQueue ?? sourceQueue],
};

const DELETE: FeatureCommandTraits<DeleteStreamCommand, RecordOf<typeof DELETED>> = {
  kind: 'deleteStream',
  outcome: DELETED,
  priority: 'settle',
  growsDisk: false,
  // A query is in the caller's scope when its source queue is.
  namedQueues: () => [],
};

const CYCLE: FeatureCommandTraits<StreamCycleCommand, StreamCycleOutcome> = {
  kind: 'streamCycle',
  outcome: CYCLED,
  priority: 'store',
  growsDisk: ({ ops, push }) => push !== undefined || ops.some(({ value }) => value !== undefined),
  namedQueues: ({ push }) => push?.queues ?? [],
  payloadBytes: ({ ops, push }) =>
    ops.reduce((sum, op) => sum + op.key.length + (op.value?.length ?? 0), push?.body.length ?? 0),
};

export const STREAMS = {
  commands: [REGISTER, DELETE, CYCLE, CLAIM],
  effects: [
    storedRecord('streamQuery', {
      tenant: field.text,
      name: field.text,
      /** JSON; absent deletes the query. */
      query: field.optional(field.text),
    }),
    storedRecord('streamState', {
      generation: field.id,
      partition: field.uint,
      version: field.uint,
      ops: field.list(field.struct({ key: field.text, value: field.optional(field.text) })),
    }),
    storedRecord('streamSwept', { key: field.bytes }),
    // Only checkpoints have this one: a page of rows.
    storedRecord('streamRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
