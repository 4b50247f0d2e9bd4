// Id types that commands, outcomes and effects share.

import type { Id128 } from '@queen-ts/base';

export type { Id128 } from '@queen-ts/base';

/** Names a request over all its attempts: a repeat is recognised and gets the first outcome. */
export interface RequestId {
  /** Minted by the receiving node, or the keyed hash of a client's `Idempotency-Key`. Never zero. */
  readonly words: Id128;
  /** True for a client's key: it is remembered for 10 minutes instead of one. */
  readonly isClientKey: boolean;
  /** Set in a resend whose earlier attempt may have been applied: no entry before this time can have that attempt. */
  readonly sinceUs?: number;
}

/** Partition numbers. They are floats only if one exceeds 32 bits. */
export type PartitionColumn = Uint32Array | Float64Array;
