// Limits the number of long-running responses. Beyond a small number, the waiting ones sleep (ADR 0012).

import { Shares } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { ServerResponse } from 'node:http';
import { callerOf, principalOf } from '../request/principal.ts';
import { socketSides } from '../exchange.ts';
import type { Exchange } from '../exchange.ts';
import type { LongWork } from '../sockets/long-waits.ts';
import type { SharedCount } from '../budgets/shared-count.ts';

/** Work that can also respond to a request without a socket. */
export interface AnyLongWork extends LongWork {
  respond(outgoing: ServerResponse | undefined): Promise<Response>;
}

/** Limits the number of long-running responses, and lets idle ones sleep. */
export class LongResponses {
  /** Those that have no response yet. */
  readonly #pending: Shares;

  /** @param shared makes `max` a limit of all threads together. */
  constructor(max: number, shared?: SharedCount) {
    this.#pending = new Shares(max, shared);
  }

  /** Begins the work and responds when it is due. Throws `overloaded` when the caller's share is used up. */
  async respond(exchange: Exchange, isLong: boolean, begin: () => AnyLongWork): Promise<Response> {
    const sides = socketSides(exchange);
    const { waits } = exchange.env ?? {};
    if (isLong && sides !== undefined && waits !== undefined) {
      return waits.respond(sides, this.#admit(exchange, begin));
    }
    const work = this.begin(exchange, begin);
    await work.due;
    return work.respond(sides?.outgoing);
  }

  /** Begins work that does not sleep, and tells it when the client leaves. Throws as {@link respond}. */
  begin<Work extends AnyLongWork>(exchange: Exchange, begin: () => Work): Work {
    const work = this.#admit(exchange, begin);
    const sides = socketSides(exchange);
    if (sides === undefined) work.client.follow(exchange.req.raw.signal);
    else work.client.watch(sides.outgoing);
    return work;
  }

  #admit<Work extends AnyLongWork>(exchange: Exchange, begin: () => Work): Work {
    const caller = callerOf(principalOf(exchange));
    if (!this.#pending.fits(caller)) throw tooManyPops();
    const work = begin();
    this.#pending.take(caller);
    void work.due.then(() => this.#pending.giveBack(caller));
    return work;
  }
}

function tooManyPops(): BrokerError {
  return new BrokerError('overloaded', 'too many pops are waiting on this node; try again later');
}
