// The cluster version as one node sees it: when a leader may raise it, which commands must wait for
// that, and marking the data directory before anything in a newer format is written to it (ADR 0027).

import {
  BrokerError,
  CLUSTER_VERSION_MAX,
  CLUSTER_VERSION_MIN,
  raisedVersionOf,
} from '@queen-ts/protocol';
import type { Entry, NodeId, RaftNode } from '@queen-ts/raft';
import type { VersionRange } from '../transport/handshake/versions.ts';

/** The highest cluster version whose formats a node's data may contain. */
export interface DataVersionStore {
  readonly current: number;
  /** Resolves when the new version is durable. */
  raise(version: number): Promise<void>;
}

/** The part of the transport that the gate needs. */
export interface PeerVersions {
  /** The highest version that a member reported; undefined while it is not connected. */
  supportedVersion(id: NodeId): number | undefined;
  /** From now on, refuses to communicate with nodes that support only versions below `min`. */
  requireVersion(min: number): void;
}

/** Dependencies of a {@link VersionGate}. */
export interface VersionGateParts {
  readonly raft: Pick<RaftNode, 'status'>;
  /** The version that the operator holds this node at; undefined: the newest. */
  readonly hold: number | undefined;
  /** At {@link CLUSTER_VERSION_MIN} or above. Undefined where no other release will ever open the data. */
  readonly store: DataVersionStore | undefined;
  /** If undefined, all members are assumed to support the same versions as this one. */
  readonly peers: PeerVersions | undefined;
}

/** Tracks the cluster versions that one node's data has and its peers support. */
export class VersionGate {
  readonly #parts: VersionGateParts;
  /** The version of the data. It is ahead of the engine's while the entry that raises it is uncommitted. */
  #dataVersion: number;
  /** The pending write of `#dataVersion`. It stays set if the write has failed. */
  #saving: Promise<void> | undefined;

  constructor(parts: VersionGateParts) {
    this.#parts = parts;
    this.#dataVersion = Math.max(parts.store?.current ?? 0, CLUSTER_VERSION_MIN);
  }

  /** The versions that this node can work at. A hold below the version of its data has no effect. */
  get range(): VersionRange {
    const { hold = CLUSTER_VERSION_MAX } = this.#parts;
    const min = this.#dataVersion;
    return { min, max: Math.max(min, Math.min(hold, CLUSTER_VERSION_MAX)) };
  }

  /** The highest version that a member supports; undefined while it is not connected. */
  supportedBy(id: NodeId): number | undefined {
    const { raft, peers } = this.#parts;
    if (peers === undefined || id === raft.status.id) return this.range.max;
    return peers.supportedVersion(id);
  }

  /**
   * The version above `current` that all voters and learners support; undefined if there is none. An absent member
   * counts as {@link CLUSTER_VERSION_MIN}: whoever has elected this leader reads that version.
   */
  raiseFrom(current: number): number | undefined {
    if (current >= CLUSTER_VERSION_MAX) return undefined;
    const { members } = this.#parts.raft.status.membership;
    const supported = members.map(({ id }) => this.supportedBy(id) ?? CLUSTER_VERSION_MIN);
    const version = Math.min(this.range.max, ...supported);
    return version > current ? version : undefined;
  }

  /** The error for a command that needs a higher version than the cluster has. */
  refusal({
    required,
    current,
  }: {
    readonly required: number;
    readonly current: number;
  }): BrokerError {
    const holders = this.#parts.raft.status.membership.members.flatMap(({ id }) => {
      const supported = this.supportedBy(id);
      if (supported === undefined) return `node ${id} is not connected`;
      return supported < required ? `node ${id} supports only version ${supported}` : [];
    });
    const cause = holders.length === 0 ? '' : ` (${holders.join(', ')})`;
    return new BrokerError(
      'cluster_version',
      `this request needs cluster version ${required}, but the cluster is at version ${current}${cause}; ` +
        'nothing was changed. Run every member on the new release with ' +
        'QUEEN_RAFT_MAX_CLUSTER_VERSION unset, and remove members that will not return',
    );
  }

  /** Call before appending entries to the log, and await the promise if there is one. */
  beforeAppend(entries: readonly Entry[]): Promise<void> | undefined {
    for (const { type, head } of entries) {
      if (this.#dataVersion >= CLUSTER_VERSION_MAX) break;
      if (type === 'command') this.#raiseData(raisedVersionOf(head) ?? 1);
    }
    return this.#saving;
  }

  /** Resolves when data of this version may be written. Rejects when the store fails. */
  async beforeWrite(version: number): Promise<void> {
    this.#raiseData(version);
    await this.#saving;
  }

  #raiseData(version: number): void {
    if (version <= this.#dataVersion) return;
    const { store, peers } = this.#parts;
    this.#dataVersion = version;
    peers?.requireVersion(version);
    const saving = store?.raise(version).then(() => {
      if (this.#saving === saving) this.#saving = undefined;
    });
    this.#saving = saving;
  }
}
