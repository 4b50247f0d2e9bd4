// The fixed memory of pools, which counts against the state budget. What grows with partitions is bounded by their limit.

import type { PoolDefinition } from '@queen-ts/protocol';
import { addTo } from '../../tables/sums.ts';
import { StateBudget } from '../state-budget.ts';
import type { State } from '../state.ts';

/** The objects of a running pool, and of each of its groups. */
const POOL_BYTES = 4096;
const MEMBER_BYTES = 2048;

/** The pool of a group that has priorities and is in none. */
export const PRIVATE_POOL_BYTES = POOL_BYTES + MEMBER_BYTES;

/** A definition counts from when it is stored, because its limits must hold whatever the budget has left later. */
export function runningBytes(definition: PoolDefinition | undefined): number {
  return definition === undefined ? 0 : POOL_BYTES + definition.groups.length * MEMBER_BYTES;
}

export class PoolMemory {
  readonly bytesByTenant = new Map<string, number>();
  readonly #budget: StateBudget;

  constructor(state: State) {
    this.#budget = state.feature(StateBudget);
  }

  add(tenant: string, bytes: number): void {
    this.#budget.usedBytes += bytes;
    addTo(this.bytesByTenant, tenant, bytes);
  }
}
