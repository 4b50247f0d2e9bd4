// The memory budget that all ordered tables share. Only the leader enforces it, so replicas never refuse an entry.

/** Pass it to the constructor of every `OrderedTable`. */
export class StateBudget {
  /** Sum of `usedBytes` over the tables. */
  usedBytes = 0;
}

/** What holds a part of a tenant's state: a queue, a KV namespace, or all rows of one feature. */
export interface Holder {
  readonly kind: string;
  /** Empty for the rows of a feature. */
  readonly name: string;
  /** What it holds now, in constant time. The leader may call it long after the request. */
  readonly heldBytes: () => number;
}

/** The bytes that a request adds to one holder. Without a holder, they cannot come from the reserve. */
export interface GrowthPart {
  readonly holder: Holder | undefined;
  readonly bytes: number;
}

/** What a request adds to the state. */
export interface Growth {
  /** Negative when it frees memory. */
  readonly bytes: number;
  /** Whether it finishes work that was accepted earlier, as an ack does. */
  readonly isFinishing?: boolean;
  /** For a step with children: how many steps its job and the ancestors of that have ended. A child's is above its parent's. */
  readonly rank?: number | undefined;
  /** It is called only when the budget has no room. Several parts may have the same holder. */
  readonly parts?: (() => readonly GrowthPart[]) | undefined;
}

/** The growth of a feature that counts its bytes by tenant. */
export function featureGrowth(kind: string, bytes: number, heldBytes: () => number): Growth {
  return { bytes, parts: () => [{ holder: { kind, name: '', heldBytes }, bytes }] };
}
