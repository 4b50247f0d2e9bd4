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
  [{ problem: 'restored' }, ['Does not count']],
  [{ lagEntries: 1001 }, ['Replication lags']],
])('a member with %j gives %j', (facts, titles) => {
  const members = [{ nodeId: 1, reachable: true, disk: null, ...facts }];
  const quorum = { canCommit: true, brokenLinks: [] };
  const findings = clusterFindings({ leaderId: 1, members, quorum } as never);
  expect(findings.map(({ title }) => title)).toEqual(titles);
});

test('a leader that cannot commit and a broken link are named with their nodes', () => {
  const members = [1, 2, 3].map((nodeId) => ({ nodeId, reachable: true, disk: null }));
  const quorum = { canCommit: false, brokenLinks: [[2, 3]] };
  expect(clusterFindings({ leaderId: 1, members, quorum } as never)).toMatchObject([
    { title: 'The leader cannot commit', subject: 'node 1' },
    { title: 'Link is broken', subject: 'nodes 2, 3' },
  ]);
});
