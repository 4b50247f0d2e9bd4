// The bounds on any JSON body: what they refuse, and the large input that they must leave alone.

import { expect, test } from 'vitest';
import { engineEdge } from '../../testing/engine-edge.ts';

const MIB = 2 ** 20;
const LIMITS = { bodyBytesMax: 64 * MIB, admitBytesMax: 128 * MIB };
const list = (element: string, count: number): string =>
  `[${`${element},`.repeat(count - 1)}${element}]`;
const keys = (count: number): string => Array.from({ length: count }, (_, i) => `"k${i}":0`).join();

function start() {
  const { driver, send } = engineEdge(LIMITS);
  driver.checksRows = false;
  return (path: string, body?: object | string) =>
    send(body === undefined ? 'GET' : 'POST', `/api/v1/${path}`, body);
}

test.each([
  ['fetch', () => `{"entries":${list('{}', MIB + 1)}}`, 400, 'at most 1024 elements'],
  ['timers', () => list('{}', MIB + 1), 413, 'more than 1048576 elements'],
  ['fetch', () => `{"entries":${list(`"${'a'.repeat(10_000)}"`, 1000)}}`, 400, 'the wrong type'],
  ['fetch', () => `{"entries":${list(list('0', 5000), 1000)}}`, 400, 'the wrong type'],
  ['push', () => `{"items":${list('0', 2 * MIB)}}`, 413, 'at most 262144'],
  ['transaction', () => `{"requiredLeases":${list('""', MIB + 1)}}`, 413, '1048576 elements'],
  ['fetch', () => `{"entries":${list('{}', 100_000)}}`, 400, 'entries has 100000, the maximum'],
  ['fetch', () => `{"x":${list('0', MIB / 2)}}`, 400, 'more than 524288 JSON values'],
  ['fetch', () => `{"entries":[{${keys(4097)}}]}`, 400, 'entries[0] has more than 4096 unknown'],
  ['ack', () => `{"acknowledgments":${list(`{${keys(32)}}`, 32_769)}}`, 400, '1048576 unknown'],
  [
    'kv',
    () => `[{"op":"get","key":${list('0', 5 * MIB)}}]`,
    400,
    'is an array or object of more than',
  ],
  ['fetch', () => `{"x":${list('0', 5 * MIB)}}`, 400, 'is an array or object of more than'],
  ['configure', () => `{"queue":"${'q'.repeat(MIB)}"}`, 400, 'has 1048578 bytes'],
  ['kv', () => `{"operations":[],${keys(40)},"${'k'.repeat(MIB)}":0}`, 400, 'has 1048578 bytes'],
  [
    'push',
    () => `{"items":[{"queue":"${'q'.repeat(MIB + 1)}","payload":1}]}`,
    400,
    '1048577 bytes',
  ],
])('%s refuses body %#', async (path, bodyOf, status, words) => {
  const response = await start()(path, bodyOf());
  expect([response.status, response.text]).toEqual([status, expect.stringContaining(words)]);
});

// A parser that went on would report the malformed end instead.
test.each([
  ['push', 'items', '{"queue":"q","payload":1}', 262_144, 413],
  ['ack', 'acknowledgments', '{"transactionId":"t"}', 65_536, 413],
  ['ack/batch', 'acknowledgments', '{"transactionId":"t"}', 65_536, 413],
  ['ack/leases', 'leases', '{"only":[]}', 64, 413],
  ['transaction', 'operations', '{}', 327_680, 413],
  ['fetch', 'entries', '{}', 1024, 400],
  ['kv', 'operations', '{"op":"get"}', 256, 413],
  ['locks', 'operations', '{"op":"get"}', 64, 413],
  ['ephemeral/push', 'messages', '{}', 262_144, 400],
  ['../../streams/v1/cycle', 'push_items', '{}', 262_144, 413],
])('%s stops reading a list that is far too long', async (path, field, item, limit, status) => {
  const response = await start()(path, `{"${field}":[${`${item},`.repeat(limit + 140_000)}?`);
  expect(response.status).toBe(status);
  expect(response.body.error).toContain(`at most ${limit}`);
});

// A review that went on would report the unknown fields at the end instead.
test.each([
  ['configure', 'task'],
  ['configure/check', 'ephemeral'],
])('%s stops reading a setting that has too many values', async (path, field) => {
  const response = await start()(path, `{"${field}":${list('0', MIB)},${keys(4098)}}`);
  expect(response.body.error).toContain('more than 524288 JSON values');
});

test('a route without a body stops reading a large list', async () => {
  const response = await engineEdge(LIMITS).send(
    'DELETE',
    '/api/v1/schedules/s',
    list('0', 5 * MIB),
  );
  expect(response.body.error).toContain('the body is an array or object of more than');
});

test('a large ack may have as many items as its limit', async () => {
  const body = `{"answer":"counts","acknowledgments":${list('{"transactionId":"t"}', 65_536)}}`;
  expect((await start()('ack/batch', body)).status).toBe(200);
});

test('a payload may hold any number of values, also in a transaction', async () => {
  const body = `{"operations":[{"type":"push","queue":"q","payload":${list('{}', MIB + 1)}}]}`;
  const send = start();
  expect((await send('transaction', body)).body).toMatchObject({ success: true });
  expect((await send('pop/queue/q?wait=false')).body.messages[0].data).toHaveLength(MIB + 1);
});

test.each(['a', '€', '\\n', '\\ud83d\\ude00'])(
  'the error of an ack is cut, not refused: %s',
  async (unit) => {
    const send = start();
    await send('push', { items: [{ queue: 'q', payload: 1 }] });
    const [{ transactionId, partitionId, leaseId }] = (await send('pop/queue/q?wait=false')).body
      .messages;
    const ack = JSON.stringify({ transactionId, partitionId, leaseId, status: 'dlq', error: '@' });
    await send('ack', ack.replace('@', unit.repeat(MIB + 1)));
    const whole = JSON.parse(`"${unit.repeat(5000)}"`);
    const [{ errorMessage }] = (await send('dlq')).body.messages;
    // A dead letter keeps 8 KiB of it.
    const isWide = Buffer.byteLength(whole) > 8192;
    expect(errorMessage.slice(0, 2000)).toBe(whole.slice(0, 2000));
    if (!isWide) expect(errorMessage).toBe(`${whole.slice(0, 4095)}…`);
  },
);

test('the largest payload of a timer may have escapes and line breaks', async () => {
  const base64 = btoa(JSON.stringify('?'.repeat(MIB - 2))).replaceAll(/.{76}/g, '$&\r\n');
  const timer = { op: 'schedule', queue: 'q', timerKey: 'k', delayMs: 0, payload: base64 };
  const send = start();
  expect((await send('timers', JSON.stringify([timer]).replaceAll('/', '\\/'))).status).toBe(200);
  expect((await send('pop/queue/q?wait=false')).body.messages[0].data).toBe('?'.repeat(MIB - 2));
});

test('a refused ack leaves no warning for the next request', async () => {
  const { app } = engineEdge(LIMITS);
  const ack = (body: object) =>
    app.request('/api/v1/ack', { method: 'POST', body: JSON.stringify(body) });
  expect((await ack({ consumerGroup: [], answer: 'a'.repeat(MIB) })).status).toBe(400);
  expect((await ack({ acknowledgments: [] })).headers.get('queen-warning')).toBeNull();
});
