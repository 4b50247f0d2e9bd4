// A timer fires once, not early, and in the entry that removes it. One that was cancelled or replaced never
// fires, and one that nobody touches is removed only by firing. That all fire in the end is part of liveness.

import { decodeUtf8 } from '@queen-ts/base';
import { EFFECT } from '@queen-ts/protocol';
import type { Effect, EffectOf, TimerResult } from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { MIXED_PREFIX, valuesOf } from '../facts/ledger.ts';
import { transactionIdOf, valueOf } from '../facts/message-value.ts';
import type { Facts, Invariant } from './invariant.ts';

/** Only timers append to it. */
export const TIMER_QUEUE = 'timed';

/** Timers with such keys are never rescheduled or cancelled. */
export const KEPT_KEY_PREFIX = 'kept';

interface Timer {
  readonly txn: string;
  readonly dueUs: number;
  state: 'pending' | 'fired' | 'replaced' | 'removed';
}

/** Follows every timer through the committed entries. */
export class TimersFireOnce implements Invariant {
  readonly name = 'timers fire exactly once';
  readonly #facts: Facts;
  readonly #byTxn = new Map<string, Timer>();
  readonly #byKey = new Map<string, Timer>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  effect(effect: Effect, at: { index: number; nowUs: number }, entry: Entry): string | undefined {
    let problem: string | undefined;
    // The mixed workload has its own check of timers.
    if (
      effect.kind !== 'filterDeleted' &&
      'key' in effect &&
      Buffer.from(effect.key as Uint8Array).includes(MIXED_PREFIX)
    )
      return undefined;
    if (effect.kind === 'timerPut') problem = this.#put(effect, entry);
    else if (effect.kind === 'timerDelete') problem = this.#delete(textOf(effect.key));
    else if (effect.kind === EFFECT.APPEND) {
      if (this.#facts.ledger.partition(effect.partition)?.queue !== TIMER_QUEUE) return undefined;
      for (const value of valuesOf(effect, entry)) {
        problem ??= this.#fire(transactionIdOf(value), at.nowUs);
      }
    }
    return problem && `entry ${at.index} ${problem}`;
  }

  taken(entry: Entry): string | undefined {
    for (const { txn, state } of this.#byKey.values()) {
      if (state === 'fired') return `entry ${entry.index} fires timer ${txn} and keeps it`;
    }
    return undefined;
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
    if (effect.attempts > 0) {
      // A timer whose record is in a damaged segment is postponed, and stays pending.
      const awaitsRepair = effect.lastError === 'internal' && this.#facts.hasReadDamage;
      return awaitsRepair ? undefined : `could not fire a timer: ${effect.lastError}`;
    }
    const txn = transactionIdOf(valueOf(entry.payload, effect.recordStart + effect.headSize));
    if (this.#byTxn.has(txn)) return `schedules timer ${txn} again`;
    const timer: Timer = { txn, dueUs: effect.dueUs, state: 'pending' };
    const old = this.#byKey.get(textOf(effect.key));
    if (old !== undefined) old.state = 'replaced';
    this.#byTxn.set(txn, timer);
    this.#byKey.set(textOf(effect.key), timer);
    return undefined;
  }

  #delete(key: string): string | undefined {
    const timer = this.#byKey.get(key);
    if (timer === undefined) return `removes timer ${key}, which is not pending`;
    this.#byKey.delete(key);
    if (timer.state === 'fired') return undefined;
    timer.state = 'removed';
    return key.startsWith(KEPT_KEY_PREFIX) ? `drops timer ${timer.txn}` : undefined;
  }

  /** A timer without a delay fires without ever being stored. */
  #fire(txn: string, nowUs: number): string | undefined {
    const timer = this.#byTxn.get(txn) ?? { txn, dueUs: nowUs, state: 'pending' };
    if (timer.state !== 'pending') return `fires timer ${txn}, which was ${timer.state}`;
    timer.state = 'fired';
    this.#byTxn.set(txn, timer);
    return nowUs < timer.dueUs ? `fires timer ${txn} ${timer.dueUs - nowUs} us early` : undefined;
  }
}

/** The timer key: the last part of a row's key. */
function textOf(key: Uint8Array): string {
  return decodeUtf8(key, key.lastIndexOf(0) + 1, key.length) ?? '';
}
