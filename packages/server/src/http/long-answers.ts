// Answers that may take long, bounded in number: whoever waits beyond a few sleeps (ADR 0012).

import { BrokerError } from '@queen-ts/protocol';
import type { ServerResponse } from 'node:http';
import { socketSides } from './exchange.ts';
import type { Exchange } from './exchange.ts';
import type { LongWork } from './long-waits.ts';

/** Work that can also be answered where no socket is behind the request. */
export interface AnyLongWork extends LongWork {
  answer(outgoing: ServerResponse | undefined): Promise<Response>;
}

/** Limits the number of long-running responses, and lets idle ones sleep. */
export class LongAnswers {
  readonly #max: number;
  /** Those that have no answer yet. */
  #inHand = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** Begins the work and answers when it is due. Throws `overloaded` when too much is in hand. */
  async answer(exchange: Exchange, isLong: boolean, begin: () => AnyLongWork): Promise<Response> {
    if (this.#inHand >= this.#max) throw tooManyPops();
    this.#inHand += 1;
    const work = begin();
    void work.due.then(() => {
      this.#inHand -= 1;
    });
    const sides = socketSides(exchange);
    const { waits } = exchange.env ?? {};
    if (isLong && sides !== undefined && waits !== undefined) return waits.answer(sides, work);
    if (sides === undefined) work.client.follow(exchange.req.raw.signal);
    else work.client.watch(sides.outgoing);
    await work.due;
    return work.answer(sides?.outgoing);
  }
}

function tooManyPops(): BrokerError {
  return new BrokerError('overloaded', 'too many pops are waiting on this node; try again later');
}
