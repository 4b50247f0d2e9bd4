// Conditional appends. Older brokers ignore `expectedOffset` and store the message, so unless the broker lists the
// capability, a request with a condition goes to a path that they do not have.

import { invalidArgument, QueenError } from '../errors.ts';
import type { HttpClient } from '../http/http-client.ts';
import { wholeNumber } from '../input/arguments.ts';
import type { PushEnvelope } from './push-types.ts';

/** Undefined when the message has no condition. Throws `invalid_argument`. */
export function readCondition(
  { expectedOffset }: PushEnvelope,
  isDelayed: boolean,
): number | undefined {
  if (expectedOffset === undefined || expectedOffset === null) return undefined;
  if (isDelayed) throw invalidArgument('a message takes a delay or expectedOffset, not both');
  return wholeNumber('expectedOffset', expectedOffset, 0);
}

/** Throws `invalid_argument` if input that is otherwise only reported as ignored has a condition. */
export function refuseCondition(input: unknown, place: string): void {
  if (((input as PushEnvelope | undefined)?.expectedOffset ?? undefined) === undefined) return;
  const advice = 'pass it to send() of a durable queue, or put it into an item of its push()';
  throw invalidArgument(`${place} cannot have an expectedOffset: ${advice}`);
}

/** The `choosePath` of a push or a transaction that has a condition. */
export function conditionalPath(http: HttpClient, path: string): () => Promise<string> {
  return http.capabilities.pathChooser('conditionalAppends', path, `${path}/conditional`);
}

/** Rethrows the failure of a conditional request, and explains the 404 of an older broker. */
export function rethrowConditional(cause: unknown): never {
  if (!(cause instanceof QueenError) || cause.code !== 'no_such_route') throw cause;
  const message = 'the broker cannot check expectedOffset: upgrade it to a version after 0.3.0';
  throw new QueenError('not_supported', message, {
    status: 404,
    outcomeKnown: cause.outcomeKnown,
    cause,
  });
}
