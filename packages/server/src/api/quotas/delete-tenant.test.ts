// Tenant deletion through the HTTP API.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { ACME, OTHER, tenantBroker } from '../../testing/tenant-broker.ts';

const DELETE_ACME = `/resources/tenant?tenant=${ACME}`;
const KEY = { 'idempotency-key': 'k' };

const pushEphemeral = (send, queue) =>
  send('POST', '/ephemeral/push', { queue, messages: [{ payload: 1 }] });

/** Creates a queue of two partitions with a group and a dead letter, and two ephemeral queues. */
async function fill(send) {
  const items = ['a', 'b'].map((partition) => ({ queue: 'q', partition, payload: 1 }));
  await send('POST', '/push', { items });
  const { leaseId, messages } = (await send('GET', '/pop/queue/q?consumerGroup=g&batch=1')).body;
  const [{ transactionId, partitionId }] = messages;
  const ack = { transactionId, partitionId, leaseId, consumerGroup: 'g', status: 'dlq' };
  await send('POST', '/ack', ack);
  await send('POST', '/ephemeral/configure', { queue: 'declared' });
  await pushEphemeral(send, 'declared');
  await pushEphemeral(send, 'implicit');
}

/** How many queues, groups, dead letters and ephemeral queues a tenant sees. */
async function counts(send) {
  const get = async (path) => (await send('GET', path)).body;
  return [
    (await get('/resources/queues')).queues.length,
    (await get('/consumer-groups')).length,
    (await get('/dlq')).messages.length,
    (await get('/ephemeral/queues')).queues.length,
  ];
}

test('removes everything of one tenant and nothing of the others, and is repeatable', async () => {
  const { operator, acme, other } = await tenantBroker();
  for (const send of [operator, acme, other]) await fill(send);
  await operator('POST', '/resources/quota', { tenant: ACME, enabled: false });
  const deleted = {
    success: true,
    tenant: ACME,
    queuesDeleted: 1,
    partitionsDeleted: 2,
    done: true,
  };
  expect((await operator('DELETE', DELETE_ACME)).body).toEqual(deleted);
  expect(await counts(acme)).toEqual([0, 0, 0, 0]);
  expect(await counts(other)).toEqual([1, 1, 1, 2]);
  expect(await counts(operator)).toEqual([1, 1, 1, 2]);
  const { tenants } = (await operator('GET', '/system/tenants')).body;
  expect(tenants.map(({ tenant }) => tenant)).toEqual([DEFAULT_TENANT, OTHER]);
  const again = await operator('DELETE', DELETE_ACME);
  expect(again.body).toEqual({ ...deleted, queuesDeleted: 0, partitionsDeleted: 0 });
  await fill(acme);
  expect(await counts(acme)).toEqual([1, 1, 1, 2]);
});

test('takes as many steps as the tenant needs @slow', async () => {
  const { operator, acme } = await tenantBroker();
  const names = Array.from({ length: 2100 }, (_, i) => `q${i}`);
  await acme('POST', '/push', { items: names.map((queue) => ({ queue, payload: 1 })) });
  await Promise.all(names.slice(0, 1001).map((queue) => pushEphemeral(acme, queue)));
  expect((await acme('GET', '/ephemeral/queues')).body.queues).toHaveLength(1001);
  const { body } = await operator('DELETE', DELETE_ACME);
  expect(body).toMatchObject({ queuesDeleted: 2100, partitionsDeleted: 2100 });
  expect(await counts(acme)).toEqual([0, 0, 0, 0]);
});

test.each([`?tenant=${DEFAULT_TENANT}`, '?tenant=', ''])('refuses "%s"', async (query) => {
  const { operator } = await tenantBroker();
  await fill(operator);
  const { status, body } = await operator('DELETE', `/resources/tenant${query}`);
  expect([status, body.code]).toEqual([400, 'bad_request']);
  expect(await counts(operator)).toEqual([1, 1, 1, 2]);
});

test('repeated under its Idempotency-Key leaves what the tenant created since', async () => {
  const { operator, acme } = await tenantBroker();
  await fill(acme);
  const first = await operator('DELETE', DELETE_ACME, undefined, KEY);
  await fill(acme);
  expect((await operator('DELETE', DELETE_ACME, undefined, KEY)).body).toEqual(first.body);
  expect(await counts(acme)).toEqual([1, 1, 1, 2]);
});

test('a pop that is repeated under its Idempotency-Key shows no deleted message', async () => {
  const { operator, acme } = await tenantBroker();
  await acme('POST', '/push', { items: [{ queue: 'q', payload: 'secret' }] });
  const pop = () => acme('GET', '/pop/queue/q?autoAck=true', undefined, KEY);
  expect((await pop()).text).toContain('secret');
  expect((await pop()).text).toContain('secret');
  await operator('DELETE', DELETE_ACME);
  expect((await pop()).status).toBe(204);
});
