// What a member counts of the requests that it sends to the leader and answers for others, as plain numbers.

import { BrokerError } from '@queen-ts/protocol';
import { PeerRequestError } from '../transport/transport.ts';
import type { PeerRequestFailure } from '../transport/transport.ts';
import { CALL } from '../transport/peer-calls.ts';

/** What is asked: a write, a claim, the index for a read, payloads that this node does not have yet. */
export const FORWARD_CALLS = ['submit', 'pop', 'readIndex', 'payloads'] as const;

/** One of {@link FORWARD_CALLS}. */
export type ForwardCall = (typeof FORWARD_CALLS)[number];

/** Why one came to nothing: `refused` by the leader, else on the way; `overloaded` may be here or there. */
export type ForwardFailure = PeerRequestFailure | 'refused';

const FAILURES: readonly ForwardFailure[] = [
  'refused',
  'unreachable',
  'overloaded',
  'lost',
  'timeout',
  'cancelled',
  'failed',
  'tooLarge',
  'stopped',
];

const CALL_NAMES: ReadonlyMap<number, ForwardCall> = new Map([
  [CALL.SUBMIT, 'submit'],
  [CALL.POP, 'pop'],
  [CALL.READ_INDEX, 'readIndex'],
  [CALL.PAYLOADS, 'payloads'],
]);

/** The name of a kind of call; undefined for one that no client's request has led to. */
export function forwardCallOf(kind: number): ForwardCall | undefined {
  return CALL_NAMES.get(kind);
}

/** Counts since the start of the process. */
export class ForwardCounters {
  /** Sent to a leader, attempts counted one by one. */
  sentTotal = 0;
  /** Answered for other members, refusals included. */
  servedTotal = 0;
  /** On their way now, waiting pops included, and the size of what was sent for them. */
  inFlight = 0;
  inFlightBytes = 0;
  /** Called with the seconds that an answer took; waiting is part of a pop's. Must not throw. */
  onAnswer: (call: ForwardCall, seconds: number) => void = () => {};
  readonly #failures = new Map<ForwardFailure, number>(FAILURES.map((reason) => [reason, 0]));

  /** Every reason with its count, zeros included. */
  get failures(): ReadonlyMap<ForwardFailure, number> {
    return this.#failures;
  }

  /** Counts one that failed with `error`. */
  countFailure(error: unknown): void {
    const reason = reasonOf(error);
    this.#failures.set(reason, (this.#failures.get(reason) ?? 0) + 1);
  }
}

function reasonOf(error: unknown): ForwardFailure {
  if (error instanceof PeerRequestError) return error.reason;
  if (!(error instanceof BrokerError)) return 'failed';
  return error.code === 'overloaded' ? 'overloaded' : 'refused';
}
