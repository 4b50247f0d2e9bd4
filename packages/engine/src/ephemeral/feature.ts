// Declared ephemeral queues.

import type { EphemeralQueueEffect } from '@queen-ts/protocol';
import type { State } from '../state/state.ts';

/** Replaces or removes one declaration. */
export function applyEphemeralQueue(state: State, { name, options }: EphemeralQueueEffect): void {
  const { ephemeral } = state;
  if (options === '') ephemeral.queues.delete(name);
  else ephemeral.queues.set(name, options);
  ephemeral.changes += 1;
}
