// Replicates the overtaken messages (ADR 0111).

import { formatUuid } from '@queen-ts/base';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { Overtaken } from '../../state/overtaken.ts';

export const OVERTAKEN: EngineFeature = {
  commands: {},
  effects: {
    overtaken: {
      apply: (state, effect) => state.feature(Overtaken).add(effect, state.nowUs),
      livePayload: null,
    },
    overtakenNamed: {
      apply: (state, effect) => state.feature(Overtaken).forget(effect, state.nowUs),
      livePayload: null,
    },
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
