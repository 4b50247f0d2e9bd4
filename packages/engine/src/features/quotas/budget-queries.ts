// Reads how full the state budget is, and who holds it.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import type { OutcomeFor } from '@queen-ts/protocol';
import { PoolDefinitions } from '../../state/pools/definitions.ts';
import type { PoolName } from '../../state/pools/definitions.ts';
import { PoolMemory, runningBytes } from '../../state/pools/memory.ts';
import { RunningPools } from '../../state/pools/running.ts';
import { measureRows, namesIn } from '../../state/scans.ts';
import type { State } from '../../state/state.ts';
import { roomOf } from '../../state/tenancy/share.ts';
import { compareTexts, TopList } from '../../state/top-list.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { promisedBytesOf } from '../jobs/records/size.ts';
import { Jobs } from '../jobs/records/state.ts';
import { KvState } from '../kv/state.ts';
import { Schedules } from '../schedules/state.ts';
import { Streams } from '../streams/state.ts';
import { Timers } from '../timers/state.ts';
import { Traces } from '../traces/state.ts';
import { budgetBytes, queueBytes, tenantBytes } from './holders.ts';
import { tenantNames } from './queries.ts';

/** How many tenants and holders are listed, and among how many names of one kind and tenant they are sought. */
const LISTED_MAX = 10;
const VISITED_MAX = 20_000;

/** The work of visiting one tenant or holder. */
const NAME_UNITS = 64;

const HOLDER_KINDS = ['jobs', 'timers', 'kv', 'pools'] as const;

interface TenantUsage {
  readonly tenant: string;
  readonly usedBytes: number;
  /** What it may hold beside what the others hold now, or alone if it asks itself. */
  readonly maxBytes: number;
}

interface HolderUsage {
  readonly tenant: string;
  readonly kind: (typeof HOLDER_KINDS)[number];
  /** A queue, a KV namespace or a pool. */
  readonly name: string;
  readonly bytes: number;
}

/** The budget of the cluster, or the share of one tenant. */
export interface BudgetUsage {
  readonly usedBytes: number;
  readonly maxBytes: number;
  /** That of the budget, or of the fullest share if it is higher. */
  readonly usedRatio: number;
  /** The largest first. */
  readonly tenants: readonly TenantUsage[];
}

/** What the keys of pools take on the leader beyond what they take on this node. */
type Elsewhere = Pick<OutcomeFor<'readPoolMemory'>, 'bytes' | 'pools'>;

const NOTHING: Elsewhere = { bytes: 0, pools: [] };

function beyondOwn(state: State, { bytes, pools }: Elsewhere): Elsewhere {
  const running = state.feature(RunningPools);
  return {
    bytes: Math.max(0, bytes - state.feature(PoolMemory).rowBytes),
    pools: pools.map((it) => ({ ...it, bytes: Math.max(0, it.bytes - running.keyBytesOf(it)) })),
  };
}

/** The part of a tenant, or of one of its pools. */
function bytesIn({ pools }: Elsewhere, tenant: string, name?: string): number {
  const own = pools.filter((it) => it.tenant === tenant && it.name === (name ?? it.name));
  return own.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Reads the usage of all tenants, or of `only` one. */
export function* readBudgetUsage(
  view: EngineView,
  max: number,
  only?: string,
  elsewhere = NOTHING,
): Read<BudgetUsage> {
  const { state } = view;
  const largest = new TopList<TenantUsage>(
    LISTED_MAX,
    (a, b) => b.usedBytes - a.usedBytes || compareTexts(a.tenant, b.tenant),
  );
  const seen = new Set<string>();
  for (const tenant of only === undefined ? tenantsWithState(state) : [only]) {
    if (view.spend(NAME_UNITS)) yield;
    if (seen.has(tenant)) continue;
    seen.add(tenant);
    const own = tenantBytes(state, tenant) + bytesIn(elsewhere, tenant);
    // A tenant must not learn what the others hold.
    const total = only === undefined ? budgetBytes(state) + elsewhere.bytes : own;
    const maxBytes = Math.max(0, own + roomOf(tenant, { max, total, own }));
    if (own > 0 || tenant === only) largest.offer({ tenant, usedBytes: own, maxBytes });
  }
  const tenants = yield* largest.drain(view);
  const { usedBytes, maxBytes } =
    only === undefined
      ? { usedBytes: budgetBytes(state) + elsewhere.bytes, maxBytes: max }
      : tenants[0]!;
  // The default tenant has no share, and a share that others have used up counts as just full.
  const shares = tenants
    .filter(({ tenant }) => tenant !== DEFAULT_TENANT || tenant === only)
    .map((it) => (it.usedBytes < it.maxBytes ? it.usedBytes / it.maxBytes : 1));
  const usedRatio = Math.max(only === undefined ? usedBytes / max : 0, ...shares);
  return { usedBytes, maxBytes, usedRatio, tenants };
}

/** The same with each tenant's bytes by kind, and the largest holders of those tenants. */
export function* readBudgetHolders(
  view: EngineView,
  max: number,
  only?: string,
  ofLeader = NOTHING,
): Read<
  Omit<BudgetUsage, 'tenants'> & {
    readonly tenants: (TenantUsage & { readonly kinds: ReturnType<typeof kindsOf> })[];
    readonly holders: HolderUsage[];
    readonly truncated: boolean;
  }
> {
  const { state } = view;
  const elsewhere = beyondOwn(state, ofLeader);
  const usage = yield* readBudgetUsage(view, max, only, elsewhere);
  const tenants = usage.tenants.map((it) => ({
    ...it,
    kinds: kindsOf(state, it.tenant, elsewhere),
  }));
  const largest = new TopList<HolderUsage>(
    LISTED_MAX,
    (a, b) =>
      b.bytes - a.bytes ||
      compareTexts(`${a.tenant} ${a.kind} ${a.name}`, `${b.tenant} ${b.kind} ${b.name}`),
  );
  let truncated = false;
  const searches = tenants.flatMap(({ tenant }) => HOLDER_KINDS.map((kind) => ({ tenant, kind })));
  for (const { tenant, kind } of searches) {
    let namesLeft = VISITED_MAX;
    for (const name of holderNames(state, tenant, kind)) {
      // Bytes may move between holders during the read, so those seen so far say nothing about the rest.
      const totalBytes = kindsOf(state, tenant, elsewhere)[kind];
      if (totalBytes < (largest.last?.bytes ?? 0)) break;
      truncated ||= namesLeft === 0;
      if (namesLeft-- === 0) break;
      // The size of a queue is an estimate, and that of its kind is exact.
      const bytes =
        kind === 'kv'
          ? yield* namespaceBytes(view, tenant, name)
          : kind === 'pools'
            ? (yield* poolBytes(view, { tenant, name })) + bytesIn(elsewhere, tenant, name)
            : Math.min(queueBytes({ state, tenant }, name)[kind], totalBytes);
      largest.offer({ tenant, kind, name, bytes });
      if (view.spend(NAME_UNITS)) yield;
    }
  }
  return { ...usage, tenants, holders: yield* largest.drain(view), truncated };
}

function* tenantsWithState(state: State): Generator<string> {
  yield* tenantNames(state);
  yield* state.feature(Jobs).bytesByTenant.keys();
  yield* state.feature(Schedules).usage.keys();
  yield* state.feature(PoolDefinitions).rowsByTenant.keys();
}

function kindsOf(state: State, tenant: string, elsewhere: Elsewhere) {
  const jobs = state.feature(Jobs);
  const named = {
    jobs: (jobs.bytesByTenant.get(tenant) ?? 0) + promisedBytesOf(jobs.lists.tenants.get(tenant)),
    kv: state.feature(KvState).bytesByTenant.get(tenant) ?? 0,
    timers: state.feature(Timers).usage.get(tenant)?.rowBytes ?? 0,
    schedules: state.feature(Schedules).usage.get(tenant)?.bytes ?? 0,
    pools: state.feature(PoolDefinitions).stateBytesOf(tenant),
    streams: state.feature(Streams).bytesOf(tenant),
    traces: state.feature(Traces).bytesByTenant.get(tenant) ?? 0,
  };
  const other = Object.values(named).reduce((left, it) => left - it, tenantBytes(state, tenant));
  return { ...named, pools: named.pools + bytesIn(elsewhere, tenant), other };
}

function holderNames(state: State, tenant: string, kind: HolderUsage['kind']): Iterable<string> {
  if (kind === 'kv') return namesIn(state.feature(KvState).table, tenant);
  if (kind === 'pools') return namesIn(state.feature(PoolDefinitions).table, tenant);
  const usage = kind === 'jobs' ? state.feature(Jobs).lists.tenants : state.feature(Timers).usage;
  return usage.get(tenant)?.queues.keys() ?? [];
}

/** The sketch of the namespaces' sizes would report a small one as large as those it collides with. */
function* namespaceBytes(view: EngineView, tenant: string, name: string): Read<number> {
  const { table } = view.state.feature(KvState);
  return (yield* measureRows(view, table, tableKey(tenant, name, ''))).usedBytes;
}

function* poolBytes(view: EngineView, pool: PoolName): Read<number> {
  const pools = view.state.feature(PoolDefinitions);
  const rows = yield* measureRows(view, pools.table, tableKey(pool.tenant, pool.name, ''));
  const keyBytes = view.state.feature(RunningPools).keyBytesOf(pool);
  return rows.usedBytes + runningBytes(pools.get(pool)) + keyBytes;
}
