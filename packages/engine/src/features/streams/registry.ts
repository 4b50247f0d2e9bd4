// Registers and deletes queries, and removes the state that deletions and resets leave behind.

import { formatUuid, readIdBytes, utf8Size } from '@queen-ts/base';
import { isGranted, notGranted, STREAM_LIMITS } from '@queen-ts/protocol';
import type { CommandOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { firstKeys } from '../../state/scans.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import { serialAt, serialSize } from '../../tables/key-numbers.ts';
import { refuseSuspended } from '../quotas/enforce.ts';
import { refuseQueryOverQuota } from '../quotas/feature-limits.ts';
import { refuseOverBudget } from '../quotas/state-growth.ts';
import {
  GENERATION_BYTES,
  queryKey,
  queryOf,
  statePrefix,
  STREAM_ROW,
  Streams,
  textOf,
} from './state.ts';
import type { Place, StreamQuery } from './state.ts';

/** The query with an id, if the caller's grants cover its source queue. */
export function queryIn(scope: Scope, id: string): StreamQuery | undefined {
  const query = scope.state.feature(Streams).queryWithId(scope.tenant, id);
  return query !== undefined && isGranted(scope.grants, query.sourceQueue) ? query : undefined;
}

/** Plans a registration. It needs no queue to exist, and moves no cursor. */
export function planRegisterStream(
  context: PlanContext,
  command: CommandOf<'registerStream'>,
): OutcomeFor<'registerStream'> | Refused {
  const { state, scope } = context;
  const { kind, name, sourceQueue, sinkQueue = null, configHash, mintedId } = command;
  const old = state.feature(Streams).queryNamed(scope.tenant, name);
  if (old !== undefined && !isGranted(scope.grants, old.sourceQueue)) {
    return { ...notGranted(name), message: 'a query of that name reads a queue without a grant' };
  }
  const isSame = old?.configHash === configHash;
  if (old !== undefined && !isSame && !command.reset) {
    return { kind, status: 'mismatch', queryId: old.id };
  }
  const query: StreamQuery = {
    id: old?.id ?? formatUuid(mintedId),
    name,
    generation: isSame ? old.generation : mintedId,
    sourceQueue,
    sinkQueue,
    configHash,
    createdUs: old?.createdUs ?? state.nowUs,
    updatedUs: state.nowUs,
  };
  const text = JSON.stringify(query);
  const refusal = old === undefined ? refuseNewQuery(context, utf8Size(text)) : undefined;
  if (refusal !== undefined) return refusal;
  if (!isSame || old.sourceQueue !== sourceQueue || old.sinkQueue !== sinkQueue) {
    context.emit({ kind: 'streamQuery', tenant: scope.tenant, name, query: text });
  }
  const status = old === undefined ? 'fresh' : isSame ? 'unchanged' : 'reset';
  return { kind, status, queryId: query.id };
}

/** Plans the deletion of a query. Its consumer group stays. */
export function planDeleteStream(
  context: PlanContext,
  command: CommandOf<'deleteStream'>,
): OutcomeFor<'deleteStream'> {
  const { tenant, grants } = context.scope;
  const streams = context.state.feature(Streams);
  const query =
    streams.queryWithId(tenant, command.query.toLowerCase()) ??
    streams.queryNamed(tenant, command.query);
  const existed = query !== undefined && isGranted(grants, query.sourceQueue);
  if (existed) context.emit({ kind: 'streamQuery', tenant, name: query.name, query: undefined });
  return { kind: 'deleteStream', existed };
}

/** Deletes a bounded number of a tenant's queries and their rows; true when none is left. */
export function deleteStreamsOf(context: PlanContext, tenant: string): boolean {
  const { table } = context.state.feature(Streams);
  const keys = firstKeys(table, queryKey(tenant, ''), context.limits.stepRowsMax);
  for (const key of keys) {
    const { name } = queryOf(table.get(key)!.value);
    context.emit({ kind: 'streamQuery', tenant, name, query: undefined });
  }
  if (keys.length === context.limits.stepRowsMax) return false;
  // Orphaned rows no longer name a tenant, so all of them must be swept.
  for (let left = context.limits.stepRowsMax; ;) {
    const marker = table.firstDue(context.state.nowUs)?.key.slice();
    if (marker === undefined || left <= 0) return marker === undefined;
    left -= 1 + sweepMarker(context, marker, left);
  }
}

/** Removes up to `rowsMax` rows that belong to no query or partition any more, or their marker. Returns how many. */
export function sweepMarker(context: PlanContext, marker: Uint8Array, rowsMax: number): number {
  const count = removeState(context, marker.subarray(1), rowsMax);
  if (count === undefined) context.emit({ kind: 'streamSwept', key: marker });
  return count ?? 0;
}

/** Removes up to `rowsMax` rows of the first query and partition under a prefix. Undefined if there is none. */
export function removeState(
  context: PlanContext,
  under: Uint8Array,
  rowsMax: number,
): number | undefined {
  const { state } = context;
  const { table } = state.feature(Streams);
  const [first] = firstKeys(table, under, 1);
  if (first === undefined) return undefined;
  const place = placeOf(first);
  const prefix = statePrefix(place);
  const ops = firstKeys(table, prefix, rowsMax).map((key) => {
    return { key: textOf(key, prefix.length), value: undefined };
  });
  context.emit({ kind: 'streamState', ...place, version: state.nowUs, ops });
  return ops.length;
}

/** The place of a state row or of a summary. */
function placeOf(key: Uint8Array): Place {
  const isState = key[0] === STREAM_ROW.STATE;
  return {
    generation: readIdBytes(key, isState ? 1 + serialSize(serialAt(key, 1)) : 1),
    partition: serialAt(key, isState ? 1 : 1 + GENERATION_BYTES),
  };
}

function refuseNewQuery(context: PlanContext, bytes: number): Refused | undefined {
  const { queriesPerTenant } = STREAM_LIMITS;
  const count = context.state.feature(Streams).queryCountOf(context.scope.tenant);
  if (count < queriesPerTenant) {
    return (
      refuseSuspended(context) ??
      refuseQueryOverQuota(context, count) ??
      refuseOverBudget(context, { bytes })
    );
  }
  const message = `a tenant may have ${queriesPerTenant} queries: delete those that no longer run`;
  return { kind: 'refused', code: 'quota_exceeded', message };
}
