// The replicated cluster version. A planner whose output depends on it reads `state.clusterVersion`.

import { assert } from '@queen-ts/base';
import { CLUSTER_VERSION_MAX } from '@queen-ts/protocol';
import type { EffectOf } from '@queen-ts/protocol';
import { wasRaised } from '../../migrations/old-versions/index.ts';
import type { EngineFeature } from '../../state/feature.ts';
import type { State } from '../../state/state.ts';

/** At version 1 this feature writes nothing, as in the data of the first release. */
export const CLUSTER_VERSION: EngineFeature = {
  commands: {},
  effects: { clusterVersion: { apply: applyRaise, livePayload: null } },
  checkpoint: (state) =>
    wasRaised(state) ? [{ kind: 'clusterVersion', version: state.clusterVersion }] : [],
  dump: (state) => (wasRaised(state) ? [`cluster version ${state.clusterVersion}`] : []),
  digest: (state) => state.clusterVersion - 1,
  data: null,
};

function applyRaise(state: State, { version }: EffectOf<'clusterVersion'>): void {
  const before = state.clusterVersion;
  assert(version > before, () => `cluster version ${version} after ${before}`);
  assert(
    version <= CLUSTER_VERSION_MAX,
    () => `cluster version ${version}, but this release supports up to ${CLUSTER_VERSION_MAX}`,
  );
  state.clusterVersion = version;
}
