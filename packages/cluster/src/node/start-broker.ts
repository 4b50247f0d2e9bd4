// Builds a node's broker from its parts and replays the log into its state.

import type { Clock, Rng, SharedRing } from '@queen-ts/base';
import { Engine } from '@queen-ts/engine';
import type { PayloadReader } from '@queen-ts/protocol';
import type { ClusterIdentity, DedupMemory, EngineLimits, EngineOptions } from '@queen-ts/engine';
import { decodeMembership, RaftNode } from '@queen-ts/raft';
import type {
  CheckpointStore,
  Entry,
  HardStateStore,
  LogPosition,
  LogStore,
  Message,
  NodeId,
  RaftNodeOptions,
  RestoredPeer,
  SnapshotStore,
} from '@queen-ts/raft';
import type { Broker } from '../broker/broker.ts';
import type { NodeBroker } from '../broker/node-interface.ts';
import { sizeOfEntry } from '../checkpoint/checkpoint-job.ts';
import { loadState } from '../checkpoint/load-state.ts';
import type { StoredState } from '../checkpoint/load-state.ts';
import type { BrokerLimits } from '../limits.ts';
import { LOG_LIMITS_DEFAULT } from '../log-upkeep/limits.ts';
import type { LogLimits } from '../log-upkeep/limits.ts';
import type { SnapshotParts } from '../log-upkeep/log-upkeep.ts';
import type { SnapshotRequester } from '../log-upkeep/snapshot-sender.ts';
import { InFlight } from '../planning/in-flight.ts';
import type { ElectionNotice } from '../replication/election-notice.ts';
import { SharedEntries } from '../replication/shared-entries.ts';
import { isCopyOf } from '../standby/mirror.ts';
import type { MirrorOptions } from '../standby/mirror.ts';
import type { Stall } from '../telemetry/stalls.ts';
import type { Telemetry } from '../telemetry/telemetry.ts';
import type { DiskGate } from './disk-gate.ts';
import type { ReportInternalError } from './internal-errors.ts';
import { LocalBroker } from './local-broker.ts';
import type { NodeParts } from './parts.ts';
import type { Scheduler } from './scheduler.ts';
import { VersionGate } from './version-gate.ts';
import type { DataVersionStore, PeerVersions } from './version-gate.ts';

const SHARED_STALL_TIMEOUTS = 4;

/** How many election timeouts a started node waits for the positions of the other voters. */
const INQUIRY_TIMEOUTS = 2;

/** Everything that a node's broker depends on; it uses no globals. */
export interface BrokerOptions {
  readonly nodeId: NodeId;
  /** Identity of this node's disk (RaftNodeOptions). */
  readonly incarnation: number;
  readonly hardState: HardStateStore;
  /**
   * Raised before data of a newer cluster version is written. If absent, no version is recorded.
   */
  readonly dataVersion?: DataVersionStore;
  /** Holds the cluster at this version or below; default: the newest. */
  readonly clusterVersionMax?: number | undefined;
  /** The checkpoints to start from; the store must work before the log is open. */
  readonly checkpoints: CheckpointStore;
  /**
   * Opens the log, verifying it; `onEntry` gets every entry after `from` once, in index order, while
   * the log is read anyway. Rejects when the log does not hold the record at `from`.
   */
  readonly openLog: (onEntry: (entry: Entry) => void, from: LogPosition) => Promise<LogStore>;
  /** Shared memory for the payloads of entries. The log and the transport must have the same ring. */
  readonly entryRing?: SharedRing | undefined;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly scheduler: Scheduler;
  /** Rejects writes that add data while it is closed. The caller reports disk usage to it. */
  readonly diskGate?: DiskGate;
  /** Receives counts and latencies; absent: nothing is measured. */
  readonly telemetry?: Telemetry;
  readonly engineLimits: EngineLimits;
  /** The memory budget for transaction ids, and where the rest spill to; unbounded if absent. */
  readonly dedupMemory?: DedupMemory;
  /** Evaluates the cron expressions of schedules while this node leads. */
  readonly nextCronMs?: EngineOptions['nextCronMs'];
  readonly routeCipherOf?: EngineOptions['routeCipherOf'];
  readonly storesPlaintextWithoutKey?: boolean | undefined;
  readonly limits: BrokerLimits;
  /** Limits of log retention and snapshot transfer; {@link LOG_LIMITS_DEFAULT} if absent. */
  readonly logLimits?: LogLimits;
  /** The snapshot store, for members that are too far behind. If absent, no snapshots are sent. */
  readonly snapshots?: SnapshotStore;
  /** Time without a leader before an election, in milliseconds; drawn from [x, 2x). */
  readonly electionMs: number;
  /** The time between heartbeats, in milliseconds, which is also the Raft tick interval. */
  readonly heartbeatMs: number;
  /** How many more election timeouts a leader waits for its disk while the others are no faster. */
  readonly sharedStallTimeouts?: number | undefined;
  /** Used if the log is empty: the identity that this node founds a cluster with. */
  readonly genesis: ClusterIdentity;
  /** Set if the data was seeded from another cluster. It has no effect once the node has stored its promotion. */
  readonly mirror?: MirrorOptions | undefined;
  /** Called once when the node cannot go on: acknowledge nothing, exit non-zero, restart. */
  readonly onFailure: (error: Error) => void;
  /** Called for an unexpected exception that the node survives. If absent, each one fails the node. */
  readonly onInternalError?: ReportInternalError | undefined;
  /** Called when a checkpoint failed and the disk is intact. The node keeps running and retries. */
  readonly onCheckpointFailed?: (error: unknown, retryInUs: number) => void;
  /** Without it, the core thread encodes all of a checkpoint. */
  readonly openEncoder?: NodeParts['openEncoder'];
  /** Called when the core thread or an append was slow. */
  readonly onStall?: (stall: Stall) => void;
  /** Called when this node gives up its leader or its leadership. */
  readonly onElection?: (notice: ElectionNotice) => void;
  /** Called on the leader when a member lacks entries that it had acknowledged. */
  readonly onPeerRestored?: (peer: RestoredPeer) => void;
}

/** The founding members, and how to reach the other members. */
export interface ClusterOptions {
  readonly voters: readonly NodeId[];
  /** Sends messages to their addressees; any may be lost. */
  readonly send: (messages: readonly Message[]) => void;
  /**
   * Sends a `SNAPSHOT_REQUEST_KIND` request, which the peer serves with `receiveSnapshot`. If
   * absent, this node sends no snapshots.
   */
  readonly requestSnapshot?: SnapshotRequester;
  /** Carries the calls with which the message store repairs a segment. */
  readonly askStore?: SnapshotParts['askStore'];
  /** Which cluster versions the other members support; absent: the same as this one. */
  readonly peerVersions?: PeerVersions;
  /** Called after the role, the leader or the membership has changed. */
  readonly onChange?: () => void;
}

/** Starts a cluster of one; resolves when requests can be served. Rejects as {@link openBroker}. */
export async function startBroker(options: BrokerOptions): Promise<Broker> {
  const cluster = { voters: [options.nodeId], send: () => {} };
  const broker = await openBroker(options, cluster);
  await broker.start();
  return broker;
}

/**
 * Loads the newest checkpoint, opens the log from there and replays what is known to be committed; the
 * node neither votes nor serves before `start`. Rejects when the log or the only checkpoint that
 * reaches its start is damaged, or when they cannot be read or written.
 */
export async function openBroker(
  options: BrokerOptions,
  cluster: ClusterOptions,
): Promise<NodeBroker> {
  const { checkpoints, clock, scheduler } = options;
  const inFlight = new InFlight();
  const engineOptions = engineOptionsOf(options, inFlight);
  const load = (): Promise<StoredState> =>
    loadState({ checkpoints, engineOptions, clock, scheduler });
  const stored = await load();
  const { engine } = stored;
  let { appliedIndex, membership } = stored;
  let grownBytes = 0;
  const committedIndex = Math.max(options.hardState.current.commitIndex, appliedIndex);
  const log = await options.openLog((entry) => {
    // Entries above the saved commit index are applied once Raft knows that they are committed.
    if (entry.index > committedIndex) return;
    if (entry.type === 'command') engine.apply(entry);
    if (entry.type === 'membership') membership = entry.head;
    appliedIndex = entry.index;
    grownBytes += sizeOfEntry(entry);
  }, stored.position);
  inFlight.attach(log);
  const mirror =
    options.mirror && isCopyOf(engine, options.mirror.sourceId) ? options.mirror : undefined;
  const raft = new RaftNode({
    id: options.nodeId,
    incarnation: options.incarnation,
    voters: cluster.voters,
    learners: [],
    log,
    hardState: options.hardState.current,
    appliedIndex,
    ...(membership !== undefined && { membership: decodeMembership(membership) }),
    rng: options.rng,
    ownTerm: mirror?.ownTerm,
    ...ticksOf(options),
    limits: raftLimitsOf(options),
  });
  const versions = versionGateOf(options, cluster, raft);
  return new LocalBroker(
    {
      raft,
      versions,
      log,
      hardState: options.hardState,
      send: cluster.send,
      createEngine: () => new Engine(engineOptions),
      loadState: load,
      checkpoints,
      inFlight,
      sharedEntries: options.entryRing && new SharedEntries(options.entryRing),
      diskGate: options.diskGate,
      telemetry: options.telemetry,
      clock: options.clock,
      scheduler: options.scheduler,
      limits: options.limits,
      logLimits: options.logLimits ?? LOG_LIMITS_DEFAULT,
      snapshots: snapshotParts(options, cluster, versions),
      rng: options.rng,
      tickUs: options.heartbeatMs * 1000,
      genesis: options.genesis,
      sourceId: mirror?.sourceId,
      ...listenersOf(options),
      onChange: cluster.onChange,
    },
    { engine, appliedIndex, committedIndex: appliedIndex, membership, grownBytes },
  );
}

function listenersOf(
  options: BrokerOptions,
): Pick<NodeParts, keyof BrokerOptions & (`on${string}` | 'openEncoder')> {
  const { onFailure, onInternalError, onCheckpointFailed, onStall, onElection } = options;
  const { onPeerRestored, openEncoder } = options;
  return {
    onFailure,
    onInternalError,
    onCheckpointFailed,
    onStall,
    onElection,
    onPeerRestored,
    openEncoder,
  };
}

function engineOptionsOf(
  {
    engineLimits,
    dedupMemory = {},
    nextCronMs,
    routeCipherOf,
    storesPlaintextWithoutKey,
    rng,
  }: BrokerOptions,
  payloads: PayloadReader,
): EngineOptions {
  return {
    payloads,
    limits: engineLimits,
    tableSeed: rng.u32(),
    dedupMemory,
    nextCronMs,
    routeCipherOf,
    storesPlaintextWithoutKey,
  };
}

function versionGateOf(
  { clusterVersionMax: hold, dataVersion: store }: BrokerOptions,
  { peerVersions: peers }: ClusterOptions,
  raft: RaftNode,
): VersionGate {
  return new VersionGate({ raft, hold, store, peers });
}

function snapshotParts(
  { snapshots: store, incarnation }: BrokerOptions,
  { requestSnapshot: request, askStore }: ClusterOptions,
  versions: VersionGate,
): SnapshotParts | undefined {
  if (store === undefined || request === undefined) return undefined;
  return { store, incarnation, request, askStore, versions };
}

function ticksOf({
  electionMs,
  heartbeatMs,
  sharedStallTimeouts = SHARED_STALL_TIMEOUTS,
}: BrokerOptions): Pick<
  RaftNodeOptions,
  `${'election' | 'heartbeat' | 'sharedStall' | 'inquiry'}Ticks`
> {
  const electionTicks = Math.max(2, Math.round(electionMs / heartbeatMs));
  return {
    electionTicks,
    heartbeatTicks: 1,
    sharedStallTicks: sharedStallTimeouts * electionTicks,
    inquiryTicks: INQUIRY_TIMEOUTS * electionTicks,
  };
}

function raftLimitsOf(options: BrokerOptions): NonNullable<RaftNodeOptions['limits']> {
  return {
    maxAppendBytes: options.limits.appendBytesMax,
    maxInflightBytes: options.limits.appendInFlightBytesMax,
    // With the whole window in one write, the leader would wait for the disk, and then the disk for the leader.
    maxPersistBytes: options.limits.appendInFlightBytesMax / 2,
    // The planner bounds the entries in flight, and Raft must never refuse one that was planned.
    maxUncommittedBytes: Number.MAX_SAFE_INTEGER,
  };
}
