// Discovery pops over more queues than one planning step handles, through a whole node.

import { expect, test } from 'vitest';
import { expectKind, TestNode } from '../testing/test-node.ts';

const QUEUES = 5000;

async function nodeWithQueues() {
  const node = await TestNode.start();
  const items = Array.from({ length: QUEUES }, (_, i) => ({ queue: `jobs.q${i}` }));
  await node.finish(node.push(items));
  return node;
}

test('a first discovery pop registers its group over several entries', async () => {
  const node = await nodeWithQueues();
  const entriesBefore = node.broker.status().entriesTotal;
  const popped = await node.finish(node.pop({ namespace: 'jobs', group: 'g', batch: 1 }));
  expect(expectKind(popped, 'pop').messageCount).toBe(1);
  expect(node.broker.status().entriesTotal - entriesBefore).toBeGreaterThan(1);
});

test('long polls that arrive together all wait, and a push wakes the oldest @slow', async () => {
  const node = await nodeWithQueues();
  const fields = { namespace: 'jobs', group: 'g', subscription: { mode: 'new' } } as const;
  const polls = Array.from({ length: 200 }, () => node.pop(fields, { waitUs: 30_000_000 }));
  await node.time.settle();
  expect(node.broker.status().parkedPops).toBe(200);
  await node.finish(node.push([{ queue: `jobs.q${QUEUES - 1}` }]));
  expect(expectKind(await polls[0], 'pop').claims).toMatchObject([{ queue: 'jobs.q4999' }]);
  expect(node.broker.status().parkedPops).toBe(199);
});

test('a single long poll goes on by itself until it has seen every queue @slow', async () => {
  const node = await nodeWithQueues();
  const poll = node.pop({ namespace: 'jobs', group: 'g', batch: 1 }, { waitUs: 30_000_000 });
  expect(expectKind(await node.finish(poll), 'pop').messageCount).toBe(1);
});
