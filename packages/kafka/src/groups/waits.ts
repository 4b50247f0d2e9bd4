// Joins and syncs that wait for their group. One periodic read of this node's state serves all of them.
// The groups are replicated, so a wait goes on when another member becomes the leader.

import type { EngineView, Read } from '@queen-ts/engine';
import { kafkaGroupChanges } from '@queen-ts/engine';
import type { Port, RequestContext } from '../port/route.ts';
import { connectionClosing } from './coordinator.ts';

const POLL_US = 25_000;

/** This often a poll asks the leader, so that a member that is cut off sends its clients elsewhere. */
const CONFIRM_US = 2_000_000;

/** The cost of one check, in the units of a read. */
const CHECK_UNITS = 200;

interface Wait {
  /** Returns undefined while the request must wait. */
  readonly check: (view: EngineView) => unknown;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  /** The value of `kafkaGroupChanges` at its last check. */
  changes: number | undefined;
}

/** The waiting requests of one node. A connection has at most one. */
export class GroupWaits {
  readonly #port: Port;
  readonly #waits = new Set<Wait>();
  #isPolling = false;
  #confirmedUs = 0;

  constructor(port: Port) {
    this.#port = port;
  }

  /**
   * Resolves with the first result of `check`, which sees the writes that this node has acknowledged. Rejects with
   * BrokerError when the connection ends or the state cannot be read.
   */
  async until<T>(context: RequestContext, check: (view: EngineView) => T | undefined): Promise<T> {
    const { signal } = context.connection;
    const options = { ...context.options(), from: 'node', caller: context.caller } as const;
    const result = await context.broker.read((view) => checked(view, check), options);
    if (result !== undefined) return result;
    const { access } = context;
    let wait: Wait;
    const waiting = new Promise<T>((resolve, reject) => {
      const scoped = (view: EngineView): unknown => check(access ? view.as(access) : view);
      wait = { check: scoped, resolve: (it) => resolve(it as T), reject, changes: undefined };
      this.#waits.add(wait);
    });
    const end = (): void => wait.reject(connectionClosing());
    if (signal.aborted) end();
    signal.addEventListener('abort', end, { once: true });
    if (!this.#isPolling) this.#confirmedUs = this.#port.clock.monotonicUs();
    this.#schedule();
    return waiting.finally(() => {
      this.#waits.delete(wait);
      signal.removeEventListener('abort', end);
    });
  }

  #schedule(): void {
    if (this.#isPolling || this.#waits.size === 0) return;
    this.#isPolling = true;
    this.#port.scheduler.after(POLL_US, () => {
      this.#poll().catch((error: unknown) => this.#port.onError(error));
    });
  }

  async #poll(): Promise<void> {
    const { broker, clock, settings } = this.#port;
    const nowUs = clock.monotonicUs();
    const isConfirming = nowUs - this.#confirmedUs >= CONFIRM_US;
    const waits = [...this.#waits];
    const deadlineUs = nowUs + (isConfirming ? CONFIRM_US : settings.statementTimeoutMs * 1000);
    try {
      const from = isConfirming ? 'leader' : 'node';
      const read = (view: EngineView): Read<Map<Wait, unknown>> =>
        checkAll(view, waits, isConfirming);
      for (const [wait, result] of await broker.read(read, { deadlineUs, from }))
        wait.resolve(result);
      if (isConfirming) this.#confirmedUs = nowUs;
    } catch (error) {
      // The clients look for a coordinator again and rejoin.
      for (const wait of waits) wait.reject(error);
    } finally {
      this.#isPolling = false;
      this.#schedule();
    }
  }
}

function* checked<T>(view: EngineView, check: (view: EngineView) => T): Read<T> {
  if (view.spend(CHECK_UNITS)) yield;
  return check(view);
}

function* checkAll(
  view: EngineView,
  waits: readonly Wait[],
  isForced: boolean,
): Read<Map<Wait, unknown>> {
  const results = new Map<Wait, unknown>();
  for (const wait of waits) {
    const changes = kafkaGroupChanges(view);
    if (changes === wait.changes && !isForced) continue;
    wait.changes = changes;
    const result = yield* checked(view, wait.check);
    if (result !== undefined) results.set(wait, result);
  }
  return results;
}
