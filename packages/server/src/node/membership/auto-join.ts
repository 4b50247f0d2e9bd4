// With QUEEN_RAFT_AUTO_JOIN, a node that starts asks the leader to make it a voter. It stops asking once it is one, or
// someone removes it, and a restart does not undo a removal.
// While a planned size is set, it overrides both: nodes above it stay out, and removed ones within it return.
// The leader refuses every step after which the live voters would be no majority.

import type { Clock } from '@queen-ts/base';
import { placeText } from '@queen-ts/cluster';
import type { ClusterAdmin, Member, NodeId, NodeView } from '@queen-ts/cluster';
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { ClusterSettings } from '../../config/cluster-settings.ts';
import { refusalOf } from './changer.ts';
import { plannedSize, SIZE_ROW } from './planned-size.ts';

const RETRY_MS = 500;
const VIEW_US = 1_000_000;
const CHANGE_US = 10_000_000;

type Change = Parameters<ClusterAdmin['change']>[0];

interface JoinParts {
  readonly member: Member;
  readonly cluster: ClusterSettings;
  readonly clock: Clock;
  readonly log: Logger;
  /** Throws if the node must not serve the data that it has received. As a voter, its stop could end the majority. */
  readonly checkAccess?: () => void;
}

interface Progress {
  /** This node was admitted with its present disk by this index. From there on, a membership without it means its removal. */
  admittedIndex: number | undefined;
  hasReadOwnLog: boolean;
  /** Whether the node has been a member, or has asked to be one, since it started. */
  hasTakenPart: boolean;
}

/** Resolves when the node votes or was removed, or `signal` has aborted. Never rejects. */
export async function autoJoin(parts: JoinParts, signal: AbortSignal): Promise<void> {
  const progress: Progress = {
    admittedIndex: undefined,
    hasReadOwnLog: false,
    hasTakenPart: false,
  };
  for (let told = ''; ;) {
    await pause(RETRY_MS, undefined, { ref: false });
    if (signal.aborted || parts.member.local.isMirror === true) return;
    const text = await step(parts, progress).catch((error: Error) => error.message);
    // The response to the last change may have been lost.
    if (text === undefined) return told === '' ? undefined : parts.log.info('joining: ended');
    if (text !== told) parts.log.info(`joining: ${text}`);
    told = text;
  }
}

/** Says what it has done or waits for; undefined when nothing is left to do. */
async function step(parts: JoinParts, progress: Progress): Promise<string | undefined> {
  const {
    member: { admin },
    clock,
  } = parts;
  if (!progress.hasReadOwnLog) progress.admittedIndex = admissionIn(admin.view());
  progress.hasReadOwnLog = true;
  const leader = await findLeader(parts);
  if (leader === undefined) return 'no member leads, so a majority of them must come back first';
  const change = nextChange(leader, parts.cluster);
  const { membershipIndex, commitIndex } = leader;
  const isCommitted = membershipIndex <= commitIndex;
  if (change?.kind !== 'addLearner') progress.hasTakenPart = true;
  if (change === undefined) {
    // The leader may not have noticed yet that this node has lost its data.
    const { clusterId, isIdentityRefused } = admin.view();
    const isSettled = clusterId !== '' && !isIdentityRefused && isCommitted;
    return isSettled ? undefined : 'waiting for the leader';
  }
  // Read after the view: whoever lowers the size later than this finds the learner among the members, and removes it.
  const size = await plannedSize(admin, leader, clock.monotonicUs() + CHANGE_US);
  if (size !== undefined && change.id > size)
    return `waiting, because the planned size of the cluster is ${size}: to join now, run \`queen-ts kv delete ${SIZE_ROW.ns} ${SIZE_ROW.key}\``;
  if (size !== undefined && !progress.hasTakenPart) progress.admittedIndex = undefined;
  // A node that was removed is about to be stopped. As a voter, it could take the majority with it.
  if (change.kind === 'addLearner' && progress.admittedIndex !== undefined) {
    if (!isCommitted || commitIndex < progress.admittedIndex) return 'waiting for the leader';
    parts.log.warn(
      'a removed node does not join by itself: delete its data, or run `queen-ts cluster add`',
    );
    return undefined;
  }
  if (change.kind === 'remove') progress.admittedIndex = undefined;
  if (change.kind === 'promote' && isCommitted) progress.admittedIndex = membershipIndex;
  if (change.kind === 'promote' && wouldBeOneOfTwo(leader, parts.cluster))
    return 'waiting for a third member, because two voters would stop if either of them did: start it, or unset QUEEN_RAFT_WAIT_FOR_THIRD';
  if (change.kind === 'promote') parts.checkAccess?.();
  progress.hasTakenPart = true;
  const result = await admin.change(
    change,
    clock.monotonicUs() + CHANGE_US,
    leader.nodeId as NodeId,
  );
  if (result.ok && change.kind === 'addLearner') progress.admittedIndex = result.index;
  if (result.ok) return `${change.kind} is committed`;
  return result.refusal === 'unreachable'
    ? `the leader cannot reach this node at ${result.address} (${result.problem})`
    : refusalOf(result.refusal, change.id).message;
}

/** Whether a cluster of one grows to three or more, and no third node has arrived. Such a growth may yet be rolled back. */
function wouldBeOneOfTwo(
  { members }: NodeView,
  { peers, waitsForThird }: ClusterSettings,
): boolean {
  return waitsForThird === true && members.length === 2 && peers.length > 2;
}

/** Only members get the log. */
function admissionIn({ lastIndex, commitIndex, isIdentityRefused }: NodeView): number | undefined {
  return lastIndex > 0 && !isIdentityRefused ? commitIndex : undefined;
}

function nextChange({ members }: NodeView, { self }: ClusterSettings): Change | undefined {
  const { id } = self;
  const known = members.find(({ nodeId }) => nodeId === id);
  if (known === undefined) return { kind: 'addLearner', id, address: placeText(self) };
  if (known.isIdentityRefused) return { kind: 'remove', id };
  return known.role === 'learner' ? { kind: 'promote', id } : undefined;
}

/** A node that is no member hears from no leader, so it asks every peer. */
async function findLeader({
  member: { admin },
  cluster,
  clock,
}: JoinParts): Promise<NodeView | undefined> {
  const deadlineUs = clock.monotonicUs() + VIEW_US;
  const ids = new Set([...cluster.peers.map(({ id }) => id), admin.view().leaderId as NodeId]);
  const views = await Promise.all(
    [...ids].map((id) => admin.viewOf(id, deadlineUs).catch(() => undefined)),
  );
  return views.find((it) => it?.role === 'leader');
}
