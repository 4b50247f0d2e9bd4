// Jobs under grants, encryption and erasure.

import { expect, test } from 'vitest';
import { signedToken } from '../../support/signed-token.ts';
import { callsOf, start } from './over-http.ts';

const JWT_SECRET = 'a-secret-that-is-long-enough-for-hs256';
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const tokenOf = (claims: object): string =>
  signedToken(JWT_SECRET, { sub: 'tester', role: 'admin', ...claims });
const secured = () => start({}, 'ordered', { JWT_ENABLED: true, JWT_SECRET }, bearer(tokenOf({})));

test('a grant for a queue covers its jobs, and no others', async () => {
  const { submit, fetch } = await secured();
  await submit('own', { id: 'other', queue: 'x' });
  const caller = callsOf(fetch, bearer(tokenOf({ queues: ['q'] })));
  expect(await caller.post('/jobs/read', { ids: ['own', 'other'] })).toMatchObject({
    jobs: [{ id: 'own' }],
    missing: ['other'],
  });
  expect((await caller.get('/jobs?partition=Default')).jobs).toMatchObject([{ id: 'own' }]);
  expect((await caller.get('/jobs/counts')).counts.waiting).toBe(1);
  expect((await caller.post('/jobs/other/cancel')).status).toBe(404);
  expect((await caller.submit({ dependsOn: ['other'] }, 'other')).jobs).toMatchObject([
    { code: 'job_not_found' },
    { code: 'bad_request' },
  ]);
});

test('subjects share neither jobs, nor keys, nor transaction ids', async () => {
  const { broker, fetch, clock } = await secured();
  const admin = broker.connect({ bearerToken: tokenOf({}) });
  await admin.keys.create({
    name: 'app',
    grants: [{ queue: 'q', partition: '{sub}', ops: ['produce', 'read'] }],
  });
  const as = async (sub: string) =>
    callsOf(fetch, bearer((await admin.tokens.mint({ key: 'app', sub, ttlSeconds: 60 })).token));
  const [bob, eve] = [await as('bob'), await as('eve')];
  const same = { key: 'k', transactionId: 't' };
  await bob.submit({ id: 'b', partition: 'bob', ...same });
  expect(
    (
      await eve.submit(
        { id: 'e', partition: 'eve', ...same },
        { partition: 'eve', key: 'k' },
        { partition: 'eve', dependsOn: ['b'] },
      )
    ).jobs,
  ).toMatchObject([
    { id: 'e', created: true },
    { id: 'e', created: false },
    { code: 'job_not_found' },
  ]);
  const refused = [
    eve.job('b'),
    eve.post('/jobs/b/cancel'),
    eve.get('/jobs?queue=q'),
    eve.get('/jobs/counts?queue=q'),
    eve.submit({ partition: 'bob' }),
    eve.post('/jobs/e/complete', {}),
  ];
  expect((await Promise.all(refused)).map(({ status }) => status)).toEqual([
    404, 404, 403, 403, 403, 403,
  ]);
  expect((await eve.get('/jobs?queue=q&partition=eve')).jobs).toMatchObject([{ id: 'e' }]);
  const wait = eve.job('e?wait=true&timeout=200000');
  await clock.advance(61_000);
  expect((await wait).status).toBe(401);
});

test('an erasure takes the data of ended and of held jobs, also without their queue', async () => {
  const { submit, pop, ack, send, get, states } = await start();
  await submit('a', { id: 'b', partition: 'new', delayMs: 1e6, key: 'secret' });
  await ack((await pop())[0], { result: 'secret', progress: 'secret' });
  expect((await send('DELETE', '/resources/queues/q/partitions/new')).erased).toBe(true);
  await send('DELETE', '/resources/queues/q');
  expect((await get('/find/entity?name=Default')).queues).toMatchObject([{ queue: 'q' }]);
  await send('DELETE', '/resources/queues/q/partitions/Default');
  expect(await states('a b')).toBe('erased erased');
  expect((await get('/jobs')).text).not.toContain('secret');
  expect((await get('/find/entity?name=Default')).queues).toEqual([]);
});

test('erasing a copy takes the result of its job, also if it ran after the route was removed', async () => {
  const { submit, post, pop, ack, send, clock, states } = await start();
  await post('/configure', { queue: 'r', options: { from: 'q' } });
  await submit('a');
  await clock.advance(1000);
  expect(await post('/configure', { queue: 'r', options: { from: null } })).toMatchObject({
    status: 200,
  });
  await ack((await pop('batch=1', 'r'))[0], { result: 'secret' });
  await send('DELETE', '/resources/queues/r/partitions/Default');
  expect(await states('a')).toBe('erased');
});
