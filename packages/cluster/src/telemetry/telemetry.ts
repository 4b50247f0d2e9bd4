// What one node measures while it serves requests. Plain counters: nothing here reads a clock, and
// nothing in the broker depends on it.

import { Activity, Distribution } from '@queen-ts/engine';
import type { Engine } from '@queen-ts/engine';
import type { Command, Outcome } from '@queen-ts/protocol';
import { Consumers } from './consumers.ts';
import { Stalls } from './stalls.ts';

/** Bucket bounds in seconds: from one synced write on a fast disk to the time limit of a request. */
const BOUNDS = [
  0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 30,
];

/** A request that the leader has responded to. Times are monotonic microseconds. */
interface Served {
  readonly command: Command;
  /** When the request reached the leader; for a long poll, when it was woken. */
  readonly sinceUs: number;
}

/** Counters and latencies since the start of the process. */
export class Telemetry {
  readonly activity = new Activity();
  readonly consumers = new Consumers();
  /** Seconds from the arrival at the leader to the commit. Pops count only if they delivered. */
  readonly latencies = {
    push: new Distribution(BOUNDS),
    pop: new Distribution(BOUNDS),
    ack: new Distribution(BOUNDS),
    transaction: new Distribution(BOUNDS),
  } as const;
  /** Seconds of each synced append to the log. */
  readonly fsyncs = new Distribution(BOUNDS);
  readonly stalls = new Stalls();
  /** Members that this node, as the leader, found without entries that they had acknowledged. */
  restoredMembersTotal = 0;

  /** Notes a committed response. */
  noteResponse(engine: Engine, request: Served, outcome: Outcome, nowUs: number): void {
    const { command, sinceUs } = request;
    this.activity.noteResponse(engine.state, command, outcome);
    if (command.kind === 'pop') this.consumers.notePop(command, nowUs);
    this.#latencyOf(outcome)?.add((nowUs - sinceUs) / 1e6);
  }

  #latencyOf(outcome: Outcome): Distribution | undefined {
    const { push, pop, ack, transaction } = this.latencies;
    if (outcome.kind === 'push' || outcome.kind === 'produce') return push;
    if (outcome.kind === 'pop') return outcome.claims.length > 0 ? pop : undefined;
    if (outcome.kind === 'ack' || outcome.kind === 'ackLeases' || outcome.kind === 'settle')
      return ack;
    return outcome.kind === 'transaction' ? transaction : undefined;
  }
}
