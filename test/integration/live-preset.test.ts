// The preset for a queue that is only watched.

import { expect, test } from 'vitest';
import { scene } from './sdk/on-test-broker.ts';

test('its messages are no backlog until a group reads them, and go after a day', async () => {
  const { queen, queue, clock } = await scene(3, { preset: 'live', namespace: 'n' });
  const backlog = async () => [
    (await queen.admin.getOverview()).messages.pending,
    (await queen.admin.getConsumers()).groups.length,
    (await queen.admin.listQueues()).queues[0].messages.pending,
    (await queen.admin.getNamespaces()).namespaces[0].messages.pending,
  ];
  expect(await backlog()).toEqual([0, 0, 0, 0]);
  await queen.ack(await queue().batch(1).pop());
  await clock.advance(23 * 3_600_000);
  expect(await backlog()).toEqual([2, 1, 2, 2]);
  await clock.advance(2 * 3_600_000);
  expect(await queue().wait(false).pop()).toEqual([]);
});
