// Commands that wait for the next planning cycle. There are three priorities, so that no kind starves
// another: commands that settle leases, then pops, then commands that store messages. Within a priority
// each caller has a share of the capacity, and callers take turns. Large commands that store messages wait in a
// lane of their own, so that small ones can pass them. So do the pops that stand in for long polls, which are planned last.

import { Fifo, Shares } from '@queen-ts/base';
import type { Caller } from '@queen-ts/base';
import { priorityOf } from '@queen-ts/protocol';
import type { Priority } from '@queen-ts/protocol';
import type { Request } from '../broker/request.ts';
import { CallerLine } from './caller-line.ts';

/** A priority, the large commands of the priority `store`, or the pops with `prefersFullBatch`. */
export type Lane = Priority | 'large' | 'poll';

const LANES: readonly Lane[] = ['settle', 'pop', 'store', 'large', 'poll'];

const LARGE_BYTES_MIN = 128 * 1024;

/** Bounds of one priority. */
export interface PriorityLimits {
  readonly commands: number;
  readonly bytes: number;
}

/** A bounded queue of requests. */
export class CommandQueue {
  readonly #byLane: Readonly<Record<Lane, FairQueue>>;

  /**
   * @param limits the bounds of each priority. A single command over the byte limit is still admitted.
   */
  constructor(limits: PriorityLimits) {
    const capacity = (): Capacity => ({
      commands: new Shares(limits.commands),
      bytes: new Shares(limits.bytes),
    });
    const [pop, store] = [capacity(), capacity()];
    this.#byLane = {
      settle: new FairQueue(capacity()),
      pop: new FairQueue(pop),
      store: new FairQueue(store),
      large: new FairQueue(store),
      poll: new FairQueue(pop),
    };
  }

  get commandCount(): number {
    const { settle, pop, store, large, poll } = this.#byLane;
    return settle.count + pop.count + store.count + large.count + poll.count;
  }

  get sizeBytes(): number {
    const { settle, pop, store, large, poll } = this.#byLane;
    return settle.sizeBytes + pop.sizeBytes + store.sizeBytes + large.sizeBytes + poll.sizeBytes;
  }

  /**
   * Adds a request. Returns false, and does nothing, when its caller's share of that queue is full.
   */
  offer(request: Request): boolean {
    return this.#byLane[laneOf(request)].offer(request);
  }

  /** Puts requests that were admitted earlier in front of those that wait, in order and even beyond the limits. */
  putBack(requests: readonly Request[]): void {
    for (const request of new Set([...requests, ...this.expire(() => true)])) {
      if (request.state !== 'finished') this.add(request);
    }
  }

  /** Adds a request that was admitted earlier, even beyond the limits. */
  add(request: Request): void {
    request.state = 'queued';
    this.#byLane[laneOf(request)].add(request);
  }

  /** Takes the next request of the caller whose turn it is; undefined when the lane is empty. */
  take(lane: Lane): Request | undefined {
    return this.#byLane[lane].take();
  }

  /** Size in bytes of the request that {@link take} would return; 0 when the lane is empty. */
  nextSizeBytes(lane: Lane): number {
    return this.#byLane[lane].next?.sizeBytes ?? 0;
  }

  /** The bytes that wait in one lane. */
  sizeBytesOf(lane: Lane): number {
    return this.#byLane[lane].sizeBytes;
  }

  /** Removes and returns the requests for which `isOver` holds, each caller's in order. */
  expire(isOver: (request: Request) => boolean): Request[] {
    return LANES.flatMap((lane) => this.#byLane[lane].expire(isOver));
  }
}

function laneOf({ command, sizeBytes }: Request): Lane {
  if (command.kind === 'pop' && command.prefersFullBatch === true) return 'poll';
  const priority = priorityOf(command.kind);
  return priority === 'store' && sizeBytes >= LARGE_BYTES_MIN ? 'large' : priority;
}

interface Capacity {
  readonly commands: Shares;
  readonly bytes: Shares;
}

class FairQueue {
  count = 0;
  sizeBytes = 0;
  readonly #commands: Shares;
  readonly #bytes: Shares;
  /** Empty queues are deleted, except that of the unnamed caller, which is usually the busiest. */
  readonly #byCaller = new Map<Caller, CallerLine>();
  /** The queues that are not empty, in the order of their turns. */
  readonly #turns = new Fifo<CallerLine>();

  constructor({ commands, bytes }: Capacity) {
    this.#commands = commands;
    this.#bytes = bytes;
  }

  get next(): Request | undefined {
    return this.#turns.peek()?.peek();
  }

  offer(request: Request): boolean {
    const { caller, sizeBytes } = request;
    if (!this.#commands.fits(caller) || !this.#bytes.fits(caller, sizeBytes)) return false;
    this.add(request);
    return true;
  }

  add(request: Request): void {
    const { caller, sizeBytes } = request;
    const requests = this.#byCaller.get(caller) ?? new CallerLine();
    requests.push(request);
    if (requests.size === 1) {
      this.#byCaller.set(caller, requests);
      this.#turns.push(requests);
    }
    this.#commands.take(caller);
    this.count += 1;
    this.#bytes.take(caller, sizeBytes);
    this.sizeBytes += sizeBytes;
  }

  take(): Request | undefined {
    const requests = this.#turns.peek();
    if (requests === undefined) return undefined;
    const request = requests.shift()!;
    if (requests.size === 0) this.#turns.shift();
    else if (this.#turns.size > 1) this.#turns.push(this.#turns.shift()!);
    this.#removed(request);
    return request;
  }

  expire(isOver: (request: Request) => boolean): Request[] {
    const over: Request[] = [];
    this.#turns.retain((requests) => {
      for (const request of requests.remove(isOver)) over.push(request);
      return requests.size > 0;
    });
    for (const request of over) this.#removed(request);
    return over;
  }

  #removed({ caller, sizeBytes }: Request): void {
    this.#commands.giveBack(caller);
    this.count -= 1;
    this.#bytes.giveBack(caller, sizeBytes);
    this.sizeBytes -= sizeBytes;
    if (caller !== undefined && this.#byCaller.get(caller)?.size === 0)
      this.#byCaller.delete(caller);
  }
}
