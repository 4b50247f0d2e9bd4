// Data directories written by each release open whole in the current build. The nodes' clocks are
// set relative to the recording, so leases, windows and retention do not depend on today's date.

import { CLUSTER_VERSION_MIN } from '@queen-ts/protocol';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { logStatus } from '../e2e/cluster/harness/log-start.ts';
import { eventually } from '../support/eventually.ts';
import type { HttpClient } from '../support/http-client.ts';
import type { Message } from '../support/wire.ts';
import { readContents, send } from './frozen/contents.ts';
import type { Fetched, Read } from './frozen/contents.ts';
import { expectUpgraded } from './frozen/corrections.ts';
import { clockAt, Deployment, SIZES } from './frozen/deployment.ts';
import { expectResponses, expectTopics, readRecording } from './frozen/recording.ts';
import { expectTransaction } from './frozen/version-4.ts';
import { metric } from './metric.ts';
import { clusterVersionOf, RELEASES } from './releases.ts';

const TEN_YEARS_MS = 3650 * 86_400_000;
const EXPIRING = /\.(purged\/purged|crashing\/a|reports\/(completed|failed))$/;
const EXPIRING_FROM_VERSION_6 =
  /\.(reports\/cancelled|(tasks|sealed)\/purged|emptied\/plain|(live|expired)\/Default)$/;
/** The queue of a task has the preset `jobs`, and the partitions `others` are empty. */
const EXPIRING_FROM_VERSION_8 = /\.(sealed-)?flows(-child)?\/|-pages\/others$/;
const CASES = RELEASES.flatMap((commit) => SIZES.map(([name, size]) => ({ commit, name, size })));

describe.each(CASES)('the $name data of $commit', ({ commit, name, size }) => {
  const {
    path,
    frozenAtMs,
    clients,
    reads,
    topics = [],
    transactions = [],
  } = readRecording(commit, name);
  const hasKafka = topics.length > 0;
  const fetches = reads.filter((read) => read.path === '/api/v1/fetch');
  const stored = fetches.flatMap(({ response }) => (response as Fetched).entries);

  // These tests run in order on the same nodes: first the reads, then the writes.
  describe('right after it was written', () => {
    let deployment: Deployment;
    let client: HttpClient;
    let clock: Record<string, string>;

    beforeAll(async () => {
      deployment = await Deployment.create(size);
      await deployment.unpack(`${path}.tar.gz`);
      clock = clockAt(frozenAtMs);
      await deployment.start(clock, hasKafka);
      client = deployment.nodes[0]!.client;
    });
    afterAll(() => deployment.dispose());

    it('has every queue, option, message, cursor and dead letter on every node', async () => {
      for (const node of deployment.nodes) {
        expect(await metric(node, 'queen_cluster_version')).toBeGreaterThanOrEqual(
          CLUSTER_VERSION_MIN,
        );
        expect((await logStatus(node)).firstLogIndex).toBeGreaterThan(1);
        await expectUpgraded(node.client, commit, reads);
      }
      await expectTopics(deployment, topics);
    });

    it.each(clients)('remembers the idempotency key in the $namespace', async ({ keyed }) => {
      const headers = { 'Idempotency-Key': keyed.key };
      const { text } = await client.request('POST', '/api/v1/push', { body: keyed.body, headers });
      expect(JSON.parse(text)).toMatchObject(JSON.parse(keyed.response));
    });

    it.each(clients)('remembers transaction ids in the $namespace', async ({ namespace }) => {
      const item = { queue: `${namespace}.orders`, partition: 'c', payload: null };
      const results = await client.push(
        ['c-0', 'c-4', 'c-5'].map((transactionId) => ({ ...item, transactionId })),
      );
      expect(results).toMatchObject([
        { status: 'duplicate', offset: 0 },
        { status: 'duplicate', offset: 4 },
        { status: 'queued', offset: 5 },
      ]);
    });

    it.each(clients)('honours the lease in the $namespace', async ({ namespace, leased }) => {
      const pop = () =>
        client.popPartition(`${namespace}.orders`, 'a', { consumerGroup: 'billing' });
      expect(await pop()).toBeUndefined();
      await complete(client, leased);
      expect((await pop())?.messages).toMatchObject([{ offset: 4, deliveryAttempt: 1 }]);
    });

    it.each(clients)('keeps the retry count in the $namespace', async ({ namespace }) => {
      const query = { consumerGroup: 'billing', batch: 1 };
      const batch = await client.popPartition(`${namespace}.orders`, 'b', query);
      expect(batch?.messages).toMatchObject([{ offset: 2, deliveryAttempt: 2 }]);
      const failed = { ...batch!.messages[0]!, status: 'failed' };
      expect(await client.ack([failed], 'billing')).toMatchObject([{ dlq: true }]);
    });

    it.each(clients)('honours receipts in the $namespace', async ({ namespace, received }) => {
      const batch = await client.pop(`${namespace}.jobs`, { consumerGroup: 'workers' });
      expect(batch?.messages.map(({ offset }) => offset)).toEqual([6, 7]);
      await complete(client, received);
    });

    it.each(clients)('replays an encrypted dead letter in the $namespace', async (state) => {
      const queue = `${state.namespace}.secrets`;
      const listed = await send(client, { path: `/api/v1/dlq?queue=${queue}` });
      const [{ id }] = (listed as { messages: [{ id: string }] }).messages;
      await send(client, {
        path: `/api/v1/dlq/${id}/replay`,
        body: { partition: 'replayed', onlyFailedGroup: false },
      });
      // The lease must outlast the tests below, which compare what is in flight.
      const batch = await client.popPartition(queue, 'replayed', { leaseSeconds: 3600 });
      expect(batch?.messages).toMatchObject([{ data: { queue, n: 0 } }]);
    });

    it('takes new writes, and has old and new data after a crash', async () => {
      // A compacted topic would go on changing after the push.
      const written = stored.filter(({ queue }) => !queue.endsWith('.compacted'));
      await client.push(written.map(({ queue, partition }) => ({ queue, partition, payload: 1 })));
      await client.push([{ queue: 'created-after-upgrade', payload: 2 }]);
      const before = await readContents(client);
      await deployment.kill();
      await deployment.start(clock, hasKafka);
      await expectResponses(client, before);
    });

    it('has the same data when it starts from a checkpoint of its own', async () => {
      const before = await readContents(client);
      // A graceful shutdown takes a checkpoint once the log tail is this long.
      await client.push([{ queue: 'scratch', payload: 'x'.repeat(1 << 21) }]);
      await client.deleteQueue('scratch');
      const exits = await Promise.all(deployment.nodes.map((node) => node.terminate()));
      expect(exits.map(({ code }) => code)).toEqual(deployment.nodes.map(() => 0));
      await deployment.start(clock, hasKafka);
      await expectResponses(client, before);
    });

    // It comes last, because compaction changes the topic's size some time after the commit.
    it.each(transactions)('commits the open transaction on $transactionalId', async (open) => {
      await expectTransaction(await deployment.connectKafka(), open);
    });
  });

  async function expectWhole(deployment: Deployment): Promise<void> {
    await Promise.all(deployment.nodes.map(({ client }) => expectUpgraded(client, commit, reads)));
    await expectTopics(deployment, topics);
  }

  /** Takes every recorded entry out of the log, so that the restarted nodes can read only segments. */
  async function expectWholeInSegments(
    deployment: Deployment,
    clock: Record<string, string>,
  ): Promise<void> {
    await clearDisks(deployment.nodes[0]!.client);
    for (const node of deployment.nodes)
      expect(await metric(node, 'queen_store_erased_index')).toBeGreaterThan(0);
    await deployment.kill();
    await deployment.start(clock, hasKafka);
    await expectWhole(deployment);
  }

  it('is whole when all of it has moved to segments', async () => {
    const deployment = await Deployment.create(size);
    onTestFinished(() => deployment.dispose());
    await deployment.unpack(`${path}.tar.gz`);
    const clock = clockAt(frozenAtMs + 60_000);
    await deployment.start(clock, hasKafka);
    await expectWholeInSegments(deployment, clock);
  });

  if (size > 1) return;

  if (clusterVersionOf(commit) >= 2)
    it('is whole when its backup is restored, and when that has moved to segments', async () => {
      const deployment = await Deployment.create(size);
      onTestFinished(() => deployment.dispose());
      await deployment.restore(`${path}.backup`);
      const clock = clockAt(frozenAtMs + 60_000);
      await deployment.start(clock, hasKafka);
      await expectWhole(deployment);
      await expectWholeInSegments(deployment, clock);
    });

  it('has its messages ten years later, and redelivers leased ones', async () => {
    const deployment = await Deployment.create(size);
    onTestFinished(() => deployment.dispose());
    await deployment.unpack(`${path}.tar.gz`);
    await deployment.start(clockAt(frozenAtMs + TEN_YEARS_MS));
    const { client } = deployment.nodes[0]!;
    await expectResponses(
      client,
      fetches.map((fetch) => withoutExpiring(fetch, commit)),
    );
    for (const { namespace, leased } of clients) {
      const query = { consumerGroup: 'billing', batch: leased.length };
      const batch = await client.popPartition(`${namespace}.orders`, 'a', query);
      expect(batch?.messages).toMatchObject(leased.map(({ id }) => ({ id, deliveryAttempt: 2 })));
    }
  });
});

/** Leaves out the partitions that time empties or removes: the empty ones, and those that a preset retains for a limited time. */
function withoutExpiring(fetch: Read, commit: string): Read {
  const patterns = [
    EXPIRING,
    ...(clusterVersionOf(commit) >= 6 ? [EXPIRING_FROM_VERSION_6] : []),
    ...(clusterVersionOf(commit) >= 8 ? [EXPIRING_FROM_VERSION_8] : []),
  ];
  const kept = ({ entries }) => ({
    entries: entries.filter(
      ({ queue, partition }) => !patterns.some((it) => it.test(`${queue}/${partition}`)),
    ),
  });
  return { ...fetch, body: kept(fetch.body), response: kept(fetch.response) };
}

async function clearDisks(client: HttpClient): Promise<void> {
  const path = '/api/v1/system/clear-disks';
  const begun = await eventually('the cluster version', () => send(client, { path, body: {} }));
  const { index, standbysBehind = [] } = begun as { index: number; standbysBehind?: string[] };
  // The recorded standby does not run, and the members would wait for it.
  for (const name of standbysBehind)
    await client.request('DELETE', `/api/v1/system/log-holds/link-${name}`);
  const body = { index };
  await expect
    .poll(() => send(client, { path, body }), { interval: 500, timeout: 120_000 })
    .toMatchObject({ done: true });
}

async function complete(client: HttpClient, messages: readonly Message[]): Promise<void> {
  const results = await client.ack(messages, messages[0]!.consumerGroup);
  expect(results).toMatchObject(messages.map(() => ({ success: true, noop: false })));
}
