// The binary forms with the rest of the broker: encryption, tenants, limits, retries, pop mode and the SDK.

import { Queen } from '@queen-ts/client';
import type { QueenOptions } from '@queen-ts/client';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { messageId, pushBody, readFramedPop, transactionBody } from '../support/binary-forms.ts';
import type { SentGroup, SentMessage } from '../support/binary-forms.ts';
import { signedToken } from '../support/signed-token.ts';

const SECRET = 'a-secret-for-tests-0123456789abcdef';
const BODY_BYTES_MAX = 2 * 1024 * 1024;
const broker = await createTestBroker({
  env: {
    JWT_ENABLED: 'true',
    JWT_SECRET: SECRET,
    JWT_TENANT_CLAIM: 'tenant',
    JWT_TENANT_REQUIRED: 'false',
    QUEEN_ENCRYPTION_KEY: '07'.repeat(32),
    QUEEN_MAX_BODY_BYTES: BODY_BYTES_MAX,
  },
});
afterAll(() => broker.close());

function sign(claims: object): string {
  return signedToken(SECRET, { sub: 'ann', role: 'admin', ...claims });
}

const TOKEN = sign({ tenant: 'aaaaaaaa-0000-4000-8000-000000000001' });

async function send(path: string, sent?: object, headers: Record<string, string> = {}) {
  const body = sent instanceof Uint8Array ? Uint8Array.from(sent) : JSON.stringify(sent);
  const response = await broker.fetch(`/api/v1${path}`, {
    headers: { authorization: `Bearer ${TOKEN}`, ...headers },
    ...(sent !== undefined && { method: 'POST', body }),
  });
  const bytes = Buffer.from(await response.arrayBuffer());
  const isJson = response.headers.get('content-type') === 'application/json';
  const warning = response.headers.get('queen-warning');
  return {
    status: response.status,
    warning,
    bytes,
    json: isJson ? JSON.parse(bytes.toString()) : undefined,
  };
}

const message = (n: number, rest: Partial<SentMessage> = {}): SentMessage => {
  return { id: messageId(n), transactionId: `t${n}`, payload: String(n), ...rest };
};
const to = (queue: string, ...messages: SentMessage[]): SentGroup[] => [
  { queue, partition: 'p', messages },
];

it('encrypts packed messages, keeps their ids and headers, and pops them as JSON', async () => {
  await send('/configure', { queue: 'sealed', options: { encryptionEnabled: true } });
  await send('/push', pushBody(8, to('sealed', message(1), message(2, { headers: [['k', 'v']] }))));
  const one = await send('/pop/queue/sealed?frames=true&batch=1&autoAck=true');
  expect(one.json.messages).toMatchObject([{ id: messageId(1), data: 1, producerSub: 'ann' }]);
  const two = await send('/pop/queue/sealed?frames=true');
  expect(two.json.messages).toMatchObject([{ id: messageId(2), data: 2, headers: { k: 'v' } }]);
});

it('keeps tenants apart and enforces grants', async () => {
  await send('/push', pushBody(8, to('mine', message(1))));
  const other = sign({ tenant: 'bbbbbbbb-0000-4000-8000-000000000002', queues: ['mine'] });
  const headers = { authorization: `Bearer ${other}` };
  expect((await send('/pop/queue/mine?frames=true', undefined, headers)).status).toBe(204);
  const list = to('not-granted', message(1));
  expect((await send('/push', pushBody(4, list), headers)).status).toBe(403);
  expect((await send('/transaction', transactionBody({}, list), headers)).status).toBe(403);
  const { messages } = readFramedPop((await send('/pop/queue/mine?frames=true')).bytes);
  expect(messages).toMatchObject([{ id: messageId(1), producerSub: 'ann' }]);
});

it('applies the body limit to what a body inflates to', async () => {
  const half = { payload: JSON.stringify('x'.repeat(BODY_BYTES_MAX / 2)) };
  const list = [...to('large', message(1, half)), ...to('large', message(2, half))];
  const escapes = [['k', '\u0001'.repeat(8000)]] as const;
  const headed = to(
    'large',
    ...Array.from({ length: 50 }, (_, n) => message(n, { headers: escapes })),
  );
  for (const [path, body] of [
    ['/push', pushBody(8, list)],
    ['/push', pushBody(5, list)],
    ['/push', pushBody(8, headed)],
    ['/transaction', transactionBody({}, list)],
  ] as const) {
    expect(await send(path, body)).toMatchObject({ status: 413, json: { code: 'body_too_large' } });
  }
  expect((await send('/push', pushBody(8, list.slice(1)))).json).toMatchObject([{ offset: 0 }]);
});

it('keeps the ids of a push that is stored in parts', async () => {
  const list = Array.from({ length: 1100 }, (_, n) => ({
    queue: 'wide',
    partition: `p${n}`,
    messages: [message(n)],
  }));
  const { json } = await send('/push', pushBody(8, list));
  expect(json.map((it: { message_id: string }) => it.message_id)).toEqual(
    list.map((_, n) => messageId(n)),
  );
  const { bytes } = await send('/pop/queue/wide/partition/p1099?frames=true');
  expect(readFramedPop(bytes).messages).toMatchObject([{ id: messageId(1099), data: 1099 }]);
});

it('repeats the first response, ids included, under an Idempotency-Key', async () => {
  const withDuplicate = [message(2), message(9, { transactionId: 't1' }), message(3), message(3)];
  for (const messages of [[message(1), message(5)], withDuplicate]) {
    const request = () =>
      send('/push', pushBody(8, to('keyed', ...messages)), { 'idempotency-key': 'k' });
    const { json } = await request();
    expect(json[0]).toMatchObject({ status: 'queued', message_id: messages[0]!.id });
    expect((await request()).json).toEqual(json);
  }
});

it('mints ids for pushes in the head of a transaction, beside those of its frames', async () => {
  await send('/configure', { queue: 'mixed', options: { encryptionEnabled: true } });
  const items = ['a', 'b'].map((payload) => ({ queue: 'mixed', partition: 'p', payload }));
  const body = transactionBody(
    { head: { operations: [{ type: 'push', items }] } },
    to('mixed', message(1)),
  );
  const { json } = await send('/transaction', body, { 'idempotency-key': 'k' });
  expect((await send('/transaction', body, { 'idempotency-key': 'k' })).json).toEqual(json);
  const { messages } = (await send('/pop/queue/mixed')).json;
  expect(messages).toMatchObject(
    json.results.map((it: { messageId: string }) => ({ id: it.messageId })),
  );
  expect(messages).toMatchObject([{ data: 'a' }, { data: 'b' }, { data: 1, id: messageId(1) }]);
  const { partitionId, transactionId, leaseId } = messages[1];
  expect((await send(`/messages/${partitionId}/${transactionId}`)).json.id).toBe(transactionId);
  await send('/ack', { partitionId, transactionId: 't1', leaseId, status: 'dlq' });
  expect((await send('/dlq?queue=mixed')).json.messages).toMatchObject([{ data: 1 }]);
});

it('warns of what it warns of in JSON, and refuses it in strict mode', async () => {
  const strict = { 'queen-strict': 'true' };
  const json = await send('/push', { items: [{ queue: 'odd ', partition: '..', payload: 1 }] });
  const body = pushBody(4, [{ queue: 'odd ', partition: '..', messages: [message(1)] }]);
  expect(await send('/push', body)).toMatchObject({ status: 201, warning: json.warning });
  expect((await send('/push', body, strict)).status).toBe(400);
  const misspelt = transactionBody({ head: { requiredLease: ['x'] } }, to('odd', message(1)));
  expect((await send('/transaction', misspelt)).json.error).toContain(
    'did you mean "requiredLeases"',
  );
  expect((await send('/pop/queue/none?frames=maybe')).warning).toContain('frames is ignored');
  const ack = await send('/ack', { acknowledgments: [], answer: 'count' });
  expect(ack).toMatchObject({ json: [], warning: expect.stringContaining('answer is ignored') });
});

function connect(options: QueenOptions) {
  const forms: string[] = [];
  const queen = new Queen({
    url: 'http://localhost',
    bearerToken: TOKEN,
    handleSignals: false,
    async fetch(url, init) {
      const response = await broker.fetch(url, init);
      const { body } = init;
      if (body instanceof Uint8Array)
        forms.push(`${Buffer.from(body).toString('latin1', 0, 4)} ${body[4]}`);
      if (response.headers.get('content-type') === 'application/x-queen-pop') forms.push('QPF1');
      return response;
    },
    ...options,
  });
  onTestFinished(() => queen.close());
  return { queen, forms };
}

it.each([
  [{ binaryPush: true }, ['QPB1 4', 'QPF1']],
  [{ binaryPush: true, pushCompression: true }, ['QPB1 8', 'QPF1', 'QTB1 0', 'QPB1 8']],
])('gives the SDK with %o the results of JSON', async (options, expected) => {
  const name = `sdk-${expected.length}`;
  const { queen, forms } = connect({ ...options, framedPop: true });
  const items = ['é', 'b', 'é'].map((partition, n) => ({ partition, data: { n, text: '😀' } }));
  const results = await queen.queue(name).push([...items, { data: null, transactionId: '"' }]);
  expect(results.map(({ offset }) => offset)).toEqual([0, 0, 1, 0]);
  const pop = (client: Queen, group: string) =>
    client.queue(name).group(group).batch(9).partitions(9).wait(false).pop();
  const messages = await pop(queen, 'framed');
  const plain = await pop(connect({}).queen, 'plain');
  const { leaseId, consumerGroup } = messages[0]!;
  expect(messages).toHaveLength(4);
  expect(messages).toEqual(plain.map((it) => ({ ...it, leaseId, consumerGroup })));
  const committed = await queen
    .transaction()
    .ack(messages)
    .queue(`${name}-out`)
    .push({ data: 1 })
    .commit();
  expect(committed.results.map(({ type }) => type)).toEqual(['ack', 'ack', 'ack', 'ack', 'push']);
  await queen.queue(name).push({ data: 2, headers: { z: '1', a: '2' } });
  expect(await pop(queen, 'framed')).toMatchObject([{ data: 2, headers: { z: '1', a: '2' } }]);
  expect(forms).toEqual(expected);
});

it('lets the SDK send as JSON what a binary form would alter', async () => {
  const { queen, forms } = connect({ binaryPush: true, pushCompression: true });
  for (const transactionId of ['\ud800', 'x'.repeat(65_536)]) {
    await expect(queen.queue('altered').push({ data: 1, transactionId })).rejects.toThrow(
      'transactionId',
    );
  }
  await queen
    .transaction()
    .queue('altered')
    .push({ data: 1, traceId: messageId(1) })
    .commit();
  const [popped] = await queen.queue('altered').pop();
  await queen.transaction().queue('altered').push({ data: 2 }).ack(popped!).commit();
  expect(forms).toEqual([]);
});

it('pops JSON in pop mode, and counts acks with receipts', async () => {
  await send('/push', pushBody(4, to('shared', message(1), message(2))));
  await connect({}).queen.queue('shared').group('g').setMode('pop');
  const { messages } = (await send('/pop/queue/shared?frames=true&consumerGroup=g')).json;
  const acknowledgments = [
    { receipt: messages[0].receipt },
    { receipt: `${messages[1].receipt}x` },
  ];
  const { json } = await send('/ack/batch', {
    acknowledgments,
    consumerGroup: 'g',
    answer: 'counts',
  });
  expect(json).toEqual({
    count: 2,
    success: 1,
    failed: 1,
    error: expect.stringContaining('receipt'),
  });
});
