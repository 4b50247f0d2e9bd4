// Answers that may take long, bounded in number: whoever waits beyond a few sleeps (ADR 0012).

import { BrokerError } from '@queen-ts/protocol';
import type { ServerResponse } from 'node:http';
import { socketSides } from './exchange.ts';
import type { Exchange } from './exchange.ts';
import type { LongWork } from './long-waits.ts';
import type { SharedCount } from './shared-count.ts';

/** Work that can also be answered where no socket is behind the request. */
export interface AnyLongWork extends LongWork {
  answer(outgoing: ServerResponse | undefined): Promise<Response>;
}

/** Limits the number of long-running responses, and lets idle ones sleep. */
export class LongAnswers {
  readonly #max: number;
  readonly #shared: SharedCount | undefined;
  /** Those that have no answer yet. */
  #inHand = 0;

  /** @param shared makes `max` a limit of all threads together. */
  constructor(max: number, shared?: SharedCount) {
    this.#shared = shared;
    this.#max = max;
  }

  /** Begins the work and answers when it is due. Throws `overloaded` when too much is in hand. */
  async answer(exchange: Exchange, isLong: boolean, begin: () => AnyLongWork): Promise<Response> {
    if (this.#inHand + (this.#shared?.others() ?? 0) >= this.#max) throw tooManyPops();
    const work = begin();
    this.#count(1);
    void work.due.then(() => this.#count(-1));
    const sides = socketSides(exchange);
    const { waits } = exchange.env ?? {};
    if (isLong && sides !== undefined && waits !== undefined) return waits.answer(sides, work);
    if (sides === undefined) work.client.follow(exchange.req.raw.signal);
    else work.client.watch(sides.outgoing);
    await work.due;
    return work.answer(sides?.outgoing);
  }

  #count(change: number): void {
    this.#inHand += change;
    this.#shared?.publish(this.#inHand);
  }
}

function tooManyPops(): BrokerError {
  return new BrokerError('overloaded', 'too many pops are waiting on this node; try again later');
}
