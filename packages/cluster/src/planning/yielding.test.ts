// The leader defers planning while its scheduler asks it to.

import { expect, test } from 'vitest';
import { TestNode } from '../testing/test-node.ts';

test('a request is planned only when the scheduler stops yielding, without waiting for a tick', async () => {
  const node = await TestNode.start();
  const { entriesTotal } = node.broker.status();
  const entries = [];
  node.time.shouldYield = () => entries.push(node.broker.status().entriesTotal - entriesTotal) < 4;
  const pushed = node.push([{ queue: 'q' }]);
  await node.time.settle();
  expect(entries.slice(0, 4)).toEqual([0, 0, 0, 0]);
  expect(node.broker.status().entriesTotal).toBe(entriesTotal + 1);
  await node.finish(pushed);
});
