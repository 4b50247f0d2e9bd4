// The checks of `doctor` that judge the members by the facts which they report.

import type { ClusterMembers } from '@queen-ts/client';
import {
  HEALTH_THRESHOLDS,
  isClockSkewed,
  isClusterClockOff,
  isDiskFilling,
  isShortOfFiles,
  linkProblem,
  linkSummary,
} from '@queen-ts/client/internal';
import { formatBytes, plural } from '../conventions/text.ts';
import { warnOf } from './finding.ts';
import type { Finding } from './finding.ts';
import { checkQuorum } from './quorum-check.ts';

const UNKNOWN: Finding = { status: 'skip', detail: 'no member reports this' };

/** The time zone data of the Node version that this release pins. */
const ZONE_DATA_MIN = '2026e';

/** As in the alert QueenNumbersRunningOut. */
const NUMBERS_USED_MAX = 0.5;

/** The checks, by name. */
export const MEMBER_CHECKS: Readonly<Record<string, (cluster: ClusterMembers) => Finding>> = {
  quorum: checkQuorum,
  versions: checkVersions,
  clocks: checkClocks,
  disks: checkDisks,
  files: checkFiles,
  authentication: checkExposure,
  counters: checkCounters,
  timezones: checkZoneData,
  errors: checkInternalErrors,
  standby: checkStandby,
};

function checkVersions({ members, clusterVersion }: ClusterMembers): Finding {
  const known = members.filter(({ version }) => version !== null);
  const builds = new Set(known.map((it) => `${it.version}/${it.supportedVersion}`));
  if (builds.size === 0) return UNKNOWN;
  const all = known.map(
    (it) => `node ${it.nodeId} runs ${it.version} (supports ${it.supportedVersion})`,
  );
  const fine = `${known[0]!.version}, cluster version ${clusterVersion}`;
  return warnOf(
    builds.size > 1 ? all : [],
    fine,
    'Finish the upgrade: new features wait for the last member.',
  );
}

/** The members' clocks come first: the cluster's clock can be judged and set only by clocks that agree. */
function checkClocks(cluster: ClusterMembers): Finding {
  const skew = checkSkew(cluster);
  const offset = checkClusterClock(cluster);
  if (offset === undefined) return skew;
  if (skew.status !== 'warn') return offset;
  return { ...skew, detail: `${skew.detail}; ${offset.detail}` };
}

/** Undefined when it is right. The leader runs that clock; the others only estimate it. */
function checkClusterClock({ members, leaderId }: ClusterMembers): Finding | undefined {
  const ms = members.find(({ nodeId }) => nodeId === leaderId)?.clusterClockOffsetMs ?? 0;
  if (!isClusterClockOff(ms)) return undefined;
  const side = ms > 0 ? 'ahead of' : 'behind';
  return {
    status: 'warn',
    detail: `time stamps are ${Math.round(Math.abs(ms) / 1000)} s ${side} the leader's wall clock`,
    fix:
      ms > 0
        ? 'If the wall clocks are right, run `queen-ts cluster reset-clock`.'
        : 'The leader catches up by itself once most voters are up and the cluster version is at least 3.',
  };
}

function checkSkew({ members }: ClusterMembers): Finding {
  const known = members.filter(({ clockSkewMs }) => clockSkewMs !== null);
  if (known.length === 0) return UNKNOWN;
  const problems = known
    .filter(isClockSkewed)
    .map(
      ({ nodeId, clockSkewMs: ms }) =>
        `node ${nodeId} is ${(Math.abs(ms!) / 1000).toFixed(1)} s ${ms! > 0 ? 'ahead' : 'behind'}`,
    );
  return warnOf(
    problems,
    `within ${HEALTH_THRESHOLDS.clockSkewMs / 1000} s of each other`,
    'Synchronize the clocks, for example with NTP.',
  );
}

function checkDisks({ members }: ClusterMembers): Finding {
  const disks = members.flatMap(({ nodeId, disk }) => (disk === null ? [] : [{ nodeId, ...disk }]));
  if (disks.length === 0) return UNKNOWN;
  disks.sort((a, b) => b.usedRatio - a.usedRatio);
  const describe = (it: (typeof disks)[number]): string =>
    `node ${it.nodeId} is ${Math.round(it.usedRatio * 100)}% full (${formatBytes(it.freeBytes)} free)`;
  const tight = disks.filter(isDiskFilling);
  const fix = 'Enlarge the disk, or free space with retention rules and `queen-ts dlq purge`.';
  const finding = warnOf(tight.map(describe), describe(disks[0]!), fix);
  if (disks.some(({ full }) => full))
    return { status: 'fail', detail: `pushes are refused: ${finding.detail}`, fix };
  const damaged = members.flatMap(({ nodeId, damagedSegments: count }) =>
    count ? `node ${nodeId} has ${plural(count, 'damaged segment')}` : [],
  );
  if (damaged.length === 0) return finding;
  const repair =
    'The repair needs free space, and may need every member (docs/operating/runbook.md#queensegmentdamaged).';
  return warnOf([...damaged, ...tight.map(describe)], finding.detail, repair);
}

function checkCounters({ members }: ClusterMembers): Finding {
  const used = members.flatMap(({ numbersUsed }) => Object.entries(numbersUsed ?? {}));
  const [highest] = used.sort(([, a], [, b]) => b - a);
  if (highest === undefined) return UNKNOWN;
  const [kind, ratio] = highest;
  const detail = `${Math.floor(ratio * 100)}% of the ${kind} numbers are used`;
  if (ratio <= NUMBERS_USED_MAX) return { status: 'ok', detail };
  const fix =
    'Find what creates so many, and reuse them instead (docs/operating/runbook.md#queennumbersrunningout).';
  return { status: ratio < 1 ? 'warn' : 'fail', detail, fix };
}

function checkZoneData({ members }: ClusterMembers): Finding {
  const known = members.flatMap(({ nodeId, zoneData }) => (zoneData ? [{ nodeId, zoneData }] : []));
  if (known.length === 0) return UNKNOWN;
  const newest = [ZONE_DATA_MIN, ...known.map((it) => it.zoneData)].sort().at(-1)!;
  const problems = known
    .filter(({ zoneData }) => zoneData !== newest)
    .map((it) => `node ${it.nodeId} has zone data ${it.zoneData}, which is older than ${newest}`);
  return warnOf(
    problems,
    `zone data ${newest}`,
    'Run the same, current Node on every member. Otherwise a schedule in a zone whose rules have changed fires at the wrong hour.',
  );
}

function checkFiles({ members }: ClusterMembers): Finding {
  const known = members.flatMap(({ nodeId, openFiles }) => {
    const { used = null, limit = null } = openFiles ?? {};
    return used === null || limit === null ? [] : [{ nodeId, used, limit }];
  });
  if (known.length === 0) return UNKNOWN;
  known.sort((a, b) => b.used / b.limit - a.used / a.limit);
  const describe = (it: (typeof known)[number]): string =>
    `node ${it.nodeId} has ${it.used} of ${it.limit} files open`;
  const tight = known.filter(isShortOfFiles);
  const fix = 'Every connection takes a file: raise the limit with `ulimit -n` or LimitNOFILE.';
  return warnOf(tight.map(describe), describe(known[0]!), fix);
}

function checkExposure({ members }: ClusterMembers): Finding {
  const known = members.flatMap(({ nodeId, exposure }) =>
    exposure === null ? [] : [{ nodeId, ...exposure }],
  );
  if (known.length === 0) return UNKNOWN;
  const problems = known
    .filter(({ open }) => open)
    .map((it) => `node ${it.nodeId} accepts anyone on ${it.address}`);
  const fine = known.every((it) => it.authenticated)
    ? 'tokens are required'
    : 'open on loopback only';
  return warnOf(
    problems,
    fine,
    'Set JWT_ENABLED=true with a key, or QUEEN_BIND_ADDR=127.0.0.1. In a container, publish the ports on loopback instead of binding to it.',
  );
}

function checkStandby({ members }: ClusterMembers): Finding {
  const link = members.find(({ local }) => local)?.link;
  const problems = members.flatMap((member) => {
    const problem = linkProblem(member);
    return problem === undefined ? [] : `node ${member.nodeId} ${problem}`;
  });
  const finding = warnOf(
    problems,
    link === undefined ? 'none' : linkSummary(link),
    'See docs/operating/standby.md#when-something-goes-wrong.',
  );
  const isHalted = members.some((it) => it.link?.follower?.state === 'halted');
  return isHalted || link?.role === 'fenced' || link?.sourceWritable === true
    ? { ...finding, status: 'fail' }
    : finding;
}

function checkInternalErrors({ members }: ClusterMembers): Finding {
  const known = members.flatMap(({ nodeId, internalErrors: it }) => (it ? { nodeId, ...it } : []));
  if (known.length === 0) return UNKNOWN;
  const problems = known
    .filter(({ count }) => count > 0)
    .flatMap(({ nodeId, count, lastAt, lastWork, setAside }) => [
      `node ${nodeId} had ${plural(count, 'internal error')}, the last at ${lastAt} in ${lastWork}`,
      ...setAside.map(({ work, retryAt }) => `set aside until ${retryAt}: ${work}`),
    ]);
  const fix =
    'This is a bug: report it with the stack trace from the node’s log (docs/operating/runbook.md#queeninternalerror).';
  return warnOf(problems, 'no internal errors', fix);
}
