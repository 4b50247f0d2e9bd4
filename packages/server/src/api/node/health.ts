// Readiness and liveness.

import { canCommit } from '@queen-ts/cluster';
import type { BrokerStatus, NodeView } from '@queen-ts/cluster';
import type { z } from 'zod';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { raftView } from '../../metrics/raft-view.ts';
import { linkStatusIfAny } from '../../monitoring/link-status.ts';
import type { LinkStatus } from '../../monitoring/link-status.ts';
import { VERSION } from '../../system/version.ts';
import { Reply } from '../contract/index.ts';
import type { Shown } from '../contract/index.ts';
import type { Health } from './schemas.ts';

/** A node whose leader had no quorum for longer than this, as far as it knows, is not ready. */
const QUORUM_AGE_MS_MAX = 5000;

/** How long a probe waits for the leader's commit index; less than probes usually wait themselves. */
const LEADER_WAIT_US = 800_000;

/** Why a node is not ready. */
type Unready =
  | 'starting'
  | 'stopped'
  | 'identity_refused'
  | 'no_leader'
  | 'leader_unreachable'
  | 'quorum_lost'
  | 'cannot_commit'
  | 'apply_lag';

type HealthBody = Shown<typeof Health>;

/** Whether the node takes requests; one that does not is never ready. */
interface Serving {
  readonly isServing: boolean;
}

/** Readiness of a node that is still loading its state. */
export function healthWhileLoading(): Response {
  return json({ status: 'settling', reason: 'starting', engine: 'raft', version: VERSION }, 503);
}

/** 200 when this node can serve, 503 with the reason otherwise. */
export async function health(
  edge: Edge,
  { isServing }: Serving,
): Promise<HealthBody | Reply<503, HealthBody & { readonly reason: Unready | 'catching_up' }>> {
  const { broker, admin, config } = edge;
  const link = linkStatusIfAny(edge);
  // A standby has no leader, and must stay reachable when its source is gone.
  const isStandby = link?.role === 'standby';
  const [catchUpIndex, leader] =
    isServing && !isStandby ? await Promise.all([catchUpIndexOf(edge), decidingLeader(edge)]) : [0];
  const status = broker.status();
  const view = admin.view();
  const raft = raftView(status, view);
  // The specific reason is more useful than the fact that the node is still starting.
  const unready =
    isStandby && status.failure === undefined
      ? undefined
      : unreadiness(status, view, raft.lagEntries > config.readyLagEntriesMax);
  const behind = status.appliedIndex < catchUpIndex || view.floorIndex ? 'catching_up' : undefined;
  const stuck = leader === undefined || canCommit(leader) ? undefined : 'cannot_commit';
  const reason = unready ?? (isServing ? (behind ?? stuck) : 'starting');
  const body: HealthBody = {
    status: reason === undefined ? 'healthy' : 'settling',
    ...(reason === undefined ? {} : { reason }),
    engine: 'raft',
    version: VERSION,
    raft: { ...raft, link: link && summaryOf(link) },
  };
  return reason === undefined ? body : new Reply(503, { ...body, reason });
}

/** This route is public, so it leaves out addresses and error texts. */
function summaryOf({
  role,
  generation,
  follower,
}: LinkStatus): NonNullable<z.infer<typeof Health>['raft']>['link'] {
  return { role, generation, state: follower?.state, lagMs: follower?.lagMs };
}

/** Asks the leader if it has not said so by itself: an idle leader sends only heartbeats. */
async function catchUpIndexOf({ broker, admin, clock }: Edge): Promise<number> {
  const { catchUpIndex } = broker.status();
  if (catchUpIndex !== undefined) return catchUpIndex;
  const leader = await admin
    .leaderView(clock.monotonicUs() + LEADER_WAIT_US)
    .catch(() => undefined);
  return leader?.commitIndex ?? Infinity;
}

/** The leader's view, unless this node and the leader are a majority, so that its own state decides. */
async function decidingLeader({ admin, clock }: Edge): Promise<NodeView | undefined> {
  const view = admin.view();
  if (view.role === 'leader') return view;
  const voters = view.members.filter(({ role }) => role === 'voter');
  if (voters.length <= 3 && voters.some(({ nodeId }) => nodeId === view.nodeId)) return undefined;
  return admin.leaderView(clock.monotonicUs() + LEADER_WAIT_US).catch(() => undefined);
}

function unreadiness(status: BrokerStatus, view: NodeView, isBehind: boolean): Unready | undefined {
  if (status.failure !== undefined) return 'stopped';
  if (view.isIdentityRefused) return 'identity_refused';
  if (status.leaderId === 0) return 'no_leader';
  // This node hears the leader, so no election starts, but its own messages do not reach the leader.
  if (!view.isLeaderReachable) return 'leader_unreachable';
  if (view.quorumAgeMs === null || view.quorumAgeMs > QUORUM_AGE_MS_MAX) return 'quorum_lost';
  if (isBehind || status.isDiskStalled === true) return 'apply_lag';
  return undefined;
}
