// Who may write the KV row that holds the planned size of the cluster.

import { expect, test } from 'vitest';
import { signedToken } from '../support/signed-token.ts';
import { callsOf, start } from './jobs/over-http.ts';

const JWT_SECRET = 'a-secret-that-is-long-enough-for-hs256';
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const tokenOf = (claims: object): string => signedToken(JWT_SECRET, { sub: 'tester', ...claims });
const row = { ns: 'queen-cluster', key: 'size' };
const put = { op: 'put', ...row, value: 1, forever: true };

test('only an admin writes the planned size, and other rows stay open', async () => {
  const adminToken = tokenOf({ role: 'admin' });
  const env = {
    JWT_ENABLED: true,
    JWT_SECRET,
    JWT_TENANT_CLAIM: 'tenant',
    JWT_TENANT_REQUIRED: 'false',
  };
  const { broker, fetch, post } = await start({}, 'ordered', env, bearer(adminToken));
  const admin = broker.connect({ bearerToken: adminToken });
  await admin.kv.put(row.ns, row.key, 3, { forever: true });
  await admin.keys.create({ name: 'app', grants: [{ kv: row.ns, ops: ['read', 'write'] }] });
  const { token } = await admin.tokens.mint({ key: 'app', sub: 'bob', ttlSeconds: 60 });
  const writes = [
    put,
    { ...put, op: 'putIfAbsent' },
    { op: 'incr', ...row, delta: 1, forever: true },
    { op: 'delete', ...row },
  ];
  for (const headers of [bearer(tokenOf({ role: 'read-write' })), bearer(token)]) {
    const caller = callsOf(fetch, headers);
    for (const op of writes) {
      expect((await caller.post('/kv', { operations: [op] })).code, op.op).toBe('forbidden');
      expect((await caller.post('/transaction', { kv: [op] })).code, op.op).toBe('forbidden');
      for (const [path, field] of Object.entries({ kv: 'operations', transaction: 'kv' })) {
        const joined = await fetch(`http://localhost/api/v1/${path}`, {
          method: 'POST',
          headers: { ...headers, 'content-type': 'application/x-queen-calls' },
          body: `\u001E\n${JSON.stringify({ [field]: [op] })}`,
        });
        expect(await joined.text(), op.op).toContain('"code":"forbidden"');
      }
    }
    for (const method of ['PUT', 'DELETE']) {
      const body = method === 'PUT' ? '{"value":1,"forever":true}' : undefined;
      const url = 'http://localhost/api/v1/kv/queen-cluster/siz%65';
      expect((await fetch(url, { method, headers, body })).status).toBe(403);
    }
    const operations = [
      { ...put, key: 'sizes' },
      { op: 'get', ...row },
    ];
    expect((await caller.post('/kv', { operations })).results).toMatchObject([
      { applied: true },
      { value: 3 },
    ]);
  }
  const tenant = callsOf(fetch, bearer(tokenOf({ role: 'read-write', tenant: 'acme' })));
  for (const send of [tenant.post, post])
    expect((await send('/transaction', { kv: [put] })).success).toBe(true);
});
