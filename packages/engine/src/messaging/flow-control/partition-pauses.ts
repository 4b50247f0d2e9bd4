// The pauses of single partitions as an engine feature. A pop drops a paused partition from its group's ready ring,
// and the end of the pause puts it back.

import { encodeUtf8 } from '@queen-ts/base';
import type { CommandOf, EffectOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import { byTenant, dueRows } from '../../state/background/due-rows.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { pauseEndUs } from '../../state/flow-controls.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { decodePause, PartitionPauses } from '../../state/partition-pauses.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { arm } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import { pauseOf } from './plan.ts';

/** The command, its effect, and the end of timed pauses. */
export const PARTITION_PAUSES: EngineFeature = {
  commands: { pausePartition: planPausePartition },
  effects: {
    partitionPauseSet: { apply: applyPause, livePayload: null },
    partitionPauseRows: {
      apply: (state, { rows }) => state.feature(PartitionPauses).load(rows),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(state.feature(PartitionPauses).table, (rows) => ({
      kind: 'partitionPauseRows',
      rows,
    })),
  *dump(state) {
    for (const row of state.feature(PartitionPauses).table.rows())
      yield `paused ${JSON.stringify(decodePause(row))}`;
  },
  digest: (state) => state.feature(PartitionPauses).table.usedBytes,
  background: [
    dueRows({
      job: 'partition pause expiry',
      table: (state) => state.feature(PartitionPauses).table,
      turns: byTenant,
      plan: (context, row) =>
        context.emit({ kind: 'partitionPauseSet', ...decodePause(row), pause: undefined }),
    }),
  ],
  keepsPartition: (state, partition) =>
    state.feature(PartitionPauses).anyGroupOf(partition) !== undefined,
  data: {
    stateBytes: (state, tenant) => state.feature(PartitionPauses).bytesByTenant.get(tenant),
    otherBytes: null,
    removeTenant: null,
    messages: null,
    queueDeleted: null,
    partitionRemoved(state, partition) {
      const pauses = state.feature(PartitionPauses);
      for (let group; (group = pauses.anyGroupOf(partition)) !== undefined;)
        pauses.set({ partition, group, pause: undefined });
    },
  },
};

/** As for a group, a pause never shortens one that is in force. */
function planPausePartition(
  context: PlanContext,
  command: CommandOf<'pausePartition'>,
): OutcomeFor<'pausePartition'> | Refused {
  const { state } = context;
  const { kind } = command;
  const queue = context.scope.queueNamed(command.queue, command.group);
  if (queue === undefined) return { kind, result: 'noQueue', pause: undefined };
  const group = queue.groupByName(command.group);
  if (group === undefined) return { kind, result: 'noGroup', pause: undefined };
  const name = encodeUtf8(command.partition);
  const row = state.partitions.names.find(queue.number, name, 0, name.length);
  if (row === 0) return { kind, result: 'noPartition', pause: undefined };
  const pauses = state.feature(PartitionPauses);
  const current = pauses.get(group, row, state.nowUs);
  const pause = pauseOf(command, state.nowUs);
  const isUnchanged = pause ? pauseEndUs(pause) <= pauseEndUs(current) : current === undefined;
  if (isUnchanged) return { kind, result: 'unchanged', pause: current };
  const change = { partition: state.partitions.number.get(row), group: group.number, pause };
  const refusal =
    pause &&
    context.quotas.refuseStateGrowth(context, pauses.growthOf(queue.tenant, change, pause));
  if (refusal !== undefined) return refusal;
  context.emit({ kind: 'partitionPauseSet', ...change });
  if (pause !== undefined) context.mention(queue.name, command.partition);
  return { kind, result: 'changed', pause };
}

function applyPause(state: State, effect: EffectOf<'partitionPauseSet'>): void {
  state.feature(PartitionPauses).set(effect);
  const group = state.groups.get(effect.group);
  if (group?.queue.isDeleted === false)
    arm(state, group, state.partitions.numbers.get(effect.partition));
}
