// Acks by lease: one command completes all that some leases hold, apart from the exceptions that it names.
// It writes the core's cursor effects.

import { ACK_STATUS } from '../../commands/commands.ts';
import type { Id128, PartitionColumn } from '../../commands/ids.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../../features/feature.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';

/** Bounds of one request: its leases, and the entries of all their `only` and `except` lists together. */
export const LEASE_ACK_LIMITS = { leases: 64, entries: 16_384 } as const;

/** What an exception says, by its name on the wire. */
export const EXCEPTION_STATUS = {
  failed: ACK_STATUS.FAILED,
  retry: ACK_STATUS.RETRY,
  dlq: ACK_STATUS.DLQ,
  /** The message and those behind it are not acked. */
  pending: 8,
  /** The partition is given back as if it had not been delivered. */
  release: 9,
} as const;

/** A message, or a whole partition, that is not completed with the rest of its lease. */
export interface LeaseException {
  readonly partition: number;
  readonly status: (typeof EXCEPTION_STATUS)[keyof typeof EXCEPTION_STATUS];
  /** Undefined only with `pending` and `release`: from the first message that is not acked. */
  readonly offset: number | undefined;
  readonly error: string | undefined;
  readonly delayMs: number | undefined;
}

/** The ack of one lease. */
export interface LeaseAck {
  readonly leaseId: Id128;
  /** The partitions to complete; undefined for all that have no exception. */
  readonly only: PartitionColumn | undefined;
  readonly except: readonly LeaseException[];
}

/** No two of its leases have the same id. */
export interface AckLeasesCommand {
  readonly kind: 'ackLeases';
  readonly leases: readonly LeaseAck[];
  /** Whether a lease that has ended still counts while its cursors carry it. */
  readonly acceptsLate: boolean;
  /** The outcome of the step before; absent at the first one, and never sent. */
  readonly from?: AckLeasesOutcome;
}

const OUTCOME = storedRecord('ackLeases', {
  /** In the order of the command. */
  leases: field.list(
    field.struct({
      /** Partitions without an exception that were completed. */
      completed: field.uint,
      /** Partitions whose exceptions did not all take effect, with an `ACK_ERROR`. */
      rejected: field.list(field.struct({ partition: field.uint, error: field.uint })),
    }),
  ),
  /** Messages by queue number, for monitoring. */
  queues: field.list(field.struct({ queue: field.uint, acked: field.uint, failed: field.uint })),
  /** Set while steps remain: the partitions that are left of the last lease in `leases`. */
  next: field.optional(field.list(field.uint)),
});

/** What an {@link AckLeasesCommand} did. */
export type AckLeasesOutcome = RecordOf<typeof OUTCOME>;

const ACK_LEASES: FeatureCommandTraits<AckLeasesCommand, AckLeasesOutcome> = {
  kind: 'ackLeases',
  outcome: OUTCOME,
  priority: 'settle',
  growsDisk: false,
  namedQueues: () => [],
  nextStep: (command, from) => (from.next === undefined ? undefined : { ...command, from }),
};

export const LEASE_ACKS = {
  commands: [ACK_LEASES],
  effects: [],
} as const satisfies ProtocolFeature;
