// The HTTP state that came with cluster version 3: schedules, delayed messages, limits, pauses, last errors,
// and the entries that push, lease and complete in many partitions at once.

import type { HttpClient } from '../../support/http-client.ts';
import { write } from './contents.ts';
import type { Read } from './contents.ts';

/** Long enough that nothing has fired or expired when a test opens the directory. */
const DAY_MS = 86_400_000;

/** Stores one of each under the name `namespace`, and returns the requests that read them. */
export async function populateVersion3(
  client: HttpClient,
  namespace: string,
): Promise<Omit<Read, 'response'>[]> {
  const queue = `${namespace}.entities`;
  const group = (name: string) => `/api/v1/consumer-groups/${name}/queues/${queue}`;
  const partitions = ['a', 'b', 'c', 'd', 'e', 'f'];
  for (const n of [0, 1]) {
    await client.push(
      partitions.map((partition) => ({ queue, partition, transactionId: `t${n}`, payload: n })),
    );
  }
  const query = { consumerGroup: 'ledger', batch: 6, partitions: 3, leaseSeconds: 3600 };
  const { leaseId, partitionId } = (await client.pop(queue, query))!.messages[0]!;
  const except = [{ partitionId, offset: 1, status: 'failed', error: 'no such account' }];
  await client.pop(queue, query);
  await write(client, 'POST', '/api/v1/ack/leases', { leases: [{ leaseId, except }] });

  const delayed = { queue, partition: 'g', transactionId: 'later', payload: 2, delayMs: DAY_MS };
  await write(client, 'POST', '/api/v1/push/delayed', { items: [delayed] });
  const schedule = { queue, cron: '0 0 29 2 *', timezone: 'Europe/Rome', payload: 3 };
  await write(client, 'PUT', `/api/v1/schedules/${namespace}`, schedule);
  await write(client, 'PUT', `${group('ledger')}/limits`, { rate: { count: 700, perMs: 1000 } });
  await write(client, 'POST', `${group('mailer')}/pause`, { reason: 'maintenance' });

  return [
    { path: `/api/v1/timers/${queue}` },
    { path: `/api/v1/schedules/${namespace}` },
    { path: `/api/v1/flow-control?queue=${queue}` },
    { path: `${group('ledger')}/partitions` },
  ];
}
