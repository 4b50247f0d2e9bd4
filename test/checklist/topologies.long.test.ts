// Every route gives the same response wherever a request can arrive, and every read gives the same after a restore.

import { createTestBroker } from '@queen-ts/server/test-broker';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { MemberCluster } from '../e2e/cluster/harness/member-cluster.ts';
import { restoredBroker } from '../support/restored-broker.ts';
import { untilStateIsServed } from '../support/state-sample.ts';
import { createData, READS, tenantSender, withoutAges } from './every-route.ts';
import { responsesOf } from './responses.ts';

const ENV = {
  QUEEN_TENANCY_HEADER: 'true',
  QUEEN_KV_TRUSTED_PROXY: 'true',
  QUEEN_ENCRYPTION_KEY: '07'.repeat(32),
};

const fetchAt = (url) => (path, init) => fetch(url + path, init);

/** Those of a single node without threads, where no codec lies between a route and the engine. */
let expected: Record<string, string>;
beforeAll(async () => {
  await using broker = await createTestBroker({ env: ENV });
  expected = await responsesOf(broker.fetch, 0);
});

async function expectSameResponses(url: string, firstTenant: number) {
  const responses = await responsesOf(fetchAt(url), firstTenant);
  for (const name of Object.keys(expected)) expect.soft(responses[name], name).toBe(expected[name]);
}

describe('a cluster with worker threads', () => {
  let cluster: MemberCluster;
  let leader;
  beforeAll(async () => {
    const environment = { ...ENV, QUEEN_HTTP_WORKERS: '1' };
    cluster = await MemberCluster.found({ size: 3, environment });
    leader = cluster.member(await cluster.electedLeader());
    await untilStateIsServed(leader.client);
  });
  afterAll(() => cluster.dispose());

  it('gives the same responses through a follower', async () => {
    await expectSameResponses(
      cluster.urls.find((url) => url !== leader.url),
      0,
    );
  });

  it('gives the same responses at the leader', async () => {
    await expectSameResponses(leader.url, 2000);
  });

  it('has the data of every feature after a backup and a restore', async () => {
    const original = tenantSender(fetchAt(leader.url), 1000);
    const ids = await createData(original);
    // Ephemeral messages are in no backup.
    const reads = READS.filter(({ name }) => !name.startsWith('ephemeral'));
    const restored = await restoredBroker(leader.url, ENV);
    onTestFinished(() => restored.dispose());
    const copy = tenantSender(fetchAt(restored.url), 1000);
    for (const { name, callOf } of reads) {
      const responses = [await copy(callOf(ids)), await original(callOf(ids))].map(withoutAges);
      expect.soft(responses[0], name).toBe(responses[1]);
    }
  });
});
