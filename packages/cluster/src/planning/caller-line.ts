// The waiting commands of one caller at one priority. They go in the order of their arrival, except that a command for a
// queue without waiting commands passes those for other queues. So a busy queue does not hold up a quiet one, and the
// commands that name the same queue keep their order.

import { Fifo } from '@queen-ts/base';
import { namedQueuesOf } from '@queen-ts/protocol';
import type { Request } from '../broker/request.ts';

/** A shorter line is not worth passing, so the queues of its commands are not looked at, and nothing passes them. */
const PASSED_MIN = 4;

/** Commands that name no queue keep their order as if they shared one. */
const UNNAMED = [''];

interface Waiting {
  readonly request: Request;
  readonly arrival: number;
  /** Undefined if it joined a short line. */
  readonly queues: readonly string[] | undefined;
}

export class CallerLine {
  readonly #main = new Fifo<Waiting>();
  readonly #passing = new Fifo<Waiting>();
  /** The number of waiting commands for each queue, and of those whose queues were not looked at. */
  readonly #counts = new Map<string, number>();
  #uncounted = 0;
  #arrivals = 0;
  #hasPassed = false;

  get size(): number {
    return this.#main.size + this.#passing.size;
  }

  /** The request that {@link shift} would return. */
  peek(): Request | undefined {
    return this.#next.peek()?.request;
  }

  push(request: Request): void {
    const queues = this.size < PASSED_MIN ? undefined : queuesOf(request);
    const mayPass = this.#uncounted === 0 && queues?.every((it) => !this.#counts.has(it));
    this.#arrivals += 1;
    (mayPass ? this.#passing : this.#main).push({ request, arrival: this.#arrivals, queues });
    this.#count(queues, 1);
  }

  shift(): Request | undefined {
    const line = this.#next;
    const waiting = line.shift();
    this.#hasPassed = line === this.#passing;
    if (waiting !== undefined) this.#count(waiting.queues, -1);
    return waiting?.request;
  }

  /** Removes and returns the requests for which `isOver` holds, in the order of their arrival. */
  remove(isOver: (request: Request) => boolean): Request[] {
    const removed: Waiting[] = [];
    for (const line of [this.#main, this.#passing])
      line.retain((it) => !isOver(it.request) || removed.push(it) === 0);
    for (const { queues } of removed) this.#count(queues, -1);
    return removed.sort((a, b) => a.arrival - b.arrival).map(({ request }) => request);
  }

  /** The two lines alternate, but the main one never passes the other. */
  get #next(): Fifo<Waiting> {
    const passing = this.#passing.peek();
    if (passing === undefined) return this.#main;
    const isMainOlder = (this.#main.peek()?.arrival ?? Infinity) < passing.arrival;
    return this.#hasPassed && isMainOlder ? this.#main : this.#passing;
  }

  #count(queues: readonly string[] | undefined, change: number): void {
    if (queues === undefined) return void (this.#uncounted += change);
    for (const name of queues) {
      const count = (this.#counts.get(name) ?? 0) + change;
      if (count === 0) this.#counts.delete(name);
      else this.#counts.set(name, count);
    }
  }
}

function queuesOf({ command }: Request): readonly string[] {
  const queues = namedQueuesOf(command);
  return queues?.length ? queues : UNNAMED;
}
