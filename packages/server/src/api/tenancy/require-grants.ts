// The check of a narrowed caller for what the leader does not check: reads, and the later parts of a large push.

import { BrokerError, deniedNeed } from '@queen-ts/protocol';
import type { Need } from '@queen-ts/protocol';
import type { HotEdge } from '../../edge.ts';

/** Throws `scope_denied` unless the caller is not narrowed, or its grants allow all of `needs`. */
export function requireGrants({ access }: HotEdge, needs: Iterable<Need>): void {
  const message = access?.narrowing && deniedNeed(access.narrowing.layers, needs);
  if (message !== undefined) throw new BrokerError('scope_denied', message);
}
