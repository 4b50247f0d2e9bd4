// Locks and semaphores over an engine.

import { describe, expect, it } from 'vitest';
import { engineEdge } from '../../testing/engine-edge.ts';

const LEASE = { name: 'job', ttlSeconds: 10 };

function start() {
  const node = engineEdge();
  const post = async (path: string, body: object) =>
    JSON.parse((await node.send('POST', `/api/v1${path}`, body)).text);
  const lock = async (op: string, fields: object = {}) =>
    (await post('/locks', [{ op, name: 'job', ...fields }])).results[0];
  const acquire = (owner?: string, limit = 1) => lock('acquire', { ...LEASE, owner, limit });
  const guarded = (guard: object) => post('/transaction', { kv: [guard] });
  return { ...node, post, lock, acquire, guarded };
}

describe('a lock', () => {
  it('has one holder until its TTL ends, and the next one gets a higher token', async () => {
    const { acquire, guarded, lock, driver } = start();
    const first = await acquire('a');
    driver.wait(9);
    expect(await acquire('b')).toMatchObject({
      acquired: false,
      reason: 'held',
      holders: [{ slot: 0, owner: 'a' }],
    });
    expect((await guarded(first.guard)).success).toBe(true);
    driver.wait(1);
    expect(await guarded(first.guard)).toMatchObject({ success: false, kvReason: 'absent' });
    expect((await acquire('b')).token).toBeGreaterThan(first.token);
    expect(await guarded(first.guard)).toMatchObject({
      kvReason: 'version',
      value: { owner: 'b' },
    });
    const lost = { reason: 'lost', slot: 0, holders: [{ slot: 0, owner: 'b' }] };
    expect(await lock('renew', { ...LEASE, token: first.token, owner: 'a' })).toMatchObject(lost);
    expect(await lock('release', { token: first.token })).toMatchObject({
      released: false,
      ...lost,
    });
  });

  it('gives its owner the same token and a full TTL again, and nobody without an owner', async () => {
    const { acquire, driver } = start();
    const { token } = await acquire('a');
    driver.wait(9);
    expect(await acquire('a')).toMatchObject({ acquired: true, already: true, token });
    driver.wait(9);
    expect((await acquire('b')).acquired).toBe(false);
    driver.wait(1);
    expect([(await acquire()).acquired, (await acquire()).acquired]).toEqual([true, false]);
  });

  it('is renewed by token or by owner, and keeps its start', async () => {
    const { acquire, lock, guarded, driver } = start();
    const first = await acquire('a');
    const [{ since }] = (await lock('get')).holders;
    driver.wait(9);
    const second = await lock('renew', { ...LEASE, token: first.token });
    expect((await guarded(first.guard)).success).toBe(false);
    expect((await lock('renew', { ...LEASE, token: first.token })).renewed).toBe(false);
    driver.wait(9);
    const { token } = await lock('renew', { ...LEASE, token: first.token, owner: 'a' });
    expect(token).toBeGreaterThan(second.token);
    const { holders } = await lock('get');
    expect(holders).toMatchObject([{ owner: 'a', token, since }]);
    expect(holders[0].renewedAt > since).toBe(true);
    expect((await lock('release', { token })).released).toBe(true);
    expect(await lock('get')).toMatchObject({ held: false, holders: [] });
  });

  it.each([null, '{', { owner: 7, since: '9999-01-01T00:00:00Z' }])(
    'is held by a KV row with the value %j',
    async (value) => {
      const { post, acquire, lock } = start();
      const rows = ['job#0', 'job#x'].map((key) => ({
        op: 'put',
        ns: 'queen-locks',
        key,
        value,
        forever: true,
      }));
      await post('/kv', rows);
      expect((await acquire('a')).acquired).toBe(false);
      expect((await lock('get')).holders).toMatchObject([
        { slot: 0, owner: null, expiresAt: null },
      ]);
    },
  );
});

it('a semaphore hands out its lowest free slot', async () => {
  const { acquire, lock } = start();
  const permits = [];
  for (let i = 0; i < 12; i += 1) permits.push(await acquire(`o${i}`, 11));
  expect(permits.map(({ slot }) => slot)).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, undefined]);
  await lock('release', { token: permits[1].token, slot: 1 });
  expect(await acquire('o5', 11)).toMatchObject({ already: true, slot: 5 });
  expect((await acquire('new', 11)).slot).toBe(1);
  expect((await lock('get')).holders.map(({ slot }) => slot)).toEqual([...Array(11).keys()]);
});

const gets = (length: number) => Array.from({ length }, (_, i) => ({ op: 'get', name: `n${i}` }));

it.each<[string, object]>([
  ['bad_body', {}],
  ['bad_request', [1]],
  ['unknown_op', [{ op: 'steal' }]],
  ['bad_name', [{ op: 'get', name: 'a#0' }]],
  ['ttl_required', [{ op: 'acquire', name: 'a' }]],
  ['bad_ttl', [{ op: 'acquire', name: 'a', ttlSeconds: 0.5 }]],
  ['bad_owner', [{ op: 'acquire', ...LEASE, owner: 'x'.repeat(257) }]],
  ['bad_limit', [{ op: 'acquire', ...LEASE, limit: 1025 }]],
  ['token_required', [{ op: 'release', name: 'a' }]],
  ['bad_token', [{ op: 'release', name: 'a', token: 0 }]],
  ['bad_slot', [{ op: 'release', name: 'a', token: 1, slot: -1 }]],
  ['too_many_ops', gets(65)],
  ['too_many_keys', gets(5)],
  ['duplicate_in_call', [...gets(1), ...gets(1)]],
  ['tenant_not_an_input', [{ op: 'get', name: 'a', tenant: 't' }]],
])('a bad call is refused with locks_%s', async (reason, body) => {
  expect(await start().post('/locks', body)).toMatchObject({
    error: 'locks_bad_request',
    reason: `locks_${reason}`,
  });
});
