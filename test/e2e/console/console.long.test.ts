// The console in a real browser, against real nodes with authentication on.

import { statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { Queen } from '@queen-ts/client';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, describe } from 'vitest';
import { MemberCluster } from '../cluster/harness/member-cluster.ts';
import { launchBrowser, visit } from './browser.ts';
import { accessCases } from './cases/access.ts';
import { clusterCases } from './cases/cluster.ts';
import { deadLetterCases } from './cases/dead-letters.ts';
import { filteredCases } from './cases/filtered.ts';
import { findCases } from './cases/find.ts';
import { flowControlCases } from './cases/flow-control.ts';
import { frameCases } from './cases/frame.ts';
import { groupCases } from './cases/groups.ts';
import { jobCases } from './cases/jobs.ts';
import { kafkaCases } from './cases/kafka.ts';
import { keySetCases } from './cases/key-set.ts';
import { overviewCases, startBacklog } from './cases/overview.ts';
import { partitionCases } from './cases/partition.ts';
import { poolCases } from './cases/pools.ts';
import { queueCases } from './cases/queues.ts';
import { scaleCases } from './cases/scale.ts';
import { stateCases } from './cases/state.ts';
import { targetCases } from './cases/targets.ts';
import { traceCases } from './cases/traces.ts';
import { truthCases } from './cases/truth.ts';
import { JWT_SECRET, tokenOf } from './scene.ts';
import type { Scene } from './scene.ts';

let browser: Browser | undefined;

beforeAll(async () => {
  browser = await launchBrowser();
});
afterAll(() => browser?.close());

// On a node of their own: their data would slow down every later test, and cost three times as much.
describe('with many names', () => scaleCases(useCluster(1)));

describe('with the Kafka port', () => kafkaCases(() => browser!));

describe('with a key set', () => keySetCases(() => browser!));

describe('on three nodes', () => {
  const scene = useCluster(3);
  beforeAll(() => startBacklog(scene()));
  describe('queues', () => queueCases(scene));
  describe('a partition', () => partitionCases(scene));
  describe('consumer groups', () => groupCases(scene));
  describe('filtered groups and bulk actions', () => filteredCases(scene));
  describe('limits, pauses, repair and purge', () => flowControlCases(scene));
  describe('pools', () => poolCases(scene));
  describe('dead letters', () => deadLetterCases(scene));
  describe('finding and changing', () => findCases(scene));
  describe('jobs', () => jobCases(scene));
  describe('state', () => stateCases(scene));
  describe('headers and traces', () => traceCases(scene));
  describe('the target of an action', () => targetCases(scene));
  describe('what a page says', () => truthCases(scene));
  describe('the overview', () => overviewCases(scene));
  describe('access', () => accessCases(scene));
  describe('every page', () => frameCases(scene, () => browser!));
  // Last, because it stops nodes.
  describe('the cluster', () => clusterCases(scene));
});

/** Runs a cluster for the tests of the current suite. */
function useCluster(size: number): () => Scene {
  let running: Scene | undefined;
  const clients: Queen[] = [];
  beforeAll(async () => {
    const environment = {
      // A node that the browser starves of CPU should not lose its leadership in the middle of an action.
      ...(size > 1 && { QUEEN_RAFT_ELECTION_MS: '2000' }),
      JWT_ENABLED: 'true',
      JWT_SECRET,
      JWT_TENANT_CLAIM: 'tenant',
      JWT_TENANT_REQUIRED: 'false',
      QUEEN_RAFT_DISK_HIGH_PCT: String(watermarkPercent()),
    };
    const cluster = await MemberCluster.found({ size, environment });
    const connect = (claims: object): Queen => {
      const bearerToken = tokenOf(claims);
      clients.push(new Queen({ urls: cluster.urls, bearerToken, handleSignals: false }));
      return clients.at(-1)!;
    };
    running = {
      cluster,
      queen: connect({ role: 'admin' }),
      connect,
      open: (address, options, nodeUrl = cluster.urls[0]) =>
        visit(browser!, `${nodeUrl}/${address}`, {
          token: tokenOf({ role: 'admin' }),
          ...options,
        }),
    };
  });
  afterAll(async () => {
    await Promise.allSettled(clients.map((client) => client.close({ timeoutMillis: 1000 })));
    await running?.cluster.dispose();
  });
  return () => running!;
}

/** A watermark a little above the disk's use, so that the console sees a disk that is filling. */
function watermarkPercent(): number {
  const { blocks, bavail, bfree } = statfsSync(tmpdir());
  const used = blocks - bfree;
  return Math.min(Math.ceil((100 * used) / (used + bavail)) + 5, 100);
}
