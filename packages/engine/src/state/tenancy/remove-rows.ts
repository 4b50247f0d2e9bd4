// The `removeTenant` hook of a feature whose rows are keyed by tenant, and are removed by one effect each.

import type { Effect } from '@queen-ts/protocol';
import type { OrderedTable } from '../../tables/ordered-table.ts';
import { tableKey } from '../../tables/table-keys.ts';
import type { MoveEffect, PlanContext } from '../plan-context.ts';
import { firstKeys } from '../scans.ts';
import type { State } from '../state.ts';

/** Returns a hook that removes `stepRowsMax` rows at a time. */
export function removingRows(
  feature: new (state: State) => { readonly table: OrderedTable },
  effectOf: (key: Uint8Array) => Exclude<Effect, MoveEffect>,
): (context: PlanContext, tenant: string) => boolean {
  return (context, tenant) => {
    const { state, limits } = context;
    const keys = firstKeys(state.feature(feature).table, tableKey(tenant, ''), limits.stepRowsMax);
    for (const key of keys) context.emit(effectOf(key));
    return keys.length < limits.stepRowsMax;
  };
}
