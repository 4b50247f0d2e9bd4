// Reads pools, and what their keys use.

import { decodeUtf8 } from '@queen-ts/base';
import type {
  CommandOf,
  KeyOverride,
  KeyUse,
  OutcomeFor,
  Pause,
  PoolDefinition,
  SlotHolder,
} from '@queen-ts/protocol';
import { pauseEndUs } from '../../state/flow-controls.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { POOL_ROW, PoolDefinitions, parseRow, poolRowKey } from '../../state/pools/definitions.ts';
import { TOTAL } from '../../state/pools/keys.ts';
import type { Member, Pool } from '../../state/pools/pool.ts';
import { FLOW, KEY } from '../../state/pools/rows.ts';
import { changingPools, RunningPools } from '../../state/pools/running.ts';
import type { NamedPool } from '../../state/pools/running.ts';
import { eachSlotHolder } from '../../state/pools/slots.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { firstKeys, scanRows } from '../../state/scans.ts';
import type { State } from '../../state/state.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { chargeWork } from '../../state/work.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { walk } from '../pop/candidates.ts';
import { groupHoldsOf } from './group-holds.ts';
import { keyOfPartition, seesPool } from './plan.ts';

/** The keys that one step compares, and the partitions of each group that the first step walks. */
const STEP_KEYS = 16_384;
const WALKED_MAX = 2048;

const HOLDERS_MAX = 20;

export interface PoolView extends PoolDefinition {
  readonly name: string;
}

/** One pool, if the caller may see it. */
export function* readPool(view: EngineView, name: string): Read<PoolView | undefined> {
  if (view.spend(64)) yield;
  const definition = view.state.feature(PoolDefinitions).get({ tenant: view.scope.tenant, name });
  return definition && seesPool(view.scope, definition) ? { name, ...definition } : undefined;
}

/** The pause of a key that is in force. */
export function* readKeyPause(
  view: EngineView,
  name: string,
  key: string,
): Read<Pause | undefined> {
  if (view.spend(64)) yield;
  const pool = { tenant: view.scope.tenant, name };
  const pause = view.state.feature(PoolDefinitions).settingsOf(pool, key)?.pause;
  return pauseEndUs(pause) > view.nowUs ? pause : undefined;
}

/** The caller's pools whose names follow `after`, in the order of their names. */
export function* readPools(
  view: EngineView,
  after: string | undefined,
  limit: number,
): Read<PoolView[]> {
  const { tenant } = view.scope;
  const { table } = view.state.feature(PoolDefinitions);
  const pools: PoolView[] = [];
  for (let last = after; pools.length < limit;) {
    // This is beyond every row of that pool.
    const [row] = table.rows({
      prefix: tableKey(tenant, ''),
      after: (last && tableKey(tenant, last, '{')) || undefined,
    });
    if (row === undefined) break;
    last = splitTableKey(row.key, 3)[1]!;
    const pool = yield* readPool(view, last);
    if (pool !== undefined) view.keep(JSON.stringify(pools[pools.push(pool) - 1]).length);
  }
  return pools;
}

/** The overrides of a pool's keys that follow `after`, in the order of the keys. */
export function* readOverrides(
  view: EngineView,
  name: string,
  { after, limit }: { readonly after: string | undefined; readonly limit: number },
): Read<(KeyOverride & { readonly key: string })[] | undefined> {
  if ((yield* readPool(view, name)) === undefined) return undefined;
  const pool = { tenant: view.scope.tenant, name };
  const { table } = view.state.feature(PoolDefinitions);
  const range = {
    table,
    prefix: poolRowKey(pool, POOL_ROW.OVERRIDE),
    after: after === undefined ? undefined : poolRowKey(pool, POOL_ROW.OVERRIDE, after),
  };
  const found: (KeyOverride & { key: string })[] = [];
  yield* scanRows(view, range, ({ key, value }) => {
    view.keep(key.length + value.length);
    return found.push({ key: splitTableKey(key, 3)[3]!, ...parseRow<KeyOverride>(value) }) < limit;
  });
  return found;
}

/** Plans one step of reading the busiest keys, or one key with its holders. It has no effects. */
export function planReadPoolKeys(
  context: PlanContext,
  command: CommandOf<'readPoolKeys'>,
): OutcomeFor<'readPoolKeys'> {
  const { state, scope } = context;
  return changingPools(state, () => {
    const outcome = stepOverKeys(context, command, true);
    if (!outcome.isFound) return outcome;
    const pool = state.feature(RunningPools).get({ tenant: scope.tenant, name: command.pool })!;
    return { ...outcome, groupHolds: groupHoldsOf(state, pool, outcome.keys) };
  });
}

/** The same on a standby or a fenced source. Neither delivers, so it knows the slots and no ready partitions. */
export function* readIdleKeys(
  view: EngineView,
  command: CommandOf<'readPoolKeys'>,
): Read<OutcomeFor<'readPoolKeys'>> {
  const { state, scope } = view;
  const step = (from: typeof command.from): OutcomeFor<'readPoolKeys'> =>
    changingPools(state, () => {
      const pool = state.feature(RunningPools).get({ tenant: scope.tenant, name: command.pool });
      if (pool?.members.some((it) => it?.isActive) === true) pool.dissolve();
      return stepOverKeys(view, { ...command, from }, false);
    });
  let outcome = step(undefined);
  for (; outcome.next !== undefined; outcome = step(outcome.next)) yield;
  return outcome;
}

function stepOverKeys(
  { state, scope }: Pick<EngineView, 'state' | 'scope'>,
  { pool: name, key: wanted, limit, paused, from }: CommandOf<'readPoolKeys'>,
  isLeader: boolean,
): OutcomeFor<'readPoolKeys'> {
  const running = state.feature(RunningPools);
  const pool = running.get({ tenant: scope.tenant, name });
  const none = {
    kind: 'readPoolKeys',
    isFound: false,
    slots: 0,
    activeKeys: 0,
    isComplete: true,
    keys: [],
    holders: [],
    next: undefined,
  } as const;
  if (pool === undefined || !seesPool(scope, pool.definition)) return none;
  const members = membersOf(pool).filter(({ group }) => group.isRegistered);
  for (const member of isLeader && from === undefined ? members : []) {
    running.activate(member);
    walk(state, member.group, WALKED_MAX);
  }
  const { rows, slots } = pool.keys;
  const isComplete =
    isLeader && members.every(({ group }) => group.walkFrom >= group.queue.partitions.end);
  const found = { ...none, isFound: true, slots, activeKeys: rows.allocator.liveCount, isComplete };
  if (wanted !== undefined)
    return {
      ...found,
      keys: [useOfKey(state, pool, wanted)],
      holders: holdersOf(state, pool, wanted),
    };
  if (paused !== undefined) return { ...found, keys: pausedKeys(state, pool, paused.after, limit) };
  const start = from?.row ?? 1;
  const end = Math.min(start + STEP_KEYS, rows.allocator.highWater + 1);
  if (isLeader) chargeWork(state, (end - start) / 4);
  const best = [...(from?.best ?? []), ...Array.from({ length: end - start }, (_, i) => start + i)]
    .filter((key) => rows.allocator.isLive(key))
    .map((key) => [key, rows.get(key, KEY.SLOTS), readyOf(pool, key)] as const)
    .sort((a, b) => b[1] - a[1] || b[2] - a[2])
    .slice(0, limit)
    .map(([key]) => key);
  if (end <= rows.allocator.highWater) return { ...found, next: { row: end, best } };
  // A key that is paused or has an override is listed although it is idle, so that an operator finds it.
  const { table } = state.feature(PoolDefinitions);
  const configured = [POOL_ROW.PAUSE, POOL_ROW.OVERRIDE].flatMap((kind) =>
    firstKeys(table, poolRowKey(pool.name, kind), limit).map((it) => splitTableKey(it, 3)[3]!),
  );
  const names = [...new Set([...namesOf(state, pool, best), ...configured])].slice(0, limit);
  return { ...found, keys: names.map((it) => useOfKey(state, pool, it)) };
}

/** The keys with a stored pause. One whose pause has just ended is among them until its row is removed. */
function pausedKeys(
  state: State,
  pool: NamedPool,
  after: string | undefined,
  limit: number,
): KeyUse[] {
  const rows = state.feature(PoolDefinitions).table.rows({
    prefix: poolRowKey(pool.name, POOL_ROW.PAUSE),
    after: after === undefined ? undefined : poolRowKey(pool.name, POOL_ROW.PAUSE, after),
  });
  const names: string[] = [];
  for (const { key } of rows) if (names.push(splitTableKey(key, 3)[3]!) === limit) break;
  return names.map((it) => useOfKey(state, pool, it));
}

/** The key of a partition in the pool of its group. */
export interface PoolPlace extends KeyUse {
  readonly name: string;
  /** Of the limit that holds it back: the key's, or the total. Empty for a caller that may not see the whole pool. */
  readonly holders: readonly SlotHolder[];
}

/** `hasLeases` is false if all leases in the pool have expired. Their slots are counted until the next entry. */
export type PartitionOfGroup = Readonly<Record<'queue' | 'group' | 'partition', string>> & {
  readonly hasLeases: boolean;
};

/** The groups of the pool that a group is in, if any. */
export function groupsOfPool(
  { state, scope: { tenant } }: EngineView,
  queue: string,
  group: string,
): GroupState[] {
  const name = state.feature(PoolDefinitions).poolOf(tenant, queue, group);
  const pool =
    name === undefined
      ? undefined
      : changingPools(state, () => state.feature(RunningPools).get({ tenant, name }));
  return pool ? membersOf(pool).map((it) => it.group) : [];
}

/** What the key of a partition uses. Undefined if the group is in no pool. */
export function keyUseAt(
  { state, scope, nowUs }: EngineView,
  at: PartitionOfGroup,
): { readonly pool: NamedPool; readonly use: KeyUse } | undefined {
  const name = state.feature(PoolDefinitions).poolOf(scope.tenant, at.queue, at.group);
  if (name === undefined) return undefined;
  return changingPools(state, () => {
    const pool = state.feature(RunningPools).get({ tenant: scope.tenant, name })!;
    return {
      pool,
      use: useOfKey(state, pool, keyOfPartition(pool.definition, at), {
        nowUs,
        hasLeases: at.hasLeases,
      }),
    };
  });
}

/** The same with the holders. */
export function poolPlaceOf(view: EngineView, at: PartitionOfGroup): PoolPlace | undefined {
  const { state, scope } = view;
  const found = keyUseAt(view, at);
  if (found === undefined) return undefined;
  const { pool, use } = found;
  const isListed =
    scope.narrowing === undefined && seesPool(scope, pool.definition) && use.heldBy !== undefined;
  const key = use.heldBy === 'totalConcurrency' ? undefined : use.key;
  return { ...use, name: pool.name.name, holders: isListed ? holdersOf(state, pool, key) : [] };
}

function membersOf({ members }: Pool): Member[] {
  return members.filter((it) => it !== undefined);
}

function readyOf(pool: Pool, key: number): number {
  let sum = 0;
  for (const flow of pool.keys.flowsOf(key)) sum += pool.keys.flows.get(flow, FLOW.SIZE);
  return sum;
}

/** A pool keeps only hashes, so a key gets its name from one of its partitions. */
function namesOf(state: State, pool: Pool, keys: readonly number[]): string[] {
  const names = new Map<number, string | undefined>(keys.map((it) => [it, undefined]));
  const name = (member: Member, key: number, row: number): void => {
    const bytes = member.keyNameOf(row);
    names.set(key, decodeUtf8(bytes, 0, bytes.length));
  };
  for (const key of keys) {
    const flow = pool.keys.flowsOf(key).find((it) => pool.keys.flows.get(it, FLOW.SIZE) > 0);
    const member =
      flow === undefined ? undefined : pool.members[pool.keys.flows.get(flow, FLOW.MEMBER)];
    if (member !== undefined)
      name(member, key, member.group.queue.partitions.row(member.nextOf(flow!)));
  }
  if ([...names.values()].includes(undefined))
    eachHolder(state, pool, (member, row) => {
      const key = member.keyOf(row, false);
      if (names.has(key) && names.get(key) === undefined) name(member, key, row);
    });
  return [...names.values()].filter((it) => it !== undefined);
}

function eachHolder(
  state: State,
  pool: Pool,
  visit: (member: Member, row: number, slots: number) => void,
): void {
  const groups = membersOf(pool).map(({ group }) => group);
  eachSlotHolder(state, groups, (group, row, slots) => visit(group.seat as Member, row, slots));
}

/** Some partitions that hold slots of a key, or without a name of any key. */
function holdersOf(state: State, pool: Pool, name: string | undefined): SlotHolder[] {
  const key = name === undefined ? undefined : pool.keys.findNamed(name, false);
  const holders = new Map<string, SlotHolder>();
  if (key === 0) return [];
  eachHolder(state, pool, (member, row, slots) => {
    const id = `${member.position} ${row}`;
    if (
      !holders.has(id) &&
      (holders.size === HOLDERS_MAX || (key ?? 0) !== ((key && member.keyOf(row, false)) || 0))
    )
      return;
    const { queue, name: group } = member.group;
    const partition = state.partitions.names.nameText(row);
    holders.set(id, {
      queue: queue.base.name,
      group,
      partition,
      slots: slots + (holders.get(id)?.slots ?? 0),
    });
  });
  return [...holders.values()];
}

/** What a key uses, and what would hold its next claim back. `ready` and `waitUs` are known only to the leader. */
function useOfKey(
  state: State,
  pool: NamedPool,
  name: string,
  { nowUs, hasLeases } = { nowUs: state.nowUs, hasLeases: true },
): KeyUse {
  const { keys } = pool;
  const key = keys.findNamed(name, true);
  const ready = readyOf(pool, key);
  const isPaused = keys.pauseEndUs(key) > nowUs;
  const holds = [
    ['paused', isPaused],
    ['concurrency', hasLeases && keys.freeSlots(key) <= 0],
    ['rate', keys.bucketOf(key, nowUs)?.tokens === 0],
    ['totalConcurrency', hasLeases && keys.freeSlots(TOTAL) <= 0],
    ['totalRate', keys.bucketOf(TOTAL, nowUs)?.tokens === 0],
  ] as const;
  const use = {
    key: name,
    slots: hasLeases ? keys.rows.get(key, KEY.SLOTS) : 0,
    ready,
    waitUs: ready && Math.max(0, nowUs - keys.rows.get(key, KEY.SERVED_US)),
    heldBy: holds.find(([, isHeld]) => isHeld)?.[0],
    concurrency: keys.concurrencyOf(key),
    rate: keys.rateOf(key),
    weight: keys.weightOf(key),
    hasOverride: keys.settingsOf(key)?.override !== undefined,
    pause: isPaused ? keys.settingsOf(key)!.pause : undefined,
  };
  keys.removeIfIdle(key);
  return use;
}
