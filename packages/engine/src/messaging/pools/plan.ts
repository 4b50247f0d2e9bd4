// Plans the changes of pools, of the overrides of their keys, and of their pauses.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import { allows, isGranted, KeyPattern, partitionsOfKey, shown } from '@queen-ts/protocol';
import type { CommandOf, OutcomeFor, PoolDefinition, Refused } from '@queen-ts/protocol';
import { pauseEndUs } from '../../state/flow-controls.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { POOL_ROW, PoolDefinitions, poolRowKey } from '../../state/pools/definitions.ts';
import type { PoolName } from '../../state/pools/definitions.ts';
import { runningBytes } from '../../state/pools/memory.ts';
import { changingPools, RunningPools } from '../../state/pools/running.ts';
import { featureGrowth } from '../../state/state-budget.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import { WORK, chargeWork } from '../../state/work.ts';
import { compareBytes } from '../../tables/ordered-table.ts';
import { pauseOf } from '../flow-control/plan.ts';

const refused = (code: Refused['code'], message: string): Refused => ({
  kind: 'refused',
  code,
  message,
});

/** The planners, by the kind of their command. */
export const POOL_CHANGES = {
  setPool: planSetPool,
  setPoolKey: planSetPoolKey,
  pausePoolKey: planPausePoolKey,
};

/** Whether the caller has grants for all queues of a pool. Any other pool does not exist for it. */
export function seesPool({ grants }: Pick<Scope, 'grants'>, { groups }: PoolDefinition): boolean {
  return groups.every(({ queue }) => isGranted(grants, queue));
}

/** Creates, replaces or removes a pool. The same definition again changes nothing. */
function planSetPool(
  context: PlanContext,
  { pool: name, definition }: CommandOf<'setPool'>,
): OutcomeFor<'setPool'> | Refused {
  const { state, scope } = context;
  const pools = state.feature(PoolDefinitions);
  const pool = { tenant: scope.tenant, name };
  const old = pools.get(pool);
  if (definition === undefined && !(old && seesPool(scope, old)))
    return { kind: 'setPool', result: 'noPool' };
  if ([old, definition].some((it) => it !== undefined && !seesPool(scope, it)))
    return refused(
      'forbidden',
      'the caller needs a grant for every queue that the pool has, and will have',
    );
  for (const { queue, group } of definition?.groups ?? []) {
    chargeWork(state, WORK.ROW);
    const other = pools.poolOf(scope.tenant, queue, group) ?? name;
    if (other !== name)
      return refused(
        'bad_request',
        `group ${shown(group)} of queue ${shown(queue)} is in pool ${shown(other)}: remove it there first`,
      );
  }
  const result = setRow(context, poolRowKey(pool, POOL_ROW.DEFINITION), definition, {
    otherBytes: runningBytes(definition) - runningBytes(old),
  });
  return typeof result === 'string' ? { kind: 'setPool', result } : result;
}

function planSetPoolKey(
  context: PlanContext,
  { pool: name, key, override }: CommandOf<'setPoolKey'>,
): OutcomeFor<'setPoolKey'> | Refused {
  const { state, scope } = context;
  const pool = { tenant: scope.tenant, name };
  const definition = state.feature(PoolDefinitions).get(pool);
  const result =
    definition && seesPool(scope, definition)
      ? setRow(context, poolRowKey(pool, POOL_ROW.OVERRIDE, key), override)
      : 'noPool';
  return typeof result === 'string' ? { kind: 'setPoolKey', result } : result;
}

/** As for a group, a pause never shortens one that is in force. */
function planPausePoolKey(
  context: PlanContext,
  command: CommandOf<'pausePoolKey'>,
): OutcomeFor<'pausePoolKey'> | Refused {
  const { state, scope } = context;
  const { kind, target } = command;
  const pools = state.feature(PoolDefinitions);
  const name =
    'pool' in target ? target.pool : pools.poolOf(scope.tenant, target.queue, target.group);
  const pool: PoolName = { tenant: scope.tenant, name: name ?? '' };
  const definition = name === undefined ? undefined : pools.get(pool);
  if (!definition?.groups.some(({ queue }) => isGranted(scope.grants, queue)))
    return { kind, result: 'noPool', pool: '', key: '' };
  const key = 'pool' in target ? target.key : keyOfPartition(definition, target);
  const pause = pauseOf(command, state.nowUs);
  if (pause === undefined && !seesPool(scope, definition))
    return refused(
      'forbidden',
      'to resume a key, the caller needs a grant for every queue of the pool',
    );
  if (scope.narrowing !== undefined && (pause === undefined || !ownsKey(scope, definition, key)))
    return refused(
      'scope_denied',
      'a key or client token may only pause a key whose partitions it may all consume',
    );
  const stored = pools.settingsOf(pool, key)?.pause;
  const mayInvent = scope.narrowing !== undefined && ownsKey(scope, definition, `${key}x`);
  if (mayInvent && stored === undefined && !isInUse(context, pool, key, target))
    return refused(
      'scope_denied',
      'a key or client token may only pause a key that is in use: name one of its partitions',
    );
  const current = pauseEndUs(stored) > state.nowUs ? stored : undefined;
  const isUnchanged = pause ? pauseEndUs(pause) <= pauseEndUs(current) : current === undefined;
  const result = isUnchanged
    ? 'unchanged'
    : setRow(context, poolRowKey(pool, POOL_ROW.PAUSE, key), pause, { dueUs: pause?.untilUs });
  if (typeof result !== 'string') return result;
  return { kind, result, pool: pool.name, key };
}

/** The key that a partition has for a group of the pool. */
export function keyOfPartition(
  { key, groups }: PoolDefinition,
  { queue, group, partition }: Readonly<Record<'queue' | 'group' | 'partition', string>>,
): string {
  const pattern = new KeyPattern(
    groups.find((it) => it.queue === queue && it.group === group)?.key ?? key,
  );
  const name = encodeUtf8(partition);
  pattern.match(name, 0, name.length);
  return decodeUtf8(name, pattern.from, pattern.toExclusive)!;
}

/** Whether a key has work in the running pool, or the request names a partition that exists. */
function isInUse(
  { state, scope }: PlanContext,
  pool: PoolName,
  key: string,
  target: CommandOf<'pausePoolKey'>['target'],
): boolean {
  if ('pool' in target) {
    const running = changingPools(state, () => state.feature(RunningPools).get(pool))!;
    return running.keys.findNamed(key, false) !== 0;
  }
  const queue = scope.queueNamed(target.queue);
  const name = encodeUtf8(target.partition);
  return (
    queue !== undefined && state.partitions.names.find(queue.number, name, 0, name.length) !== 0
  );
}

function ownsKey({ narrowing }: Scope, definition: PoolDefinition, key: string): boolean {
  return definition.groups.some(({ queue, group, key: pattern = definition.key }) => {
    // With `{key}/*` no partition has the key `a/x`, although a grant for `a/*` covers `a/x/*`.
    const sample = pattern.replaceAll('*', '').replace('{key}', () => key);
    if (keyOfPartition(definition, { queue, group, partition: sample }) !== key) return false;
    const partition = partitionsOfKey(pattern, key);
    return allows(narrowing!.layers, {
      kind: 'queue',
      op: 'consume',
      name: queue,
      group,
      partition,
    });
  });
}

/** @param otherBytes what the row adds to the state beside its own bytes. */
function setRow(
  context: PlanContext,
  key: Uint8Array,
  content: object | undefined,
  {
    dueUs,
    otherBytes = 0,
  }: { readonly dueUs?: number | undefined; readonly otherBytes?: number } = {},
): 'changed' | 'unchanged' | Refused {
  const { state, scope, quotas } = context;
  const pools = state.feature(PoolDefinitions);
  const { table } = pools;
  const old = table.get(key)?.value;
  const value = content && encodeUtf8(JSON.stringify(content));
  if (old && value ? compareBytes(old, value) === 0 : old === value) return 'unchanged';
  const bytes = value === undefined ? 0 : table.growthOf(key, value.length);
  const growth = featureGrowth('pools', bytes + otherBytes, () => pools.stateBytesOf(scope.tenant));
  // A worker pauses a key for a while when its provider asks for that, so such a pause may use the reserves.
  // A token could take them from its tenant's servers.
  const isFinishing = dueUs !== undefined && scope.narrowing === undefined;
  const refusal =
    quotas.refuseKvGrowth(context, { rows: Number(old === undefined), bytes, isFinishing }) ??
    quotas.refuseStateGrowth(context, { ...growth, isFinishing });
  if (refusal !== undefined) return refusal;
  context.emit({ kind: 'poolRowSet', key, value, dueUs });
  return 'changed';
}
