// Replicates the overtaken messages (ADR 0111).

import { formatUuid } from '@queen-ts/base';
import { versionOfCapability } from '@queen-ts/protocol';
import type { EffectOf } from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { Overtaken } from '../../state/overtaken.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';

type Change = EffectOf<'overtaken' | 'overtakenNamed'>;

/** Below cluster version 8, only the leader that planned an ack knows what it has overtaken. */
class LeaderOvertaken extends Overtaken {}

/** The overtaken messages that this node knows. */
export function overtakenOf(state: State): Overtaken {
  return state.feature(isReplicated(state) ? Overtaken : LeaderOvertaken);
}

export function changeOvertaken(context: PlanContext, change: Change): void {
  if (isReplicated(context.state)) context.emit(change);
  else apply(context.state, change);
}

function isReplicated(state: State): boolean {
  return state.clusterVersion >= versionOfCapability('overtakenMessages');
}

function apply(state: State, change: Change): void {
  if (change.kind === 'overtaken') overtakenOf(state).add(change, state.nowUs);
  else overtakenOf(state).forget(change, state.nowUs);
}

export const OVERTAKEN: EngineFeature = {
  commands: {},
  effects: {
    overtaken: { apply, livePayload: null },
    overtakenNamed: { apply, livePayload: null },
    overtakenRows: {
      apply: (state, { rows }) => state.feature(Overtaken).load(rows),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(state.feature(Overtaken).table, (rows) => ({ kind: 'overtakenRows', rows })),
  *dump(state) {
    for (const { group, partition, leaseId, ranges, staleUs } of state.feature(Overtaken).all()) {
      const offsets = ranges.map(({ from, toExclusive }) => `[${from}, ${toExclusive})`).join(' ');
      yield `lease ${formatUuid(leaseId)} of group ${group} overtook ${offsets} in partition ${partition}, stale at ${staleUs}`;
    }
  },
  digest: (state) => state.feature(Overtaken).table.usedBytes,
  data: {
    stateBytes: null,
    otherBytes: null,
    removeTenant: null,
    messages: null,
    queueDeleted(state, queue) {
      for (const { number } of queue.groups) state.feature(Overtaken).dropGroup(number);
    },
    // Its rows have only numbers that are never used again, and are left to eviction.
    partitionRemoved: null,
  },
};
