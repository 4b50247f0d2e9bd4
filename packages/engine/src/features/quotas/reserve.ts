// The reserve beyond the state budget, and who has taken it (ADR 0104). Only the leader keeps these accounts. A new
// leader starts without any, and divides what is still free.

import { shareOf } from '@queen-ts/base';
import { accessKey } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { PoolMemory } from '../../state/pools/memory.ts';
import type { Growth, Holder } from '../../state/state-budget.ts';
import { roomOf } from '../../state/tenancy/share.ts';
import { addTo } from '../../tables/sums.ts';
import { COPY_BYTES } from '../jobs/records/size.ts';
import { Jobs } from '../jobs/records/state.ts';
import { budgetBytes } from './holders.ts';

/** The size of the reserve, and the most that a small holder has, as parts of the budget. */
export const RESERVE_SHARE = 1 / 10;
const SMALL_SHARE = 1 / 100;

/** Each grant counts for at least this fraction of the reserve, which bounds their number. */
const GRANTS_MAX = 8192;

/** How many older grants each request compares with their holders. */
const REVIEWS_PER_REQUEST = 4;

/** Each gets half of the reserve, so neither can use up the other's part. */
type Purpose = 'finishing' | 'small';

/** What one holder has taken on one account. */
interface Grant {
  readonly key: string;
  readonly tenant: string;
  readonly holder: Holder;
  /** The accounts that it counts on, from its purpose down to its caller. */
  readonly accounts: readonly string[];
  /** What the holder had before. When it is back there, the grant ends. */
  baseBytes: number;
  readonly minBytes: number;
  bytes: number;
  /** The log time of its last increase, which the holder may not show until that cycle ends. */
  raisedUs: number;
}

/** How far finishing work may pass a quota. Steps leave a part of that to higher ranks, as they do in the reserve. */
export function reserveShareOf(rank: number | undefined): number {
  return rank === undefined ? RESERVE_SHARE : (RESERVE_SHARE * (rank + 1)) / (rank + 2);
}

export class Reserve {
  /** The results of jobs that found no room while this node led. */
  lostResults = 0;
  readonly #grants = new Map<string, Grant>();
  readonly #byTenant = new Map<string, Set<Grant>>();
  readonly #accounts = new Map<string, number>();
  /** The size of a half when it last served a first step. Other growth must not shrink the parts of later steps. */
  #halfAtFirstStep = 0;
  #toReview: Iterator<Grant> = this.#grants.values();

  /** Takes room for all parts, or for none. Each holder must appear once. */
  take(
    context: PlanContext,
    parts: readonly { readonly holder: Holder; readonly bytes: number }[],
    growth: Growth,
  ): boolean {
    const { state, limits } = context;
    for (let i = 0; i < REVIEWS_PER_REQUEST; i += 1) this.#reviewNext(state.nowUs);
    const reserveBytes = limits.stateBytesMax * RESERVE_SHARE;
    // The budget refuses neither a route's copies, what an ack leaves with an open job, or the flows of a pool, because workers
    // need them. They must not take the place of the reserve.
    const { places, unrefusedBytes } = state.feature(Jobs);
    const { rowBytes } = state.feature(PoolMemory);
    const usedBytes =
      budgetBytes(state) - places.copyCount * COPY_BYTES - unrefusedBytes - rowBytes;
    const freeBytes = limits.stateBytesMax + reserveBytes - usedBytes;
    if (parts.reduce((sum, { bytes }) => sum + bytes, 0) > freeBytes) return false;
    const takenBytes = this.#sumOf('finishing') + this.#sumOf('small');
    const halfBytes = Math.min(reserveBytes, freeBytes + takenBytes) / 2;
    const isFinishing = growth.isFinishing === true;
    const mayFinish = isFinishing && this.#admitsRank(context, growth, halfBytes);
    const taken: [Grant, number][] = [];
    for (const { holder, bytes } of parts) {
      const purposes: Purpose[] = mayFinish ? ['finishing'] : [];
      if (holder.heldBytes() + bytes < limits.stateBytesMax * SMALL_SHARE) purposes.push('small');
      const grant = purposes
        .map((purpose) =>
          this.#grantOf(context, holder, namesOf(context, purpose, holder, isFinishing)),
        )
        .find(
          (it) =>
            countedBytes(it, it.bytes + bytes) - countedBytes(it) <= this.#roomOf(it, halfBytes),
        );
      if (grant === undefined) {
        for (const [it, added] of taken) this.#resize(it, it.bytes - added);
        return false;
      }
      grant.raisedUs = state.nowUs;
      this.#resize(grant, grant.bytes + bytes);
      taken.push([grant, bytes]);
    }
    if (growth.rank === 0) this.#halfAtFirstStep = halfBytes;
    return true;
  }

  /** Ends the grants of a tenant that is within the budget and its share again. */
  release(tenant: string): void {
    if (this.#grants.size === 0) return;
    for (const grant of this.#byTenant.get(tenant) ?? []) this.#resize(grant, 0);
  }

  /** What a tenant's other holders have freed pays off its grants for finishing work, down to its excess over its share. */
  limitTo({ state, scope: { tenant } }: PlanContext, excessBytes: number): void {
    let freed =
      this.#sumOf(`finishing\n${tenant}`) +
      this.#sumOf(`small\n${tenant}`) -
      Math.max(0, excessBytes);
    let left = REVIEWS_PER_REQUEST;
    for (const grant of this.#byTenant.get(tenant) ?? []) {
      if (freed <= 0 || left === 0) return;
      if (grant.accounts[0] !== 'finishing') continue;
      this.#review(grant, state.nowUs);
      const bytes = Math.min(freed, grant.bytes);
      grant.baseBytes += bytes;
      this.#resize(grant, grant.bytes - bytes);
      [freed, left] = [freed - bytes, left - 1];
    }
  }

  /**
   * First steps stop at half of the room, second steps at two thirds, and so on. Otherwise they would fill it with
   * parents that all need more room to end. The first step in its part may be larger than that part.
   */
  #admitsRank(
    { scope: { tenant } }: PlanContext,
    { rank, bytes }: Growth,
    halfBytes: number,
  ): boolean {
    if (rank === undefined) return true;
    const roomBytes = rank === 0 ? halfBytes : Math.max(halfBytes, this.#halfAtFirstStep);
    const accounts = ['finishing', `finishing\n${tenant}`];
    const roomBelow = (it: number): number =>
      this.#roomOf({ tenant, accounts }, (roomBytes * it) / (it + 1));
    return bytes <= roomBelow(rank + 1) || roomBelow(rank) >= 0;
  }

  #sumOf(account: string): number {
    return this.#accounts.get(account) ?? 0;
  }

  /** The tenant has its share of the purpose's half, and each account below has its share of the one above. */
  #roomOf({ tenant, accounts }: Pick<Grant, 'tenant' | 'accounts'>, halfBytes: number): number {
    const [total, own, ...below] = accounts.map((it) => this.#sumOf(it));
    let outer = own!;
    let max = outer + roomOf(tenant, { max: halfBytes, total: total!, own: outer });
    for (const inner of below) {
      max = shareOf(tenant, max, outer - inner);
      outer = inner;
    }
    return max - outer;
  }

  #grantOf({ state, scope, limits }: PlanContext, holder: Holder, names: readonly string[]): Grant {
    const key = JSON.stringify([...names, holder.kind, holder.name]);
    const known = this.#grants.get(key);
    if (known !== undefined) this.#review(known, state.nowUs);
    return (
      this.#grants.get(key) ?? {
        key,
        tenant: scope.tenant,
        holder,
        accounts: names.map((_, i) => names.slice(0, i + 1).join('\n')),
        baseBytes: holder.heldBytes(),
        minBytes: Math.ceil((limits.stateBytesMax * RESERVE_SHARE) / GRANTS_MAX),
        bytes: 0,
        raisedUs: 0,
      }
    );
  }

  #reviewNext(nowUs: number): void {
    const next = this.#toReview.next();
    if (next.done === true) this.#toReview = this.#grants.values();
    else this.#review(next.value, nowUs);
  }

  /** Returns to the reserve what the holder has freed, or has never used. */
  #review(grant: Grant, nowUs: number): void {
    if (grant.raisedUs === nowUs) return;
    const grownBytes = Math.max(0, grant.holder.heldBytes() - grant.baseBytes);
    if (grownBytes < grant.bytes) this.#resize(grant, grownBytes);
  }

  #resize(grant: Grant, bytes: number): void {
    const change = countedBytes(grant, bytes) - countedBytes(grant);
    for (const account of grant.accounts) addTo(this.#accounts, account, change);
    grant.bytes = bytes;
    const own = this.#byTenant.get(grant.tenant) ?? new Set();
    if (bytes > 0) {
      this.#grants.set(grant.key, grant);
      this.#byTenant.set(grant.tenant, own.add(grant));
      return;
    }
    this.#grants.delete(grant.key);
    own.delete(grant);
    if (own.size === 0) this.#byTenant.delete(grant.tenant);
  }
}

function countedBytes(grant: Grant, bytes = grant.bytes): number {
  return bytes === 0 ? 0 : Math.max(bytes, grant.minBytes);
}

/**
 * The path of a request's accounts. All tokens with grants share one, so no number of them takes the room of the
 * tenant's own servers. The engine cannot tell those servers apart, so they have an account for each kind of holder.
 */
function namesOf(
  { scope }: PlanContext,
  purpose: Purpose,
  holder: Holder,
  isFinishing: boolean,
): string[] {
  const names = [purpose, scope.tenant];
  if (purpose === 'finishing') return names;
  if (isFinishing) return [...names, 'finishing'];
  return [...names, ...(scope.grants ? ['tokens', accessKey(scope)] : [holder.kind])];
}
