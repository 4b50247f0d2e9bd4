// One request, from its arrival to its response.

import { assert } from '@queen-ts/base';
import type { Caller } from '@queen-ts/base';
import { callerOfAccess, payloadBytesOf, ZERO_ID } from '@queen-ts/protocol';
import type { Command, Id128, Outcome, PopCommand, RequestId } from '@queen-ts/protocol';
import { inDoubt } from './refusals.ts';

/** Fixed cost that a queued command is charged on top of its body, in bytes. */
const COMMAND_OVERHEAD_BYTES = 256;

/**
 * How long after its deadline a pop may still be planned. The deadline bounds the wait for messages, and can be shorter
 * than one disk write. This is less than the `POP_RESPONSE_US` for which a forwarding member waits past the deadline.
 */
export const POP_GRACE_US = 2_000_000;

/** What the age of a resent pop may lack: its way to the leader, and the drift of clocks. */
const TRANSIT_US = 1_000_000;

/**
 * The state of a request. `queued`: it waits for a planning cycle. `parked`: it is an empty pop that waits for
 * messages. `planned`: its outcome waits for a commit. `finished`: its promise is settled.
 */
export type RequestState = 'queued' | 'parked' | 'planned' | 'finished';

/** A command with its deadline and the promise of its outcome. */
export class Request<C extends Command = Command> {
  command: C;
  /** Identifies the request across its attempts; undefined when it is never retried. */
  readonly id: RequestId | undefined;
  /** The caller whose shares of the leader's limits the request uses. */
  readonly caller: Caller;
  /** Monotonic microseconds. */
  deadlineUs: number;
  /** The size that is charged against the queue limits, in bytes. */
  readonly sizeBytes: number;
  /**
   * The start of the latency measurement, in monotonic microseconds: when the request was queued
   * or, for a parked pop, when it claimed messages.
   */
  sinceUs = 0;
  /** Settles exactly once. */
  readonly outcome: Promise<Outcome>;
  state: RequestState = 'queued';
  /** Whether a first step of several was planned. It may be committed even if the request is queued again. */
  hasBegun = false;
  /** Called as the request finishes; without an outcome if it has failed. */
  onFinish: ((outcome?: Outcome) => void) | undefined;
  readonly #settlers: PromiseWithResolvers<Outcome>;

  constructor(command: C, deadlineUs: number, id?: RequestId) {
    this.command = command;
    this.id = id;
    this.caller = callerOfAccess(command.access);
    this.deadlineUs = deadlineUs;
    this.sizeBytes = COMMAND_OVERHEAD_BYTES + payloadBytesOf(command);
    this.#settlers = Promise.withResolvers<Outcome>();
    this.outcome = this.#settlers.promise;
  }

  /** The monotonic time from which a leader no longer plans the request. */
  get lastPlanUs(): number {
    return this.deadlineUs;
  }

  /** Resolves the request with its planned outcome. */
  respond(outcome: Outcome): void {
    assert(this.state !== 'finished', () => `${this.command.kind} finished twice`);
    this.state = 'finished';
    this.#settlers.resolve(outcome);
    this.onFinish?.(outcome);
  }

  /** Rejects the request with an error. */
  fail(error: Error): void {
    assert(this.state !== 'finished', () => `${this.command.kind} failed after its response`);
    this.state = 'finished';
    this.#settlers.reject(error);
    this.onFinish?.();
  }

  /** Rejects an open request with an error that says that nothing changed, or as in doubt if that may be untrue. */
  refuse(error: Error): void {
    if (this.state === 'finished') return;
    this.fail(this.state === 'planned' || this.hasBegun ? inDoubt(this) : error);
  }
}

/** A pop request, which may be parked, and cancelled by its client. */
export class PopRequest extends Request<PopCommand> {
  /** Whether the pop is parked when it finds no messages. */
  wait: boolean;
  /** Arrival order over all pops of this node; parked pops wake oldest first. */
  readonly ticket: number;
  /** The empty outcome that a parked pop returns at its deadline. */
  lastEmpty: Outcome | undefined;
  /**
   * The monotonic time until which the pop waits for a fuller batch; undefined if it is not held.
   */
  heldUntilUs: number | undefined;
  readonly #lastDeadlineUs: number;

  constructor(
    command: PopCommand,
    options: {
      readonly deadlineUs: number;
      readonly wait: boolean;
      readonly ticket: number;
      readonly id?: RequestId | undefined;
    },
  ) {
    super(command, options.deadlineUs, options.id);
    this.#lastDeadlineUs = options.deadlineUs + POP_GRACE_US;
    this.wait = options.wait;
    this.ticket = options.ticket;
  }

  override get lastPlanUs(): number {
    return this.#lastDeadlineUs;
  }

  /** Whether the last attempt ran out of its work budget, so that messages may remain. */
  get isSearching(): boolean {
    return this.lastEmpty?.kind === 'pop' && this.lastEmpty.isCut;
  }

  /** Makes a long poll at its deadline an ordinary pop, with a little more time to finish its search. */
  stopWaiting(): void {
    this.wait = false;
    this.deadlineUs = this.#lastDeadlineUs;
  }

  /**
   * Pins the subscription mode `new` to `nowUs`, the time of the first attempt. Messages that
   * arrive while the pop waits then count as new, even if its group is only registered later.
   */
  anchorAt(nowUs: number): void {
    const { subscription } = this.command;
    if (subscription.mode !== 'new' || subscription.sinceUs !== undefined) return;
    this.command = { ...this.command, subscription: { mode: 'new', sinceUs: nowUs } };
  }

  /**
   * Pins the mode `new` of a resent pop to the later of two times that both precede its arrival. The sender's `sinceUs`
   * is too early if that node was behind. The age gives the other, because log time runs no faster than real time.
   */
  anchorAtArrival(nowUs: number, monotonicUs: number): void {
    const { subscription } = this.command;
    if (subscription.mode !== 'new' || subscription.ageUs === undefined) return;
    const ageUs = Math.ceil(subscription.ageUs + TRANSIT_US + monotonicUs - this.sinceUs);
    const sinceUs = Math.min(nowUs, Math.max(subscription.sinceUs ?? 0, nowUs - ageUs));
    this.command = { ...this.command, subscription: { mode: 'new', sinceUs } };
  }
}

/** The outcome of a pop that ends without having been planned. */
export function emptyOutcome({ group, autoAck }: PopCommand): Outcome {
  return {
    kind: 'pop',
    leaseId: ZERO_ID,
    autoAck,
    group,
    claims: [],
    messageCount: 0,
    emptyReason: 'empty',
    isCut: false,
    conflation: false,
    conflationConflict: false,
  };
}

/** Whether the outcome is a pop without messages, which may be parked. */
export function isEmptyPop(outcome: Outcome): boolean {
  return outcome.kind === 'pop' && outcome.claims.length === 0;
}

/** The lease to release if the outcome cannot be delivered; undefined if it has none. */
export function claimOf(outcome: Outcome): Id128 | undefined {
  if (outcome.kind !== 'pop' || outcome.claims.length === 0 || outcome.autoAck) return undefined;
  return outcome.leaseId;
}
