// What the routes share: the broker, the clock, ids, limits, budgets and counters of this node.

import { UuidMinter } from '@queen-ts/base';
import type { Clock, Rng } from '@queen-ts/base';
import type {
  BackupSource,
  Broker,
  ClusterAdmin,
  EphemeralAccess,
  EphemeralQueues,
} from '@queen-ts/cluster';
import { AckItems, PushItems } from '@queen-ts/protocol';
import type { Access } from '@queen-ts/protocol';
import type { Logger } from 'pino';
import { AccessControl } from './auth/access-control.ts';
import type { AccessSettings } from './auth/access-control.ts';
import type { Config } from './config/config.ts';
import { Encryption } from './encryption/encryption.ts';
import type { EncryptionSettings } from './encryption/encryption.ts';
import { ByteBudget } from './http/byte-budget.ts';
import { LongAnswers } from './http/long-answers.ts';
import type { SharedUsage } from './http/shared-usage.ts';
import { EdgeCounters } from './metrics/edge-counters.ts';
import { Monitor } from './metrics/monitor.ts';
import type { MonitoredNode } from './metrics/monitor.ts';
import { Receipts } from './receipts/receipts.ts';

/** Acks, lease extensions, configuration: small bodies, admitted apart from pushes. */
const CONTROL_BYTES_MAX = 64 * 1024 * 1024;

/** Pops in hand at once, parked ones included; more are refused. */
export const POPS_MAX = 50_000;

/** The settings that the routes look at. */
export type EdgeConfig = Pick<
  Config,
  | 'bodyBytesMax'
  | 'headerLimits'
  | 'timerLimits'
  | 'popTimeoutMs'
  | 'pushTimeoutMs'
  | 'statementTimeoutMs'
  | 'defaultSubscriptionMode'
  | 'admitBytesMax'
  | 'admitHoldMs'
  | 'promoteLagEntriesMax'
  | 'readyLagEntriesMax'
  | 'electionTimeoutMs'
> &
  Partial<Pick<Config, 'trustsTenantHeader'>> &
  Partial<Pick<Config, 'stateBytesMax' | 'isStrict'>> &
  AccessSettings &
  EncryptionSettings;

/** One thread's views of the memory budgets that all threads of a node share. */
export type SharedBudgets = Readonly<Record<'push' | 'control', SharedUsage>>;

/** What an edge is built from. */
export interface EdgeParts {
  readonly broker: Broker;
  /** Changes and views of the cluster. */
  readonly admin: Pick<ClusterAdmin, keyof ClusterAdmin>;
  readonly ephemeral: Pick<EphemeralQueues, keyof EphemeralQueues>;
  /** Undefined for a node without a disk. */
  readonly backups?: Pick<BackupSource, 'open'> | undefined;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly config: EdgeConfig;
  readonly log: Logger;
  /** Ends the process: an invariant is broken. */
  readonly crash: (error: unknown) => void;
  /** Default: a new one from `config`. */
  readonly accessControl?: AccessControl;
  /** Default: {@link POPS_MAX}. */
  readonly popsMax?: number;
  /** Undefined for a node without worker threads. */
  readonly sharedBudgets?: SharedBudgets | undefined;
  /** What monitoring sees besides the replicated state. */
  readonly monitored?: MonitoredNode;
}

/** The edge of one node. `broker`, `ephemeral`, `encryption` and `receipts` are limited to `access`. */
export interface Edge extends Omit<EdgeParts, 'ephemeral'> {
  /** Undefined for the default tenant without grants. */
  readonly access: Access | undefined;
  readonly ephemeral: EphemeralAccess;
  /** The ephemeral queues of all tenants: not for tenant-scoped routes. */
  readonly allEphemeral: EdgeParts['ephemeral'];
  readonly ids: UuidMinter;
  readonly accessControl: AccessControl;
  readonly counters: EdgeCounters;
  readonly monitor: Monitor;
  readonly encryption: Encryption;
  readonly receipts: Receipts;
  readonly pushBudget: ByteBudget;
  readonly controlBudget: ByteBudget;
  /** Pops in progress, of durable and of ephemeral queues. */
  readonly pops: LongAnswers;
  readonly ephemeralPops: LongAnswers;
  /** For the body parsers, which are synchronous. */
  readonly scratch: { readonly push: PushItems; readonly ack: AckItems };
  readonly startedUs: number;
}

/** Builds the edge. */
export function createEdge(parts: EdgeParts): Edge {
  const { admitBytesMax, admitHoldMs: holdMs } = parts.config;
  const shared = parts.sharedBudgets;
  const counters = new EdgeCounters();
  return {
    ...parts,
    access: undefined,
    allEphemeral: parts.ephemeral,
    ids: new UuidMinter(parts.clock, parts.rng),
    accessControl: parts.accessControl ?? new AccessControl(parts.config, parts.clock, parts.log),
    counters,
    monitor: new Monitor({ ...parts, ...parts.monitored, counters }),
    encryption: new Encryption(parts, parts.config),
    receipts: new Receipts(parts.broker, parts.clock),
    pushBudget: new ByteBudget({ bytesMax: admitBytesMax, holdMs, shared: shared?.push }),
    controlBudget: new ByteBudget({ bytesMax: CONTROL_BYTES_MAX, holdMs, shared: shared?.control }),
    pops: new LongAnswers(parts.popsMax ?? POPS_MAX),
    ephemeralPops: new LongAnswers(parts.popsMax ?? POPS_MAX),
    scratch: { push: new PushItems(), ack: new AckItems() },
    startedUs: parts.clock.monotonicUs(),
  };
}

/** The deadline of a request that has `timeoutMs` from now, in monotonic microseconds. */
export function deadlineIn(edge: Edge, timeoutMs: number): number {
  return edge.clock.monotonicUs() + timeoutMs * 1000;
}
