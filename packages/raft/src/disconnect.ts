// Early elections after the connection to the leader has closed (ADR 0084). They begin with a
// pre-vote like any other, so they depose only a leader that a majority has lost.

import { campaign } from './candidate.ts';
import type { Core } from './core.ts';
import { votersOf } from './membership.ts';
import type { NodeId } from './node-id.ts';

/** See `RaftNode.reportDisconnected`. */
export function reportDisconnected(core: Core, id: NodeId): void {
  core.absent.add(id);
  if (core.role === 'follower' && core.leaderId === id)
    core.disconnected ??= { leaderId: id, ticks: 0 };
}

/**
 * Once a heartbeat is overdue, the remaining voters campaign in turns of one tick, so that their
 * votes do not split. The turns last until voters that saw no connection close have timed out too.
 */
export function tickDisconnected(core: Core): void {
  const { disconnected } = core;
  if (disconnected === undefined) return;
  disconnected.ticks += 1;
  const turn = disconnected.ticks - core.heartbeatTicks - 1;
  if (turn < 0 || turn >= 2 * core.electionTicks) return;
  const voters = votersOf(core.memberships.latest).filter((id) => id !== disconnected.leaderId);
  if (voters[turn % voters.length] !== core.id) return;
  campaign(core);
  if (core.leaderId === 0) core.electionCause ??= 'connection_closed';
}
