// A client's own fetch may take a tenant's token from the async context of each call.

import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';
import { useSdk } from './fixture.ts';

const { tapped, connect, queueName } = useSdk();
const tenant = new AsyncLocalStorage<string>();
const TENANTS = ['ada', 'bob', 'ada', 'eve', 'bob'];

/** Records every request whose body names anything of another tenant. */
function start() {
  const owners = new Map(TENANTS.map((it) => [`of-${it}`, it]));
  const strays: string[] = [];
  const { queen, sent } = tapped(({ url, body }) => {
    for (const [text, owner] of owners)
      if (body.includes(text) && owner !== tenant.getStore()) strays.push(url.pathname);
    return undefined;
  });
  const each = (call) =>
    Promise.all(TENANTS.map((it, i) => tenant.run(it, () => call(`of-${it}`, i))));
  return { queen, sent, owners, strays, each, name: queueName() };
}

test('writes are sent in the context of their calls', async () => {
  const { queen, strays, each, name } = start();
  await each((own) => queen.kv.put(name, own, 1, { forever: true }));
  await each((own) => queen.queue(name).send(own));
  await each((own) => queen.queue(name).buffer({ messageCount: 5 }).push({ data: own }));
  await queen.flushAllBuffers();
  expect(strays).toEqual([]);
});

test('submits, reads, waits and acks are sent in the context of their calls', async () => {
  const { queen, owners, strays, each, name } = start();
  const jobs = await each((own, i) => queen.queue(name).partition(`p${i}`).submit(own));
  for (const [i, job] of jobs.entries()) owners.set(job.id, TENANTS[i]!);
  await each((_, i) => jobs[i].status());
  const results = each((_, i) => jobs[i].result());
  const messages = await each((_, i) => queen.queue(name).partition(`p${i}`).pop());
  await each((_, i) => queen.ack(messages[i]));
  await results;
  expect(strays).toEqual([]);
});

test('calls of one context share requests, and those of several keep their order', async () => {
  const { queen, sent, each, name } = start();
  await each((_, i) => Promise.all([0, 1].map((n) => queen.queue(name).send(2 * i + n))));
  expect(sent('/push')).toHaveLength(TENANTS.length);
  const messages = await connect().queue(name).batch(10).pop();
  expect(messages.map(({ data }) => data)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
});
