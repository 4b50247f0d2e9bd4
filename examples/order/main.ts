// Plays three orders on a broker of its own. In production the client is `new Queen(url)`, and the worker has its own process.

import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Queen } from 'queen-ts';
import { startBroker } from 'queen-ts/embed';
import { approval, fulfil, orderTasks } from './tasks.ts';
import type { Shop } from './tasks.ts';

await using folder = await mkdtempDisposable(join(tmpdir(), 'queen-order-'));
await using broker = await startBroker({ dir: folder.path });
const logger = { info() {}, warn() {}, error: (text: string) => console.log(text) };
await using queen = new Queen({ url: broker.url, logger });

let charged = Promise.withResolvers<void>();
const shop: Shop = {
  async charge({ id, cents }) {
    console.log(`${id}: charged ${cents} cents`);
    charged.resolve();
  },
  ship: async ({ id }) => `parcel-${id}`,
  refund: async ({ id }) => console.log(`${id}: refunded`),
};
void queen.work(orderTasks(shop));

for (const id of ['approved', 'refused', 'cancelled']) {
  charged = Promise.withResolvers();
  const job = await queen.submit(fulfil, { id, customer: 'ada', cents: 25_000 }, { id });
  await charged.promise;
  if (id === 'cancelled') await job.cancel();
  else await job.sendEvent(approval, { isApproved: id === 'approved' });
  console.log(`${id}: ${await job.result().catch((error) => error.code)}`);
}
