// An id or a key that one caller has chosen never answers another caller's submit to another partition.

import { expect, test } from 'vitest';
import { signedToken } from '../../support/signed-token.ts';
import { callsOf, itemOf, start } from './over-http.ts';

const JWT_SECRET = 'a-secret-that-is-long-enough-for-hs256';
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const tokenOf = (claims: object): string =>
  signedToken(JWT_SECRET, { sub: 'tester', role: 'admin', ...claims });

/** A server with a role, and subjects that may use the partitions under their name. */
async function secured() {
  const server = await start({}, 'ordered', { JWT_ENABLED: true, JWT_SECRET }, bearer(tokenOf({})));
  const admin = server.broker.connect({ bearerToken: tokenOf({}) });
  const grants = [{ queue: 'q', partition: '{sub}/*', ops: ['produce', 'read'] }];
  await admin.keys.create({ name: 'app', grants });
  const as = async (sub: string) =>
    callsOf(
      server.fetch,
      bearer((await admin.tokens.mint({ key: 'app', sub, ttlSeconds: 60 })).token),
    );
  return { server, admin, as };
}

const answerOf = async (caller, item) => {
  const [{ id, created, code }] = (await caller.submit(item)).jobs;
  return code ?? `${id} ${created ? 'created' : 'found'}`;
};

test("a subject's key answers the server only in that subject's partition", async () => {
  const { server, as } = await secured();
  await (await as('eve')).submit({ id: 'e', partition: 'eve/1', key: 'k' });
  expect(await answerOf(server, { id: 'b', partition: 'bob/1', key: 'k' })).toBe('b created');
  expect(await answerOf(server, { id: 'x', partition: 'eve/1', key: 'k' })).toBe('e found');
  expect(await answerOf(server, { id: 'y', partition: 'ann/1', key: 'k' })).toBe('b found');
});

test("a subject's id is refused for another partition, and is a repeat in its own", async () => {
  const { server, as } = await secured();
  await (await as('eve')).submit({ id: 'report', partition: 'eve/1' });
  expect(await answerOf(server, { id: 'report', partition: 'bob/1' })).toBe('bad_request');
  expect(await answerOf(server, { id: 'report', partition: 'eve/1' })).toBe('report found');
  expect(await answerOf(await as('eve'), { id: 'report', partition: 'eve/2' })).toBe(
    'report found',
  );
});

test('an id from a grant for one queue does not answer a submit to another', async () => {
  const { server } = await secured();
  await callsOf(server.fetch, bearer(tokenOf({ queues: ['q'] }))).submit('a');
  expect(await answerOf(server, { id: 'a', queue: 'other' })).toBe('bad_request');
  expect(await answerOf(server, { id: 'a', partition: 'p' })).toBe('a found');
});

test('a subject finds its key in all of its partitions, however many others use that key', async () => {
  const { as } = await secured();
  const subjects = Array.from({ length: 70 }, (_, i) => `s${i}`);
  for (const id of subjects)
    expect(await answerOf(await as(id), { id, partition: `${id}/1`, key: 'k' })).toBe(
      `${id} created`,
    );
  for (const id of subjects)
    expect(await answerOf(await as(id), { partition: `${id}/2`, key: 'k' })).toBe(`${id} found`);
});

test('API keys for a whole queue share the keys of its jobs', async () => {
  const { server, admin } = await secured();
  const { secret } = await admin.keys.create({
    name: 'all',
    grants: [{ queue: 'q', ops: ['produce'] }],
  });
  await callsOf(server.fetch, bearer(secret)).submit({ id: 'a', partition: '1', key: 'k' });
  expect(await answerOf(server, { partition: '2', key: 'k' })).toBe('a found');
});

test.each(['retry', 'redrive'])(
  "a %s keeps a key that only another subject's job has",
  async (how) => {
    const { server, as } = await secured();
    await (await as('bob')).submit({ id: 'b', partition: 'bob/1', key: 'export' });
    await server.ack((await server.pop())[0], { status: 'dlq' });
    await (await as('eve')).submit({ id: 'e', partition: 'eve/1', key: 'export' });
    const [letter] = (await server.get('/dlq?queue=q')).messages;
    await server.post(how === 'retry' ? '/jobs/b/retry' : `/dlq/${letter.id}/replay`);
    expect(await server.job('b')).toMatchObject({ state: 'waiting', key: 'export' });
  },
);

test('a key with an open job returns it at the quota of rows', async () => {
  const { send, submit } = await start();
  await submit({ id: 'a', key: 'k' });
  expect(
    (
      await send('POST', '/resources/quota', {
        tenant: '00000000-0000-0000-0000-000000000001',
        kind: 'kv',
        maxRows: 1,
      })
    ).status,
  ).toBe(200);
  expect((await submit({ key: 'k' }, { key: 'k', transactionId: 't' })).jobs).toEqual([
    { id: 'a', created: false },
    { id: 'a', created: false },
  ]);
  expect((await submit({ key: 'other' })).status).toBe(403);
});

test('a transaction whose push has the transaction id of its job stores nothing', async () => {
  const { post, pop, job } = await start();
  const items = [{ queue: 'q', payload: 1, transactionId: 'queen-job:a' }];
  const jobs = ['b', 'a'].map((id) => ({ id, queue: 'q', payload: 1 }));
  const response = await post('/transaction', { operations: [{ type: 'push', items }], jobs });
  expect([response.status, await pop(), (await job('b')).status]).toEqual([400, [], 404]);
});

test.each(['/jobs', '/transaction'])(
  'with missingDependency, %s fails a job in the same way for an unknown and a hidden dependency',
  async (path) => {
    const { server, as } = await secured();
    await server.submit({ id: 'done', partition: 'bob/1' });
    await server.ack((await server.pop())[0], { result: 'secret' });
    await server.submit({ id: 'open', partition: 'bob/1' });
    const eve = await as('eve');
    const seen: string[] = [];
    for (const other of ['none', 'done', 'open']) {
      const id = `after-${other}`;
      const job = { id, partition: 'eve/1', dependsOn: [other], missingDependency: 'fail' };
      expect((await eve.post(path, { jobs: [itemOf(job)] })).text).toContain('"created":true');
      const { state, error } = await eve.job(id);
      const results = await eve.get(`/jobs/${id}/results`);
      seen.push(`${state}: ${error}; ${results.code}`.replace(other, 'X'));
    }
    const failure = 'failed: its dependency X has no record any more; job_not_found';
    expect(seen).toEqual([failure, failure, failure]);
  },
);

test('missingDependency spares the dependants of a refused item, and takes only its two values', async () => {
  const { submit } = await start();
  const { jobs } = await submit(
    { id: 'a', dependsOn: ['none'], missingDependency: 'refuse' },
    { id: 'b', dependsOn: ['a'], missingDependency: 'fail' },
  );
  expect(jobs).toMatchObject([{ code: 'job_not_found' }, { code: 'job_not_found' }]);
  expect(await submit({ missingDependency: true })).toMatchObject({ status: 400 });
});

test("a job does not get a subject's job as the dependency whose id was refused", async () => {
  const { server, as } = await secured();
  await (await as('eve')).submit({ id: 'report', partition: 'eve/1' });
  const { jobs } = await server.submit(
    { id: 'report', partition: 'bob/1' },
    { id: 'mail', partition: 'bob/1', dependsOn: ['report'] },
  );
  expect(jobs).toMatchObject([{ code: 'bad_request' }, { code: 'job_not_found' }]);
});
