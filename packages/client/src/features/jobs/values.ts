// The JSON of a job's progress and result, within the broker's limits.

import { invalidArgument } from '../../errors.ts';
import { encodePayload } from '../../produce/items.ts';

const BYTES_MAX = { result: 56 * 1024, progress: 1024 };

/** A member of a JSON object with a comma in front, as in `,"result":1`. Throws if the broker would refuse the value. */
export function memberOf(name: keyof typeof BYTES_MAX, value: unknown): string {
  const [text, bytesMax] = [encodePayload(value), BYTES_MAX[name]];
  // A UTF-16 unit takes at most three bytes.
  if (text.length * 3 > bytesMax && new TextEncoder().encode(text).length > bytesMax)
    throw invalidArgument(`the ${name} must have at most ${bytesMax} bytes as JSON`);
  return `,"${name}":${text}`;
}
