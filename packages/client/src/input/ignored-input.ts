// Refuses keys and arguments that a call would otherwise ignore.

import { invalidArgument } from '../errors.ts';
import type { QueenError } from '../errors.ts';

/** The error of a call that has no use for `inputs`. `advice` says what to do instead. */
export function wouldIgnore(call: string, inputs: readonly string[], advice: string): QueenError {
  return invalidArgument(`${call} would ignore ${inputs.join(', ')}: ${advice}`);
}

/** Refuses the options of a call that have a value and are not in `known`. */
export function refuseIgnored(
  call: string,
  options: object | undefined,
  known: readonly string[],
): void {
  const keys = otherKeys(options, known);
  if (keys !== undefined) throw wouldIgnore(call, keys, `it has ${known.join(', ')}`);
}

/** The keys that have a value and are not in `known`, quoted; undefined when there are none. */
export function otherKeys(
  object: object | undefined,
  known: readonly string[],
): string[] | undefined {
  let keys: string[] | undefined;
  for (const key in object) {
    if (known.includes(key) || (object as Record<string, unknown>)[key] === undefined) continue;
    (keys ??= []).push(JSON.stringify(key));
  }
  return keys;
}
