// Flow control as an engine feature: its commands, effects and checkpoint.

import type { Effect, EffectOf } from '@queen-ts/protocol';
import { dueRows } from '../../state/background/due-rows.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { groupByNumber, queueByNumber } from '../../state/invariants.ts';
import { startWalk, wakeGroup } from '../../state/readiness.ts';
import type { State } from '../../state/state.ts';
import { isSameRate, planSetLimits, planSetPause } from './plan.ts';

/** Refilled token buckets are removed after this delay, so that their removals share an entry. */
const SWEEP_DELAY_US = 10_000_000;

/** Pauses and limits. */
export const FLOW_CONTROL: EngineFeature = {
  commands: { setPause: planSetPause, setLimits: planSetLimits },
  effects: {
    queuePauseSet: { apply: applyQueuePause, livePayload: null },
    groupControlSet: { apply: applyGroupControl, livePayload: null },
    bucketPut: { apply: ({ flow }, effect) => flow.buckets.put(effect), livePayload: null },
    bucketRemove: {
      apply: ({ flow }, { key }) => void flow.buckets.table.delete(key),
      livePayload: null,
    },
    bucketRows: { apply: ({ flow }, { rows }) => flow.buckets.table.load(rows), livePayload: null },
  },
  checkpoint: (state) =>
    frozenRows(
      state.flow.buckets.table,
      (rows) => ({ kind: 'bucketRows', rows }),
      controlEffects(state),
    ),
  *dump(state) {
    yield* controlEffects(state).map((effect) => JSON.stringify(effect, DUMPED_KEYS));
    for (const { key, value, deadlineUs } of state.flow.buckets.table.rows()) {
      yield `bucket ${key.join()} ${value.join()} ${deadlineUs}`;
    }
  },
  digest: ({ flow }) => flow.queuePauses.size + flow.groups.size + flow.buckets.table.count,
  background: [
    dueRows({
      job: 'rate limit expiry',
      table: ({ flow }) => flow.buckets.table,
      turns: null,
      delayUs: SWEEP_DELAY_US,
      plan: (context, { key }) => context.emit({ kind: 'bucketRemove', key }),
    }),
  ],
  data: {
    stateBytes: null,
    otherBytes: null,
    removeTenant: null,
    messages: null,
    queueDeleted: ({ flow }, queue) => flow.forgetQueue(queue),
    partitionRemoved: null,
  },
};

/** Fixes the order of keys in a dump: the leader keeps the objects that it was sent. */
const DUMPED_KEYS =
  'kind queue group pause sinceUs untilUs by reason limits rate partitionRate count perMs burst maxInFlight'.split(
    ' ',
  );

// Both effects also wake waiting pops when a pause begins, so that their empty response names it.
function applyQueuePause(state: State, effect: EffectOf<'queuePauseSet'>): void {
  const queue = queueByNumber(state, effect.queue);
  state.flow.setQueuePause(queue, effect.pause);
  for (const group of queue.groups) group.notifyWatches();
  if (state.isSignalling) state.signals.appended(queue.number, 0);
}

function applyGroupControl(state: State, effect: EffectOf<'groupControlSet'>): void {
  const group = groupByNumber(state, effect.group);
  const { partitionRate } = state.flow.limitsOf(group);
  state.flow.setGroup(group, effect.pause, effect.limits);
  wakeGroup(state, group);
  if (partitionRate === undefined || isSameRate(partitionRate, effect.limits.partitionRate)) return;
  // Partitions that wait for the old rate are in no ready ring.
  startWalk(state, group);
  const control = state.flow.groups.get(group);
  if (control !== undefined) control.partitionWaitUs = 0;
}

function controlEffects({ flow }: State): Effect[] {
  const effects: Effect[] = [];
  for (const [queue, pause] of flow.queuePauses) {
    effects.push({ kind: 'queuePauseSet', queue: queue.number, pause });
  }
  for (const [group, { pause, limits }] of flow.groups) {
    effects.push({ kind: 'groupControlSet', group: group.number, pause, limits });
  }
  return effects;
}
