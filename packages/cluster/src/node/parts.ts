// What a node is built from, and what all its parts share.

import type { Clock, Id128, Pacer, Rng } from '@queen-ts/base';
import type { ClusterIdentity, Engine } from '@queen-ts/engine';
import type { CheckpointStore, RestoredPeer } from '@queen-ts/raft';
import type { CheckpointJobParts } from '../checkpoint/checkpoint-job.ts';
import type { BrokerLimits } from '../limits.ts';
import type { LogLimits } from '../log-upkeep/limits.ts';
import type { SnapshotParts } from '../log-upkeep/log-upkeep.ts';
import type { InFlight } from '../planning/in-flight.ts';
import type { ElectionNotice } from '../replication/election-notice.ts';
import type { Leadership } from '../replication/leadership.ts';
import type { RaftDriverParts } from '../replication/raft-driver.ts';
import type { EngineState, Replica } from '../replication/replica.ts';
import type { Mirror } from '../standby/mirror.ts';
import type { Stall } from '../telemetry/stalls.ts';
import type { DiskGate } from './disk-gate.ts';
import type { ReportInternalError } from './internal-errors.ts';
import type { Lifecycle } from './lifecycle.ts';
import type { Scheduler } from './scheduler.ts';
import type { VersionGate } from './version-gate.ts';

/** Dependencies of a node. */
export interface NodeParts extends RaftDriverParts {
  /** Creates an empty engine. */
  readonly createEngine: () => Engine;
  /** Loads the newest stored state from which the log continues. */
  readonly loadState: () => Promise<EngineState>;
  readonly checkpoints: CheckpointStore;
  readonly versions: VersionGate;
  /** The payload reader that engines are built with; it must see planned entries. */
  readonly inFlight: InFlight;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Rejects writes that add data while it is closed. Without a gate, none is rejected. */
  readonly diskGate?: DiskGate | undefined;
  readonly limits: BrokerLimits;
  readonly logLimits: LogLimits;
  /** Undefined if this node neither sends nor receives snapshots. */
  readonly snapshots: SnapshotParts | undefined;
  readonly rng: Rng;
  /** The Raft tick interval, in microseconds. */
  readonly tickUs: number;
  /** Id and hash key for a cluster that has none yet; used once, by its first leader. */
  readonly genesis: ClusterIdentity;
  /** Set if the state is a copy of this cluster's. */
  readonly sourceId?: Id128 | undefined;
  /** Called once when the node cannot go on; the process must end with a non-zero code. */
  readonly onFailure: (error: Error) => void;
  /** Called for an unexpected exception that the node survives. If absent, each one fails the node. */
  readonly onInternalError?: ReportInternalError | undefined;
  /** Called when a checkpoint failed and the disk is intact. */
  readonly onCheckpointFailed?: CheckpointJobParts['onCheckpointFailed'];
  readonly openEncoder?: CheckpointJobParts['openEncoder'];
  readonly onStall?: ((stall: Stall) => void) | undefined;
  readonly onPeerRestored?: ((peer: RestoredPeer) => void) | undefined;
  readonly onElection?: ((notice: ElectionNotice) => void) | undefined;
  /** Called after the role, the leader or the membership has changed. */
  readonly onChange?: (() => void) | undefined;
}

/** What every part of a running node may use. */
export interface SharedParts extends NodeParts {
  readonly report: ReportInternalError;
  readonly pacer: Pacer;
  readonly lifecycle: Lifecycle;
  readonly replica: Replica;
  readonly leadership: Leadership;
  readonly mirror: Mirror | undefined;
  readonly isDiskFull: () => boolean;
}
