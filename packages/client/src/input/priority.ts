// The priority of a message, a job or a timer.

import { invalidArgument } from '../errors.ts';

/** Undefined stands for 0, which is not sent. Throws `invalid_argument`. */
export function readPriority(value: unknown): number | undefined {
  const given = (value ?? 0) as number;
  if (Number.isInteger(given) && given >= 0 && given <= 9) return given || undefined;
  const shown = typeof value === 'number' ? value : `of the type ${typeof value}`;
  throw invalidArgument(`priority must be a whole number from 0 to 9, not ${shown}`);
}

/** The partition of a message that names none, by the broker's rule. An expected offset is one of `Default`. */
export function defaultPartition({ priority, expectedOffset }: Record<string, unknown>): string {
  const own = (expectedOffset ?? undefined) === undefined ? readPriority(priority) : undefined;
  return own === undefined ? 'Default' : `Default.priority-${own}`;
}
