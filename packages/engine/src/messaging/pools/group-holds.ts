// Finds the keys of a pool that only the pause or a limit of one of its groups holds back.

import type { KeyUse, OutcomeFor } from '@queen-ts/protocol';
import { inFlightOf } from '../../state/flow-controls.ts';
import type { Pool } from '../../state/pools/pool.ts';
import { FLOW } from '../../state/pools/rows.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';

type GroupHold = NonNullable<OutcomeFor<'readPoolKeys'>['groupHolds']>[number];

/** For each such key, the first held group in which it has ready partitions. */
export function groupHoldsOf(state: State, pool: Pool, uses: readonly KeyUse[]): GroupHold[] {
  const { keys, members } = pool;
  const reasons = members.map((it) => it && holdOf(state, it.group));
  return uses.flatMap(({ key, ready, heldBy }) => {
    if (ready === 0 || heldBy !== undefined) return [];
    for (const flow of keys.flowsOf(keys.findNamed(key, false))) {
      const position = keys.flows.get(flow, FLOW.MEMBER);
      const reason = reasons[position];
      if (reason === undefined || keys.flows.get(flow, FLOW.SIZE) === 0) continue;
      const { queue, name } = members[position]!.group;
      return { key, queue: queue.base.name, group: name, reason };
    }
    return [];
  });
}

function holdOf(state: State, group: GroupState): GroupHold['reason'] | undefined {
  const { flow, maintenance, nowUs } = state;
  if (maintenance.popPaused || flow.pauseOf(group.queue, group, nowUs)) return 'groupPause';
  const { rate, maxInFlight = Infinity } = flow.limitsOf(group);
  if (rate && flow.buckets.get(group.number, 0, rate, nowUs).tokens === 0) return 'groupRate';
  return inFlightOf(group) >= maxInFlight ? 'groupConcurrency' : undefined;
}
