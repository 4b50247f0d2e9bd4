// Conditional appends.

import { invalidArgument } from '../errors.ts';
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

/** Throws `invalid_argument` for a condition in a place where it has no effect. */
export function refuseCondition(input: unknown, place: string): void {
  if (((input as PushEnvelope | undefined)?.expectedOffset ?? undefined) === undefined) return;
  const advice = 'pass it to send() of a durable queue, or put it into an item of its push()';
  throw invalidArgument(`${place} cannot have an expectedOffset: ${advice}`);
}
