// Classifies a failed attempt to reach the leader: whether a retry can help, and whether the
// attempt may have had an effect.

import { BrokerError } from '@queen-ts/protocol';
import type { Command, Outcome } from '@queen-ts/protocol';
import { clientLeft, inDoubtOf, queueFull } from '../broker/refusals.ts';
import { PeerRequestError } from '../transport/transport.ts';

/** A failed attempt. */
export interface AttemptFailure {
  /** The error for the client, if the failure is final. */
  readonly error: unknown;
  /** Whether a retry would fail in the same way. */
  readonly isFinal: boolean;
  /** Whether the request may have been planned. */
  readonly isInDoubt: boolean;
}

/** Error codes that the next leader may not repeat, each with whether the outcome is in doubt. */
const TRANSIENT: ReadonlyMap<string, boolean> = new Map([
  ['no_leader', false],
  ['shutting_down', false],
  ['retry', true],
  ['timeout', true],
  ['outcome_unknown', true],
]);

/** Whether the request was refused for lack of capacity. Such a refusal says nothing about earlier attempts. */
export function isLackOfRoom(error: unknown): boolean {
  return error instanceof BrokerError && ['overloaded', 'storage_full'].includes(error.code);
}

/** Whether a fence or a standby refused the request. That says nothing about earlier attempts either. */
export function isStandbyRefusal(error: unknown): boolean {
  return error instanceof BrokerError && error.code === 'standby';
}

/** The leader cannot tell whether an earlier attempt was applied, and a later attempt would learn no more. */
class OutcomeEvicted extends BrokerError {}

/** Returns the outcome of a resend. Throws if it is unknown, because callers take a refusal to mean that nothing changed. */
export function knownOutcome(outcome: Outcome, kind: Command['kind']): Outcome {
  if (outcome.kind === 'refused' && outcome.code === 'outcome_unknown')
    throw new OutcomeEvicted(inDoubtOf(kind).code, outcome.message);
  return outcome;
}

/** Classifies an attempt by its error. */
export function attemptFailure(error: unknown): AttemptFailure {
  if (error instanceof OutcomeEvicted) return { error, isFinal: true, isInDoubt: true };
  if (error instanceof BrokerError) {
    const isInDoubt = TRANSIENT.get(error.code);
    return { error, isFinal: isInDoubt === undefined, isInDoubt: isInDoubt ?? false };
  }
  if (!(error instanceof PeerRequestError)) return { error, isFinal: true, isInDoubt: true };
  const isInDoubt = error.outcome === 'unknown';
  switch (error.reason) {
    case 'overloaded':
      return { error: queueFull(), isFinal: true, isInDoubt };
    case 'tooLarge': {
      const text = 'the request is too large to be sent to the leader';
      return { error: new BrokerError('too_large', text), isFinal: true, isInDoubt };
    }
    case 'cancelled':
      return { error: clientLeft(), isFinal: true, isInDoubt };
    case 'failed':
    case 'lost':
    case 'stopped':
    case 'timeout':
    case 'unreachable':
      return { error, isFinal: false, isInDoubt };
  }
}
