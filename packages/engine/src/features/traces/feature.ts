// Message traces as an engine feature: recording, expiry, and the deletion of a tenant's events.

import { decodeUtf8, encodeUtf8, formatUuid, utf8Size } from '@queen-ts/base';
import type { CommandOf, Effect, OutcomeFor, Refused } from '@queen-ts/protocol';
import { byTenant, dueRows } from '../../state/background/due-rows.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { firstKeys } from '../../state/scans.ts';
import { LEADER_LACKS_KEY, sealsTexts, sealText } from '../../state/sealed-text.ts';
import { roomOf } from '../../state/tenancy/share.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { refuseOverBudget } from '../quotas/state-growth.ts';
import { purposeOf, TRACE_ROW, Traces } from './state.ts';
import type { StoredTrace } from './state.ts';

/** Traces are diagnostics: they must not leave KV, timers and streams without memory. */
const BUDGET_SHARE = 4;

/** Expired events wait this long, so that their removals share an entry. */
const SWEEP_DELAY_US = 1_000_000;

/** Events removed in one cycle. Each is parsed, and has up to three rows for each of its names. */
const REMOVED_MAX = 128;

/** Events, their indexes and their retention. */
export const TRACES: EngineFeature = {
  commands: { trace: planTrace },
  effects: {
    traceAdd: { apply: (state, effect) => state.feature(Traces).add(effect), livePayload: null },
    traceRemove: {
      apply: (state, { key }) => state.feature(Traces).remove(key),
      livePayload: null,
    },
    traceSequence: {
      apply(state, { sequence }) {
        state.feature(Traces).sequence = sequence;
      },
      livePayload: null,
    },
    traceRows: {
      apply: (state, { rows }) => state.feature(Traces).load(rows),
      livePayload: null,
    },
  },
  checkpoint(state) {
    const { table, sequence } = state.feature(Traces);
    const head: Effect[] = sequence === 0 ? [] : [{ kind: 'traceSequence', sequence }];
    return frozenRows(table, (rows) => ({ kind: 'traceRows', rows }), head);
  },
  *dump(state) {
    for (const { key, value, deadlineUs } of state.feature(Traces).table.rows()) {
      yield `trace ${JSON.stringify(decodeUtf8(key, 0, key.length))} ${value.join()} ${deadlineUs}`;
    }
  },
  digest: (state) => state.feature(Traces).sequence + state.feature(Traces).table.usedBytes,
  background: [
    dueRows({
      job: 'trace expiry',
      table: (state) => state.feature(Traces).table,
      turns: byTenant,
      delayUs: SWEEP_DELAY_US,
      itemsMax: REMOVED_MAX,
      plan: (context, { key }) => context.emit({ kind: 'traceRemove', key }),
    }),
  ],
  data: {
    stateBytes: (state, tenant) => state.feature(Traces).bytesByTenant.get(tenant),
    otherBytes: null,
    removeTenant: deleteTracesOf,
    messages: null,
    queueDeleted: null,
    partitionRemoved: null,
  },
};

/** Removes a bounded number of a tenant's events; true when none is left. */
function deleteTracesOf(context: PlanContext, tenant: string): boolean {
  const { table } = context.state.feature(Traces);
  const keys = firstKeys(table, tableKey(tenant, TRACE_ROW.EVENT, ''), REMOVED_MAX);
  for (const key of keys) context.emit({ kind: 'traceRemove', key });
  return keys.length < REMOVED_MAX;
}

function planTrace(
  context: PlanContext,
  command: CommandOf<'trace'>,
): OutcomeFor<'trace'> | Refused {
  const { state, scope } = context;
  const { partition } = command;
  if (partition === undefined && scope.grants !== undefined) {
    const message = 'a token with grants must send the partitionId of the message';
    return { kind: 'refused', code: 'forbidden', message };
  }
  const row = partition === undefined ? 0 : scope.partitionRow(partition);
  if (partition !== undefined && row === 0) return { kind: 'trace', traceId: undefined };
  const traces = state.feature(Traces);
  const queue = scope.queueOf(row);
  const sequence = traces.sequence + 1;
  const data =
    queue !== undefined && sealsTexts(state, queue)
      ? sealText(state, scope.tenant, purposeOf(sequence), encodeUtf8(command.event.data))
      : command.event.data;
  if (data === undefined) return LEADER_LACKS_KEY;
  const event: StoredTrace = {
    ...command.event,
    data,
    traceId: command.event.traceId ?? formatUuid(command.mintedId),
    sequence,
    createdUs: state.nowUs,
    partition: partition ?? 0,
    queue: queue?.name ?? '',
    partitionName: row === 0 ? '' : state.partitions.names.nameText(row),
  };
  const text = JSON.stringify(event);
  const growthBytes = traces.growthOf(scope.tenant, event, utf8Size(text));
  const refusal =
    refuseOverBudget(context, { bytes: growthBytes }) ?? refuseOverShare(context, growthBytes);
  if (refusal !== undefined) return refusal;
  const expiresUs = state.nowUs + command.retentionSeconds * 1e6;
  context.emit({ kind: 'traceAdd', tenant: scope.tenant, event: text, expiresUs });
  return { kind: 'trace', traceId: event.traceId };
}

function refuseOverShare(
  { state, scope, limits }: PlanContext,
  growthBytes: number,
): Refused | undefined {
  const bytesMax = Math.floor(limits.stateBytesMax / BUDGET_SHARE);
  const { table, bytesByTenant } = state.feature(Traces);
  const usage = {
    max: bytesMax,
    total: table.usedBytes,
    own: bytesByTenant.get(scope.tenant) ?? 0,
  };
  if (growthBytes <= roomOf(scope.tenant, usage)) return undefined;
  const message =
    `traces may take ${bytesMax} bytes, a quarter of the state's memory budget, and one tenant only its share of that: ` +
    'lower QUEEN_RAFT_TRACE_RETENTION_S, or raise QUEEN_STATE_MAX_BYTES';
  return { kind: 'refused', code: 'state_full', message };
}
