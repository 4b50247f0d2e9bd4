// A reading queue or filtered group gets each match of its source once, in order. That it gets all in the end is part of liveness.

import { EFFECT } from '@queen-ts/protocol';
import type { Effect } from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { READER_PREFIX, valuesOf } from '../facts/ledger.ts';
import type { Ledger } from '../facts/ledger.ts';
import { transactionIdOf } from '../facts/message-value.ts';
import type { Facts, Invariant } from './invariant.ts';
import { TIMER_QUEUE } from './timers.ts';

/** A reading queue, or the hidden queue of a filtered `group`. It takes the transaction ids from `firstId` on. */
interface Reader {
  readonly queue: string;
  readonly source: string;
  readonly firstId: string;
  readonly group?: string;
}

/** In the order of their creation. */
export const READERS: readonly Reader[] = [
  { queue: `${READER_PREFIX}1`, source: TIMER_QUEUE, firstId: 'm2' },
  { queue: `${READER_PREFIX}2`, source: TIMER_QUEUE, firstId: 'm' },
  { queue: `${READER_PREFIX}3`, source: `${READER_PREFIX}1`, firstId: 'm4' },
  { queue: `${READER_PREFIX}2\u0001g`, source: `${READER_PREFIX}2`, firstId: 'm3', group: 'g' },
];

/** What a reader's partition must hold when it has caught up. */
export function matchesOf(ledger: Ledger, queue: string, partition: string): number[] {
  const { source, firstId } = READERS.find((it) => it.queue === queue)!;
  const { values = [] } = ledger.partitionsOf(source).find(({ name }) => name === partition) ?? {};
  return values.filter((value) => transactionIdOf(value) >= firstId);
}

/** Compares every copy with its source. */
export class RoutesCopyOnce implements Invariant {
  readonly name = 'routes copy each match once, in order';
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  effect(effect: Effect, at: { index: number }, entry: Entry): string | undefined {
    if (effect.kind !== EFFECT.APPEND) return undefined;
    const { ledger } = this.#facts;
    const partition = ledger.partition(effect.partition);
    if (partition?.queue.startsWith(READER_PREFIX) !== true) return undefined;
    const { baseOffset, count } = effect;
    const due = matchesOf(ledger, partition.queue, partition.name).slice(
      baseOffset,
      baseOffset + count,
    );
    const copied = valuesOf(effect, entry);
    if (copied.join() === due.join()) return undefined;
    return `entry ${at.index} copies ${copied.join()} to ${partition.queue}, the next matches are ${due.join()}`;
  }
}
