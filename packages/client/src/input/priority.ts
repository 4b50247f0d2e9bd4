// The priority of a message, a job or a timer.

import { invalidArgument } from '../errors.ts';

/** Undefined stands for 0, which is not sent. Throws `invalid_argument`. */
export function readPriority(value: unknown): number | undefined {
  const given = (value ?? 0) as number;
  if (Number.isInteger(given) && given >= 0 && given <= 9) return given || undefined;
  const shown = typeof value === 'number' ? value : `of the type ${typeof value}`;
  throw invalidArgument(`priority must be a whole number from 0 to 9, not ${shown}`);
}

/** The partition of a message that names none. */
export function defaultPartition(priority: number | undefined): string {
  return priority ? `Default.priority-${priority}` : 'Default';
}
