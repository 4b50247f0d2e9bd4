// The memory of running pools, which counts against the state budget. Their ready partitions are bounded by the limit on those.

import type { PoolDefinition } from '@queen-ts/protocol';
import { addTo } from '../../tables/sums.ts';
import type { EngineLimits } from '../limits.ts';
import { StateBudget } from '../state-budget.ts';
import type { State } from '../state.ts';
import { roomOf } from '../tenancy/share.ts';

/** The objects of a running pool, and of each of its groups. */
const POOL_BYTES = 4096;
const MEMBER_BYTES = 2048;

/** The part of the budget that the keys and flows of all pools may take. */
const POOL_ROWS_SHARE = 1 / 4;

/** The flows that a group may have whatever other pools have taken. */
const FLOWS_MIN = 32;

/** The pool of a group that has priorities and is in none. */
export const PRIVATE_POOL_BYTES = POOL_BYTES + MEMBER_BYTES;

/** A definition counts from when it is stored, because its limits must hold whatever the budget has left later. */
export function runningBytes(definition: PoolDefinition | undefined): number {
  return definition === undefined ? 0 : POOL_BYTES + definition.groups.length * MEMBER_BYTES;
}

export class PoolMemory {
  readonly bytesByTenant = new Map<string, number>();
  /** The part of that which keys and flows take, and its limit. */
  rowBytes = 0;
  rowBytesMax = Infinity;
  flowsMin = FLOWS_MIN;
  readonly #rowBytesByTenant = new Map<string, number>();
  readonly #budget: StateBudget;

  constructor(state: State) {
    this.#budget = state.feature(StateBudget);
  }

  setLimits({ stateBytesMax, poolRows }: EngineLimits): void {
    this.rowBytesMax = poolRows?.bytesMax ?? stateBytesMax * POOL_ROWS_SHARE;
    this.flowsMin = poolRows?.flowsMin ?? FLOWS_MIN;
  }

  add(tenant: string, bytes: number): void {
    this.#budget.usedBytes += bytes;
    addTo(this.bytesByTenant, tenant, bytes);
  }

  addRows(tenant: string, bytes: number): void {
    this.add(tenant, bytes);
    this.rowBytes += bytes;
    addTo(this.#rowBytesByTenant, tenant, bytes);
  }

  /** It does not depend on the rest of the budget, because a backlog that fills that needs its fair order most. */
  hasRoomForRows(tenant: string): boolean {
    const own = this.#rowBytesByTenant.get(tenant) ?? 0;
    return roomOf(tenant, { max: this.rowBytesMax, total: this.rowBytes, own }) > 0;
  }
}
