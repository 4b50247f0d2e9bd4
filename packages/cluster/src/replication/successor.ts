// The choice of the next leader, for a transfer that names none.

import { votersOf } from '@queen-ts/raft';
import type { NodeId, RaftStatus } from '@queen-ts/raft';

/** The live voter whose log is closest to this leader's; 0 if there is none. */
export function successorOf({ membership, peers }: RaftStatus): NodeId | 0 {
  const voters = votersOf(membership);
  const [best] = peers
    .filter((peer) => voters.includes(peer.id) && !peer.isIdentityRefused)
    .filter((peer) => peer.state === 'replicate' && !peer.hasLostEntries)
    .sort((a, b) => b.matchIndex - a.matchIndex || a.ticksSinceHeard - b.ticksSinceHeard);
  return best?.id ?? 0;
}
