// Wraps this node's ephemeral store with a clock: it runs expiry and wakes watches.

import type { Clock } from '@queen-ts/base';
import type { EphemeralDeclarations } from '@queen-ts/engine';
import { EphemeralStore } from '@queen-ts/ephemeral';
import type {
  Allowance,
  Batch,
  PopProblem,
  PushProblem,
  Shipment,
  StoreLimits,
  Watch,
} from '@queen-ts/ephemeral';
import { BrokerError } from '@queen-ts/protocol';
import type {
  EphemeralAck,
  EphemeralPop,
  EphemeralPush,
  SentEphemeralOptions,
} from '@queen-ts/protocol';
import type { CancelSignal } from '../broker/broker.ts';
import type { Scheduler } from '../node/scheduler.ts';
import type { GroupsPage } from './calls.ts';

/** The minimum interval between expiry runs (ms), and so how late an expiry may be noticed. */
const EXPIRE_MS_MIN = 20;

/** The interval between scans for idle queues, in milliseconds. */
const COLLECT_MS = 10_000;

/** A page of groups ends with the queue that reaches this number. */
const PAGE_GROUPS = 1000;

/** Queues that one step of a tenant's deletion removes. */
export const DELETE_STEP_QUEUES = 1000;

const PROBLEMS: Readonly<Record<PushProblem | PopProblem, string>> = {
  queue_full: 'the queue is full: consume its messages, or configure higher limits',
  never_fits:
    "the push can never fit: it exceeds the queue's maxLength or maxBytes even when the queue is " +
    'empty, so do not retry it; send fewer or smaller messages, or configure higher limits',
  ephemeral_unavailable:
    "the memory budget of this node for ephemeral queues, or the tenant's share of it, is exhausted",
  feature_gated: 'the tenant is suspended and can store nothing: ask an operator to enable it',
  storage_quota_exceeded:
    "the tenant's quota has no room for more in ephemeral queues: consume or delete them, or ask an operator to raise maxBytes",
  ephemeral_quota_exceeded: 'the queue has reached its limit of consumer groups',
};

/** Dependencies of {@link LocalQueues}. */
export interface LocalQueuesParts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly limits: StoreLimits;
  /** Identifies this process start, in 16 hexadecimal digits. */
  readonly epoch: string;
  /** The declared queues as this node knows them. */
  readonly declared: () => Readonly<EphemeralDeclarations>;
  /** Absent: no tenant has a quota. */
  readonly allowanceOf?: (tenant: string) => Allowance;
}

/** This node's ephemeral queues, with the clock that drives expiry and wakes watches. */
export class LocalQueues {
  readonly store: EphemeralStore;
  readonly #parts: LocalQueuesParts;
  readonly #watches = new Map<Watch, (hasSome: boolean) => void>();
  #seen: { readonly queues: unknown; readonly changes: number } = { queues: undefined, changes: 0 };
  #cancelTimer: () => void = () => {};
  /** When the timer fires. */
  #armedMs = Infinity;
  #collectedMs = 0;
  #isStopped = false;

  constructor(parts: LocalQueuesParts) {
    this.#parts = parts;
    this.store = new EphemeralStore(parts.limits, parts.epoch, parts.allowanceOf);
  }

  /** Monotonic time in whole milliseconds. */
  get nowMs(): number {
    return Math.floor(this.#parts.clock.monotonicUs() / 1000);
  }

  /** Stores messages, all or none. Throws BrokerError. */
  push(push: EphemeralPush): void {
    this.refresh();
    const problem = this.store.push(push, this.nowMs);
    if (problem === 'never_fits') throw new BrokerError('queue_full', PROBLEMS[problem]);
    if (problem !== undefined) throw new BrokerError(problem, PROBLEMS[problem]);
    this.#changed();
  }

  /**
   * Pops the available messages. Throws BrokerError.
   * @param isPatient see `EphemeralStore.pop`.
   */
  pop(pop: EphemeralPop, canWait: boolean): Batch | undefined {
    this.refresh();
    const batch = this.store.pop(pop, this.nowMs, canWait);
    if (typeof batch === 'string') throw new BrokerError(batch, PROBLEMS[batch]);
    this.#changed();
    return batch;
  }

  /** Subscribes a group to the messages that are pushed from now on. Throws BrokerError. */
  join(pop: Pick<EphemeralPop, 'queue' | 'group'>): void {
    this.refresh();
    const problem = this.store.join(pop, this.nowMs);
    if (problem !== undefined) throw new BrokerError(problem, PROBLEMS[problem]);
  }

  /** Subscribes another member's groups. A group that exceeds a limit is skipped; its pops are refused too. */
  adoptGroups(groups: GroupsPage['groups']): void {
    this.refresh();
    for (const group of groups) this.store.join(group, this.nowMs);
  }

  /** One page of the groups of all queues. Paging restarts if the queue `after` is gone. */
  groupsAfter(after: string | undefined): GroupsPage {
    const { queues } = this.store;
    const groups: Pick<EphemeralPop, 'queue' | 'group'>[] = [];
    let isBehind = after === undefined || !queues.has(after);
    for (const [queue, { contents }] of queues) {
      if (isBehind) {
        for (const group of contents.groups.keys()) groups.push({ queue, group });
        if (groups.length >= PAGE_GROUPS) return { groups, next: queue };
      }
      isBehind ||= queue === after;
    }
    return { groups, next: undefined };
  }

  ack(ack: EphemeralAck): Uint8Array {
    const outcomes = this.store.ack(ack, this.nowMs);
    this.#changed();
    return outcomes;
  }

  release(pop: Pick<EphemeralPop, 'queue' | 'group'>, handed: Float64Array): void {
    this.store.release(pop, handed);
    this.#changed();
  }

  /** Removes a queue; returns whether it was there. */
  delete(queue: string): boolean {
    this.refresh();
    const wasThere = this.store.delete(queue, this.nowMs);
    this.#changed();
    return wasThere;
  }

  /** Removes the oldest {@link DELETE_STEP_QUEUES} queues of a tenant; returns how many are left. */
  deleteSomeOf(tenant: string): number {
    this.refresh();
    const queues = [...this.store.queuesOf(tenant)];
    for (const { name } of queues.slice(0, DELETE_STEP_QUEUES)) this.store.delete(name, this.nowMs);
    this.#changed();
    return Math.max(0, queues.length - DELETE_STEP_QUEUES);
  }

  adopt(shipment: Shipment): number {
    this.refresh();
    const lost = this.store.adopt(shipment, this.nowMs);
    this.#changed();
    return lost;
  }

  /**
   * Resolves with true once messages are available, or with false when the signal aborts or the
   * node stops.
   */
  watch(watch: Watch, signal: CancelSignal): Promise<boolean> {
    if (signal.aborted || this.#isStopped) return Promise.resolve(false);
    return new Promise((resolve) => {
      const giveUp = (): void => {
        this.store.unwatch(watch);
        this.#end(watch, false);
      };
      this.#watches.set(watch, (hasSome) => {
        signal.removeEventListener('abort', giveUp);
        resolve(hasSome);
      });
      signal.addEventListener('abort', giveUp, { once: true });
      this.store.watch(watch, this.nowMs);
      this.#changed();
    });
  }

  /** Applies the queue declarations that were added, changed or removed since the last call. */
  refresh(): void {
    const { queues, changes, recentNames } = this.#parts.declared();
    const missedCount = queues === this.#seen.queues ? changes - this.#seen.changes : Infinity;
    if (missedCount === 0) return;
    this.#seen = { queues, changes };
    const parse = (text: string): SentEphemeralOptions => JSON.parse(text) as SentEphemeralOptions;
    if (missedCount > recentNames.length) {
      const all = Array.from(queues, ([name, text]) => [name, parse(text)] as const);
      return this.store.declare(new Map(all), this.nowMs);
    }
    for (const name of recentNames.slice(-missedCount)) {
      const text = queues.get(name);
      this.store.redeclare(name, text === undefined ? undefined : parse(text), this.nowMs);
    }
  }

  /** Ends watches and timers. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
    for (const watch of this.#watches.keys()) this.#end(watch, false);
  }

  #end(watch: Watch, hasSome: boolean): void {
    const end = this.#watches.get(watch);
    this.#watches.delete(watch);
    end?.(hasSome);
  }

  #changed(): void {
    for (const watch of this.store.serve(this.nowMs)) this.#end(watch, true);
    this.#arm();
  }

  #arm(): void {
    if (this.#isStopped) return;
    const { store, nowMs } = this;
    const collectMs = store.queues.size === 0 ? Infinity : this.#collectedMs + COLLECT_MS;
    const dueMs = Math.max(nowMs + EXPIRE_MS_MIN, Math.min(store.dueMs, collectMs));
    if (dueMs >= this.#armedMs) return;
    this.#cancelTimer();
    this.#armedMs = dueMs;
    this.#cancelTimer = this.#parts.scheduler.after((dueMs - nowMs) * 1000, () => this.#due());
  }

  #due(): void {
    const { store, nowMs } = this;
    this.#armedMs = Infinity;
    store.expire(nowMs);
    if (nowMs >= this.#collectedMs + COLLECT_MS) {
      this.#collectedMs = nowMs;
      store.collect(nowMs);
    }
    this.#changed();
  }
}
