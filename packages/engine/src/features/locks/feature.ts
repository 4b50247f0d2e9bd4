// Locks and semaphores as an engine feature. A permit is the KV row `<name>#<slot>` with the value
// `{"owner":…}`; a renewal adds `since`.

import { formatTimestampUs, parseTimestampUs } from '@queen-ts/base';
import { KV_LIMITS, LOCK_LIMITS, LOCKS_NAMESPACE } from '@queen-ts/protocol';
import type {
  CommandOf,
  KvRow,
  LockHolder,
  LockOp,
  LockResult,
  OutcomeFor,
  Refused,
} from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { refuseDisabled, refuseUngrantedLock } from '../kv/admission.ts';
import { KvRows } from '../kv/rows.ts';
import { refuseSuspended } from '../quotas/enforce.ts';
import { admitKvCall, refuseKvGrowth } from '../quotas/feature-limits.ts';
import { namespaceHolder } from '../quotas/holders.ts';
import { refuseOverBudget } from '../quotas/state-growth.ts';

const SLOT = /^(?:0|[1-9]\d{0,3})$/;

/** Upper bound on the length of a value that a lock operation writes. */
const VALUE_LENGTH_MAX = 1024;

type OpOf<Name> = Extract<LockOp, { op: Name }>;

/** One decided operation. */
interface Step {
  /** Set when it creates a row. */
  readonly growthBytes?: number;
  run(): LockResult;
}

/** This feature has no state of its own: permits are KV rows. */
export const LOCKS: EngineFeature = {
  commands: { locks: planLocks },
  effects: {},
  checkpoint: () => [],
  dump: () => [],
  // Locks are KV rows.
  data: null,
};

function planLocks(
  context: PlanContext,
  { ops }: CommandOf<'locks'>,
): OutcomeFor<'locks'> | Refused {
  for (const { op, name } of ops) {
    const refusal =
      refuseUngrantedLock(context, name) ??
      refuseDisabled(context) ??
      (op === 'acquire' ? refuseSuspended(context) : undefined);
    if (refusal !== undefined) return refusal;
  }
  const overRate = admitCall(context, ops);
  if (overRate !== undefined) return overRate;
  const rows = new KvRows(context);
  const steps = ops.map((op): Step => {
    if (op.op === 'acquire') return acquire(rows, op);
    return { run: () => (op.op === 'get' ? holdersOf(rows, op.name) : settle(rows, op)) };
  });
  const growthBytes = steps.reduce((sum, step) => sum + (step.growthBytes ?? 0), 0);
  const growthRows = steps.filter((step) => step.growthBytes !== undefined).length;
  const parts = () => [
    { holder: namespaceHolder(context.scope, LOCKS_NAMESPACE), bytes: growthBytes },
  ];
  const refusal =
    refuseKvGrowth(context, { rows: growthRows, bytes: growthBytes }) ??
    refuseOverBudget(context, { bytes: growthBytes, parts });
  return refusal ?? { kind: 'locks', results: steps.map((step) => step.run()) };
}

/** A call with only renewals and releases is not rate-limited. */
function admitCall(context: PlanContext, ops: readonly LockOp[]): Refused | undefined {
  if (ops.some(({ op }) => op === 'acquire')) return admitKvCall(context, 'write');
  return ops.some(({ op }) => op === 'get') ? admitKvCall(context, 'read') : undefined;
}

/** Takes the lowest free slot. An owner that has a permit keeps it and its token, with at least the full TTL. */
function acquire(rows: KvRows, { name, owner, limit, ttlSeconds }: OpOf<'acquire'>): Step {
  const expiresUs = rows.expiryIn(ttlSeconds)!;
  const holders: LockHolder[] = [];
  let freeSlot: number | undefined;
  for (let slot = 0; slot < limit; slot += 1) {
    const key = permitKey(rows, name, slot);
    const row = rows.get(key);
    if (row === undefined) {
      freeSlot ??= slot;
      continue;
    }
    const holder = holderOf(slot, row);
    if (owner !== undefined && holder.owner === owner) {
      const extended = row.expiresUs && Math.max(row.expiresUs, expiresUs);
      const put = rows.pendingPut(key, row.value!, extended);
      return {
        run() {
          rows.put(put, row);
          return { verdict: 'again', holders: [{ ...holder, expiresUs: extended }] };
        },
      };
    }
    holders.push(holder);
  }
  if (freeSlot === undefined) return { run: () => ({ verdict: 'refused', holders }) };
  const slot = freeSlot;
  const value = JSON.stringify({ owner: owner ?? null });
  const put = rows.pendingPut(permitKey(rows, name, slot), value, expiresUs);
  return {
    growthBytes: rows.growthOf(put),
    run: () => ({ verdict: 'done', holders: [holderOf(slot, { ...rows.put(put), value })] }),
  };
}

/**
 * Renews or releases a permit. Neither is checked against the memory budget: a holder must not lose
 * its lock to other people's writes, and a permit grows only once, by its `since`.
 */
function settle(rows: KvRows, op: OpOf<'renew' | 'release'>): LockResult {
  const key = permitKey(rows, op.name, op.slot);
  const row = rows.get(key);
  if (row === undefined) return { verdict: 'refused', holders: [] };
  const holder = holderOf(op.slot, row);
  // The owner may have missed the response of its last renewal, and with it the token.
  const isOwner = op.op === 'renew' && op.owner !== undefined && op.owner === holder.owner;
  if (holder.token !== op.token && !isOwner) return { verdict: 'refused', holders: [holder] };
  if (op.op === 'release') {
    rows.delete(key);
    return { verdict: 'done', holders: [] };
  }
  const since = formatTimestampUs(holder.sinceUs);
  const value = JSON.stringify({ owner: holder.owner ?? null, since });
  const renewed = rows.put(rows.pendingPut(key, value, rows.expiryIn(op.ttlSeconds)));
  return { verdict: 'done', holders: [holderOf(op.slot, { ...renewed, value })] };
}

function holdersOf(rows: KvRows, name: string): LockResult {
  const prefix = `${name}#`;
  const range = { ns: LOCKS_NAMESPACE, prefix, after: undefined, limit: LOCK_LIMITS.permits };
  const page = rows.scan({ ...range, keysOnly: false, includeExpired: false }, KV_LIMITS.readBytes);
  const holders = page.rows.flatMap((row) => {
    const slot = row.key.slice(prefix.length);
    return SLOT.test(slot) ? holderOf(Number(slot), row) : [];
  });
  return { verdict: 'done', holders: holders.toSorted((a, b) => a.slot - b.slot) };
}

function permitKey(rows: KvRows, name: string, slot: number): Uint8Array {
  return rows.keyOf(LOCKS_NAMESPACE, `${name}#${slot}`);
}

/**
 * The KV routes can write any value under a permit's key. Such a row holds the slot and has no
 * owner.
 */
function holderOf(slot: number, { value = '', version, updatedUs, expiresUs }: KvRow): LockHolder {
  const isObject = value.startsWith('{') && value.length <= VALUE_LENGTH_MAX;
  const { owner, since } = (isObject ? JSON.parse(value) : {}) as Record<string, unknown>;
  const sinceUs = (typeof since === 'string' ? parseTimestampUs(since) : undefined) ?? -1;
  return {
    slot,
    owner: typeof owner === 'string' ? owner : undefined,
    token: version,
    sinceUs: sinceUs >= 0 && sinceUs <= updatedUs ? sinceUs : updatedUs,
    renewedUs: updatedUs,
    expiresUs,
  };
}
