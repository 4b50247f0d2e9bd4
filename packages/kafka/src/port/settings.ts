// The settings of the Kafka port. The server reads them from `QUEEN_KAFKA_*`.

import type { HostPort } from '@queen-ts/cluster';
import { KAFKA_TRANSACTION_LIMITS } from '@queen-ts/protocol';

/** Sizes are in bytes. */
export interface KafkaSettings {
  /** Port 0 lets the system choose. */
  readonly listen: HostPort;
  /** What clients are told to connect to. Port 0 stands for the bound port. */
  readonly advertised: HostPort;
  readonly defaultPartitions: number;
  readonly autoCreate: boolean;
  readonly groupJoinDelayMs: number;
  readonly groupMembersMax: number;
  /** Both are for members of the consumer protocol. Classic members choose their own. */
  readonly groupHeartbeatIntervalMs: number;
  readonly groupSessionTimeoutMs: number;
  readonly connectionsMax: number;
  readonly requestBytesMax: number;
  /** The messages of one batch as they are stored. A batch may exceed the budget of pushes while it is alone. */
  readonly storedBytesMax: number;
  /** Requests and unread responses of all connections together. */
  readonly inflightBytesMax: number;
  readonly fetchBytesMax: number;
  /** How long one request may take to arrive, and a new connection to log in. */
  readonly frameReadTimeoutMs: number;
  readonly idleTimeoutMs: number;
  /** Partitions in one Metadata response. */
  readonly metadataPartitionsMax: number;
  /** The largest `transaction.timeout.ms`; 15 minutes if absent. */
  readonly transactionTimeoutMsMax?: number;
  /** Deadline of a Produce. */
  readonly pushTimeoutMs: number;
  /** Deadline of every other command and read. */
  readonly statementTimeoutMs: number;
}

/** The setting, or its default. */
export function transactionTimeoutMsMax(settings: KafkaSettings): number {
  return settings.transactionTimeoutMsMax ?? KAFKA_TRANSACTION_LIMITS.timeoutMsMax;
}
