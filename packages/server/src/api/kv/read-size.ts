// The most that the reads of a KV call can return. Worker threads load this, so it does not import the engine.

import { SMALL_BYTES_MAX } from '../../http/budgets/byte-budget.ts';
import type { Exchange } from '../../http/exchange.ts';
import { KV_LIMITS } from '@queen-ts/protocol';
import type { KvConditionalOp, KvOp } from '@queen-ts/protocol';

/** The fields of a row in a response, besides its key and value. */
export const ROW_BYTES = 512;

/** An operation that only reads, and has no condition. */
export type KvRead = Exclude<KvOp, KvConditionalOp>;

/** Whether an operation is a {@link KvRead}. */
export function isUnconditional(op: KvOp): op is KvRead {
  return !('required' in op);
}

/** The most bytes that the results of these reads can have. */
export function bytesMaxOf(reads: readonly KvRead[]): number {
  const { valueBytes, readBytes, keyBytes } = KV_LIMITS;
  let [gets, listed] = [0, 0];
  for (const op of reads) {
    if (op.op === 'get') gets += 1;
    else listed += op.op === 'getMany' ? op.keys.length : op.limit;
  }
  const listedBytes = Math.min(listed * valueBytes, readBytes + valueBytes);
  return gets * valueBytes + listedBytes + (gets + listed) * (ROW_BYTES + keyBytes);
}

/** Whether a read needs no room. Joined calls share what one request may read without. */
export function isSmallRead(exchange: Exchange, bytes: number): boolean {
  return bytes * (exchange.env?.call?.count ?? 1) <= SMALL_BYTES_MAX;
}
