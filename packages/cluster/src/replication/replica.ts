// This node's copy of the state: the engine and the index up to which it has applied the log. A
// leader's engine runs ahead of what is committed; when the leadership ends with entries in flight,
// the engine is thrown away and rebuilt from committed entries only (crash-only recovery).

import { assert } from '@queen-ts/base';
import type { Engine } from '@queen-ts/engine';
import { EntryHeadReader } from '@queen-ts/protocol';
import type { Entry, LogReader } from '@queen-ts/raft';
import type { Scheduler } from '../node/scheduler.ts';

/** The bytes of entries that one slice of a rebuild reads and applies. */
const REBUILD_SLICE_BYTES = 256 * 1024;

/** An engine and its position in the log. */
export interface EngineState {
  readonly engine: Engine;
  /** The index of the last applied entry; 0 for an empty engine. */
  readonly appliedIndex: number;
}

/** The replicated settings that a node needs at any time, outside of entries and reads. */
export type Settings = Pick<
  Engine,
  'calendar' | 'clusterVersion' | 'ephemeral' | 'identity' | 'maintenance' | 'receiptKeys' | 'site'
> &
  Partial<Pick<Engine, 'ephemeralAllowance'>>;

/**
 * A read-only view of a node's state. A leader's engine is ahead of `appliedIndex` by the entries
 * in flight, so compare digests only when the engine's newest entry is not beyond that index.
 */
export interface ReplicaView extends EngineState {
  /** False while the engine is rebuilt: then it lags behind what the node has committed. */
  readonly isCurrent: boolean;
  /** The engine's settings or, during a rebuild, those from before it. */
  readonly settings: Settings;
  /** The time of the newest entry that this node has seen committed. Every leader stamps later entries with later times. */
  readonly committedUs?: number;
}

/** Dependencies of a {@link Replica}. */
export interface ReplicaParts {
  /** Creates an empty engine. */
  readonly createEngine: () => Engine;
  /** Loads the newest stored state from which the log continues. */
  readonly loadState: () => Promise<EngineState>;
  readonly log: LogReader;
  readonly scheduler: Scheduler;
  /** Called when a rebuild has caught up with the commit index. */
  readonly onRebuilt: () => void;
  /** Called when a rebuild throws: the node must stop. */
  readonly onFailure: (error: unknown) => void;
}

/** The state of one node. */
export class Replica implements ReplicaView {
  committedUs: number;
  readonly #parts: ReplicaParts;
  #engine: Engine;
  #appliedIndex: number;
  /** Set while rebuilding: the committed index that the rebuild must reach. */
  #rebuildTo: number | undefined;
  /** The settings from before the rebuild; set only while it runs. */
  #settingsBefore: Settings | undefined;
  /** Incremented when the log is replaced or closed, so that a rebuild from the old log stops. */
  #generation = 0;

  /** @param initial the state after the replay at startup. */
  constructor(parts: ReplicaParts, initial: EngineState) {
    this.#parts = parts;
    this.#engine = initial.engine;
    this.#appliedIndex = initial.appliedIndex;
    this.committedUs = initial.engine.nowUs;
  }

  get engine(): Engine {
    return this.#engine;
  }

  /** The last committed entry that the engine contains. */
  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** False while a rebuild runs: then the engine must not be planned on or read from. */
  get isCurrent(): boolean {
    return this.#rebuildTo === undefined;
  }

  get settings(): Settings {
    return this.#settingsBefore ?? this.#engine;
  }

  /**
   * Applies the next committed entry, unless this engine already has it because it `isPlanned`
   * here.
   */
  commit(entry: Entry, isPlanned: boolean): void {
    if (entry.type === 'command') this.committedUs = new EntryHeadReader(entry.head).nowUs;
    if (this.#rebuildTo !== undefined) {
      // The rebuild reads it from the log when it gets there.
      this.#rebuildTo = entry.index;
      return;
    }
    assert(
      entry.index === this.#appliedIndex + 1,
      () => `entry ${entry.index} committed, the state is at ${this.#appliedIndex}`,
    );
    if (!isPlanned && entry.type === 'command') this.#engine.apply(entry);
    this.#appliedIndex = entry.index;
  }

  /** Throws the engine away and rebuilds it up to `committedIndex` and whatever commits meanwhile. */
  rebuild(committedIndex: number): void {
    // A running rebuild has applied only committed entries, so it can continue.
    if (this.#rebuildTo !== undefined) return;
    this.#rebuildTo = committedIndex;
    this.#load();
  }

  /**
   * Discards the state because a snapshot up to `index` is about to replace log and checkpoints.
   */
  suspend(index: number): void {
    this.#rebuildTo = index;
    this.#generation += 1;
    this.#clear();
  }

  /** Loads the state of the snapshot that has replaced the log and the checkpoints. */
  resume(): void {
    this.#load();
  }

  /** Stops a running rebuild, because the log is about to be closed. */
  stop(): void {
    this.#generation += 1;
  }

  #load(): void {
    this.#clear();
    const generation = this.#generation;
    const isOld = (): boolean => generation !== this.#generation;
    this.#parts.loadState().then(
      ({ engine, appliedIndex }) => {
        if (isOld()) {
          engine.close();
          return;
        }
        this.#engine = engine;
        this.#appliedIndex = appliedIndex;
        this.#rebuildSlice(generation);
      },
      (error: unknown) => {
        // An outdated load is expected to fail: its files were replaced or closed.
        if (!isOld()) this.#parts.onFailure(error);
      },
    );
  }

  /** Closes the old engine before creating a new one, because memory has room for only one. */
  #clear(): void {
    const { calendar, clusterVersion, ephemeral, identity, maintenance, receiptKeys, site } =
      this.settings;
    this.#settingsBefore = {
      calendar,
      clusterVersion,
      ephemeral,
      identity,
      maintenance,
      receiptKeys,
      site,
    };
    this.#engine.close();
    this.#engine = this.#parts.createEngine();
    this.#appliedIndex = 0;
  }

  #rebuildSlice(generation: number): void {
    if (generation !== this.#generation) return;
    try {
      this.#applySlice();
    } catch (error) {
      this.#parts.onFailure(error);
      return;
    }
    if (this.isCurrent) this.#parts.onRebuilt();
    else this.#parts.scheduler.defer(() => this.#rebuildSlice(generation));
  }

  #applySlice(): void {
    assert(this.#rebuildTo !== undefined, 'a slice of no rebuild');
    const from = this.#appliedIndex + 1;
    const toExclusive = this.#rebuildTo + 1;
    if (from < toExclusive) {
      const range = { from, toExclusive, maxBytes: REBUILD_SLICE_BYTES };
      for (const entry of this.#parts.log.entries(range)) {
        if (entry.type === 'command') this.#engine.apply(entry);
        this.#appliedIndex = entry.index;
      }
    }
    if (this.#appliedIndex < this.#rebuildTo) return;
    this.#rebuildTo = undefined;
    this.#settingsBefore = undefined;
  }
}
