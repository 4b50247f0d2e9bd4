// One tenant's queues on a node, and the memory that they use.

import { shareOf } from '@queen-ts/base';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import type { EphemeralPush } from '@queen-ts/protocol';
import type { Contents, NodeParts } from './contents.ts';
import { storedSizeOf } from './messages.ts';
import type { Overhead } from './overhead.ts';
import { namedBytes } from './overhead.ts';
import type { EphemeralQueue } from './queue.ts';

/** Bytes that a tenant's quota leaves for its queues on this node. */
export type Allowance = number | 'suspended';

/** Why a tenant may not use more memory; nothing was changed. */
export type TenantProblem = 'feature_gated' | 'storage_quota_exceeded' | 'ephemeral_unavailable';

/** The part of a store that belongs to one tenant. */
export class TenantMemory {
  /** The tenant's queues, oldest first. */
  readonly queues = new Set<EphemeralQueue>();
  /**
   * The node state given to the tenant's queues. It counts memory for both the tenant and the node.
   */
  readonly node: NodeParts;

  /**
   * @param bytesMax the node's memory cap. A tenant's deliveries are also limited to a share of it.
   */
  constructor(tenant: string, node: NodeParts, bytesMax: number) {
    const share = tenant === DEFAULT_TENANT ? Infinity : shareOf(tenant, bytesMax, 0);
    this.node = {
      ...node,
      overhead: new PartOfSum(node.overhead),
      slots: { bytes: 0 },
      canDeliver: () => node.canDeliver() && this.bytes < share,
    };
  }

  /** Bytes used by the tenant's message slots and JavaScript objects. */
  get bytes(): number {
    return this.node.slots.bytes + this.node.overhead.bytes;
  }
}

/** Bytes that a push adds to a queue, which may not exist yet. */
export function growthByPush(
  known: Contents | undefined,
  { partition, spans }: EphemeralPush,
): number {
  let bytes = known?.growthByPartition(partition) ?? namedBytes('PARTITION', partition);
  for (let i = 0; i < spans.length; i += 2) bytes += storedSizeOf(spans[i + 1]! - spans[i]!);
  return bytes;
}

/**
 * Bytes that a new group adds. A queue's first group is free, so that a tenant can always consume.
 */
export function growthByGroup(known: Contents | undefined, group: string): number {
  return known === undefined || known.groups.size === 0 ? 0 : known.growthByGroup(group);
}

class PartOfSum implements Overhead {
  readonly #sum: Overhead;
  #bytes = 0;

  constructor(sum: Overhead) {
    this.#sum = sum;
  }

  get bytes(): number {
    return this.#bytes;
  }

  set bytes(bytes: number) {
    this.#sum.bytes += bytes - this.#bytes;
    this.#bytes = bytes;
  }
}
