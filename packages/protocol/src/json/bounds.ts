// Bounds on what the broker builds from a JSON body, whatever its route (ADR 0045). Payloads are only
// scanned, so they count towards none of them.

import { decodeUtf8 } from '@queen-ts/base';
import { BrokerError } from '../errors.ts';

/** Each bound lies well above the largest valid request of every route. */
export const BODY_BOUNDS = {
  /** Elements of all lists that a route reads. */
  elements: 2 ** 20,
  /** Elements past the limit of one list. Up to here, the route's parser refuses it with its own error. */
  excessElements: 2 ** 17,
  /** Unknown and repeated fields. */
  unusedFields: 2 ** 20,
  /** Those of one object. */
  unusedFieldsOfObject: 4096,
  /** Values of a body that is built as a whole, unknown fields included. */
  documentValues: 2 ** 19,
  /** One array or object where the route expects something else, in bytes. */
  misplacedBytes: 2 ** 23,
  /** One name, id, number or other text that is decoded, in bytes as it is written. */
  textBytes: 2 ** 20,
} as const;

/** The text of scanned bytes. Throws `bad_request` beyond the bound, so no request puts more on the heap. */
export function decodeText(bytes: Uint8Array, from: number, toExclusive: number): string {
  const size = toExclusive - from;
  if (size <= BODY_BOUNDS.textBytes) return decodeUtf8(bytes, from, toExclusive)!;
  const limit = `only payloads may have more than ${BODY_BOUNDS.textBytes}`;
  throw new BrokerError('bad_request', `a name or value in the body has ${size} bytes: ${limit}`);
}
