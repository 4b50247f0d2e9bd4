// Parsers for the values of options and arguments.

import { InvalidArgumentError } from 'commander';

const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Refuses the empty string, which an unset shell variable gives and which would widen a command. */
export function parseName(text: string): string {
  if (text !== '') return text;
  throw new InvalidArgumentError('It is empty.');
}

/** A duration such as `500ms`, `30s`, `5m`, `2h` or `7d`, in milliseconds. A bare number is seconds. */
export function parseDuration(text: string): number {
  const [, count, unit = 's'] = /^(\d{1,9}(?:\.\d+)?)(ms|s|m|h|d)?$/.exec(text) ?? [];
  if (count !== undefined) return Math.round(Number(count) * UNIT_MS[unit]!);
  throw new InvalidArgumentError('Use a duration such as 500ms, 30s, 5m, 2h or 7d.');
}
