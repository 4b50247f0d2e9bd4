import type { ClusterMembers } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { clusterFindings } from './cluster-findings.ts';

const DISK = { freeBytes: 1e9, highWatermark: 0.85, lowWatermark: 0.8, full: false };

test.each([
  [{ clockSkewMs: -1500, roundTripMs: 2 }, ['Clock is off']],
  [{ clockSkewMs: 1200, roundTripMs: 1400 }, []],
  [{ disk: { ...DISK, usedRatio: 0.74 } }, []],
  [{ disk: { ...DISK, usedRatio: 0.76 } }, ['Disk is filling']],
  [{ disk: { ...DISK, usedRatio: 0.82, full: true } }, ['Disk is full']],
  [{ disk: { ...DISK, usedRatio: 0.1, full: true } }, []],
  [{ identityRefused: true }, ['Data is lost']],
  [{ lagEntries: 1001 }, ['Replication lags']],
])('a member with %j gives %j', (facts, titles) => {
  const members = [{ nodeId: 1, reachable: true, disk: null, ...facts }];
  const findings = clusterFindings({ leaderId: 1, members } as ClusterMembers);
  expect(findings.map(({ title }) => title)).toEqual(titles);
});
