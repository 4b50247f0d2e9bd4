// Declarations of ephemeral queues as an engine feature.

import { EFFECT } from '@queen-ts/protocol';
import type { EphemeralQueueEffect } from '@queen-ts/protocol';
import type { EngineFeature } from '../feature.ts';
import type { State } from '../state/state.ts';
import { planDeclareEphemeral } from './plan.ts';
import { EphemeralDeclarations } from './state.ts';

const RECENT_NAMES_MAX = 256;

/** Stores the options of declared ephemeral queues. */
export const EPHEMERAL: EngineFeature = {
  commands: { declareEphemeral: planDeclareEphemeral },
  effects: { [EFFECT.EPHEMERAL_QUEUE]: { apply: applyDeclaration, livePayload: null } },
  checkpoint: declarations,
  dump: (state) =>
    declarations(state).map(({ name, options }) => `ephemeral queue ${name} ${options}`),
};

/** Replaces or removes one declaration. */
function applyDeclaration(state: State, { name, options }: EphemeralQueueEffect): void {
  const declared = state.feature(EphemeralDeclarations);
  if (options === '') declared.queues.delete(name);
  else declared.queues.set(name, options);
  declared.changes += 1;
  if (declared.recentNames.push(name) > RECENT_NAMES_MAX) declared.recentNames.shift();
}

function declarations(state: State): EphemeralQueueEffect[] {
  const { queues } = state.feature(EphemeralDeclarations);
  return Array.from(queues, ([name, options]) => ({ kind: EFFECT.EPHEMERAL_QUEUE, name, options }));
}
