// Durations as text, such as `250ms`, `15m` or `1h30m`.

import { invalidArgument } from './errors.ts';

const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};
const PART = /(\d+(?:\.\d+)?)\s*(ms|s|m|h|d)/g;

/** The milliseconds of a duration. A bare number has no unit, so it throws `invalid_argument` too. */
export function durationMs(name: string, duration: string): number {
  const parts = typeof duration === 'string' ? [...duration.matchAll(PART)] : [];
  if (parts.length === 0 || duration.replace(PART, '').trim() !== '') {
    throw invalidArgument(
      `${name} must be a duration with a unit (ms, s, m, h, d), such as '90s' or '1h30m'`,
    );
  }
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * UNIT_MS[unit!]!, 0);
}
