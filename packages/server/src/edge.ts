// What the routes share: the broker, the clock, ids, limits, budgets and counters of this node.

import { UuidMinter } from '@queen-ts/base';
import type { Caller, Clock, Rng } from '@queen-ts/base';
import type {
  BackupSource,
  Broker,
  ClusterAdmin,
  EphemeralAccess,
  EphemeralQueues,
  IncrementSource,
  ReportInternalError,
} from '@queen-ts/cluster';
import { AckItems, PushItems } from '@queen-ts/protocol';
import type { Access } from '@queen-ts/protocol';
import type { Logger } from 'pino';
import type { AccessSettings, Config } from './config/config.ts';
import type { EncryptionSettings } from './config/encryption-settings.ts';
import { fitted } from './config/memory-fit.ts';
import { ByteBudget } from './http/budgets/byte-budget.ts';
import { LongResponses } from './http/response/long-responses.ts';
import { RESPONSE_BYTES_MAX, ResponseBudget } from './http/budgets/response-budget.ts';
import type { ResponseRoom } from './http/budgets/response-room.ts';
import { EdgeCounters } from './monitoring/edge-counters.ts';
import type { StandbyNode } from './monitoring/link-status.ts';
import { Monitor } from './monitoring/monitor.ts';
import type { MonitoredNode } from './monitoring/monitor.ts';
import { InternalErrors } from './logging/internal-errors.ts';
import { AccessControl } from './security/auth/access-control.ts';
import { Encryption } from './security/encryption/encryption.ts';
import { NewestKeys } from './security/receipts/newest-keys.ts';
import { Receipts } from './security/receipts/receipts.ts';
import type { KeyReader } from './security/receipts/receipts.ts';
import type { SharedLimits } from './http/budgets/shared-limits.ts';
import { readKeyTable } from '@queen-ts/engine';
import { JobSubscriptions, SUBSCRIBED_JOBS_MAX } from './http/watch/job-subscriptions.ts';
import type { WatchSource } from './http/watch/source.ts';
import { WatchedPartitions } from './http/watch/watched-partitions.ts';
import { UNSENT_BYTES_MAX, Watchers } from './http/watch/watchers.ts';
import type { KeySource } from './security/keys/key-copy.ts';

/** For the bodies of acks and lease extensions, and again for those of all other routes that are not pushes. */
const CONTROL_BYTES_MAX = 64 * 1024 * 1024;

/** The most concurrent pops, including parked ones. More are refused. */
const POPS_MAX = 50_000;

/** The settings that the routes look at. */
export type EdgeConfig = Pick<
  Config,
  | 'bodyBytesMax'
  | 'headerLimits'
  | 'timerLimits'
  | 'traceRetentionSeconds'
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
  Partial<Pick<Config, 'trustsTenantHeader' | 'linkToken'>> &
  Partial<Pick<Config, 'stateBytesMax' | 'partitionsMax' | 'isStrict' | 'memoryShare'>> &
  AccessSettings &
  EncryptionSettings;

/** The part of the broker that every thread has: commands, but no reads of the state. */
export type HotBroker = Pick<
  Broker,
  'submit' | 'pop' | 'release' | 'payloadsOf' | 'encrypts' | 'hashKey' | 'receiptKeys' | 'calendar'
>;

/** What the edge of any thread is built from. */
export interface HotEdgeParts {
  readonly broker: HotBroker;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly config: EdgeConfig;
  readonly log: Logger;
  /** Ends the process: stored data is damaged. */
  readonly crash: (error: unknown) => void;
  /** Receives unexpected exceptions. Default: they are logged. */
  readonly onInternalError?: ReportInternalError;
  /** Default: a new one from `config`. */
  readonly accessControl?: AccessControl;
  /** Default: {@link POPS_MAX}. */
  readonly popsMax?: number;
  /** Default: {@link RESPONSE_BYTES_MAX}, or what fits into the memory limit. */
  readonly responseBytesMax?: number;
  /** Undefined for a node without worker threads. */
  readonly sharedLimits?: SharedLimits | undefined;
}

/** What the edge of the core thread is built from. */
export interface EdgeParts extends HotEdgeParts {
  readonly broker: Broker;
  /** Changes and views of the cluster. */
  readonly admin: Pick<ClusterAdmin, keyof ClusterAdmin>;
  readonly ephemeral: Pick<EphemeralQueues, keyof EphemeralQueues>;
  /** Undefined for a node without a disk. */
  readonly backups?: Pick<BackupSource, 'open'> | undefined;
  readonly increments?: IncrementSource | undefined;
  /** Present on a node that started as a mirror. */
  readonly standby?: StandbyNode | undefined;
  /** What monitoring sees besides the replicated state. */
  readonly monitored?: MonitoredNode;
  /** Aborts when the node is about to stop. A request that waits then responds as if its time were over. */
  readonly stopping?: AbortSignal;
}

/**
 * What the hot routes (push, pop, ack, transaction, submit) may use. A worker thread has exactly this.
 * `broker`, `encryption` and `receipts` are limited to `access`.
 */
export interface HotEdge extends HotEdgeParts {
  /** Undefined for the default tenant without grants. */
  readonly access: Access | undefined;
  /** Whose shares of the budgets the requests use. */
  readonly caller: Caller;
  readonly onInternalError: ReportInternalError;
  readonly ids: UuidMinter;
  readonly accessControl: AccessControl;
  readonly counters: EdgeCounters;
  readonly encryption: Encryption;
  readonly receipts: Receipts;
  readonly pushBudget: ByteBudget;
  readonly ackBudget: ByteBudget;
  readonly controlBudget: ByteBudget;
  readonly responses: ResponseBudget;
  /** Pops in progress, of durable queues. */
  readonly pops: LongResponses;
  readonly watchers: Watchers;
  /** For the body parsers, which are synchronous. */
  readonly scratch: { readonly push: PushItems; readonly ack: AckItems };
}

/** The edge of the core thread. `ephemeral` is limited to `access` too. */
export interface Edge extends HotEdge, Omit<EdgeParts, keyof HotEdgeParts | 'ephemeral'> {
  readonly broker: Broker;
  readonly ephemeral: EphemeralAccess;
  /** The ephemeral queues of all tenants: not for tenant-scoped routes. */
  readonly allEphemeral: EdgeParts['ephemeral'];
  readonly monitor: Monitor;
  readonly watched: WatchedPartitions;
  readonly jobSubscriptions: JobSubscriptions;
  /** Pops in progress, of ephemeral queues. */
  readonly ephemeralPops: LongResponses;
  readonly startedUs: number;
  /** Set in the edge of one request that reads. `readState` reserves the response's memory there. */
  readonly room?: ResponseRoom;
}

/** How a thread learns what the hot routes need to know about the cluster besides their broker. */
export interface ClusterSources {
  readonly newestKeys: KeyReader;
  readonly keys: KeySource;
  readonly watches: WatchSource;
}

/** Builds the edge of the core thread. */
export function createEdge(parts: EdgeParts): Edge {
  const newestKeys = new NewestKeys(parts.broker, parts.clock);
  const { admin, broker, clock } = parts;
  const watched = new WatchedPartitions({
    broker,
    clock,
    // A standby has no leader, and serves what it has copied.
    hasLeader: () => parts.standby?.isStandby === true || Boolean(admin.view().leaderId),
    openerOf: (tenant) => hot.encryption.scopedTo(broker, tenant).opener,
    onInternalError: (error) => hot.onInternalError(error),
  });
  const keys: KeySource = (from) =>
    broker.read(readKeyTable, {
      from,
      deadlineUs: deadlineIn(hot, parts.config.statementTimeoutMs),
    });
  const hot: HotEdge = createHotEdge(parts, {
    newestKeys,
    keys,
    watches: watched.connect(),
  });
  return {
    ...hot,
    ...parts,
    accessControl: hot.accessControl,
    watched,
    jobSubscriptions: new JobSubscriptions(
      broker,
      clock,
      fitted(parts.config, SUBSCRIBED_JOBS_MAX),
    ),
    allEphemeral: parts.ephemeral,
    monitor: new Monitor({ ...hot, ...parts, ...parts.monitored }),
    ephemeralPops: new LongResponses(parts.popsMax ?? POPS_MAX),
    startedUs: parts.clock.monotonicUs(),
  };
}

/** Builds the edge of a worker thread. */
export function createHotEdge(parts: HotEdgeParts, sources: ClusterSources): HotEdge {
  const { newestKeys } = sources;
  const { broker, clock, config, sharedLimits: shared } = parts;
  const { admitBytesMax, admitHoldMs: holdMs } = config;
  const controlBytesMax = fitted(config, CONTROL_BYTES_MAX);
  const accessControl = parts.accessControl ?? new AccessControl(config, clock, parts.log);
  if (accessControl.authenticator) accessControl.authenticator.clients.keys.source = sources.keys;
  return {
    ...parts,
    onInternalError: parts.onInternalError ?? new InternalErrors(parts).report,
    access: undefined,
    caller: undefined,
    ids: new UuidMinter(clock, parts.rng),
    accessControl,
    counters: new EdgeCounters(),
    encryption: new Encryption({ broker, clock }, config),
    receipts: new Receipts({ broker, clock, newestKeys }),
    pushBudget: new ByteBudget({ bytesMax: admitBytesMax, holdMs, shared: shared?.pushBytes }),
    ackBudget: new ByteBudget({ bytesMax: controlBytesMax, holdMs, shared: shared?.ackBytes }),
    controlBudget: new ByteBudget({
      bytesMax: controlBytesMax,
      holdMs,
      shared: shared?.controlBytes,
    }),
    responses: new ResponseBudget(
      shared?.responseBytes,
      parts.responseBytesMax ?? fitted(config, RESPONSE_BYTES_MAX),
    ),
    pops: new LongResponses(parts.popsMax ?? POPS_MAX, shared?.pops),
    watchers: new Watchers(sources.watches, clock, fitted(config, UNSENT_BYTES_MAX)),
    scratch: { push: new PushItems(), ack: new AckItems() },
  };
}

/** The deadline of a request that has `timeoutMs` from now, in monotonic microseconds. */
export function deadlineIn(edge: HotEdge, timeoutMs: number): number {
  return edge.clock.monotonicUs() + timeoutMs * 1000;
}
