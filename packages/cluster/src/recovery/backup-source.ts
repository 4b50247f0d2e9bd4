// Opens a backup on any member: a snapshot whose checkpoint contains every write acknowledged before
// the call. One at a time per node, since an open snapshot delays deletions.

import type { Clock } from '@queen-ts/base';
import { isHandedOver, readBackupFilter } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import type {
  CheckpointStore,
  OutgoingSnapshot,
  RecordFilter,
  SnapshotStore,
} from '@queen-ts/raft';
import type { Broker } from '../broker/broker.ts';
import type { NodeBroker } from '../broker/node-interface.ts';
import { backupHandedOver, nodeFailed, nodeStopping, rebuilding } from '../broker/refusals.ts';
import { clusterIdOf } from '../checkpoint/load-state.ts';
import type { Scheduler } from '../node/scheduler.ts';
import { entryDates } from './entry-dates.ts';
import type { HoldWriter } from './hold-writer.ts';

/** A piece is read without yielding, so its size bounds how long a request waits behind a backup. */
const PIECE_BYTES = 131_072;

/** How long writing the checkpoint and repairing segments may take. */
const CHECKPOINT_US = 240_000_000;

const POLL_US = 10_000;

/** Dependencies of a {@link BackupSource}. */
export interface BackupSourceParts {
  readonly broker: Pick<Broker, 'read'>;
  readonly local: Pick<
    NodeBroker,
    'replica' | 'versions' | 'failure' | 'requestCheckpoint' | 'status' | 'log' | 'pacer'
  >;
  readonly holds: Pick<HoldWriter, 'keep'>;
  readonly checkpoints: Pick<CheckpointStore, 'newest'>;
  readonly snapshots: Pick<SnapshotStore, 'open'>;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

/** A backup that is being read. The next one can be opened once it is closed. */
export interface OpenBackup extends Pick<OutgoingSnapshot, 'position' | 'next' | 'close'> {
  /** The highest cluster version whose formats the backup may contain. */
  readonly dataVersion: number;
  readonly clusterId?: string;
  /** The backup has every write that was acknowledged before this millisecond, and none that began after it. */
  readonly momentMs?: number;
}

/** The backups of one node. */
export class BackupSource {
  readonly #parts: BackupSourceParts;
  #isBusy = false;
  #isStopped = false;

  constructor(parts: BackupSourceParts) {
    this.#parts = parts;
  }

  /**
   * Opens a backup. Rejects with `overloaded` while another is open, with `retry` while checkpoints
   * fail, with `timeout`, or with the errors of a linearizable read.
   *
   * @param deadlineUs until when to wait for a leader (monotonic).
   * @param hold the name of a hold that keeps the entries after the backup.
   */
  async open(deadlineUs: number, hold?: string): Promise<OpenBackup> {
    if (this.#isBusy) {
      const message = 'this node is already sending a backup: wait for it, or ask another member';
      throw new BrokerError('overloaded', message);
    }
    this.#isBusy = true;
    let stopRenewing: (() => void) | undefined;
    let snapshot: OutgoingSnapshot | undefined;
    const task = this.#parts.local.pacer?.begin('backup');
    const end = (): void => {
      task?.end();
      this.#isBusy = false;
      stopRenewing?.();
    };
    try {
      const { broker, local, clock, holds } = this.#parts;
      const [startUs, startIndex] = [clock.wallUs(), local.replica.appliedIndex];
      if (hold !== undefined) stopRenewing = await holds.keep(hold, deadlineUs);
      // After any linearizable read, this node's state contains every write acknowledged before.
      const filter = await broker.read(readBackupFilter, { deadlineUs, from: 'leader' });
      const { isCurrent, appliedIndex, engine, settings } = local.replica;
      if (!isCurrent) throw rebuilding();
      if (hold !== undefined && isHandedOver(settings.site)) throw backupHandedOver();
      const clusterId = clusterIdOf(engine);
      snapshot = await this.#snapshotFrom(appliedIndex, filter);
      const momentUs = Math.max(startUs, this.#lastDateUs(startIndex, snapshot.position.index));
      return {
        ...this.#backupOf(snapshot, end),
        clusterId,
        momentMs: Math.floor(momentUs / 1000),
      };
    } catch (error) {
      end();
      await snapshot?.close();
      throw error;
    }
  }

  /** Rejects a backup that waits for its checkpoint. Open ones end with the log. */
  stop(): void {
    this.#isStopped = true;
  }

  /** A snapshot that covers `index`. */
  async #snapshotFrom(index: number, filter: RecordFilter | undefined): Promise<OutgoingSnapshot> {
    const { local, checkpoints, snapshots, clock, scheduler } = this.#parts;
    const giveUpUs = clock.monotonicUs() + CHECKPOINT_US;
    local.requestCheckpoint(index);
    for (;;) {
      if (local.failure !== undefined) throw nodeFailed(local.failure);
      if (this.#isStopped) throw nodeStopping();
      const isRepairing = local.log.messages?.isDamaged === true;
      if (!isRepairing && (checkpoints.newest?.index ?? 0) >= index) break;
      if (local.status().checkpoints.isFailing) {
        const message =
          'this node cannot write checkpoints, and its log says why: ask another member';
        throw new BrokerError('retry', message);
      }
      if (clock.monotonicUs() >= giveUpUs) {
        const message = isRepairing
          ? 'this node is still repairing a segment: ask another member'
          : 'the checkpoint for the backup was not written in time';
        throw new BrokerError('timeout', message);
      }
      await new Promise<void>((resolve) => void scheduler.after(POLL_US, resolve));
    }
    const unreadable = (cause?: unknown): BrokerError => {
      const message = 'the checkpoint of this node cannot be read now: ask another member';
      return new BrokerError('retry', message, { cause });
    };
    const snapshot = await snapshots.open(PIECE_BYTES, filter).catch((cause: unknown) => {
      throw unreadable(cause);
    });
    if (snapshot !== undefined && snapshot.position.index >= index) return snapshot;
    // The store fell back to an older checkpoint.
    await snapshot?.close();
    throw unreadable();
  }

  /** The date of the last command in (afterIndex, lastIndex], or 0 if there is none. */
  #lastDateUs(afterIndex: number, lastIndex: number): number {
    const { local, clock } = this.#parts;
    for (let index = lastIndex; index > afterIndex; index -= 1) {
      if (!local.replica.isCurrent || index < local.log.firstIndex) throw rebuilding();
      const [entry] = local.log.entries({
        from: index,
        toExclusive: index + 1,
        maxBytes: Infinity,
      });
      if (entry?.type === 'command') return entryDates(local, clock)(entry);
    }
    return 0;
  }

  #backupOf(snapshot: OutgoingSnapshot, onClose: () => void): OpenBackup {
    let closing: Promise<void> | undefined;
    return {
      position: snapshot.position,
      dataVersion: this.#parts.local.versions.range.min,
      next: () =>
        snapshot.next().catch((error: unknown) => {
          throw this.#isStopped ? nodeStopping() : error;
        }),
      close: () => {
        if (closing === undefined) onClose();
        return (closing ??= snapshot.close());
      },
    };
  }
}
