// The snapshots of a data directory: reading one for another member, receiving one, and installing
// it.

import { join } from 'node:path';

import { assert } from '@queen-ts/base';
import type {
  IncomingSnapshot,
  OutgoingSnapshot,
  RecordFilter,
  SnapshotStore,
} from '@queen-ts/raft';

import type { CheckpointDirectory } from '../checkpoint/checkpoint-directory.ts';
import { StorageError } from '../errors.ts';
import type { FailureLatch } from '../failure-latch.ts';
import type { NodeIdentity } from '../directory/identity.ts';
import { type IncomingOptions, LevelIncomingSnapshot } from './incoming-snapshot.ts';
import { INCOMING_DIRECTORY, markComplete, settleIncoming } from './installation.ts';
import type { LogInstaller, RecoveredLog } from '../log/log-store.ts';
import type { LogView } from '../log/log-view.ts';
import type { SegmentStore } from '../messages/segment-store.ts';
import { LevelOutgoingSnapshot } from './outgoing-snapshot.ts';

/** Parts of {@link SnapshotDirectory}. */
export interface SnapshotDirectoryOptions extends Pick<IncomingOptions, 'onTooLarge'> {
  /** The data directory. */
  readonly path: string;
  readonly owner: NodeIdentity;
  readonly latch: FailureLatch;
  readonly checkpoints: CheckpointDirectory;
}

/** The operations that are available once the log is open. */
export interface OpenedLog {
  /** Opens a view of the committed records. */
  readonly view: () => LogView;
  readonly messages: () => SegmentStore;
  readonly termAt: (index: number) => number | undefined;
  /** Opens the log again after a snapshot has replaced it. */
  readonly reopen: () => Promise<RecoveredLog>;
  readonly writeBufferBytes: number;
}

/** {@link SnapshotStore} on a data directory. */
export class SnapshotDirectory implements SnapshotStore, LogInstaller {
  readonly #options: SnapshotDirectoryOptions;
  #log: OpenedLog | undefined;
  /** True from a call of {@link receive} until that snapshot is abandoned or installed. */
  #isReceiving = false;
  #incoming: LevelIncomingSnapshot | undefined;

  constructor(options: SnapshotDirectoryOptions) {
    this.#options = options;
  }

  /** Connects the log, once it is open. */
  attach(log: OpenedLog): void {
    this.#log = log;
  }

  async open(pieceBytes?: number, filter?: RecordFilter): Promise<OutgoingSnapshot | undefined> {
    const { checkpoints } = this.#options;
    // Open the checkpoint before the view. The records that it needs cannot be deleted until two
    // newer checkpoints exist.
    const checkpoint = await checkpoints.openNewest();
    if (checkpoint === undefined) return undefined;
    try {
      const view = this.#opened.view();
      const stateIndex = checkpoint.loaded.position.index;
      const segments = this.#opened.messages().export({ stateIndex, isLive: filter?.isLive });
      const snapshot = new LevelOutgoingSnapshot(
        { view, checkpoint, segments, termAt: this.#opened.termAt },
        pieceBytes,
        filter,
      );
      if (checkpoints.coveredIndex <= stateIndex) return snapshot;
      await snapshot.close();
      return undefined;
    } catch (error) {
      await checkpoint.close();
      throw error;
    }
  }

  async receive(commitIndex?: number): Promise<IncomingSnapshot> {
    assert(!this.#isReceiving, 'one snapshot is received at a time');
    const { path, owner, latch, onTooLarge } = this.#options;
    const { writeBufferBytes, messages, termAt } = this.#opened;
    latch.check();
    this.#isReceiving = true;
    const own = commitIndex === undefined ? undefined : await messages().offer(commitIndex, termAt);
    this.#incoming = await LevelIncomingSnapshot.create({
      path: join(path, INCOMING_DIRECTORY),
      own,
      owner,
      latch,
      writeBufferBytes,
      onAbandoned: () => this.#ended(),
      onTooLarge,
    }).catch(async (error: unknown) => {
      this.#ended();
      await own?.catchUp.close();
      throw error;
    });
    return this.#incoming;
  }

  async commit(snapshot: { readonly index: number; readonly term: number }): Promise<void> {
    assert(this.#incoming !== undefined, () => `install of ${snapshot.index}, none was received`);
    this.#incoming.accepted(snapshot);
    await markComplete(this.#options.path);
  }

  async switchOver(): Promise<RecoveredLog> {
    const { path, checkpoints } = this.#options;
    await settleIncoming(path);
    await checkpoints.replaced();
    this.#ended();
    return this.#opened.reopen();
  }

  #ended(): void {
    this.#isReceiving = false;
    this.#incoming = undefined;
  }

  get #opened(): OpenedLog {
    if (this.#log !== undefined) return this.#log;
    throw new StorageError({ code: 'STORE_CLOSED', message: 'the log is not open' });
  }
}
