// Release 0.7.0 cannot read the books of a history.

import { versionOfCapability } from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';

/** Until then an event counts as a step, and no call is detached. */
export function hasBooks({ clusterVersion }: State): boolean {
  return clusterVersion >= versionOfCapability('undos');
}
