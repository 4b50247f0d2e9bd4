// Connects pools and priorities to the engine (ADR 0106).

import { decodeUtf8 } from '@queen-ts/base';
import { byTenant, dueRows } from '../../state/background/due-rows.ts';
import type { Progress } from '../../state/background/work.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { PoolDefinitions } from '../../state/pools/definitions.ts';
import { Priorities, decodeMark } from '../../state/pools/priorities.ts';
import { changingPools, NamedPool, RunningPools } from '../../state/pools/running.ts';
import { wakeGroup } from '../../state/readiness.ts';
import { removingRows } from '../../state/tenancy/remove-rows.ts';
import { chargeWork } from '../../state/work.ts';
import { splitTableKey } from '../../tables/table-keys.ts';
import { walk } from '../pop/candidates.ts';
import { POOL_CHANGES } from './plan.ts';
import { applyPriority, reviewPriority } from './priorities.ts';
import { planReadPoolKeys } from './queries.ts';
import { planReadPoolMemory } from './read-memory.ts';

/** The partitions or keys that one item of background work visits. */
const STEP_ROWS = 1024;

const JOB = 'pool upkeep';

export const POOLS: EngineFeature = {
  commands: {
    ...POOL_CHANGES,
    readPoolKeys: planReadPoolKeys,
    readPoolMemory: planReadPoolMemory,
  },
  effects: {
    poolRowSet: {
      apply(state, effect) {
        state.feature(RunningPools).set(effect);
        state.hasPools = state.feature(PoolDefinitions).count > 0;
      },
      livePayload: null,
    },
    poolRows: {
      apply(state, { rows }) {
        state.feature(PoolDefinitions).load(rows);
        state.hasPools = true;
      },
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(state.feature(PoolDefinitions).table, (rows) => ({ kind: 'poolRows', rows })),
  *dump(state) {
    for (const { key, value } of state.feature(PoolDefinitions).table.rows())
      yield `pool row ${JSON.stringify(splitTableKey(key, 3))} ${decodeUtf8(value, 0, value.length)}`;
  },
  digest: (state) => state.feature(PoolDefinitions).table.usedBytes,
  background: [
    {
      job: JOB,
      nextUs: (state) => (state.feature(RunningPools).busy.size > 0 ? 0 : Infinity),
      planItem: (context) => changingPools(context.state, () => stepPool(context)),
    },
    dueRows({
      job: JOB,
      table: (state) => state.feature(PoolDefinitions).table,
      turns: byTenant,
      plan: (context, { key }) =>
        context.emit({ kind: 'poolRowSet', key, value: undefined, dueUs: undefined }),
    }),
  ],
  data: {
    stateBytes: (state, tenant) => state.feature(PoolDefinitions).stateBytesOf(tenant),
    otherBytes: null,
    removeTenant: removingRows(PoolDefinitions, (key) => ({
      kind: 'poolRowSet',
      key,
      value: undefined,
      dueUs: undefined,
    })),
    messages: null,
    queueDeleted(_, queue) {
      for (const group of queue.groups) group.seat?.dissolve();
    },
    partitionRemoved: null,
  },
};

export const PRIORITIES: EngineFeature = {
  commands: {},
  effects: {
    prioritySet: { apply: applyPriority, livePayload: null },
    priorityRows: {
      apply: (state, { rows }) => state.feature(Priorities).load(rows),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(state.feature(Priorities).table, (rows) => ({ kind: 'priorityRows', rows })),
  *dump(state) {
    for (const row of state.feature(Priorities).table.rows()) yield JSON.stringify(decodeMark(row));
  },
  digest: (state) => state.feature(Priorities).table.count,
  background: [
    dueRows({
      job: JOB,
      table: (state) => state.feature(Priorities).table,
      turns: null,
      plan: reviewPriority,
    }),
  ],
  data: {
    stateBytes: null,
    otherBytes: null,
    removeTenant: null,
    messages: null,
    queueDeleted: null,
    partitionRemoved: (state, partition) => state.feature(Priorities).removePartition(partition),
  },
};

/** Walks some partitions of each group of one pool, or reviews some of its keys. Pools take turns. */
function stepPool({ state }: PlanContext): Progress {
  const { busy } = state.feature(RunningPools);
  const [pool] = busy;
  if (pool === undefined) return 'idle';
  busy.delete(pool);
  if (pool.isDissolved) return 'planned';
  for (const member of pool.members) {
    const group = member?.isActive === true ? member.group : undefined;
    if (group?.isRegistered !== true || group.walkFrom >= group.queue.partitions.end) continue;
    const hadWork = member!.hasWork;
    walk(state, group, STEP_ROWS);
    if (!hadWork && member!.hasWork) wakeGroup(state, group);
    busy.add(pool);
  }
  if (pool instanceof NamedPool && pool.reviewFrom > 0) {
    const { allocator } = pool.keys.rows;
    const end = Math.min(pool.reviewFrom + STEP_ROWS, allocator.highWater + 1);
    chargeWork(state, STEP_ROWS);
    for (let key = pool.reviewFrom; key < end; key += 1)
      if (allocator.isLive(key)) pool.reviewKey(key);
    pool.reviewFrom = end > allocator.highWater ? 0 : end;
    busy.add(pool);
  }
  return 'planned';
}
