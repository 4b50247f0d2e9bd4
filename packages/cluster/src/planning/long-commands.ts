// Commands that take several cycles, because they may touch every partition of a queue or tens of
// thousands of messages. The engine plans one bounded step per entry, and the client gets one
// response after the last step. Committed steps stay durable: if leadership ends in between, the
// response is `outcome_unknown`, and repeating the command completes it.

import { Shares, Turns } from '@queen-ts/base';
import { mayBeLong, nextStep } from '@queen-ts/protocol';
import type { Command, Outcome } from '@queen-ts/protocol';
import { inDoubt, tooManyLongCommands } from '../broker/refusals.ts';
import type { Request } from '../broker/request.ts';

/** The most steps planned in one cycle. Each command gets at most one. */
const STEPS_PER_CYCLE = 8;

interface LongCommand {
  readonly request: Request;
  /** The command's next step. */
  readonly command: Command;
}

/** The commands that wait for their next step. Callers take turns, and so do the commands of one caller. */
export class LongCommands {
  readonly #waiting = new Turns<LongCommand>(({ request }) => request.caller);
  readonly #max: number;
  readonly #shares: Shares;

  /** @param max the most commands that may be in progress at once. */
  constructor(max: number) {
    this.#max = max;
    this.#shares = new Shares(max);
  }

  /** The number of commands in progress. */
  get size(): number {
    return this.#waiting.size;
  }

  /** Fails a possibly long command if too many are in progress; returns whether it did. */
  refuse(request: Request): boolean {
    if (this.#shares.fits(request.caller) || !mayBeLong(request.command)) return false;
    request.refuse(tooManyLongCommands(this.#max));
    return true;
  }

  /** Queues a request whose first step left work to do; returns false when it is complete. */
  keep(request: Request, outcome: Outcome): boolean {
    return this.#keep(request, request.command, outcome);
  }

  /**
   * Plans the next step of waiting commands until `isEnough` holds, and settles the complete ones.
   * `plan` returns undefined when it has failed or taken over the request.
   */
  advance(
    plan: (command: Command, request: Request) => Outcome | undefined,
    settle: (request: Request, outcome: Outcome) => void,
    isEnough: () => boolean,
  ): void {
    if (this.#waiting.size === 0) return;
    const stepped = new Set<Request>();
    const turns = this.#waiting.take(({ request }) => !stepped.has(request));
    while (stepped.size < STEPS_PER_CYCLE && !isEnough()) {
      const next = turns.next().value;
      if (next === undefined) return;
      this.#waiting.delete(next);
      stepped.add(next.request);
      this.#shares.giveBack(next.request.caller);
      // The client is gone and would not receive what the pop claims.
      if (next.command.kind === 'pop' && next.request.state === 'finished') continue;
      const outcome = plan(next.command, next.request);
      if (outcome === undefined) continue;
      if (!this.#keep(next.request, next.command, outcome)) settle(next.request, outcome);
    }
  }

  /** Fails the requests whose deadline has passed. Their commands still run to completion. */
  expire(nowUs: number): void {
    for (const { request } of this.#waiting) {
      const isOver = request.state !== 'finished' && request.deadlineUs <= nowUs;
      if (isOver) request.fail(inDoubt(request));
    }
  }

  /** Removes and returns every request, abandoning its remaining steps. */
  drain(): Request[] {
    const requests = this.#waiting.drain().map(({ request }) => request);
    for (const { caller } of requests) this.#shares.giveBack(caller);
    return requests;
  }

  #keep(request: Request, command: Command, outcome: Outcome): boolean {
    const next = nextStep(command, outcome);
    if (next === undefined) return false;
    // A step may already be durable, so any failure from now on leaves the outcome unknown.
    if (request.state !== 'finished') request.state = 'planned';
    request.hasBegun = true;
    this.#shares.take(request.caller);
    this.#waiting.add({ request, command: next });
    return true;
  }
}
