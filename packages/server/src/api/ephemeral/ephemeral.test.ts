// What the conformance suite cannot do to a node that others use: the switch, the rate, the memory, and clients
// that do not stay for their answer.

import { Queen } from '@queen-ts/client';
import { EPHEMERAL_LIMITS_DEFAULT } from '@queen-ts/cluster';
import { BrokerError } from '@queen-ts/protocol';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { HTTP_LIMITS_DEFAULT, HttpServer } from '../../http/sockets/http-server.ts';
import { engineEdge } from '../../testing/engine-edge.ts';
import type { EngineEdge } from '../../testing/engine-edge.ts';
import { eventually } from '../../testing/eventually.ts';
import { serveApp } from '../../testing/test-edge.ts';

const BASE = '/api/v1/ephemeral';
const POP = `${BASE}/pop?queue=q`;

const closers: (() => Promise<void>)[] = [];

afterEach(async () => {
  for (const close of closers.splice(0)) await close();
});

function pushOf(count: number, queue = 'q'): object {
  return { queue, messages: Array.from({ length: count }, (_, payload) => ({ payload })) };
}

async function codeOf(
  { send }: EngineEdge,
  method: string,
  path: string,
  body?: object,
): Promise<[number, unknown]> {
  const response = await send(method, path, body);
  return [response.status, (response.body as { code?: string }).code];
}

describe('the switch of ephemeral queues', () => {
  test('refuses pushes and pops while it is off, and lets acks through', async () => {
    const edge = engineEdge();
    const { send } = edge;
    await send('POST', `${BASE}/push`, pushOf(1));
    const { body } = await send('GET', POP);
    const [message] = (body as { messages: { id: string }[] }).messages;
    const off = await send('POST', '/api/v1/system/ephemeral', { enabled: false });
    expect(off.body).toEqual({ ephemeralEnabled: false, mirrored: true });
    expect(await codeOf(edge, 'POST', `${BASE}/push`, pushOf(1))).toEqual([
      503,
      'ephemeral_disabled',
    ]);
    expect(await codeOf(edge, 'GET', POP)).toEqual([503, 'ephemeral_disabled']);
    const acked = await send('POST', `${BASE}/ack`, { queue: 'q', acks: [{ id: message!.id }] });
    expect(acked.body).toMatchObject({ results: [{ outcome: 'acked' }] });
    await send('POST', '/api/v1/system/ephemeral', { enabled: true });
    expect(await edge.get('/api/v1/system/ephemeral')).toEqual({ ephemeralEnabled: true });
    expect((await send('POST', `${BASE}/push`, pushOf(1))).status).toBe(201);
  });
});

describe('an ephemeral push', () => {
  test('is refused beyond the rate, with nothing stored', async () => {
    const edge = engineEdge();
    const { burst } = EPHEMERAL_LIMITS_DEFAULT.rate;
    const declared = { queue: 'q', options: { policy: 'dropOldest' } };
    expect((await edge.send('POST', `${BASE}/configure`, declared)).status).toBe(201);
    expect(await codeOf(edge, 'POST', `${BASE}/push`, pushOf(burst + 1))).toEqual([
      429,
      'rate_limited',
    ]);
    expect((await edge.send('POST', `${BASE}/push`, pushOf(burst))).status).toBe(201);
    // Time stands still here.
    expect(await codeOf(edge, 'POST', `${BASE}/push`, pushOf(1))).toEqual([429, 'rate_limited']);
  });
});

test.each([
  ['push', pushOf(1), 201],
  ['ack', { queue: 'q', acks: [{ id: 'x' }] }, 200],
])('while an owner is silent, a joined %s must come alone', async (name, call, status) => {
  const { app, edge, send } = engineEdge();
  Object.defineProperty(edge.ephemeral, 'hasSilentOwner', { value: true });
  const joined = await app.request(`${BASE}/${name}`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-queen-calls' },
    body: `\u001E\n${JSON.stringify(call)}`,
  });
  expect((await joined.text()).slice(1, 4)).toBe('413');
  expect((await send('POST', `${BASE}/${name}`, call)).status).toBe(status);
});

test('a joined send does not wait for another whose owner has frozen', async () => {
  const { app, edge } = engineEdge();
  const server = new HttpServer(app.fetch, HTTP_LIMITS_DEFAULT);
  const { port } = await server.listen({ port: 0, host: '127.0.0.1' });
  const queen = new Queen({ url: `http://127.0.0.1:${port}`, handleSignals: false });
  const thaw = Promise.withResolvers<void>();
  closers.push(async () => (thaw.resolve(), await queen.close(), server.close(0)));
  const push = vi.spyOn(edge.ephemeral, 'push');
  push.mockImplementation(async ({ partition }) => {
    if (partition === 'frozen') await thaw.promise;
    if (partition === 'full') throw new BrokerError('bad_request', 'é'.repeat(40_000));
  });
  const send = (partition) =>
    queen.ephemeral.send('q', 1, { partition }).then(
      () => 'sent',
      ({ message }) => message,
    );
  const [alone, frozen, ...others] = ['a', 'frozen', 'b', 'full', 'c'].map(send);
  const refused = expect.stringContaining('é'.repeat(100));
  expect(await Promise.all([alone, ...others])).toEqual(['sent', 'sent', refused, 'sent']);
  expect(edge.pushBudget.usedBytes).toBeGreaterThan(0);
  thaw.resolve();
  expect(await frozen).toBe('sent');
  expect(push).toHaveBeenCalledTimes(5);
});

describe('an ephemeral pop', () => {
  async function served(): Promise<{ readonly edge: EngineEdge; readonly connect: Connect }> {
    const edge = engineEdge();
    const limits = { ...HTTP_LIMITS_DEFAULT, longWaits: { awakeMax: 0, sleepAfterMs: 0 } };
    const { connect, close, server } = await serveApp(edge.app, limits);
    closers.push(close);
    return { edge, connect: async () => ({ client: await connect(), server }) };
  }
  type Served = Awaited<ReturnType<typeof serveApp>>;
  type Connect = () => Promise<{
    readonly client: Awaited<ReturnType<Served['connect']>>;
    readonly server: Served['server'];
  }>;

  test('takes GET only: HEAD would take messages and drop them', async () => {
    const edge = engineEdge();
    await edge.send('POST', `${BASE}/push`, pushOf(1));
    expect((await edge.send('HEAD', POP)).status).toBe(405);
    expect((await edge.send('GET', POP)).text).toContain('"payload":0');
  });

  test('sleeps while it waits, and is answered by the next push', async () => {
    const { edge, connect } = await served();
    const { client, server } = await connect();
    await client.get(`${POP}&wait=true`);
    await eventually(() => expect(server.asleepCount).toBe(1));
    expect(edge.edge.ephemeral.waitingPops).toBe(1);
    await edge.send('POST', `${BASE}/push`, pushOf(1));
    expect((await client.response()).json).toMatchObject({
      messages: [{ payload: 0, attempts: 0 }],
    });
    expect(edge.edge.ephemeral.waitingPops).toBe(0);
  });

  test('ends when its client leaves, and the next one gets the messages', async () => {
    const { edge, connect } = await served();
    const { client, server } = await connect();
    await client.get(`${POP}&wait=true`);
    await eventually(() => expect(server.asleepCount).toBe(1));
    client.destroy();
    await eventually(() => expect(edge.edge.ephemeral.waitingPops).toBe(0));
    await edge.send('POST', `${BASE}/push`, pushOf(1));
    expect((await edge.send('GET', POP)).text).toContain('"attempts":0');
  });

  test('gives back at once what its client did not receive', async () => {
    const { edge, connect } = await served();
    const large = { queue: 'q', messages: [{ payload: 'x'.repeat(900_000) }] };
    for (let i = 0; i < 10; i += 1) await edge.send('POST', `${BASE}/push`, large);
    const { client } = await connect();
    await client.get(`${POP}&batch=100`);
    // Far less than the answer: the server is in the middle of it.
    await client.received(1);
    client.destroy();
    const isBack = (): boolean => {
      const { groups } = edge.edge.ephemeral.depth('q', undefined)!;
      const { leases } = edge.edge.ephemeral.local.store.queues
        .get('q')!
        .contents.groups.get(groups[0]!.group)!;
      return leases.size === 0;
    };
    await eventually(() => expect(isBack()).toBe(true));
    const { text } = await edge.send('GET', `${POP}&batch=100`);
    expect(text.length).toBeGreaterThan(9_000_000);
    expect(text).not.toContain('"attempts":1');
  });
});

describe('an ephemeral write that is repeated with its Idempotency-Key', () => {
  async function twice({ app }, method, path, body, between = async () => {}) {
    const init = { method, headers: { 'Idempotency-Key': 'k' }, body: JSON.stringify(body) };
    const first = await (await app.request(`${BASE}/${path}`, init)).json();
    await between();
    expect(await (await app.request(`${BASE}/${path}`, init)).json()).toEqual(first);
    return first;
  }
  const popAll = async (edge) => (await edge.get(`${POP}&batch=10`)).messages;

  test('pushes once', async () => {
    const edge = engineEdge();
    expect(await twice(edge, 'POST', 'push', pushOf(2))).toEqual({ pushed: 2 });
    expect(await popAll(edge)).toHaveLength(2);
  });

  test('does not fail the next delivery of a message', async () => {
    const edge = engineEdge();
    await edge.send('POST', `${BASE}/push`, pushOf(1));
    const [{ id }] = await popAll(edge);
    const body = { queue: 'q', acks: [{ id, status: 'failed' }] };
    await twice(edge, 'POST', 'ack', body, () => popAll(edge));
    expect(await popAll(edge)).toEqual([]);
  });

  test.each([
    ['POST', 'reset', { queue: 'q' }],
    ['DELETE', 'queue/q', undefined],
  ])('%s %s keeps the messages that came since', async (method, path, body) => {
    const edge = engineEdge();
    await edge.send('POST', `${BASE}/push`, pushOf(1));
    await twice(edge, method, path, body, () => edge.send('POST', `${BASE}/push`, pushOf(3)));
    expect(await popAll(edge)).toHaveLength(3);
  });
});

describe('a push that is larger than its ephemeral queue', () => {
  test('keeps its last messages under dropOldest, and counts the others', async () => {
    const { send, get } = engineEdge();
    const options = { maxLength: 3, policy: 'dropOldest' };
    await send('POST', `${BASE}/configure`, { queue: 'q', options });
    expect((await send('POST', `${BASE}/push`, pushOf(5))).status).toBe(201);
    expect((await get(`${BASE}/queues`)).queues).toMatchObject([{ drops: { bounds: 2 } }]);
    expect((await get(`${POP}&batch=9`)).messages.map((it) => it.payload)).toEqual([2, 3, 4]);
  });

  test('is told under reject that it can never fit', async () => {
    const { send } = engineEdge();
    await send('POST', `${BASE}/configure`, { queue: 'q', options: { maxLength: 3 } });
    const { body } = await send('POST', `${BASE}/push`, pushOf(5));
    expect(body).toMatchObject({ code: 'queue_full', error: expect.stringContaining('never fit') });
  });
});
