// Writes checkpoints in the background. When the log has grown enough, the engine is frozen at the
// end of a turn, encoded in slices, and written off the core thread. A leader's engine is ahead of
// the commit index, so a checkpoint is finished and becomes visible only once its index commits
// under the same leadership.

import type { Clock, PacedTask, Pacer } from '@queen-ts/base';
import type { Engine, FrozenState } from '@queen-ts/engine';
import type { CheckpointStore, CheckpointWriter, Entry } from '@queen-ts/raft';
import { isOutOfFiles } from '@queen-ts/raft';
import type { BrokerLimits } from '../limits.ts';
import type { Scheduler } from '../node/scheduler.ts';
import { CheckpointRetries } from './checkpoint-retries.ts';
import { Encoding } from './encoding.ts';
import type { OpenEncoder } from './encoding.ts';
import { clusterIdOf } from './load-state.ts';

/** The fixed overhead that each entry adds to the log's growth. */
const ENTRY_OVERHEAD_BYTES = 64;

/** Replaying one byte of effects takes about as long as loading this many bytes of a checkpoint. */
const HEAD_REPLAY_COST = 8;

/** The replay cost of one byte of payload, which is only verified. */
const PAYLOAD_REPLAY_COST = 1 / 8;

/** A checkpoint is always due once the log has grown by this multiple of `checkpointLogBytesMin`. */
const GROWTH_FACTOR_MAX = 4;

/** A state that may be frozen now. */
export interface CheckpointSource {
  readonly engine: Engine;
  /** The engine contains every entry of the log up to here and nothing after. */
  readonly index: number;
}

/** Dependencies of a {@link CheckpointJob}. */
export interface CheckpointJobParts {
  readonly store: CheckpointStore;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly pacer: Pacer;
  readonly limits: BrokerLimits;
  readonly openEncoder?: OpenEncoder | undefined;
  readonly isDiskFull: () => boolean;
  /** Returns the current state, between planning cycles; undefined while there is none. */
  readonly source: () => CheckpointSource | undefined;
  /** Called when the disk failed: the node must stop (I11). */
  readonly onFailure: (error: unknown) => void;
  /** Called when a checkpoint failed for another reason. The node keeps running on its log. */
  readonly onCheckpointFailed?: ((error: unknown, retryInUs: number) => void) | undefined;
}

/** The state of the log when the node started. */
export interface CheckpointJobStart {
  readonly committedIndex: number;
  /** The head of the newest membership entry up to `committedIndex`. */
  readonly membership: Uint8Array | undefined;
  /** The size of the entries between the newest checkpoint and `committedIndex`, in bytes. */
  readonly grownBytes: number;
}

/** A node's checkpoint statistics since it started. */
export interface CheckpointStatus {
  readonly finishedTotal: number;
  /** Checkpoints abandoned because leadership ended, a snapshot arrived, or the node stopped. */
  readonly droppedTotal: number;
  /** Checkpoints that could not be encoded or written. Only a disk fault stops the node. */
  readonly failedTotal: number;
  /** Whether the last attempt failed. */
  readonly isFailing?: boolean;
  /** The size of the newest checkpoint, even one from before the start; 0 if there is none. */
  readonly sizeBytes: number;
  /** How long the last finished checkpoint took from freezing to finishing, in microseconds. */
  readonly durationUs: number;
  /** The time since the last checkpoint was finished; undefined before the first. */
  readonly ageUs: number | undefined;
  /** The log bytes after the newest checkpoint, which a restart would replay. */
  readonly uncoveredBytes: number;
}

/** One checkpoint in progress. */
interface Run {
  readonly index: number;
  readonly frozen: FrozenState;
  readonly clusterId: string;
  /** The membership in force at `index`; undefined until that index is committed. */
  membership: Uint8Array | undefined;
  /** Set when the checkpoint must be abandoned. */
  isDropped: boolean;
  /** Set when the state could not be encoded. */
  failure: { readonly error: unknown } | undefined;
  /** Wakes the run when `membership` or `isDropped` has changed. */
  wake: () => void;
  /** The log growth that this checkpoint will cover. */
  readonly grownBytes: number;
  /** Monotonic microseconds. */
  readonly startedUs: number;
  done: Promise<void>;
}

/** Takes checkpoints of one node's state, one at a time. */
export class CheckpointJob {
  readonly #parts: CheckpointJobParts;
  readonly #retries = new CheckpointRetries();
  readonly #startedUs: number;
  #committedIndex: number;
  #membership: Uint8Array | undefined;
  #grownBytes: number;
  /** The part of `#grownBytes` that is known to be payload. */
  #payloadBytes = 0;
  #run: Run | undefined;
  /**
   * How long the last run spent encoding, and the monotonic time until which the job then rests.
   */
  #encodeUs = 0;
  #restUntilUs = 0;
  /** A checkpoint that covers this index is due at once. */
  #requestedIndex = 0;
  /** Both checkpoints must cover this index as soon as possible. */
  #coverIndex = 0;
  #duplicating: Promise<void> | undefined;
  #isStopping = false;
  #isSuspended = false;
  #finishedTotal = 0;
  #droppedTotal = 0;
  #failedTotal = 0;
  #durationUs = 0;
  #finishedUs: number | undefined;

  constructor(parts: CheckpointJobParts, start: CheckpointJobStart) {
    this.#parts = parts;
    this.#startedUs = parts.clock.monotonicUs();
    this.#committedIndex = start.committedIndex;
    this.#membership = start.membership;
    this.#grownBytes = start.grownBytes;
  }

  /** The checkpoint statistics so far. */
  get status(): CheckpointStatus {
    const { clock, store } = this.#parts;
    const finishedUs = this.#finishedUs;
    return {
      finishedTotal: this.#finishedTotal,
      droppedTotal: this.#droppedTotal,
      failedTotal: this.#failedTotal,
      isFailing: this.#retries.isFailing,
      sizeBytes: store.newest?.sizeBytes ?? 0,
      durationUs: this.#durationUs,
      ageUs: finishedUs === undefined ? undefined : clock.monotonicUs() - finishedUs,
      uncoveredBytes: this.#grownBytes + (this.#run?.grownBytes ?? 0),
    };
  }

  /** Records a committed entry. Call it for every entry, in order. */
  committed(entry: Entry): void {
    this.#committedIndex = entry.index;
    this.#grownBytes += sizeOfEntry(entry);
    this.#payloadBytes += entry.payload.length;
    if (entry.type === 'membership') this.#membership = entry.head;
    const run = this.#run;
    if (run?.index !== entry.index) return;
    run.membership = this.#membership;
    run.wake();
  }

  /**
   * Begins a checkpoint if the log has grown enough and the rest period is over. Without the rest,
   * a large state under heavy load would be encoded continuously. Called at the end of a turn.
   */
  poll(): void {
    if (this.#run !== undefined || this.#duplicating !== undefined) return;
    if (this.#isStopping || this.#isSuspended) return;
    const { clock, store } = this.#parts;
    if (this.#retries.isFailing && !this.#retries.isDue(clock.monotonicUs())) return;
    const isCoverDue = this.#coverIndex > store.coveredIndex;
    const dueIndex = Math.max(this.#requestedIndex, isCoverDue ? this.#coverIndex : 0);
    const isRequested = dueIndex > (store.newest?.index ?? 0);
    if (isCoverDue && !isRequested) return this.#duplicate();
    if (isRequested || (clock.monotonicUs() >= this.#restUntilUs && this.#isWanted()))
      this.#begin();
  }

  /** Makes checkpoints due, however little the log has grown, until one covers the committed `index`. */
  request(index: number): void {
    this.#requestedIndex = Math.max(this.#requestedIndex, index);
  }

  /** Makes both checkpoints cover the committed `index`, even if the log does not grow. */
  cover(index: number): void {
    if (this.#parts.store.duplicate !== undefined)
      this.#coverIndex = Math.max(this.#coverIndex, index);
  }

  /**
   * Drops a checkpoint beyond `committedIndex` when leadership ends: its state may never commit.
   */
  leadershipLost(committedIndex: number): void {
    if (this.#run !== undefined && this.#run.index > committedIndex) drop(this.#run);
  }

  /** Drops the checkpoint in progress and resolves once it is gone. None begins until `resume`. */
  async suspend(): Promise<void> {
    this.#isSuspended = true;
    await this.#duplicating;
    if (this.#run === undefined) return;
    drop(this.#run);
    await this.#run.done;
  }

  /** Resumes checkpoints after a snapshot has replaced the log and the checkpoints. */
  resume(start: CheckpointJobStart): void {
    this.#committedIndex = start.committedIndex;
    this.#membership = start.membership;
    this.#grownBytes = start.grownBytes;
    this.#payloadBytes = 0;
    this.#isSuspended = false;
  }

  /**
   * Waits for the running checkpoint, then takes a last one if a restart would otherwise replay
   * much. Resolves by `giveUpUs` (monotonic), and drops a checkpoint that is unfinished by then.
   */
  async stop(giveUpUs: number): Promise<void> {
    const { clock, scheduler, limits } = this.#parts;
    this.#isStopping = true;
    const late = Promise.withResolvers<void>();
    let isLate = false;
    const cancel = scheduler.after(Math.max(0, giveUpUs - clock.monotonicUs()), () => {
      isLate = true;
      if (this.#run !== undefined) drop(this.#run);
      late.resolve();
    });
    // A run that waits for a commit would wait forever: nothing is planned or sent any more.
    if (this.#run !== undefined && this.#run.index > this.#committedIndex) drop(this.#run);
    await Promise.race([this.#run?.done ?? this.#duplicating, late.promise]);
    if (!isLate && this.#grownBytes >= limits.checkpointStopBytesMin) this.#begin();
    await Promise.race([this.#run?.done, late.promise]);
    cancel();
  }

  #isWanted(): boolean {
    const { limits, clock, isDiskFull } = this.#parts;
    if (this.#hasGrownEnough() && this.#mayBegin()) return true;
    const sinceUs = clock.monotonicUs() - (this.#finishedUs ?? 0);
    return this.#grownBytes > 0 && sinceUs >= limits.fullDiskCheckpointUs && isDiskFull();
  }

  #mayBegin(): boolean {
    const { clock, pacer } = this.#parts;
    const periodUs = clock.monotonicUs() - (this.#finishedUs ?? this.#startedUs);
    return this.#isBehind || pacer.mayBegin('checkpoint', periodUs);
  }

  /** Whether the log grows too fast for a checkpoint to rest, or to wait for this member's turn. */
  get #isBehind(): boolean {
    const { store, limits } = this.#parts;
    const grownBytes = this.#grownBytes + (this.#run?.grownBytes ?? 0);
    return grownBytes >= 1.5 * Math.max(limits.checkpointLogBytesMin, store.newest?.sizeBytes ?? 0);
  }

  /** Checkpoints must write no more than the log does, and must save time at a restart. */
  #hasGrownEnough(): boolean {
    const { store, limits } = this.#parts;
    const stateBytes = store.newest?.sizeBytes ?? 0;
    if (this.#grownBytes < Math.max(limits.checkpointLogBytesMin, stateBytes)) return false;
    if (this.#grownBytes >= GROWTH_FACTOR_MAX * limits.checkpointLogBytesMin) return true;
    const headBytes = this.#grownBytes - this.#payloadBytes;
    return headBytes * HEAD_REPLAY_COST + this.#payloadBytes * PAYLOAD_REPLAY_COST >= stateBytes;
  }

  #duplicate(): void {
    this.#duplicating = this.#parts.store.duplicate?.().then(
      () => {
        this.#duplicating = undefined;
        this.#retries.succeeded();
      },
      (error: unknown) => this.#storeFailed(error),
    );
  }

  /** A store that ran out of file descriptors is intact; any other error is a fault of the disk. */
  #storeFailed(error: unknown): void {
    if (isOutOfFiles(error)) return this.#retryLater(error);
    this.#failedTotal += 1;
    this.#parts.onFailure(error);
  }

  #retryLater(error: unknown): void {
    // The failed run's log growth still needs a checkpoint.
    this.#grownBytes += this.#run?.grownBytes ?? 0;
    this.#run = undefined;
    this.#duplicating = undefined;
    this.#failedTotal += 1;
    const pauseUs = this.#retries.failed(this.#parts.clock.monotonicUs());
    this.#parts.onCheckpointFailed?.(error, pauseUs);
  }

  #begin(): void {
    if (this.#isSuspended) return;
    const source = this.#parts.source();
    // A checkpoint's description needs the cluster's identity and membership.
    if (source?.engine.identity === undefined || this.#membership === undefined) return;
    const { engine, index } = source;
    const isCommitted = index <= this.#committedIndex;
    if (this.#isStopping && !isCommitted) return;
    let frozen: FrozenState;
    try {
      frozen = engine.freeze();
    } catch (error) {
      return this.#retryLater(error);
    }
    const run: Run = {
      index,
      frozen,
      clusterId: clusterIdOf(engine),
      membership: isCommitted ? this.#membership : undefined,
      isDropped: false,
      failure: undefined,
      wake: () => undefined,
      grownBytes: this.#grownBytes,
      startedUs: this.#parts.clock.monotonicUs(),
      done: Promise.resolve(),
    };
    this.#grownBytes = 0;
    this.#payloadBytes = 0;
    this.#run = run;
    const task = this.#parts.pacer.begin('checkpoint');
    run.done = this.#write(run, task)
      .catch((error: unknown) => this.#storeFailed(error))
      .finally(() => task.end());
  }

  async #write(run: Run, task: PacedTask): Promise<void> {
    let writer: CheckpointWriter;
    try {
      writer = await this.#parts.store.begin();
      await this.#writePieces(run, writer, task);
    } finally {
      run.frozen.release();
    }
    while (run.membership === undefined && !run.isDropped) {
      await new Promise<void>((resolve) => {
        run.wake = resolve;
      });
    }
    const { index, clusterId, membership } = run;
    if (run.isDropped || membership === undefined) {
      await writer.abandon();
      if (run.failure !== undefined) return this.#retryLater(run.failure.error);
      // The dropped run's log growth still needs a checkpoint.
      this.#grownBytes += run.grownBytes;
      this.#droppedTotal += 1;
    } else {
      await writer.finish({ index, clusterId, digest: run.frozen.digest, membership });
      this.#retries.succeeded();
      this.#finishedTotal += 1;
      this.#finishedUs = this.#parts.clock.monotonicUs();
      this.#durationUs = this.#finishedUs - run.startedUs;
    }
    const { clock, limits } = this.#parts;
    this.#restUntilUs = clock.monotonicUs() + this.#encodeUs * limits.checkpointRestFactor;
    this.#run = undefined;
  }

  async #writePieces(run: Run, writer: CheckpointWriter, task: PacedTask): Promise<void> {
    for (const source of writer.attach ? run.frozen.takeAttachments() : []) {
      if (!run.isDropped) await writer.attach!(source);
    }
    const { clock, limits, openEncoder } = this.#parts;
    // The thread may be the cause of a failure, so the next attempt does without it.
    const encoding = new Encoding(
      run.frozen,
      clock,
      this.#retries.isFailing ? undefined : openEncoder,
    );
    try {
      while (!encoding.isDone && !run.isDropped) {
        await this.#rest(task);
        const slice = await encoding.slice(limits.checkpointSliceUs).catch((error: unknown) => {
          run.failure = { error };
          drop(run);
          return [];
        });
        for (const piece of slice) await writer.write(piece);
      }
    } finally {
      this.#encodeUs = encoding.spentUs;
      encoding.close();
    }
  }

  #rest(task: PacedTask): Promise<void> {
    const { scheduler, limits, isDiskFull } = this.#parts;
    const isUrgent = this.#isStopping || this.#isBehind || isDiskFull();
    const restUs = isUrgent || limits.checkpointRestFactor === 0 ? 0 : task.restUs();
    return new Promise((resolve) => {
      if (restUs > 0) scheduler.after(restUs, resolve);
      else scheduler.defer(resolve);
    });
  }
}

/** The bytes that an entry adds to the log's growth. */
export function sizeOfEntry({ head, payload }: Entry): number {
  return head.length + payload.length + ENTRY_OVERHEAD_BYTES;
}

function drop(run: Run): void {
  run.isDropped = true;
  run.wake();
}
