// Pops that wait for ephemeral messages, wherever those come. For all pops alike of this node there is one
// watch at each owner. When one is served, the oldest pop tries there; the others wait on.

import type { Clock } from '@queen-ts/base';
import type { Watch } from '@queen-ts/ephemeral';
import type { NodeId } from '@queen-ts/raft';
import type { CancelSignal } from '../broker.ts';
import { Cancellation } from '../cancellation.ts';
import type { Scheduler } from '../scheduler.ts';

/** How long an owner that could not be asked is left alone, in microseconds. */
const RETRY_US = 100_000;

/** Parts of the news. */
export interface NewsParts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Who may get something for a watch; nobody while that is not known. */
  readonly ownersOf: (watch: Watch) => readonly NodeId[];
  /** Resolves with true when the owner has something; rejects when it cannot be asked. */
  readonly watch: (owner: NodeId, watch: Watch, signal: CancelSignal) => Promise<boolean>;
}

/** A pop that waits. */
interface Waiter {
  /** Tries to get something from an owner that has some. If nothing was left, it goes on waiting. */
  readonly attempt: (owner: NodeId) => Promise<void>;
}

/** Pops that wait for the same. */
interface Wanted {
  readonly key: string;
  readonly watch: Watch;
  /** Oldest first. */
  readonly waiters: Set<Waiter>;
  readonly watched: Map<NodeId, Cancellation>;
  /** Settles after the attempts so far: one at a time, so that none takes what another one left for it. */
  turn: Promise<void>;
}

/** Ephemeral long polls. Identical pops share one watch at each owner. */
export class News {
  readonly #parts: NewsParts;
  readonly #wanted = new Map<string, Wanted>();
  /** What ends each wait. */
  readonly #waits = new Set<() => void>();

  constructor(parts: NewsParts) {
    this.#parts = parts;
  }

  /** Pops that wait. */
  get waitingCount(): number {
    return this.#waits.size;
  }

  /**
   * Calls `attempt` whenever an owner has something, until it returns a value, and resolves with that;
   * with undefined when the time is over, the signal aborts or the node stops.
   */
  wait<T>(
    watch: Watch,
    attempt: (owner: NodeId) => Promise<T | undefined>,
    { deadlineUs, signal }: { readonly deadlineUs: number; readonly signal: CancelSignal },
  ): Promise<T | undefined> {
    const restUs = deadlineUs - this.#parts.clock.monotonicUs();
    if (signal.aborted || restUs <= 0) return Promise.resolve(undefined);
    const wanted = this.#wantedOf(watch);
    return new Promise((resolve, reject) => {
      const end = (): void => {
        if (!this.#waits.delete(giveUp)) return;
        cancel();
        signal.removeEventListener('abort', giveUp);
        this.#forget(wanted, waiter);
      };
      const giveUp = (): void => {
        end();
        // What an attempt is getting right now comes first: it would be lost.
        if (!isTrying) resolve(undefined);
      };
      let isTrying = false;
      const waiter: Waiter = {
        attempt: async (owner) => {
          isTrying = true;
          try {
            const value = await attempt(owner);
            isTrying = false;
            const isOver = !this.#waits.has(giveUp);
            if (value === undefined && !isOver) return;
            end();
            resolve(value);
          } catch (error) {
            end();
            reject(error as Error);
          }
        },
      };
      const cancel = this.#parts.scheduler.after(restUs, giveUp);
      this.#waits.add(giveUp);
      signal.addEventListener('abort', giveUp, { once: true });
      wanted.waiters.add(waiter);
      this.#watchAll(wanted);
    });
  }

  /** Ends all waits: nothing came. */
  endAll(): void {
    for (const giveUp of this.#waits) giveUp();
  }

  /** Other members may own partitions now. */
  ownersChanged(): void {
    for (const wanted of this.#wanted.values()) this.#watchAll(wanted);
  }

  #wantedOf(watch: Watch): Wanted {
    const { queue, partition, group, batch } = watch;
    const key = JSON.stringify([queue, partition, group, batch]);
    let wanted = this.#wanted.get(key);
    if (wanted === undefined) {
      wanted = { key, watch, waiters: new Set(), watched: new Map(), turn: Promise.resolve() };
      this.#wanted.set(key, wanted);
    }
    return wanted;
  }

  #forget(wanted: Wanted, waiter: Waiter): void {
    wanted.waiters.delete(waiter);
    if (wanted.waiters.size > 0) return;
    this.#wanted.delete(wanted.key);
    for (const cancellation of wanted.watched.values()) cancellation.abort();
  }

  #watchAll(wanted: Wanted): void {
    const owners = this.#parts.ownersOf(wanted.watch);
    for (const [owner, cancellation] of wanted.watched) {
      if (!owners.includes(owner)) cancellation.abort();
    }
    for (const owner of owners) {
      if (!wanted.watched.has(owner)) void this.#watch(wanted, owner);
    }
  }

  /** Follows one owner for as long as somebody waits. */
  async #watch(wanted: Wanted, owner: NodeId): Promise<void> {
    const { scheduler, watch } = this.#parts;
    const cancellation = new Cancellation();
    wanted.watched.set(owner, cancellation);
    while (wanted.waiters.size > 0 && !cancellation.aborted) {
      let isReached = true;
      const hasSome = await watch(owner, { ...wanted.watch }, cancellation).catch(() => {
        isReached = false;
        return false;
      });
      if (hasSome) {
        wanted.turn = wanted.turn.then(() => tryOldest(wanted, owner));
        await wanted.turn;
      } else if (!isReached) {
        await new Promise<void>((resolve) => {
          scheduler.after(RETRY_US, resolve);
        });
      }
    }
    wanted.watched.delete(owner);
    // It may have become an owner again meanwhile.
    if (wanted.waiters.size > 0) this.#watchAll(wanted);
  }
}

async function tryOldest({ waiters }: Wanted, owner: NodeId): Promise<void> {
  const [oldest] = waiters;
  await oldest?.attempt(owner);
}
