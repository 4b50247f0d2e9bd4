// Follows the conversion of an older release's messages to segments, for the log and for the disk gate.

import type { Scheduler } from '@queen-ts/cluster';
import type { Edge } from '../edge.ts';
import type { DiskRoom } from '../system/disk-watch.ts';

const CHECK_INTERVAL_US = 250_000;
const LINE_INTERVAL_US = 30_000_000;

/** A conversion's copies take at most this part of the free space, plus the log tables that are being rewritten. */
const COPIES = { FREE_SHARE: 1 / 4, TABLE_BYTES: 64 * 1024 * 1024 } as const;

/** The last originals leave the log within this time after the conversion. */
const CLEANUP_US = 120_000_000;

/** What a watch needs of its node. */
export type ConvertingEdge = Pick<Edge, 'broker' | 'clock' | 'log'>;

/** One for each node with a disk. */
export class ConversionWatch {
  readonly #edge: ConvertingEdge;
  #cancelTimer: (() => void) | undefined;
  /** When the next line is due, in monotonic time; undefined while no conversion runs. */
  #nextLineUs: number | undefined;
  #copiesUntilUs = -Infinity;

  constructor(edge: ConvertingEdge) {
    this.#edge = edge;
  }

  /** Checks now, and then regularly until {@link stop}. */
  start(scheduler: Scheduler): void {
    this.#check();
    this.#cancelTimer = scheduler.after(CHECK_INTERVAL_US, () => this.start(scheduler));
  }

  stop(): void {
    this.#cancelTimer?.();
  }

  /**
   * The room that the disk gate should count. If temporary copies closed the gate of a disk between its two
   * watermarks, it would stay closed. At least half of the room above the high watermark stays free.
   */
  withoutCopies(room: DiskRoom): DiskRoom {
    const nowUs = this.#edge.clock.monotonicUs();
    if (this.#ratio < 1) this.#copiesUntilUs = nowUs + CLEANUP_US;
    if (nowUs >= this.#copiesUntilUs) return room;
    const { usedBytes, freeBytes } = room;
    const bytes = Math.min(
      usedBytes,
      freeBytes,
      freeBytes * COPIES.FREE_SHARE + COPIES.TABLE_BYTES,
    );
    return { usedBytes: usedBytes - bytes, freeBytes: freeBytes + bytes };
  }

  get #ratio(): number {
    return this.#edge.broker.status().log.store?.convertedRatio ?? 1;
  }

  #check(): void {
    const { clock, log } = this.#edge;
    const ratio = this.#ratio;
    if (ratio === 1) {
      if (this.#nextLineUs !== undefined) log.info('converted all stored messages to segments');
      this.#nextLineUs = undefined;
    } else if (clock.monotonicUs() >= (this.#nextLineUs ?? 0)) {
      this.#nextLineUs = clock.monotonicUs() + LINE_INTERVAL_US;
      log.info({ percent: Math.floor(100 * ratio) }, 'converting stored messages to segments');
    }
  }
}
