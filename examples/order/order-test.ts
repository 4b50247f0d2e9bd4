// Unit tests of the order. Days pass on the test broker's clock, and no test waits.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TestContext } from 'node:test';
import { createTestBroker } from 'queen-ts/testing';
import { approval, fulfil, orderTasks } from './tasks.ts';

const DAY_MS = 24 * 3_600_000;

/** Places an order. A service that is in `down` gets its call, and fails. */
async function place(t: TestContext, cents: number, down = new Set<string>()) {
  const { client, clock, close } = await createTestBroker();
  t.after(close);
  const calls: string[] = [];
  const call = async (name: string): Promise<void> => {
    calls.push(name);
    if (down.has(name)) throw new Error(`${name} has timed out`);
  };
  void client.work(
    orderTasks({
      charge: () => call('charge'),
      ship: () => call('ship').then(() => 'parcel'),
      refund: () => call('refund'),
    }),
  );
  const job = await client.submit(fulfil, { id: 'o-1', customer: 'ada', cents });
  await clock.advance(1);
  const end = async (ms = 60_000): Promise<string> => {
    await clock.advance(ms);
    return `${calls.join(', ')}: ${(await job.status()).state}`;
  };
  return { job, clock, end };
}

await test('a small order needs no approval', async (t) => {
  const { end } = await place(t, 900);
  assert.equal(await end(), 'charge, ship: completed');
});

await test('an order that nobody approves is refunded after three days', async (t) => {
  const { end } = await place(t, 25_000);
  assert.equal(await end(2 * DAY_MS), 'charge: waiting');
  assert.equal(await end(DAY_MS), 'charge, refund: failed');
});

await test('an order that cannot be shipped is refunded', async (t) => {
  const { end } = await place(t, 900, new Set(['ship']));
  assert.equal(await end(DAY_MS), `charge, ${'ship, '.repeat(6)}refund: failed`);
});

await test('a cancellation refunds a charge whose outcome is unknown', async (t) => {
  const { job, end } = await place(t, 900, new Set(['charge']));
  await job.cancel();
  assert.equal(await end(), 'charge, refund: cancelled');
});

await test('a cancellation does not stop a refund', async (t) => {
  const down = new Set(['refund']);
  const { job, clock, end } = await place(t, 25_000, down);
  await job.sendEvent(approval, { isApproved: false });
  await clock.advance(1);
  down.clear();
  await job.cancel();
  assert.equal(await end(), 'charge, refund, refund: failed');
});
