// The preset for a queue that is only watched.

import { startBroker } from '@queen-ts/server/embed';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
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

test('it is refused below cluster version 6', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'queen-ts-live-'));
  await using broker = await startBroker({
    dir: folder.path,
    port: 0,
    env: { QUEEN_RAFT_MAX_CLUSTER_VERSION: '5' },
  });
  const body = JSON.stringify({ queue: 'q', options: { preset: 'live' } });
  const response = await fetch(`${broker.url}/api/v1/configure`, { method: 'POST', body });
  expect(await response.json()).toMatchObject({ code: 'cluster_version' });
});
