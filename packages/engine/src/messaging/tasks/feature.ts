// Connects the definitions of tasks to the engine.

import { decodeUtf8 } from '@queen-ts/base';
import type { EffectOf } from '@queen-ts/protocol';
import { byTenant, dueRows } from '../../state/background/due-rows.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { taskExpiry, Tasks } from '../../state/tasks.ts';
import { removingRows } from '../../state/tenancy/remove-rows.ts';
import { planSetTask } from './plan.ts';

const REMOVED_MAX = 256;

function removal(key: Uint8Array): EffectOf<'taskSet'> {
  return { kind: 'taskSet', key, value: undefined, dueUs: undefined };
}

export const TASKS: EngineFeature = {
  commands: { setTask: planSetTask },
  effects: {
    taskSet: { apply: (state, effect) => state.feature(Tasks).set(effect), livePayload: null },
    taskRows: { apply: (state, { rows }) => state.feature(Tasks).load(rows), livePayload: null },
  },
  checkpoint: (state) =>
    frozenRows(state.feature(Tasks).table, (rows) => ({ kind: 'taskRows', rows })),
  *dump(state) {
    const textOf = (bytes: Uint8Array): string => decodeUtf8(bytes, 0, bytes.length)!;
    for (const { key, value, deadlineUs } of state.feature(Tasks).table.rows())
      yield `task ${JSON.stringify(textOf(key))} ${textOf(value)} ${deadlineUs}`;
    for (const { number, task, isDeleted } of state.queues.values())
      if (task && !isDeleted) yield `task of queue ${number} ${JSON.stringify(task)}`;
  },
  digest: (state) => state.feature(Tasks).table.usedBytes,
  background: [
    dueRows({
      job: 'task expiry',
      table: (state) => state.feature(Tasks).table,
      turns: byTenant,
      itemsMax: REMOVED_MAX,
      plan: (context, { key }) => context.emit(removal(key)),
    }),
  ],
  data: {
    stateBytes: (state, tenant) => state.feature(Tasks).bytesByTenant.get(tenant),
    otherBytes: null,
    removeTenant: removingRows(Tasks, removal),
    messages: null,
    queueDeleted(state, queue) {
      if (queue.task !== undefined) state.feature(Tasks).set(taskExpiry(state, queue));
    },
    partitionRemoved: null,
  },
};
