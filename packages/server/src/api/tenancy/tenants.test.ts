// Tenants and grants side by side on one node. `isolation.test.ts` covers each route by itself.

import { DEFAULT_TENANT, SEAL_SIZE } from '@queen-ts/protocol';
import { dump } from '@queen-ts/engine/testing';
import { describe, expect, test } from 'vitest';
import { createRegistry } from '../../metrics/registry.ts';
import { createTestBroker } from '../../test-broker.ts';
import { CALLER_CONFIG, senderOf } from '../../testing/callers.ts';
import type { Call, Caller } from '../../testing/callers.ts';
import { engineEdge } from '../../testing/engine-edge.ts';
import { PayloadCipher } from '../../security/encryption/payload-cipher.ts';
import { tenantCipher } from '../../security/encryption/tenant-cipher.ts';

const A = { tenant: 'a' };
const B = { tenant: 'b' };

function start() {
  const { edge, driver } = engineEdge(CALLER_CONFIG);
  const send = senderOf(edge);
  const ask = async (caller: Caller, ...call: Call) => {
    const { status, text } = await send(caller, call);
    return { status, body: text === '' ? undefined : JSON.parse(text) };
  };
  const payloads = async (caller: Caller, path: string, headers = {}) => {
    const { body } = await ask(
      caller,
      'GET',
      `${path}&wait=false&batch=10${path.startsWith('/ephemeral') ? '' : '&partitions=10'}`,
      undefined,
      headers,
    );
    return (body?.messages ?? []).map(({ data, payload }) => data ?? payload);
  };
  return { edge, driver, ask, payloads };
}

const pushOf = (...queues: string[]) => ({
  items: queues.map((queue) => ({ queue, payload: queue })),
});

describe('tenants', () => {
  test('use the same names, transaction ids and idempotency keys without meeting', async () => {
    const { ask, payloads } = start();
    const key = { 'idempotency-key': 'k' };
    for (const caller of [{}, A, B]) {
      const name = caller.tenant ?? 'default';
      const items = [{ queue: 'shop.q', transactionId: 't', payload: name }];
      await ask(caller, 'POST', '/push', { items });
      for (const _ of [1, 2]) {
        await ask(caller, 'POST', '/push', pushOf('shop.q'), key);
        await ask(
          caller,
          'POST',
          '/ephemeral/push',
          { queue: 'e', messages: [{ payload: 1 }] },
          key,
        );
      }
    }
    for (const caller of [{}, A, B]) {
      const expected = [caller.tenant ?? 'default', 'shop.q'];
      expect(await payloads(caller, '/pop?namespace=shop&autoAck=true', key)).toEqual(expected);
      expect(await payloads(caller, '/ephemeral/pop?queue=e')).toEqual([1]);
    }
  });

  test('cannot be reached by a name that spells an internal key', async () => {
    const { ask, payloads } = start();
    await ask(A, 'POST', '/ephemeral/push', { queue: 'e', messages: [{ payload: 1 }] });
    const reset = await ask({}, 'POST', '/ephemeral/reset', { queue: '\uDC00a\uDC00e' });
    expect(reset.status).toBe(400);
    for (const mark of ['%ED%B0%80', '%uDC00', '%EF%BF%BD']) {
      const name = `${mark}a${mark}e`;
      expect(await payloads({}, `/ephemeral/pop?queue=${name}`)).toEqual([]);
      await ask({}, 'DELETE', `/ephemeral/queue/${name}`);
    }
    expect(await payloads(A, '/ephemeral/pop?queue=e')).toEqual([1]);
  });

  test("cannot open each other's sealed payloads, and the default tenant's binding is unchanged", () => {
    const cipher = new PayloadCipher(new Uint8Array(32));
    const binding = Uint8Array.of(1, 2, 3);
    const sealed = new Uint8Array(1 + SEAL_SIZE);
    tenantCipher(cipher, 'a').seal(Uint8Array.of(9), binding, sealed, 0);
    expect([...tenantCipher(cipher, 'a').open(sealed, binding)]).toEqual([9]);
    for (const tenant of ['b', DEFAULT_TENANT]) {
      expect(() => tenantCipher(cipher, tenant).open(sealed, binding)).toThrow(/authentication/);
    }
    expect(tenantCipher(cipher, DEFAULT_TENANT)).toBe(cipher);
  });

  test('have metrics of their own, by a label that the default tenant lacks', async () => {
    const { edge, ask, payloads } = start();
    for (const caller of [{}, A]) {
      await ask(caller, 'POST', '/push', pushOf('q'));
      await ask(caller, 'PUT', '/consumer-groups/g/queues/q/mode', { mode: 'pop' });
    }
    await payloads(A, '/pop/queue/q?consumerGroup=g');
    const text = await createRegistry(edge).metrics();
    expect(text).toMatch(/^queen_pop_inflight\{tenant="a",queue="q",group="g"\} 1$/m);
    expect(text).toMatch(/^queen_pop_inflight\{queue="q",group="g"\} 0$/m);
  });
});

describe('grants', () => {
  const limited = { queues: ['shop.mine*'] };

  test('refuse a whole push or transaction for one queue outside them', async () => {
    const { ask, driver } = start();
    await ask({}, 'POST', '/push', pushOf('shop.mine'));
    const [message] = (await ask(limited, 'GET', '/pop/queue/shop.mine?wait=false')).body.messages;
    const { transactionId, partitionId, leaseId } = message;
    const rows = dump(driver.engine);
    const push = pushOf('shop.mine', 'shop.theirs');
    const ack = { type: 'ack', transactionId, partitionId, leaseId, status: 'completed' };
    const refusal = {
      status: 403,
      body: { code: 'forbidden', error: 'the token has no grant for queue "shop.theirs"' },
    };
    expect(await ask(limited, 'POST', '/push', push)).toEqual(refusal);
    const operations = [ack, { type: 'push', ...push }];
    expect(await ask(limited, 'POST', '/transaction', { operations })).toEqual(refusal);
    expect(dump(driver.engine)).toEqual(rows);
  });

  test('refuse a push that is stored in parts before its first part', async () => {
    const { ask, driver } = start();
    const items = Array.from({ length: 2000 }, (_, i) => {
      return { queue: i < 1999 ? 'shop.mine' : 'shop.theirs', partition: `p${i}`, payload: 1 };
    });
    expect((await ask(limited, 'POST', '/push', { items })).status).toBe(403);
    expect(driver.engine.queueCount()).toBe(0);
  });

  test('refuse the replay of a dead letter into a queue outside them', async () => {
    const { ask } = start();
    await ask(limited, 'POST', '/push', pushOf('shop.mine'));
    const [message] = (await ask(limited, 'GET', '/pop/queue/shop.mine?wait=false')).body.messages;
    const { transactionId, partitionId, leaseId } = message;
    await ask(limited, 'POST', '/ack', { transactionId, partitionId, leaseId, status: 'dlq' });
    const [{ id }] = (await ask(limited, 'GET', '/dlq')).body.messages;
    expect((await ask(limited, 'POST', `/dlq/${id}/replay`, { queue: 'x' })).status).toBe(403);
    expect((await ask(limited, 'GET', '/dlq')).body.total).toBe(1);
  });

  test('limit a discovery pop, which leaves the other queues to other pops of its group', async () => {
    const { ask, payloads } = start();
    await ask({}, 'POST', '/push', pushOf('shop.mine', 'shop.theirs'));
    const path = '/pop?namespace=shop&consumerGroup=g';
    expect(await payloads(limited, path)).toEqual(['shop.mine']);
    expect((await ask({}, 'GET', '/consumer-groups')).body).toMatchObject([
      { queueName: 'shop.mine' },
    ]);
    expect(await payloads({}, path)).toEqual(['shop.theirs']);
  });

  test('keep the result of an idempotency key from a caller with other grants', async () => {
    const { ask, payloads } = start();
    await ask({}, 'POST', '/push', pushOf('shop.theirs'));
    const pop = ['/pop?namespace=shop&autoAck=true', { 'idempotency-key': 'k' }] as const;
    expect(await payloads({}, ...pop)).toEqual(['shop.theirs']);
    expect(await payloads(limited, ...pop)).toEqual([]);
    expect(await payloads({}, ...pop)).toEqual(['shop.theirs']);
  });
});

describe('the header x-queen-tenant', () => {
  const TENANT = '0193a5f0-0000-7000-8000-00000000abcd';
  const env = { QUEEN_TENANCY_HEADER: 'true', QUEEN_KV_TRUSTED_PROXY: 'true' };
  const as = (tenant: string) => ({ headers: { 'x-queen-tenant': tenant } });
  const push = { method: 'POST', body: JSON.stringify(pushOf('q')) };

  test('names the tenant by a UUID in either case', async () => {
    await using broker = await createTestBroker({ env });
    await broker.fetch('/api/v1/push', { ...push, ...as(TENANT) });
    const show = (init = {}) => broker.fetch('/api/v1/resources/queues/q', init);
    expect((await show(as(TENANT.toUpperCase()))).status).toBe(200);
    expect((await show()).status).toBe(404);
    expect((await show(as(DEFAULT_TENANT))).status).toBe(404);
    for (const text of ['acme', '', `${TENANT}, ${TENANT}`]) {
      const response = await show(as(text));
      expect([response.status, (await response.json()).error]).toEqual([
        400,
        'invalid x-queen-tenant header (must be a UUID)',
      ]);
    }
  });

  test('is refused unless it is turned on, which needs a trusted proxy', async () => {
    await using broker = await createTestBroker();
    const refused = await broker.fetch('/api/v1/push', { ...push, ...as(TENANT) });
    expect(refused.status).toBe(400);
    expect(await refused.text()).toContain('QUEEN_TENANCY_HEADER=true');
    expect((await broker.fetch('/api/v1/resources/queues/q')).status).toBe(404);
    expect((await broker.fetch('/health', as(TENANT))).status).toBe(200);
    const own = await broker.fetch('/api/v1/push', { ...push, ...as(DEFAULT_TENANT) });
    expect(own.status).toBe(201);
    await expect(createTestBroker({ env: { QUEEN_TENANCY_HEADER: 'true' } })).rejects.toThrow(
      /QUEEN_KV_TRUSTED_PROXY=true/,
    );
  });
});
