// Reads the committed entries that a continuous backup or a mirror has not stored yet, on any member (ADR 0073, 0097).

import type { Clock } from '@queen-ts/base';
import type { Read } from '@queen-ts/engine';
import { isHandedOver } from '@queen-ts/engine';
import { BrokerError, ERRORS } from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import type { Broker } from '../broker/broker.ts';
import type { NodeBroker } from '../broker/node-interface.ts';
import { backupHandedOver, rebuilding } from '../broker/refusals.ts';
import { clusterIdOf } from '../checkpoint/load-state.ts';
import { LogMarks } from '../member/log-marks.ts';
import type { Scheduler } from '../node/scheduler.ts';
import { entryDates } from './entry-dates.ts';
import type { HoldWriter } from './hold-writer.ts';
import type { IncrementHeader, MirrorHeader } from './increment-header.ts';

/** An increment ends with the step that reaches this size. */
const INCREMENT_BYTES = 8 * 1024 * 1024;

/** What is read without yielding. */
const STEP = { BYTES: 256 * 1024, ENTRIES: 256 } as const;

const READERS_MAX = 2;
const MIRRORS_MAX = 10;

/** How long a mirror's request waits for a new entry, and then for the leader. */
const MIRROR_WAIT_US = 400_000;
const MIRROR_LEADER_US = 1_000_000;

/** Asks for the entries after `afterIndex`, and moves the hold of that name there. */
interface IncrementRequest {
  readonly afterIndex: number;
  readonly hold: string;
  readonly deadlineUs: number;
}

/** Takes an entry, whose bytes are valid only during the call. Only a command has a date; others have 0. */
type AddEntry = (entry: Entry, dateUs: number) => void;

/** Dependencies of an {@link IncrementSource}. */
interface IncrementParts {
  readonly broker: Pick<Broker, 'read'>;
  readonly holds: Pick<HoldWriter, 'advance'>;
  readonly local: Pick<
    NodeBroker,
    'replica' | 'versions' | 'log' | 'status' | 'applied' | 'raftStatus'
  >;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
}

/** The increments of one node. */
export class IncrementSource {
  /** The date up to which the backup has last reported that it can be restored; 0 if none has. */
  storedUntilMs = 0;
  readonly #parts: IncrementParts;
  #readers = 0;
  #mirrors = 0;

  constructor(parts: IncrementParts) {
    this.#parts = parts;
  }

  /** Passes the entries after one to `add`. Rejects with `overloaded`, `standby`, or as a linearizable read or a write does. */
  async read(
    { afterIndex, hold, deadlineUs }: IncrementRequest,
    add: AddEntry,
  ): Promise<IncrementHeader> {
    const { broker, local, clock, holds } = this.#parts;
    if (this.#readers >= READERS_MAX)
      throw new BrokerError('overloaded', 'this node is already sending increments; try again');
    this.#readers += 1;
    try {
      const nowMs = Math.floor(clock.wallUs() / 1000);
      await broker.read(readNothing, { deadlineUs, from: 'leader' });
      if (isHandedOver(local.replica.settings.site)) throw backupHandedOver();
      if (this.#termAt(afterIndex) !== null) await holds.advance(hold, afterIndex, deadlineUs);
      return await this.#read(afterIndex, nowMs, add);
    } finally {
      this.#readers -= 1;
    }
  }

  /**
   * As {@link read}, but it waits briefly for an entry, ends at a fence, and also works without a leader.
   * @param storedIndex where the hold moves to. A mirror asks for more while it still writes the entries before.
   */
  async readForMirror(
    {
      afterIndex,
      storedIndex,
      hold,
    }: Omit<IncrementRequest, 'deadlineUs'> & { readonly storedIndex: number },
    add: AddEntry,
  ): Promise<MirrorHeader> {
    const { local, clock } = this.#parts;
    if (this.#mirrors >= MIRRORS_MAX)
      throw new BrokerError('overloaded', `this node is already serving ${MIRRORS_MAX} mirrors`);
    this.#mirrors += 1;
    try {
      if (afterIndex >= this.#mirrorEndIndex)
        await local.applied(local.replica.appliedIndex + 1, clock.monotonicUs() + MIRROR_WAIT_US);
      const startMs = Math.floor(clock.wallUs() / 1000);
      const isConfirmed = await this.#confirmAndHold(hold, storedIndex);
      const endIndex = this.#mirrorEndIndex;
      const { appliedIndex } = local.replica;
      const isKnown = this.#termAt(afterIndex) !== null;
      const digest = isKnown ? local.replica.engine.digestAt(afterIndex) : undefined;
      const mark = isKnown ? new LogMarks(local).commandAtOrBefore(afterIndex) : undefined;
      const header = await this.#read(afterIndex, startMs, add, endIndex);
      const nowMs = Math.floor(clock.wallUs() / 1000);
      return { ...header, isConfirmed, nowMs, endIndex, appliedIndex, digest, mark };
    } finally {
      this.#mirrors -= 1;
    }
  }

  /** Elections and holds go on behind a fence. A mirror that copied them would be beyond the fork of the promotion. */
  get #mirrorEndIndex(): number {
    const { appliedIndex, settings } = this.#parts.local.replica;
    return Math.min(appliedIndex, settings.site.fence?.index ?? Infinity);
  }

  /** Resolves with whether this node has every write that was acknowledged before the call. */
  async #confirmAndHold(hold: string, storedIndex: number): Promise<boolean> {
    const { broker, local, clock, holds } = this.#parts;
    const deadlineUs = clock.monotonicUs() + MIRROR_LEADER_US;
    try {
      await broker.read(readNothing, { deadlineUs, from: 'leader' });
      if (this.#termAt(storedIndex) !== null && local.replica.settings.site.fence === undefined)
        await holds.advance(hold, storedIndex, deadlineUs);
      return true;
    } catch (error) {
      if (error instanceof BrokerError && ERRORS[error.code].retryable) return false;
      throw error;
    }
  }

  /** The term of an applied entry, or null if the log does not continue there. */
  #termAt(index: number): number | null {
    const { log, replica } = this.#parts.local;
    if (!replica.isCurrent || log.lastIndex < replica.appliedIndex) throw rebuilding();
    return (index <= replica.appliedIndex ? log.term(index) : undefined) ?? null;
  }

  async #read(
    afterIndex: number,
    nowMs: number,
    add: AddEntry,
    indexMax = Infinity,
  ): Promise<IncrementHeader> {
    const { local, clock, scheduler } = this.#parts;
    const { log, replica } = local;
    const { engine, appliedIndex } = replica;
    const afterTerm = this.#termAt(afterIndex);
    const endIndex = afterTerm === null ? afterIndex : Math.min(appliedIndex, indexMax);
    const dateOf = entryDates(local, clock);
    let [lastIndex, lastTerm, lastUs, bytes] = [afterIndex, afterTerm, 0, 0];
    while (lastIndex < endIndex && bytes < INCREMENT_BYTES) {
      if (replica.engine !== engine || lastIndex + 1 < log.firstIndex) throw rebuilding();
      const toExclusive = Math.min(endIndex, lastIndex + STEP.ENTRIES) + 1;
      for (const entry of log.entries({ from: lastIndex + 1, toExclusive, maxBytes: STEP.BYTES })) {
        const dateUs = entry.type === 'command' ? dateOf(entry) : 0;
        add(entry, dateUs);
        [lastIndex, lastTerm, lastUs] = [entry.index, entry.term, dateUs || lastUs];
        bytes += entry.head.length + entry.payload.length;
      }
      await new Promise<void>((resolve) => scheduler.defer(resolve));
    }
    const hasMore = lastIndex < endIndex;
    const untilMs = hasMore ? Math.floor(lastUs / 1000) - 1 : nowMs;
    return {
      clusterId: clusterIdOf(engine),
      dataVersion: local.versions.range.min,
      afterIndex,
      afterTerm,
      lastIndex,
      lastTerm,
      untilMs,
      hasMore,
    };
  }
}

function* readNothing(): Read<void> {
  yield;
}
