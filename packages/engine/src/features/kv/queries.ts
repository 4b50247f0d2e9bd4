// Reads of KV that need no plan: the namespaces of a tenant, the switches, and sizes for metrics.

import { isGranted, LOCKS_NAMESPACE } from '@queen-ts/protocol';
import { measureRows, namesIn } from '../../state/scans.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { budgetBytes } from '../quotas/holders.ts';
import { Reserve } from '../quotas/reserve.ts';
import { StateSwitches } from '../state-switches/feature.ts';
import { KvState } from './state.ts';
import { kvUsageOf } from './usage.ts';

const NAMESPACES_MAX = 10_000;

/** Work of finding one namespace. */
const NAMESPACE_UNITS = 128;

/** The namespaces that have rows, by name. */
export interface KvNamespaces {
  /** `keys` includes rows that expired within the last second. */
  readonly namespaces: readonly { readonly namespace: string; readonly keys: number }[];
  readonly truncated: boolean;
}

/** Lists the first 10,000 namespaces that the caller's grants cover. */
export function* readKvNamespaces(view: EngineView): Read<KvNamespaces> {
  const { tenant, grants } = view.scope;
  const { table } = view.state.feature(KvState);
  const namespaces: KvNamespaces['namespaces'][number][] = [];
  for (const namespace of namesIn(view.state.feature(KvState).table, tenant)) {
    if (isGranted(grants, namespace === LOCKS_NAMESPACE ? '' : namespace)) {
      if (namespaces.length === NAMESPACES_MAX) return { namespaces, truncated: true };
      const { count } = yield* measureRows(view, table, tableKey(tenant, namespace, ''));
      namespaces.push({ namespace, keys: count });
    }
    if (view.spend(NAMESPACE_UNITS)) yield;
  }
  return { namespaces, truncated: false };
}

/**
 * The number and size of the caller's rows. With grants, it counts the granted namespaces' rows and reports 0
 * bytes.
 */
export function* readKvUsage(view: EngineView): Read<{ count: number; bytes: number }> {
  const { tenant, grants } = view.scope;
  if (grants !== undefined) {
    const { namespaces } = yield* readKvNamespaces(view);
    return { count: namespaces.reduce((sum, { keys }) => sum + keys, 0), bytes: 0 };
  }
  return kvUsageOf(view.state, tenant);
}

/** The switches, and the size of the state over all tenants. */
export interface StateSummary {
  readonly switches: Readonly<StateSwitches>;
  readonly kvRows: number;
  readonly kvBytes: number;
  /** Rows that this node removed for their TTL while it led. */
  readonly kvExpired: number;
  /** What counts against the memory budget. */
  readonly usedBytes: number;
  /** The results of jobs that found no room while this node led. */
  readonly lostResults: number;
}

/** Reads the summary, in constant time. */
export function* readStateSummary({ state }: EngineView): Read<StateSummary> {
  yield;
  const { table, expiredCount } = state.feature(KvState);
  const { kv, timersSchedule, timersFire } = state.feature(StateSwitches);
  return {
    switches: { kv, timersSchedule, timersFire },
    kvRows: table.count,
    kvBytes: table.usedBytes,
    kvExpired: expiredCount,
    usedBytes: budgetBytes(state),
    lostResults: state.feature(Reserve).lostResults,
  };
}
