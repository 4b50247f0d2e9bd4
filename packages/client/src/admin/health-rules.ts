// When a member or a queue needs attention. `doctor` and the console both decide by these rules, and
// test/repository/monitoring.test.ts compares the thresholds of the alert rules with them.

import { DEFAULT_TENANT } from '../features/keys.ts';
import type { LinkStatus, MemberFacts, QueueOptions, StateBudget } from './responses.ts';

/** The thresholds of the rules. */
export const HEALTH_THRESHOLDS = Object.freeze({
  /** The distance below the high watermark, as a share of the disk, from which a disk is reported. */
  diskMargin: 0.1,
  clockSkewMs: 1000,
  /** The difference between the cluster's clock and the leader's wall clock. */
  clusterClockOffsetMs: 60_000,
  replicationLagEntries: 1000,
  fileLimit: 4096,
  filesUsedRatio: 0.8,
  /** From the first, the state budget or a share of it is reported. From the second, it counts as full. */
  stateUsedRatio: 0.8,
  stateFullRatio: 0.98,
  consumerLagSeconds: 300,
  standbyLagSeconds: 30,
});

const HOLDERS_NAMED = 3;

const HOLDER_WORDS = {
  jobs: 'jobs of queue',
  timers: 'timers of queue',
  kv: 'KV namespace',
  pools: 'pool',
};

/** Whether a disk is near the watermark at which pushes are refused, or beyond it. */
export function isDiskFilling(disk: MemberFacts['disk']): boolean {
  if (disk === null) return false;
  return isDiskFull(disk) || disk.usedRatio >= disk.highWatermark - HEALTH_THRESHOLDS.diskMargin;
}

/** Whether pushes are refused because of this disk. `full` alone is true on every member. */
export function isDiskFull(disk: MemberFacts['disk']): boolean {
  return disk !== null && disk.full && disk.usedRatio >= disk.lowWatermark;
}

/** Whether a member's clock is off by more than the threshold plus the measuring error, half a round trip. */
export function isClockSkewed({ clockSkewMs, roundTripMs }: MemberFacts): boolean {
  return Math.abs(clockSkewMs ?? 0) - (roundTripMs ?? 0) / 2 > HEALTH_THRESHOLDS.clockSkewMs;
}

/** Whether the cluster's clock, which stamps messages, is too far from a member's wall clock. */
export function isClusterClockOff(offsetMs: number): boolean {
  return Math.abs(offsetMs) > HEALTH_THRESHOLDS.clusterClockOffsetMs;
}

/** Whether a member responds, and has the disk that joined the cluster. It may still have a `problem`. */
export function isMemberUp({ reachable, identityRefused }: MemberFacts): boolean {
  return reachable && identityRefused !== true;
}

/** Why a member does not count for the quorum, as the rest of a phrase that begins with its name. */
export const MEMBER_PROBLEMS: Readonly<Record<NonNullable<MemberFacts['problem']>, string>> = {
  unreachable: 'unreachable',
  identity_refused: 'without its data',
  restored: 'back from an older copy of its data',
  cut_off: 'cut off from the leader',
  no_leader: 'without a leader',
  behind: 'missing committed entries',
};

/** Names a pair of `quorum.brokenLinks`. */
export function brokenLinkText(pair: readonly number[]): string {
  return `no working link between nodes ${pair.join(' and ')}`;
}

/** Whether a member lacks too many of the leader's entries. */
export function isReplicationLagging({ lagEntries }: MemberFacts): boolean {
  return (lagEntries ?? 0) > HEALTH_THRESHOLDS.replicationLagEntries;
}

/** Whether the members are those of a standby, which has no leader. */
export function isStandby(members: readonly MemberFacts[]): boolean {
  return members.some(({ local, link }) => local && link?.role === 'standby');
}

/** What is wrong with a member's part in a pair of sites, as a sentence without a subject. */
export function linkProblem({ link }: MemberFacts): string | undefined {
  if (link === undefined) return undefined;
  const { role, follower, readers, sourceWritable } = link;
  if (sourceWritable === true) return 'was promoted, but its former source still takes writes';
  if (role === 'fenced') return 'is fenced, and refuses writes';
  if (follower?.error) return `is ${follower.state}: ${follower.error}`;
  const lagSeconds = Math.round((follower?.lagMs ?? 0) / 1000);
  if (lagSeconds > HEALTH_THRESHOLDS.standbyLagSeconds)
    return `is ${lagSeconds} s behind its source`;
  const lost = readers.filter((it) => it.lost).map(({ name }) => name);
  return lost.length === 0 ? undefined : `no longer has the entries that ${lost.join(', ')} needs`;
}

/** A member's part in a pair of sites, in a few words. */
export function linkSummary(link: LinkStatus): string {
  const { role, follower, readers, copiedUntil } = link;
  if (follower !== undefined)
    return `${follower.state}, ${(follower.lagMs / 1000).toFixed(1)} s behind`;
  const loss = link.fenced === false ? `, with the source's writes until ${copiedUntil}` : '';
  const names = readers.map(({ name }) => name).join(', ');
  return `${role}${loss}${names && `, followed by ${names}`}`;
}

/** Whether the limit of open files is low, or nearly reached. */
export function isShortOfFiles({ used, limit }: NonNullable<MemberFacts['openFiles']>): boolean {
  return limit < HEALTH_THRESHOLDS.fileLimit || used > limit * HEALTH_THRESHOLDS.filesUsedRatio;
}

/** Whether any option of a queue ever removes a message. */
export function hasRetention(options: QueueOptions): boolean {
  const hasAge = options.retentionSeconds > 0 || options.completedRetentionSeconds > 0;
  return (options.retentionEnabled && hasAge) || options.maxWaitTimeSeconds > 0;
}

/** Who holds the state budget, in sentences. */
export function budgetHoldersText(
  { tenants, holders }: StateBudget,
  formatBytes: (bytes: number) => string,
): string {
  const sentences = tenants
    .slice(0, HOLDERS_NAMED)
    .map(({ tenant, usedBytes, maxBytes, kinds }) => {
      const parts = Object.entries(kinds)
        .filter(([, bytes]) => bytes > 0)
        .toSorted(([, a], [, b]) => b - a)
        .map(([kind, bytes]) => `${kind} ${formatBytes(bytes)}`);
      return `${tenant === DEFAULT_TENANT ? 'The default tenant' : `Tenant ${tenant}`} holds ${formatBytes(usedBytes)} and may hold ${formatBytes(maxBytes)} (${parts.join(', ')}).`;
    });
  const largest = holders.slice(0, HOLDERS_NAMED).map(({ tenant, kind, name, bytes }) => {
    const owner = tenants.length > 1 && tenant !== DEFAULT_TENANT ? ` of ${tenant}` : '';
    return `${HOLDER_WORDS[kind]} ${name}${owner} (${formatBytes(bytes)})`;
  });
  if (largest.length > 0) sentences.push(`Largest: ${largest.join(', ')}.`);
  return sentences.join(' ');
}
