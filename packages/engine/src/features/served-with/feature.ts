// Remembers that the data was served with authentication or tenants. As replicated state, that reaches every backup,
// standby and new member, so that a node which lacks the settings can refuse to start.

import type { EngineFeature } from '../../state/feature.ts';
import type { Protection } from '../../state/limits.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';

class ServedWith {
  readonly protections = new Set<Protection>();
}

/** The protections that any leader has had, in the order of their first use. */
export function servedWith(state: State): ReadonlySet<Protection> {
  return state.feature(ServedWith).protections;
}

/** Records those of the leader's protections that are new. */
export function planProtections(context: PlanContext): void {
  const { state, limits } = context;
  for (const protection of limits.protections ?? [])
    if (!servedWith(state).has(protection)) context.emit({ kind: 'servedWith', protection });
}

export const SERVED_WITH: EngineFeature = {
  commands: {},
  effects: {
    servedWith: {
      apply: (state, { protection }) => void state.feature(ServedWith).protections.add(protection),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    Array.from(servedWith(state), (protection) => ({ kind: 'servedWith', protection })),
  dump: (state) => Array.from(servedWith(state), (protection) => `served with ${protection}`),
  digest: (state) => servedWith(state).size,
  data: null,
};
