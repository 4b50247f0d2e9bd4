// The facts of every member in one response. It needs no leader, and says what it could not learn.

import type { MemberView, QuorumHealth } from '@queen-ts/cluster';
import type { Edge } from '../../edge.ts';
import { stateOf } from '../../metrics/raft-view.ts';
import { isUnavailable, REPORT_TIMEOUT_US } from '../../monitoring/monitor.ts';
import type { NodeFacts } from '../../monitoring/node-facts.ts';
import { measureSkew } from '../../node/clock/member-clocks.ts';
import type { Skew } from '../../node/clock/member-clocks.ts';
import { instant, rounded } from '../analytics/history-query.ts';
import type { Call, Shown } from '../contract/index.ts';
import type { MemberFactsList } from './schemas.ts';

/** What one member told; each part is absent if it did not. */
interface Probe {
  facts?: NodeFacts;
  clock?: Skew;
  error?: string;
}

/** Asks all members at once. */
export async function showMembers({ edge }: Call): Promise<Shown<typeof MemberFactsList>> {
  const own = edge.admin.view();
  const probing = new Map(own.members.map(({ nodeId }) => [nodeId, probe(edge, nodeId)]));
  const [health] = await Promise.all([edge.admin.health(REPORT_TIMEOUT_US), ...probing.values()]);
  const { leader, problems, canCommit, toleratedFailures, needsRecovery } = health;
  // A node that is behind or has lost its data may not know all members, not even itself.
  const members = (leader ?? own).members.map((member) => {
    const { raft, http } = own.members.find(({ nodeId }) => nodeId === member.nodeId) ?? member;
    return { ...member, raft, http };
  });
  const probes = await Promise.all(
    members.map(({ nodeId }) => probing.get(nodeId) ?? probe(edge, nodeId)),
  );
  const nodesMissing = members
    .filter((_, i) => probes[i]!.error !== undefined)
    .map(({ nodeId }) => nodeId);
  const brokenLinks = health.brokenLinks.map((pair) => [...pair]);
  return {
    clusterId: own.clusterId,
    clusterVersion: own.clusterVersion,
    leaderId: leader?.nodeId ?? 0,
    term: (leader ?? own).term,
    self: own.nodeId,
    complete: nodesMissing.length === 0,
    nodesMissing,
    quorum: { canCommit, toleratedFailures, brokenLinks, needsRecovery },
    members: members.map((member, i) => ({
      local: member.nodeId === own.nodeId,
      ...showMember(member, health, probes[i]!),
      problem: problems.get(member.nodeId) ?? null,
      ...showProgress(member.nodeId, health),
      catchUp: leader?.members.find(({ nodeId }) => nodeId === member.nodeId)?.catchUp,
      ...showFacts(probes[i]!),
      convertedRatio: probes[i]!.facts?.convertedRatio,
      damagedSegments: probes[i]!.facts?.damagedSegments,
      zoneData: probes[i]!.facts?.zoneData,
      link: probes[i]!.facts?.link,
      numbersUsed: probes[i]!.facts?.numbersUsed,
    })),
  };
}

async function probe(edge: Edge, nodeId: number): Promise<Probe> {
  const result: Probe = {};
  try {
    // A call of its own, so that reading the facts does not count as skew.
    result.clock = await measureSkew(edge, nodeId);
    result.facts = await edge.monitor.ask(nodeId, 'facts', {});
  } catch (error) {
    if (!isUnavailable(error)) throw error;
    result.error = error.message;
  }
  return result;
}

function showMember(member: MemberView, { views, problems }: QuorumHealth, { error }: Probe) {
  const view = views.get(member.nodeId);
  const self = view?.members.find(({ nodeId }) => nodeId === member.nodeId);
  return {
    nodeId: member.nodeId,
    role: member.role,
    state: view === undefined ? ('unreachable' as const) : stateOf(view),
    reachable: view !== undefined,
    identityRefused: problems.get(member.nodeId) === 'identity_refused',
    error: error ?? null,
    raftAddr: member.raft,
    httpAddr: member.http,
    supportedVersion: (self ?? member).supportedVersion,
    ...(view === undefined
      ? {
          hostname: null,
          version: null,
          clusterVersion: null,
          uptimeSeconds: null,
          appliedIndex: null,
        }
      : {
          hostname: view.hostname,
          version: view.version,
          clusterVersion: view.clusterVersion,
          uptimeSeconds: view.uptimeSeconds,
          appliedIndex: view.appliedIndex,
        }),
  };
}

function showProgress(nodeId: number, { leader, views, problems }: QuorumHealth) {
  const seen = leader?.members.find((member) => member.nodeId === nodeId);
  if (leader === undefined || seen === undefined) return { lagEntries: null, heartbeatAgeMs: null };
  const { heardAgeMs } = seen;
  // The leader's count of such a member is wrong, or starts again from 0.
  const matchIndex =
    problems.get(nodeId) === 'restored' ? views.get(nodeId)!.durableIndex : seen.matchIndex;
  return {
    lagEntries: matchIndex === null ? null : Math.max(0, leader.lastIndex - matchIndex),
    heartbeatAgeMs: Number.isFinite(heardAgeMs) ? heardAgeMs : null,
  };
}

function showFacts({ facts, clock }: Probe) {
  if (facts === undefined || clock === undefined) {
    const times = {
      wallClock: null,
      clockSkewMs: null,
      clusterClockOffsetMs: null,
      roundTripMs: null,
    };
    return {
      ...times,
      disk: null,
      openFiles: null,
      memory: null,
      exposure: null,
      internalErrors: null,
    };
  }
  const { wallMs, clusterClockOffsetMs, disk, openFiles, memory, exposure } = facts;
  const times = {
    clockSkewMs: clock.skewMs,
    clusterClockOffsetMs,
    roundTripMs: rounded(clock.roundTripMs),
  };
  return {
    wallClock: instant(wallMs),
    ...times,
    disk,
    openFiles,
    memory,
    exposure,
    internalErrors: facts.internalErrors ?? null,
  };
}
