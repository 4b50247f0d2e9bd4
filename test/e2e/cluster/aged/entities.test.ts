// The entity load of an aged cluster must leave messages for its final reads.

import { SeededRng } from '@queen-ts/base';
import { expect, it, onTestFinished } from 'vitest';
import { BrokerProcess } from '../../../support/broker-process.ts';
import { MemberClient } from '../workloads/member-client.ts';
import { Entities } from './entities.ts';
import { persist } from './entity-queue.ts';

it('turns retention off when its pushes end, without waiting for other workloads', async () => {
  const node = await BrokerProcess.launch({});
  onTestFinished(() => node.dispose());
  const rng = new SeededRng(1);
  const client = new MemberClient([node.url], rng);
  onTestFinished(() => client.close());
  const entities = new Entities(
    { client: () => client, rng: () => rng },
    [node.url],
    { gapMs: 100, upgraded: Promise.resolve() },
    { name: 'q', partitions: 4, rate: 1000, hashBytes: 8, encoding: 'hex', keptSeconds: 60 },
  );
  const queue = () => persist(client, 'GET', '/resources/queues/q');

  await entities.prepare();
  expect(await queue()).toContain('"retentionEnabled":true');
  await entities.run(AbortSignal.timeout(100));
  expect(await queue()).toContain('"retentionEnabled":false');
});
