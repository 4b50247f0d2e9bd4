// Checks this node's disk at least once a second, reports its usage to the disk gate, and maintains the reserve.

import type { DiskGate } from '@queen-ts/cluster';
import { readDiskSpace } from '@queen-ts/storage';
import type { Logger } from 'pino';
import { DiskReserve, RESERVE_BYTES_MAX, reserveBytesOn, WORKING_BYTES } from './disk-reserve.ts';

/** The bounds of the interval between checks, in milliseconds. */
const LOOK_MS = { MIN: 25, MAX: 1000 } as const;

/** The next check comes before writes at this rate could fill the disk. */
const FILL_BYTES_PER_MS = 2 * 1024 * 1024;

/** The reserve is created once this fraction of the disk is used, or the rest could fill up between two checks. */
const RESERVE_FROM = { USED: 0.5, FREE_BYTES: FILL_BYTES_PER_MS * LOOK_MS.MAX } as const;

/** Room as the file system gives it to this user, in bytes. */
export interface DiskRoom {
  readonly usedBytes: number;
  readonly freeBytes: number;
}

/** Queries the file system that holds `path`. Blocks that are reserved for root count as neither used nor free. */
export async function readDiskRoom(path: string): Promise<DiskRoom> {
  const { usedBytes, freeBytes } = await readDiskSpace(path);
  return { usedBytes, freeBytes };
}

/** The used part in [0, 1]; a file system that does not tell its size counts as empty. */
export function usedPart({ usedBytes, freeBytes }: DiskRoom): number {
  const total = usedBytes + freeBytes;
  return total === 0 ? 0 : usedBytes / total;
}

/** What a watch is made of. */
export interface DiskWatchParts {
  readonly dataDirectory: string;
  readonly gate: DiskGate;
  readonly log: Logger;
  /** Default: {@link readDiskRoom}. */
  readonly readRoom?: (path: string) => Promise<DiskRoom>;
}

/** The disk of one node. */
export class DiskWatch {
  readonly #parts: DiskWatchParts;
  readonly #reserve: DiskReserve;
  #room: DiskRoom = { usedBytes: 0, freeBytes: 0 };
  #tell: (used: number) => void = () => {};
  #isUnreadable = false;
  #wasClosed = false;
  #isStopped = false;
  #timer: NodeJS.Timeout | undefined;
  #looking: Promise<void> = Promise.resolve();

  constructor(parts: DiskWatchParts) {
    this.#parts = parts;
    this.#reserve = new DiskReserve(parts.dataDirectory);
  }

  /** What the watch reports to. */
  get gate(): DiskGate {
    return this.#parts.gate;
  }

  /** The result of the last check. */
  get room(): DiskRoom {
    return this.#room;
  }

  /** Call before the log is opened: makes room for that if there is too little. */
  async makeRoom(): Promise<void> {
    const { dataDirectory, log } = this.#parts;
    const readRoom = this.#parts.readRoom ?? readDiskRoom;
    const freedBytes = await this.#reserve.size();
    if (freedBytes === 0) return;
    const { freeBytes } = await readRoom(dataDirectory);
    if (freeBytes >= RESERVE_BYTES_MAX) return;
    await this.#reserve.free();
    log.warn({ freeBytes, freedBytes }, 'little disk space: released the reserve to open the log');
  }

  /**
   * Checks the disk now, and regularly until {@link stop}. Call it once the log is open.
   * @param tell receives the used fraction of the disk, and must pass it to the gate.
   */
  async start(tell: (used: number) => void): Promise<void> {
    this.#tell = tell;
    await this.#look();
    this.#arm();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    await this.#looking;
  }

  #arm(): void {
    if (this.#isStopped) return;
    const fillMs = this.gate.isClosed ? Infinity : this.#room.freeBytes / FILL_BYTES_PER_MS;
    const delayMs = Math.min(LOOK_MS.MAX, Math.max(LOOK_MS.MIN, fillMs));
    this.#timer = setTimeout(() => {
      this.#looking = this.#look().then(() => this.#arm());
    }, delayMs);
    this.#timer.unref();
  }

  /** Never rejects. A disk whose usage cannot be read does not count as full, and a failed write stops the node anyway. */
  async #look(): Promise<void> {
    const { dataDirectory, gate, log } = this.#parts;
    try {
      this.#room = await (this.#parts.readRoom ?? readDiskRoom)(dataDirectory);
      this.#tell(usedPart(this.#room));
      await this.#keepReserve();
      this.#isUnreadable = false;
    } catch (error) {
      if (!this.#isUnreadable) log.warn({ err: error }, 'cannot read disk usage');
      this.#isUnreadable = true;
    }
    // Reports from other members may have changed the gate since the last check.
    if (gate.isClosed === this.#wasClosed) return;
    this.#wasClosed = gate.isClosed;
    const disk = gate.worstVoterDisk;
    if (gate.isClosed) log.warn({ disk }, 'disk nearly full: refusing messages');
    else log.info({ disk }, 'disk usage is back below the limit: accepting messages');
  }

  async #keepReserve(): Promise<void> {
    const { usedBytes, freeBytes } = this.#room;
    if (usedPart(this.#room) < RESERVE_FROM.USED && freeBytes >= RESERVE_FROM.FREE_BYTES) return;
    // Half of the room stays free for the acks and deletions that make more.
    const sizeBytes = await this.#reserve.size();
    const roomBytes = freeBytes + sizeBytes;
    const spareBytes = Math.min(Math.floor(roomBytes / 2), roomBytes - WORKING_BYTES);
    // The reserve must not itself cause pushes to be refused.
    const { isClosed, lowMark } = this.#parts.gate;
    const totalBytes = usedBytes + freeBytes;
    const openBytes = isClosed
      ? Infinity
      : sizeBytes + Math.floor(lowMark * totalBytes) - usedBytes;
    await this.#reserve.growTo(Math.min(reserveBytesOn(totalBytes), spareBytes, openBytes));
  }
}
