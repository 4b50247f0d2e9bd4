// Long polls for ephemeral messages. Identical pops on this node share one watch at each owner.
// When a watch fires, the oldest pop tries that owner and the others keep waiting.

import type { Clock } from '@queen-ts/base';
import type { Watch } from '@queen-ts/ephemeral';
import type { NodeId } from '@queen-ts/raft';
import type { CancelSignal } from '../broker/broker.ts';
import { Cancellation } from '../broker/cancellation.ts';
import type { Scheduler } from '../node/scheduler.ts';

/** The delay before an unreachable owner is watched again, in microseconds. */
const RETRY_US = 100_000;

/** Dependencies of {@link LongPolls}. */
export interface LongPollParts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** The owners that may receive messages for a watch; empty while the owners are unknown. */
  readonly ownersOf: (watch: Watch) => readonly NodeId[];
  /** Resolves with true when the owner has messages; rejects when it is unreachable. */
  readonly watch: (owner: NodeId, watch: Watch, signal: CancelSignal) => Promise<boolean>;
}

/** One waiting long poll. */
interface Waiter {
  /** Pops from an owner that reported messages. If none are left, the long poll keeps waiting. */
  readonly attempt: (owner: NodeId) => Promise<void>;
}

/** Long polls with the same queue, partition, group and batch size. */
interface Wanted {
  readonly key: string;
  readonly watch: Watch;
  /** Oldest first. */
  readonly waiters: Set<Waiter>;
  readonly watched: Map<NodeId, Cancellation>;
  /** Serialises the attempts, so that none takes the messages that were meant for another. */
  turn: Promise<void>;
}

/** Ephemeral long polls. Identical pops share one watch at each owner. */
export class LongPolls {
  readonly #parts: LongPollParts;
  readonly #wanted = new Map<string, Wanted>();
  /** For each long poll, the function that ends it. */
  readonly #waits = new Set<() => void>();
  #hasEnded = false;

  constructor(parts: LongPollParts) {
    this.#parts = parts;
  }

  /** The number of waiting long polls. */
  get waitingCount(): number {
    return this.#waits.size;
  }

  /**
   * Calls `attempt` whenever an owner has messages, and resolves with the first value it returns.
   * Resolves with undefined when the deadline passes, the signal aborts or the node stops.
   */
  wait<T>(
    watch: Watch,
    attempt: (owner: NodeId) => Promise<T | undefined>,
    { deadlineUs, signal }: { readonly deadlineUs: number; readonly signal: CancelSignal },
  ): Promise<T | undefined> {
    const restUs = deadlineUs - this.#parts.clock.monotonicUs();
    if (this.#hasEnded || signal.aborted || restUs <= 0) return Promise.resolve(undefined);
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
        // A running attempt resolves the promise itself; otherwise its messages would be lost.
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

  /** Ends all long polls, also later ones, with an empty result. */
  endAll(): void {
    this.#hasEnded = true;
    for (const giveUp of this.#waits) giveUp();
  }

  /** Moves the watches to the current owners. */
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

  /** Watches one owner for as long as any of these long polls waits. */
  async #watch(wanted: Wanted, owner: NodeId): Promise<void> {
    const { scheduler, watch, ownersOf } = this.#parts;
    const cancellation = new Cancellation();
    wanted.watched.set(owner, cancellation);
    // A view expires without an event. This node would then report messages that it refuses to hand out.
    const isOwner = (): boolean => ownersOf(wanted.watch).includes(owner);
    while (wanted.waiters.size > 0 && !cancellation.aborted && isOwner()) {
      const hasSome = await watch(owner, { ...wanted.watch }, cancellation).catch(() => false);
      if (hasSome) {
        wanted.turn = wanted.turn.then(() => tryOldest(wanted, owner));
        await wanted.turn;
      } else if (!cancellation.aborted) {
        // The owner is unreachable or has stopped.
        await new Promise<void>((resolve) => {
          scheduler.after(RETRY_US, resolve);
        });
      }
    }
    wanted.watched.delete(owner);
    // The member may have become an owner again meanwhile.
    if (wanted.waiters.size > 0) this.#watchAll(wanted);
  }
}

async function tryOldest({ waiters }: Wanted, owner: NodeId): Promise<void> {
  const [oldest] = waiters;
  await oldest?.attempt(owner);
}
