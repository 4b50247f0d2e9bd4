// The `delayMs` of an ack item without a receipt. Earlier releases ignored it, so no value fails the request.

import { readNumber } from '../../input/values.ts';
import { WAIT_MS_MAX } from '../../limits.ts';
import { ignoredValue } from '../../input/warning.ts';

/** The warning about a delay that is not a number. */
export const INVALID_DELAY = ignoredValue(
  'delayMs is ignored: it must be a number of milliseconds',
);

/** The delay, rounded up and held to the range that pop mode allows; undefined when it is not a number. */
export function readDelay(text: string | undefined): number | undefined {
  const delayMs = readNumber(text);
  if (delayMs === undefined) return undefined;
  return Math.min(Math.max(0, Math.ceil(delayMs)), WAIT_MS_MAX);
}
