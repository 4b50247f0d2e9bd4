// A timer fires once, not early, and in the entry that removes it. One that was cancelled or replaced never
// fires, and one that nobody touches is removed only by firing. That all fire in the end is part of liveness.

import { splitTableKey } from '@queen-ts/engine/testing';
import { EFFECT } from '@queen-ts/protocol';
import type { Effect, EffectOf, TimerResult } from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { valuesOf } from '../facts/ledger.ts';
import { transactionIdOf, valueOf } from '../facts/message-value.ts';
import type { Facts, Invariant } from './invariant.ts';

/** Only timers append to it, and it has no quota or limit. */
export const TIMER_QUEUE = 'timed';

/** Timers with such keys are never rescheduled or cancelled. */
export const KEPT_KEY_PREFIX = 'kept';

interface Timer {
  readonly txn: string;
  readonly queue: string;
  /** The entry that set it. */
  readonly index: number;
  readonly dueUs: number;
  state: 'pending' | 'fired' | 'replaced' | 'removed';
}

/** Follows every timer through the committed entries. */
export class TimersFireOnce implements Invariant {
  readonly name = 'timers fire exactly once';
  readonly #facts: Facts;
  readonly #byTxn = new Map<string, Timer>();
  readonly #byKey = new Map<string, Timer>();
  /** The timers that the current entry has fired and not yet removed. */
  readonly #firing = new Set<Timer>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  effect(effect: Effect, at: { index: number; nowUs: number }, entry: Entry): string | undefined {
    let problem: string | undefined;
    if (effect.kind === 'timerPut') problem = this.#put(effect, entry);
    else if (effect.kind === 'timerDelete') problem = this.#delete(effect.key, at.index);
    else if (effect.kind === EFFECT.APPEND) {
      const { queue } = this.#facts.ledger.partition(effect.partition)!;
      for (const value of valuesOf(effect, entry))
        problem ??= this.#append(transactionIdOf(value), queue, at);
    }
    return problem && `entry ${at.index} ${problem}`;
  }

  taken(entry: Entry): string | undefined {
    const [kept] = this.#firing;
    return kept && `entry ${entry.index} fires timer ${kept.txn} and keeps it`;
  }

  timersAnswered(results: readonly TimerResult[]): string | undefined {
    for (const { status, txn } of results) {
      if (status === 'absent') continue;
      const state = this.#byTxn.get(txn ?? '')?.state;
      if (state === undefined || (status === 'cancelled' && state !== 'removed')) {
        return `timer ${txn} was reported as ${status}, in the log it is ${state ?? 'missing'}`;
      }
    }
    return undefined;
  }

  #put(effect: EffectOf<'timerPut'>, entry: Entry): string | undefined {
    const queue = splitTableKey(effect.key, 2)[1]!;
    if (effect.attempts > 0) {
      // A damaged segment, a quota or a limit postpones a timer, and it stays pending.
      const hasCause =
        effect.lastError === 'internal' ? this.#facts.hasReadDamage : queue !== TIMER_QUEUE;
      return hasCause ? undefined : `could not fire a timer: ${effect.lastError}`;
    }
    const txn = transactionIdOf(valueOf(entry.payload, effect.recordStart + effect.headSize));
    if (this.#byTxn.has(txn)) return `schedules timer ${txn} again`;
    const timer: Timer = { txn, queue, index: entry.index, dueUs: effect.dueUs, state: 'pending' };
    const old = this.#byKey.get(effect.key.join());
    if (old !== undefined) old.state = 'replaced';
    this.#byTxn.set(txn, timer);
    this.#byKey.set(effect.key.join(), timer);
    return undefined;
  }

  #delete(key: Uint8Array, index: number): string | undefined {
    const timer = this.#byKey.get(key.join());
    const name = splitTableKey(key, 2)[2]!;
    if (timer === undefined) return `removes timer ${name}, which is not pending`;
    this.#byKey.delete(key.join());
    if (this.#firing.delete(timer)) return undefined;
    timer.state = 'removed';
    const { commands } = this.#facts;
    // A purge drops a delayed push when it is due.
    const isRequested =
      timer.queue === TIMER_QUEUE
        ? !name.startsWith(KEPT_KEY_PREFIX)
        : commands.has(['timers', 'erase', 'deleteTenant'], timer.queue, index) ||
          commands.has(['purgeQueue', 'deleteQueue'], timer.queue, index, timer.index);
    return isRequested ? undefined : `drops timer ${timer.txn}`;
  }

  #append(txn: string, queue: string, at: { index: number; nowUs: number }): string | undefined {
    const { commands } = this.#facts;
    const timer = this.#byTxn.get(txn);
    if (timer === undefined) {
      // A timer without a delay fires without ever being stored.
      if (queue === TIMER_QUEUE)
        this.#byTxn.set(txn, { txn, queue, index: at.index, dueUs: at.nowUs, state: 'fired' });
      return undefined;
    }
    if (timer.state === 'fired' && this.#mayBeCopy(timer, queue, at.index)) return undefined;
    if (timer.state !== 'pending') return `fires timer ${txn}, which was ${timer.state}`;
    if (queue !== timer.queue) return `fires timer ${txn} of ${timer.queue} into ${queue}`;
    timer.state = 'fired';
    this.#firing.add(timer);
    return at.nowUs < timer.dueUs && !commands.has(['fireTimer'], queue, at.index)
      ? `fires timer ${txn} ${timer.dueUs - at.nowUs} us early`
      : undefined;
  }

  /** A link, a replay or a route may bring a message back to its queue. */
  #mayBeCopy(timer: Timer, queue: string, index: number): boolean {
    const { commands } = this.#facts;
    if (queue !== timer.queue) return true;
    return (
      queue !== TIMER_QUEUE &&
      (commands.has(['link', 'replayDeadLetter', 'redrive'], queue, index) ||
        commands.has(['route'], queue, index, 0))
    );
  }
}
