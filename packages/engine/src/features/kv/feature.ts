// KV as an engine feature.

import type { Effect } from '@queen-ts/protocol';
import { byQueue, dueRows } from '../../state/background/due-rows.ts';
import type { EngineFeature } from '../../state/feature.ts';
import type { FrozenEffects } from '../../state/feature-types.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { State } from '../../state/state.ts';
import { removingRows } from '../../state/tenancy/remove-rows.ts';
import { splitTableKey } from '../../tables/table-keys.ts';
import { planKv, prepareKv } from './plan.ts';
import { expireRow } from './rows.ts';
import { kvRowOf, KvState } from './state.ts';

/** Expired rows are invisible, so their removal can wait and share an entry. */
const SWEEP_DELAY_US = 1_000_000;

/** Rows, versions and the sweep of expired rows. */
export const KV: EngineFeature = {
  commands: {
    kv: planKv,
    kvRead(context, command) {
      const outcome = planKv(context, command);
      return outcome.kind === 'refused' ? outcome : { ...outcome, kind: 'kvRead' };
    },
  },
  riders: { kv: prepareKv },
  effects: {
    kvPut: { apply: (state, effect) => state.feature(KvState).put(effect), livePayload: null },
    kvDelete: {
      apply: (state, { key }) => state.feature(KvState).delete(key),
      livePayload: null,
    },
    kvVersion: {
      apply(state, { version }) {
        state.feature(KvState).lastVersion = version;
      },
      livePayload: null,
    },
    kvRows: {
      apply: (state, { rows }) => state.feature(KvState).load(rows),
      livePayload: null,
    },
  },
  checkpoint,
  dump,
  digest(state) {
    const { table, lastVersion } = state.feature(KvState);
    return lastVersion + table.usedBytes;
  },
  background: [
    dueRows({
      job: 'KV expiry',
      table: (state) => state.feature(KvState).table,
      turns: byQueue,
      delayUs: SWEEP_DELAY_US,
      plan: (context, { key }) => expireRow(context, key),
    }),
  ],
  data: {
    stateBytes: (state, tenant) => state.feature(KvState).bytesByTenant.get(tenant),
    otherBytes: null,
    removeTenant: removingRows(KvState, (key) => ({ kind: 'kvDelete', key })),
    messages: null,
    queueDeleted: null,
    partitionRemoved: null,
  },
};

function checkpoint(state: State): FrozenEffects {
  const { table, lastVersion: version } = state.feature(KvState);
  const head: Effect[] = version === 0 ? [] : [{ kind: 'kvVersion', version }];
  return frozenRows(table, (rows) => ({ kind: 'kvRows', rows }), head);
}

function* dump(state: State): Generator<string> {
  const { table, lastVersion, bytesByTenant, rowsByTenant } = state.feature(KvState);
  if (lastVersion > 0) yield `next kv version after ${lastVersion}`;
  yield* Array.from(
    bytesByTenant,
    ([tenant, bytes]) => `KV bytes of ${tenant}: ${bytes} in ${rowsByTenant.get(tenant)} rows`,
  ).toSorted();
  for (const row of table.rows()) {
    yield `kv ${JSON.stringify(kvRowOf(row, splitTableKey(row.key, 2).join('/'), true))}`;
  }
}
