// The priority of a message, a job or a timer.

import { invalidArgument } from '../errors.ts';

/** What a priority must be. */
export const PRIORITY_RULE = 'a whole number from 0 to 9';

/** Whether the value is a priority, or absent. */
export function isPriority(value: unknown): value is number | null | undefined {
  const given = (value ?? 0) as number;
  return Number.isInteger(given) && given >= 0 && given <= 9;
}

/** Undefined stands for 0, which is not sent. Throws `invalid_argument`. */
export function readPriority(value: unknown): number | undefined {
  if (isPriority(value)) return value || undefined;
  const shown = typeof value === 'number' ? value : `of the type ${typeof value}`;
  throw invalidArgument(`priority must be ${PRIORITY_RULE}, not ${shown}`);
}
