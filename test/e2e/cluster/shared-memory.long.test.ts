// Three members whose threads pass payloads through rings of 1 MiB. The load goes round them many times, so bytes that
// are released too early show as wrong messages, and bytes that are never released show in a metric.

import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { killWorker } from './chaos/meddling-faults.ts';
import { MemberCluster } from './harness/member-cluster.ts';

const RING_BYTES = 2 ** 20;
const BATCH = 40;
/** Between the rounds of a stream that has reached its goal, while the test waits for a fault to end or for other streams. */
const PAUSE_MS = 300;
const QUEUES = ['plain', 'secret'];
let cluster: MemberCluster;

beforeAll(async () => {
  const environment = {
    QUEEN_HTTP_WORKERS: '1',
    QUEEN_RAFT_DURABLE_EVERY_BYTES: `${RING_BYTES}`,
    QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32),
  };
  cluster = await MemberCluster.found({ size: 3, environment });
});

afterAll(() => cluster?.dispose());

const textOf = (partition, offset) =>
  `${partition}/${offset} `.repeat(70).slice(0, 230 + (offset % 40));

/** Repeats a request under one key until a member has served it. */
async function send(id, path, body?) {
  const init = {
    headers: { 'idempotency-key': crypto.randomUUID() },
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
  };
  let result;
  await eventually(path, async () => {
    try {
      const response = await fetch(`${cluster.member(id).url}/api/v1/${path}`, init);
      result = JSON.parse((await response.text()) || '{}');
      return response.ok;
    } catch {
      return false;
    }
  });
  return result;
}

/** Pops the messages of a partition at the offsets [from, to), and checks their bytes. */
async function expectMessages(id, { queue, partition }, group, [from, to]) {
  const path = `pop/queue/${queue}/partition/${partition}?consumerGroup=${group}&autoAck=true&batch=${to - from}`;
  const { messages } = await send(id, path);
  expect(messages.map(({ data }) => data)).toEqual(
    Array.from({ length: to - from }, (_, i) => textOf(partition, from + i)),
  );
}

async function usedBytes(id, ring) {
  const text = await (await fetch(`${cluster.member(id).url}/metrics/prometheus`)).text();
  return Number(
    new RegExp(`^queen_shared_ring_bytes\\{ring="${ring}"\\} (\\d+)`, 'm').exec(text)[1],
  );
}

it('payloads stay intact through leader changes and kills, and their memory is released', async () => {
  await send(1, 'configure', { queue: 'secret', options: { encryptionEnabled: true } });
  const streams = cluster.members.flatMap((id) =>
    QUEUES.map((queue) => ({ id, queue, partition: `${queue}${id}`, end: 0, goal: 0 })),
  );
  const load = { isOver: false };
  const produce = async (stream) => {
    const { id, queue, partition } = stream;
    for (; !load.isOver; stream.end += BATCH) {
      const offsets = Array.from({ length: BATCH }, (_, i) => stream.end + i);
      const items = offsets.map((offset) => ({
        queue,
        partition,
        payload: textOf(partition, offset),
      }));
      expect((await send(id, 'push', { items })).map(({ offset }) => offset)).toEqual(offsets);
      await expectMessages(id, stream, 'live', [stream.end, stream.end + BATCH]);
      if (stream.end >= stream.goal) await pause(PAUSE_MS);
    }
  };
  /** Has every stream run `rounds` more at its full rate, and resolves when all have run `awaited` of them. */
  const hurry = (rounds, awaited = rounds) => {
    const ends = streams.map(({ end }) => end + awaited * BATCH);
    for (const stream of streams) stream.goal = stream.end + rounds * BATCH;
    return eventually('more pushes', () => streams.every(({ end }, i) => end >= ends[i]));
  };
  const disturb = async () => {
    for (const fault of [
      () => cluster.lead(2),
      () => cluster.lead(3),
      () => Promise.all(cluster.members.map((id) => killWorker(cluster.member(id)))),
      () => cluster.kill(3).then(() => cluster.start(3)),
    ]) {
      await hurry(15, 2);
      await fault();
      // Together, this is more than a ring.
      await hurry(20);
    }
  };
  await Promise.all([...streams.map(produce), disturb().finally(() => (load.isOver = true))]);

  for (const id of cluster.members) {
    await expect.poll(() => usedBytes(id, 'calls')).toBe(0);
    await expect.poll(() => usedBytes(id, 'entries')).toBeLessThanOrEqual(0.75 * RING_BYTES);
    for (const stream of streams) {
      for (let from = 0; from < stream.end; from += 10 * BATCH) {
        await expectMessages(id, stream, `member${id}`, [
          from,
          Math.min(stream.end, from + 10 * BATCH),
        ]);
      }
    }
  }
});
