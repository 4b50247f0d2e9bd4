// Message headers through the HTTP API, from the push to every place that shows a message.

import { EngineDriver } from '@queen-ts/engine/testing';
import { PUSH_PART } from '@queen-ts/protocol';
import { describe, expect, test } from 'vitest';
import { CALLER_CONFIG } from '../../testing/callers.ts';
import { engineEdge } from '../../testing/engine-edge.ts';

const HEADERS = { traceparent: '00-ab-cd-01', 'x.note_1': 'é"\n😀', empty: '' };
const ITEMS = [
  { queue: 'q', payload: { n: 0 }, transactionId: 't0', headers: HEADERS },
  { queue: 'q', payload: { n: 1 }, headers: HEADERS },
  { queue: 'q', payload: { n: 2 } },
  { queue: 'q', payload: { n: 3 }, headers: {} },
  { queue: 'q', payload: { n: 4 }, headers: { a: 'b' } },
];
const EXPECTED = [HEADERS, HEADERS, undefined, undefined, { a: 'b' }].map((it, n) => [{ n }, it]);
const shown = (rows) => rows.map((row) => [row.data ?? row.payload, row.headers]);

function broker(config = {}) {
  const edge = engineEdge({ ...CALLER_CONFIG, ...config }, new EngineDriver());
  const send = async (method, path, body?) => {
    const { status, text } = await edge.send(method, `/api/v1${path}`, body);
    return { status, body: JSON.parse(text) };
  };
  return { ...edge, send, get: async (path) => (await send('GET', path)).body };
}

describe.each([false, true])('on a queue with encryptionEnabled %s', (encryptionEnabled) => {
  test.each([
    ['/push', { items: ITEMS }],
    ['/transaction', { operations: [{ type: 'push', items: ITEMS }] }],
    ['/transaction', { operations: ITEMS.map((item) => ({ type: 'push', ...item })) }],
  ])('every read shows the headers sent to %s', async (path, body) => {
    const { send, get } = broker();
    await send('POST', '/configure', { queue: 'q', options: { encryptionEnabled } });
    await send('POST', path, body);

    const entries = [{ queue: 'q', partition: 'Default', offset: 0 }];
    const fetched = await send('POST', '/fetch', { entries });
    expect(shown(fetched.body.entries[0].records)).toEqual(EXPECTED);
    expect(shown((await get('/messages?queue=q')).messages).toReversed()).toEqual(EXPECTED);
    const taken = await get('/pop/queue/q?consumerGroup=g&autoAck=true');
    expect(shown(taken.messages)).toEqual(EXPECTED);
    const { messages, leaseId, partitionId } = await get('/pop/queue/q');
    expect(shown(messages)).toEqual(EXPECTED);
    expect(shown([await get(`/messages/${partitionId}/t0`)])).toEqual([EXPECTED[0]]);

    await send('POST', '/ack', { transactionId: 't0', partitionId, leaseId, status: 'dlq' });
    const letters = (await get('/dlq')).messages;
    expect(shown(letters)).toEqual([EXPECTED[0]]);
    await send('POST', `/dlq/${letters[0].id}/replay`, { queue: 'other' });
    expect(shown((await get('/pop/queue/other')).messages)).toEqual([EXPECTED[0]]);
  });
});

test('a push in several parts keeps them', async () => {
  const { send, get } = broker();
  const last = PUSH_PART.GROUPS_MAX;
  const items = Array.from({ length: last + 1 }, (_, n) => {
    return { queue: 'q', partition: `p${n}`, payload: n, headers: { n: `${n}` } };
  });
  await send('POST', '/push', { items });

  const { messages } = await get(`/pop/queue/q/partition/p${last}`);
  expect(shown(messages)).toEqual([[last, { n: `${last}` }]]);
});

test.each([
  [['a'], 'must be an object'],
  ['a', 'must be an object'],
  [{ 'Content-Type': 'x' }, 'has the name "Content-Type"'],
  [{ ['a'.repeat(65)]: 'x' }, 'use 1 to 64'],
  [{ 'queen-x': 'x' }, 'reserved'],
  [{ a: 1 }, 'must be a string'],
  [{ a: '\ud800' }, 'unpaired surrogate'],
  [{ a: '', b: '', c: '' }, 'at most 2'],
  [{ a: 'é'.repeat(50) }, 'has 101 bytes'],
  [{ a: 'x'.repeat(600_000) }, 'is too large'],
])('invalid headers fail the whole push: %#', async (headers, cause) => {
  const { send, get } = broker({ headerLimits: { countMax: 2, bytesMax: 100 } });
  const atLimit = { queue: 'q', payload: 1, headers: { a: 'x'.repeat(98), b: '' } };
  const { status, body } = await send('POST', '/push', {
    items: [atLimit, { ...atLimit, headers }],
  });
  expect([status, body.code]).toEqual([400, 'bad_body']);
  expect(body.error).toContain('items[1].headers');
  expect(body.error).toContain(cause);
  expect((await get('/resources/queues')).queues).toEqual([]);
});

test('headers beside the items of a transaction are refused, not dropped', async () => {
  const operations = [{ type: 'push', items: [ITEMS[2]], headers: HEADERS }];
  const { status, body } = await broker().send('POST', '/transaction', { operations });
  expect([status, body.error]).toEqual([400, expect.stringContaining('each of the items')]);
});
