// Retention and cleanup as the broker runs them: by themselves, in steps, and by the leader only.

import type { PassLimits } from '@queen-ts/engine';
import { describe, expect, it } from 'vitest';
import { DiskGate } from '../node/disk-gate.ts';
import { expectKind, TestNode } from '../testing/test-node.ts';

const SECOND_US = 1_000_000;

/** A node with a queue whose messages are kept for ten seconds. */
async function nodeWithRule(passes: Partial<PassLimits> = {}): Promise<TestNode> {
  const node = await TestNode.start({ passes });
  await node.finish(
    node.submit({
      kind: 'configure',
      queue: 'orders',
      mode: 'merge',
      options: { maxWaitTimeSeconds: 10 },
      queueId: [1, 2, 3, 4],
    }),
  );
  return node;
}

/** One partition with five steps of appends that expire soon, and one newer append. */
async function nodeWithManyAppends(): Promise<TestNode> {
  const node = await nodeWithRule();
  await node.finish(
    Promise.all(Array.from({ length: 4500 }, () => node.push([{ queue: 'orders' }]))),
  );
  await node.time.pass(9 * SECOND_US);
  await node.finish(node.push([{ queue: 'orders' }]));
  return node;
}

async function pushTo(node: TestNode, count: number): Promise<void> {
  const items = Array.from({ length: count }, (_, i) => ({ queue: 'orders', partition: `p${i}` }));
  await node.finish(node.push(items));
}

async function popCount(node: TestNode): Promise<number> {
  const pop = node.pop({ queue: 'orders', partitions: 0, batch: 1000, autoAck: true });
  return expectKind(await node.finish(pop), 'pop').messageCount;
}

describe('passes', () => {
  it('removes old messages every few seconds without being asked', async () => {
    const node = await nodeWithRule();
    await pushTo(node, 3);
    await node.time.pass(9 * SECOND_US);
    await pushTo(node, 2);
    await node.time.pass(7 * SECOND_US);
    expect(await popCount(node)).toBe(2);
  });

  it('works through many partitions in steps of bounded size', async () => {
    const node = await nodeWithRule({ visitsMax: 10, stepUs: SECOND_US });
    await pushTo(node, 35);
    await node.time.pass(10 * SECOND_US);
    const before = node.log.appends.length;
    await node.time.pass(20 * SECOND_US);
    expect(node.log.appends.length).toBe(before + 4);
    expect(await popCount(node)).toBe(0);
  });

  it('does not wait for the next tick while retention has many appends to look at @slow', async () => {
    const node = await nodeWithManyAppends();
    const before = node.log.appends.length;
    while (node.log.appends.length === before) await node.time.pass(10_000);
    await node.time.pass(50_000);
    expect(node.log.appends.length).toBe(before + 5);
    expect(await popCount(node)).toBe(1);
  });

  it('puts those steps into the entries of requests while there are any @slow', async () => {
    const node = await nodeWithManyAppends();
    const before = node.log.appends.length;
    while (node.log.appends.length === before) await node.time.pass(1000);
    node.time.stall(10_000);
    for (let i = 0; i < 4; i += 1) {
      await node.finish(node.push([{ queue: 'other' }]));
      await node.time.pass(15_000);
    }
    expect(node.log.appends.length).toBe(before + 5);
    expect(await popCount(node)).toBe(1);
  });

  it('removes partitions that were empty and unused for long, not before', async () => {
    const limits = { partitionIdleUs: 60 * SECOND_US, cleanupIntervalUs: 5 * SECOND_US };
    const node = await nodeWithRule(limits);
    await pushTo(node, 3);
    await node.time.pass(59 * SECOND_US);
    expect(node.broker.status().partitions).toBe(3);
    await node.time.pass(7 * SECOND_US);
    expect(node.broker.status().partitions).toBe(0);
  });

  it('keeps the log growing while the disk is full, so that checkpoints let go of what is deleted', async () => {
    const diskGate = new DiskGate({ high: 0.85, low: 0.8 });
    const node = await TestNode.start({ diskGate });
    await pushTo(node, 1);
    const before = node.log.lastIndex;
    diskGate.report({ nodeId: 1, used: 0.9 });
    await node.time.pass(12 * SECOND_US);
    expect(node.log.lastIndex).toBe(before + 3);
    expect(node.broker.status().checkpoints.finishedTotal).toBeGreaterThan(1);
    diskGate.report({ nodeId: 1, used: 0.1 });
    await node.time.pass(12 * SECOND_US);
    expect(node.log.lastIndex).toBe(before + 3);
  });

  it('proposes nothing while there is nothing to remove', async () => {
    const node = await nodeWithRule();
    await pushTo(node, 1);
    const before = node.log.appends.length;
    await node.time.pass(9 * SECOND_US);
    expect(node.log.appends.length).toBe(before);
  });
});
