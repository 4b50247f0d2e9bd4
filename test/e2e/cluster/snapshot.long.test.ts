// A member that was away until the others had cut their logs, with real processes and real disks: it
// catches up by a snapshot under load, whoever is killed in between, and has every retained message. And
// what nobody retains any more gives its disk space back.

import { createHash } from 'node:crypto';
import { afterEach, describe, expect, it } from 'vitest';
import { storedBytesIn } from '../../support/directory-bytes.ts';
import { eventually } from '../../support/eventually.ts';
import { storeSample, untilStateIsServed } from '../../support/state-sample.ts';
import type { SampleCheck } from '../../support/state-sample.ts';
import { logStatus, untilPurged } from './harness/log-start.ts';
import { MemberCluster } from './harness/member-cluster.ts';

const ENVIRONMENT = {
  QUEEN_RAFT_DURABLE_EVERY_BYTES: '65536',
  QUEEN_RAFT_PURGE_HOLD_S: '0',
  RETENTION_INTERVAL: '100',
  QUEEN_RAFT_ELECTION_MS: '500',
};
/** 4,000 characters that differ for each message, so that the log cannot compress them. */
const dataOf = (number: number): string =>
  createHash('shake256', { outputLength: 3000 }).update(String(number)).digest('base64');
const CATCH_UP_MS = 60_000;

let cluster: MemberCluster;
let expectSample: SampleCheck;

afterEach(() => cluster.dispose());

/** Pushes messages `from` to `toExclusive` to queue `kept`; retried until each is stored. */
async function push(id: number, from: number, toExclusive: number): Promise<void> {
  for (let number = from; number < toExclusive; number += 10) {
    const items = Array.from({ length: Math.min(10, toExclusive - number) }, (_, i) => ({
      queue: 'kept',
      partition: `p-${(number + i) % 7}`,
      transactionId: `m-${number + i}`,
      headers: { number: String(number + i) },
      payload: { number: number + i, data: dataOf(number + i) },
    }));
    const body = JSON.stringify({ items });
    await eventually(
      `message ${number} to be stored`,
      async () => {
        const { status: code } = await cluster
          .member(id)
          .client.request('POST', '/api/v1/push', { body });
        return code === 201;
      },
      30_000,
    );
  }
}

/** The numbers of all messages, as this member's own log gives them to a new group. */
async function popAll(id: number, group: string): Promise<number[]> {
  const numbers: number[] = [];
  const path = `/api/v1/pop/queue/kept?consumerGroup=${group}&batch=100&autoAck=true&partitions=7`;
  for (;;) {
    const { status: code, text } = await cluster.member(id).client.request('GET', path);
    if (code === 204) return numbers.toSorted((a, b) => a - b);
    expect(code).toBe(200);
    const { messages } = JSON.parse(text) as {
      messages: { data: { number: number; data: string }; headers: unknown }[];
    };
    for (const { data, headers } of messages) {
      expect(headers).toEqual({ number: String(data.number) });
      expect(data.data).toBe(dataOf(data.number));
      numbers.push(data.number);
    }
  }
}

/** A follower is killed and the others go on until their logs begin after its end. */
async function leaveBehind(): Promise<{ leader: number; away: number; count: number }> {
  cluster = await MemberCluster.found({ size: 3, environment: ENVIRONMENT });
  const leader = await cluster.electedLeader();
  await untilStateIsServed(cluster.member(leader).client);
  await push(leader, 0, 20);
  const away = cluster.members.find((id) => id !== leader) ?? 0;
  await cluster.kill(away);
  expectSample = await storeSample(cluster.member(leader).client);
  // The sample too must be gone from the log, so that only the snapshot can bring it.
  const { lastLogIndex } = await logStatus(cluster.member(leader));
  let count = 20;
  await untilPurged(cluster.member(leader), lastLogIndex, async () => {
    await push(leader, count, count + 100);
    count += 100;
  });
  return { leader, away, count };
}

async function expectCaughtUp(away: number, others: number): Promise<void> {
  await eventually(
    'the member to have caught up',
    async () =>
      (await logStatus(cluster.member(away))).appliedIndex >=
      (await logStatus(cluster.member(others))).committedIndex,
    CATCH_UP_MS,
  );
  expect((await logStatus(cluster.member(away))).firstLogIndex).toBeGreaterThan(1);
}

/** The member leads and gives out everything, from its own log. */
async function expectEverything(away: number, count: number): Promise<void> {
  await cluster.healthy();
  await cluster.lead(away);
  const expected = Array.from({ length: count }, (_, number) => number);
  expect(await popAll(away, 'after')).toEqual(expected);
  await expectSample(cluster.member(away).client);
}

describe('a member that was away for too long', () => {
  it('catches up by a snapshot under load, and is not ready before', async () => {
    const { leader, away, count } = await leaveBehind();
    const { firstLogIndex } = await logStatus(cluster.member(leader));
    const starting = cluster.start(away);
    const firstReady = async () => {
      const { status, text } = await cluster.member(away).client.request('GET', '/health');
      return status === 200 && (JSON.parse(text) as { raft: { applied: number } });
    };
    const [health] = await Promise.all([
      eventually('the member to be ready', firstReady, CATCH_UP_MS),
      push(leader, count, count + 200),
      starting,
    ]);
    expect(health.raft.applied).toBeGreaterThanOrEqual(firstLogIndex - 1);
    await expectCaughtUp(away, leader);
    await expectEverything(away, count + 200);
  }, 180_000);

  it('has the state of a group in pop mode that goes on meanwhile', async () => {
    const { leader, away } = await leaveBehind();
    const { client } = cluster.member(leader);
    const mode = JSON.stringify({ mode: 'pop', options: { invisibleMs: 600_000 } });
    const path = '/api/v1/consumer-groups/workers/queues/kept';
    await client.request('PUT', `${path}/mode`, { body: mode });
    const receipts: string[] = [];
    const work = async (): Promise<void> => {
      const batch = await client.pop('kept', { consumerGroup: 'workers', batch: 5 });
      const [done, ...held] = (batch?.messages ?? []).map(({ leaseId }) => leaseId);
      if (done !== undefined) await client.post('/api/v1/ack', { receipt: done });
      receipts.push(...held);
    };
    for (let i = 0; i < 10; i += 1) await work();
    const starting = cluster.start(away);
    await eventually('the member to live', async () => {
      await work();
      return cluster.member(away).isLive(1000);
    });
    await starting;
    await expectCaughtUp(away, leader);
    const listed = async (id: number): Promise<unknown> => {
      const response = await cluster
        .member(id)
        .client.request('GET', `${path}/inflight?limit=1000`);
      return (JSON.parse(response.text) as { items: unknown }).items;
    };
    expect(await listed(away)).toEqual(await listed(leader));
    await cluster.lead(away);
    const acknowledgments = receipts.map((receipt) => ({ receipt }));
    const acked = await cluster.member(away).client.post('/api/v1/ack/batch', { acknowledgments });
    expect(acked.headers['queen-ack-summary']).toBe(`ok=${receipts.length};failed=0`);
  }, 180_000);

  it('catches up although it is killed on the way, again and again', async () => {
    const { leader, away, count } = await leaveBehind();
    for (const delayMs of [200, 500, 800, 1200]) {
      await cluster.member(away).spawn();
      await new Promise((resolve) => setTimeout(resolve, delayMs));
      await cluster.kill(away);
    }
    await cluster.start(away);
    await expectCaughtUp(away, leader);
    await expectEverything(away, count);
  }, 180_000);

  it('catches up although the leader that sends it is killed', async () => {
    const { leader, away, count } = await leaveBehind();
    await cluster.member(away).spawn();
    await new Promise((resolve) => setTimeout(resolve, 900));
    await cluster.kill(leader);
    const next = await cluster.electedLeader();
    await expectCaughtUp(away, next);
    await cluster.start(leader);
    await expectEverything(away, count);
  }, 180_000);
});

describe('what nobody retains any more', () => {
  it('gives its disk space back on every member', async () => {
    cluster = await MemberCluster.found({ size: 3, environment: ENVIRONMENT });
    const leader = await cluster.electedLeader();
    const options = { retentionEnabled: true, completedRetentionSeconds: 1 };
    const body = JSON.stringify({ queue: 'kept', options });
    await cluster.member(leader).client.request('POST', '/api/v1/configure', { body });
    await push(leader, 0, 1500);
    const full = await Promise.all(
      cluster.members.map((id) => storedBytesIn(cluster.member(id).dataDirectory)),
    );
    expect(Math.min(...full)).toBeGreaterThan(6_000_000);
    await popAll(leader, 'all');
    // The log goes on, so that checkpoints follow in which the messages are gone.
    let number = 10_000;
    await eventually(
      'the logs to shrink',
      async () => {
        await push(leader, number, number + 20);
        await popAll(leader, 'all');
        number += 20;
        // At full speed there would be as much again between two passes of the store.
        await new Promise((resolve) => setTimeout(resolve, 250));
        const now = await Promise.all(
          cluster.members.map((id) => storedBytesIn(cluster.member(id).dataDirectory)),
        );
        return now.every((bytes, i) => bytes < (full[i] ?? 0) / 2);
      },
      120_000,
    );
  }, 240_000);
});
