// Keeps the entries that the log's holds ask for, within bounds that protect the disk and the deadline of
// erasure (ADR 0078).

import type { Clock } from '@queen-ts/base';
import { LogHolds } from '@queen-ts/engine';
import type { LogStore } from '@queen-ts/raft';
import type { ReplicaView } from '../replication/replica.ts';
import { CommitHistory } from './commit-history.ts';
import type { LogLimits } from './limits.ts';

/** Dependencies of {@link HeldEntries}. */
interface HeldEntriesParts {
  readonly replica: ReplicaView;
  readonly log: Pick<LogStore, 'firstIndex'>;
  readonly clock: Clock;
  readonly limits: LogLimits;
  readonly isDiskFull: () => boolean;
}

/** A hold as one member sees it. */
export interface HoldStatus {
  readonly name: string;
  readonly afterIndex: number;
  /** The date at which it was last moved or renewed. */
  readonly renewedAtUs: number;
  /** Whether this member has compacted entries that the hold asked for. */
  readonly isLost: boolean;
}

/** Decides how far the holds let one node compact its log. */
export class HeldEntries {
  readonly #parts: HeldEntriesParts;
  readonly #history: CommitHistory;
  #local = { afterIndex: 0, askedUs: -Infinity };
  #erasure = { index: 0, waitUs: 0, waitUsMax: 0, sinceUs: 0 };

  /** @param committedIndex the commit index at startup. */
  constructor(parts: HeldEntriesParts, committedIndex: number) {
    this.#parts = parts;
    this.#history = new CommitHistory(parts.clock);
    this.committed(committedIndex, 0);
  }

  committed(index: number, sizeBytes: number): void {
    const { log, limits } = this.#parts;
    this.#history.committed(index, sizeBytes);
    // A burst between two polls would count as one entry, and be held whole until more followed.
    if (this.#history.unsampledBytes > limits.trailBytesMin) this.#history.sample(log.firstIndex);
  }

  /** Sets the one hold that is not replicated. It ends unless it is set again within `holdUs`. */
  holdLocally(afterIndex: number): void {
    this.#local = { afterIndex, askedUs: this.#parts.clock.monotonicUs() };
  }

  /** Gives up the entries up to `index` when they are `waitUs` old. A standby that lacks them may get up to `waitUsMax`. */
  release(index: number, waitUs: number, waitUsMax = waitUs): void {
    const isNew = index !== this.#erasure.index;
    const sinceUs = isNew ? this.#parts.clock.monotonicUs() : this.#erasure.sinceUs;
    this.#erasure = { index, waitUs, waitUsMax, sinceUs };
  }

  /** The replicated holds. */
  list(): HoldStatus[] {
    const { replica, log } = this.#parts;
    const holds = replica.engine.state.feature(LogHolds);
    return [...holds.byName.values()].map((hold) => ({
      name: hold.name,
      afterIndex: hold.afterIndex,
      renewedAtUs: replica.engine.calendar.dateUs(hold.renewedUs),
      isLost: holds.isBehind(hold, log.firstIndex - 1),
    }));
  }

  /** The entries after this index must stay in the log. Call it about once a second. */
  heldIndex(): number {
    const { replica, log, clock, limits } = this.#parts;
    this.#history.sample(log.firstIndex);
    // A state that is being rebuilt may lack holds.
    if (!replica.isCurrent) return 0;
    const periodUs = limits.holdUs + limits.settleUs;
    let index = Infinity;
    if (clock.monotonicUs() - this.#local.askedUs < periodUs)
      index = Math.max(this.#local.afterIndex, this.#releasedIndex(periodUs));
    const { waitUs, waitUsMax } = this.#erasure;
    // A standby that loses its entries halts, and would go on serving what was erased.
    const awaited = replica.engine.state.feature(LogHolds).mirrorsBehind(this.#erasure.index);
    const longWaitUs = Math.max(waitUs, Math.min(periodUs, waitUsMax));
    for (const { name, afterIndex, renewedAtUs, isLost } of this.list()) {
      const isRenewed = Math.abs(clock.wallUs() - renewedAtUs) < periodUs;
      // A reader is a little ahead of its hold, so it may continue although the hold has lost entries.
      if (isLost && !isRenewed) continue;
      const releasedIndex = this.#releasedIndex(
        isRenewed ? Infinity : periodUs,
        awaited.includes(name) ? longWaitUs : waitUs,
      );
      index = Math.min(index, Math.max(afterIndex, releasedIndex));
    }
    return index;
  }

  /** The index up to which a hold must give its entries up, if it may keep them for `ageUs`. */
  #releasedIndex(ageUs: number, waitUs = this.#erasure.waitUs): number {
    const { clock, limits, isDiskFull } = this.#parts;
    const history = this.#history;
    const expired = Math.max(history.olderThan(ageUs), history.behindBy(limits.holdBytesMax));
    const surplus = isDiskFull()
      ? Infinity
      : Math.min(expired, history.behindBy(limits.trailBytesMin));
    const { index, sinceUs } = this.#erasure;
    const isOverdue = clock.monotonicUs() - sinceUs >= waitUs;
    const erased = isOverdue ? index : Math.min(index, history.olderThan(Math.min(waitUs, ageUs)));
    // A reader that keeps up must get every entry, however little room there is.
    return Math.max(erased, Math.min(surplus, history.olderThan(limits.settleUs)));
  }
}
