// Only the leader keeps the keys of pools, and they count against the state budget.

import { createTestFollower } from '@queen-ts/server/testing';
import { expect, test } from 'vitest';

test("a follower's state budget has the memory of pools' keys", async () => {
  await using broker = await createTestFollower();
  const { admin } = broker.client;
  const queue = () => broker.client.queue('q').group('g');
  await admin.setPool('p', { key: '{key}', groups: [{ queue: 'q', group: 'g' }] });
  await queue().push(Array.from({ length: 500 }, (_, i) => ({ data: i, partition: `k${i}` })));
  await queue().batch(1).wait(false).pop();
  const { usedBytes, tenants, holders } = await admin.getStateBudget();
  expect(usedBytes).toBeGreaterThan(500 * 200);
  expect(tenants).toMatchObject([{ usedBytes, kinds: { pools: usedBytes, other: 0 } }]);
  expect(holders).toMatchObject([{ kind: 'pools', name: 'p', bytes: usedBytes }]);
});
