// Membership changes, which any node accepts. A successful change is committed, and every request is safe to retry.

import type { NodeId, NodeView } from '@queen-ts/cluster';
import { BrokerError, shown } from '@queen-ts/protocol';
import { addAbortListener } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import type { z } from 'zod';
import { deadlineIn } from '../../edge.ts';
import type { Edge } from '../../edge.ts';
import { ChangeRefused } from '../../node/membership/change-refused.ts';
import { Changer } from '../../node/membership/changer.ts';
import { Reply } from '../contract/index.ts';
import type { Call } from '../contract/index.ts';
import type { ChangeRefusal, Membership } from './schemas.ts';
const POLL_MS = 20;
/** The timeout for fetching another member's view. */
const VIEW_MS_MAX = 2000;
/** A member that is silent for this many election timeouts is not live. */
const LIVE_ELECTIONS = 3;

type Refusal = Reply<409, ChangeRefusalBody> | Reply<504, ChangeRefusalBody>;
type ChangeRefusalBody = z.infer<typeof ChangeRefusal>;
type MembershipBody = z.infer<typeof Membership>;

/** Runs a change, and responds with the new membership. */
export function change(
  { edge, query }: Call<unknown, { readonly timeoutMs: number }>,
  run: (changer: Changer) => Promise<void>,
): Promise<{ ok: true; membership: MembershipBody } | Refusal> {
  const {
    admin,
    clock,
    stopping,
    config: { promoteLagEntriesMax },
  } = edge;
  const deadlineUs = deadlineIn(edge, query.timeoutMs);
  return refusable(edge, async () => {
    await run(new Changer({ admin, clock, promoteLagEntriesMax, deadlineUs, stopping }));
    return { ok: true, membership: await membershipOf(edge) } as const;
  });
}

/** Returns the new leader. With 0, the leader chooses one. */
export async function transfer(edge: Edge, to: NodeId | 0, timeoutMs: number): Promise<number> {
  const { admin, clock } = edge;

  const deadlineUs = deadlineIn(edge, timeoutMs);
  const before = await admin.leaderView(deadlineUs);
  if (to === before.nodeId) return to;
  const result = await admin.transfer(to, deadlineUs);
  if (!result.ok) {
    const failed = `leadership transfer failed (${result.refusal})`;
    if (result.refusal !== 'notVoter') {
      throw new ChangeRefused('in_flight', `${failed}: the leader is changing; try again`);
    }
    const cause =
      to === 0 ? 'no other voter is up to date' : `node ${to} is not a voter with its data`;
    throw new ChangeRefused('not_a_voter', `${failed}: ${cause}`);
  }
  // The new leader is known here a moment later.
  for (;;) {
    const { leaderId, term } = admin.view();
    if (leaderId !== 0 && term > before.term) return leaderId;
    if (clock.monotonicUs() >= deadlineUs || edge.stopping?.aborted === true) {
      throw new BrokerError('outcome_unknown', 'timed out waiting for the new leader');
    }
    await pause(POLL_MS);
  }
}

/** Runs a change; a refusal becomes a 409, a time-out or the stop of this node a 504: it may still complete. */
export async function refusable<T>(
  { stopping }: Edge,
  run: () => Promise<T>,
): Promise<T | Refusal> {
  const stopped = Promise.withResolvers<never>();
  const message = 'this node is shutting down, and the outcome is unknown: ask another member';
  const giveUp = (): void => stopped.reject(new BrokerError('outcome_unknown', message));
  const listener = stopping && addAbortListener(stopping, giveUp);
  try {
    return await Promise.race([run(), stopped.promise]);
  } catch (error) {
    if (error instanceof ChangeRefused) {
      return new Reply(409, { error: error.message, code: error.code });
    }
    if (error instanceof BrokerError && error.code === 'outcome_unknown') {
      return new Reply(504, { error: error.message, code: 'timeout' });
    }
    throw error;
  } finally {
    listener?.[Symbol.dispose]();
  }
}

export function memberId(text: string): NodeId {
  const id = /^\d{1,10}$/.test(text) ? Number(text) : 0;
  if (id < 1 || id >= 2 ** 31) {
    const message = `the member id must be an integer from 1 to 2147483647, not ${shown(text)}`;
    throw new BrokerError('bad_request', message);
  }
  return id as NodeId;
}

/** The leader's view; without one, what this node knows. */
export async function membershipOf(edge: Edge): Promise<MembershipBody> {
  const { admin, clock } = edge;
  const askedUs = clock.monotonicUs();
  const view = await admin
    .leaderView(askedUs + VIEW_MS_MAX * 1000)
    .catch((): NodeView => admin.view());
  const viewAgeMs = Math.floor((clock.monotonicUs() - askedUs) / 1000);
  return { ...showMembership(view, edge), viewAgeMs };
}

function showMembership(
  view: NodeView,
  { config, admin }: Edge,
): Omit<MembershipBody, 'viewAgeMs'> {
  const liveWithinMs = config.electionTimeoutMs * LIVE_ELECTIONS;
  const idsOf = (role: 'voter' | 'learner'): number[] =>
    view.members.filter((member) => member.role === role).map(({ nodeId }) => nodeId);
  const isCommitted = view.membershipIndex <= view.commitIndex;
  return {
    nodeId: admin.view().nodeId,
    source: view.role === 'leader' ? 'leader' : 'follower',
    leader: view.leaderId,
    term: view.term,
    clusterVersion: view.clusterVersion,
    voters: idsOf('voter'),
    learners: idsOf('learner'),
    // One voter changes at a time: there is no joint membership (ADR 0002).
    joint: null,
    membershipIndex: view.membershipIndex,
    membershipCommitted: isCommitted,
    changeInFlight: !isCommitted,
    lastLogIndex: view.lastIndex,
    committedIndex: view.commitIndex,
    liveWithinMs,
    promoteMaxLag: config.promoteLagEntriesMax,
    members: view.members.map((member) => ({
      nodeId: member.nodeId,
      voter: member.role === 'voter',
      raft: member.raft,
      http: member.http,
      matched: member.matchIndex,
      lag: member.matchIndex === null ? null : Math.max(0, view.lastIndex - member.matchIndex),
      lastAckMs: member.heardAgeMs,
      live: member.heardAgeMs !== null && member.heardAgeMs <= liveWithinMs,
      identityRefused: member.isIdentityRefused,
      receivesSnapshot: member.isReceivingSnapshot,
      catchUp: member.catchUp,
      supportedVersion: member.supportedVersion,
    })),
  };
}
