// What the callers of one job may do to it, over plain HTTP.

import { expect, test } from 'vitest';
import { signedToken } from '../../support/signed-token.ts';
import { callsOf, start } from '../jobs/over-http.ts';
import { child, scene } from './http-scene.ts';

const JWT_SECRET = 'a-secret-that-is-long-enough-for-hs256';
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });

const lastOf = async (s, id: string) => (await s.history(id)).entries.at(-1);

test.each(['a submit', 'a call'])('a child that %s has found fails by itself', async (finder) => {
  const s = await scene('pop');
  await s.submit('a', 'b');
  const [a, b] = await s.pop();
  await s.call(a, [child('x', { key: 'k' })]);
  const again = child('y', { key: 'k', partition: 'x' });
  await (finder === 'a call' ? s.call(b, [again]) : s.submit(again));
  await s.finish({ x: 'dlq' });
  const woken = await s.next();
  expect(await lastOf(s, 'a')).toMatchObject({ job: 'x', state: 'failed', final: true });
  await s.write(woken, 2, [{ kind: 'call', name: 'x', job: child('x') }]);
  expect(await s.states('x')).toBe('failed');
  expect(await s.post('/jobs/x/retry')).toMatchObject({ retried: true });
});

test('two jobs cannot wait for each other by key', async () => {
  const s = await scene('pop');
  await s.submit({ id: 'a', key: 'a' }, { id: 'b', key: 'b' });
  const [a, b] = await s.pop();
  const byKey = (key: string) => [{ queue: 'q', group: 'g', key, payload: 1 }];
  expect(await s.call(a, byKey('b'))).toMatchObject({ status: 'suspended' });
  expect(await s.call(b, byKey('a'))).toMatchObject({ code: 'bad_request' });
});

test('the child of an encrypted job is encrypted in any queue', async () => {
  const env = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };
  const s = await scene('pop', { encryptionEnabled: true }, env);
  await s.submit('a');
  await s.call(await s.next(), [{ id: 'x', queue: 'c', payload: 'secret' }]);
  const message = await s.next('batch=1', 'c');
  expect(message.data).toBe('secret');
  await s.post('/jobs/a/cancel?force=true');
  const stored = await s.get(`/messages/${message.partitionId}/${message.transactionId}`);
  expect(stored).toMatchObject({ isEncrypted: true });
});

test('an event needs a grant of its own, and names its sender', async () => {
  const bearerToken = signedToken(JWT_SECRET, { sub: 'tester', role: 'admin' });
  const server = await start({}, 'pop', { JWT_ENABLED: true, JWT_SECRET }, bearer(bearerToken));
  const admin = server.broker.connect({ bearerToken });
  await server.submit('a');
  await server.pop();
  const codesOf = async (op: string) => {
    await admin.keys.create({ name: op, grants: [{ queue: 'q', ops: [op] }] });
    const { token } = await admin.tokens.mint({ key: op, sub: 'ada', ttlSeconds: 60 });
    const { get, post } = callsOf(server.fetch, bearer(token));
    const results = [await get('/jobs/a'), await post('/jobs/unblock', { queue: 'q' })];
    for (const name of ['approval', 'queen:wake', 'queen:other'])
      results.push(await post('/jobs/a/events', { name }));
    return results.map(({ status }) => status).join(' ');
  };
  expect(await codesOf('produce')).toBe('200 403 403 403 400');
  expect(await codesOf('notify')).toBe('404 403 200 404 400');
  expect(await codesOf('consume')).toBe('200 200 403 200 400');
  expect((await server.get('/jobs/a/history')).entries).toMatchObject([
    { event: 'approval', sender: 'ada' },
    { event: 'queen:wake' },
  ]);
});
