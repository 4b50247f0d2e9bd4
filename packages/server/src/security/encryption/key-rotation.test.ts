// Key rotation over one engine, with a node for each step of the procedure.

import { beforeEach, expect, test, vi } from 'vitest';
import { readConfig } from '../../config/config.ts';
import { engineEdge } from '../../testing/engine-edge.ts';
import type { EngineEdge } from '../../testing/engine-edge.ts';

const OLD = Buffer.alloc(32, 0xa1);
const NEW = Buffer.alloc(32, 0xb2);
const POP = '/api/v1/pop/queue/q?batch=10&wait=false&consumerGroup=';

let before: EngineEdge;
let prepared: EngineEdge;
let switched: EngineEdge;
let after: EngineEdge;

beforeEach(() => {
  before = engineEdge({ encryptionKey: OLD });
  before.driver.configure('q', { encryptionEnabled: true });
  prepared = engineEdge({ encryptionKey: OLD, encryptionReadKeys: [NEW] }, before.driver);
  switched = engineEdge({ encryptionKey: NEW, encryptionReadKeys: [OLD, NEW] }, before.driver);
  after = engineEdge({ encryptionKey: NEW }, before.driver);
});

async function push(node: EngineEdge, payload: string): Promise<void> {
  const body = { items: [{ queue: 'q', payload, transactionId: payload }] };
  expect((await node.send('POST', '/api/v1/push', body)).status).toBe(201);
}

async function messagesOf(node: EngineEdge, path: string): Promise<Record<string, string>[]> {
  const { status, body } = await node.send('GET', path);
  expect(status, path).toBe(200);
  return (body as { messages: Record<string, string>[] }).messages;
}

async function dataOf(node: EngineEdge, path: string): Promise<unknown[]> {
  return (await messagesOf(node, path)).map(({ data }) => data);
}

test('nodes on both sides of the switch read what either has sealed', async () => {
  await push(prepared, 'first');
  await push(switched, 'second');
  for (const [i, node] of [prepared, switched].entries()) {
    expect(await dataOf(node, `${POP}auto${i}&autoAck=true`)).toEqual(['first', 'second']);
    const [message] = await messagesOf(node, `${POP}leased${i}`);
    expect(message).toMatchObject({ data: 'first' });
    expect((await dataOf(node, '/api/v1/messages?queue=q')).map(String).toSorted()).toEqual([
      'first',
      'second',
    ]);
    const detail = await node.send('GET', `/api/v1/messages/${message!['partitionId']}/first`);
    expect(detail.body).toMatchObject({ data: 'first' });
    const entries = [{ queue: 'q', partition: 'Default', offset: 0 }];
    const { text } = await node.send('POST', '/api/v1/fetch', { entries });
    expect(text).toMatch(/"payload":"first".*"payload":"second"/);
  }
});

test('a read key never seals, and a node that lacks a key delivers and loses nothing', async () => {
  await push(prepared, 'first');
  expect(await dataOf(before, `${POP}a`)).toEqual(['first']);
  const unrelated = { encryptionKey: NEW, encryptionReadKeys: [Buffer.alloc(32)] };
  for (const [i, node] of [after, engineEdge(unrelated, before.driver)].entries()) {
    for (const query of ['b&autoAck=true', `leased${i}`]) {
      const { body, text } = await node.send('GET', POP + query);
      expect(body).toMatchObject({ code: 'encryption_key_mismatch' });
      expect(text).not.toMatch(/a1a1|b2b2/);
    }
  }
  expect(await dataOf(switched, `${POP}b&autoAck=true`)).toEqual(['first']);
});

test('a dead letter of the old key is listed, and its replay is sealed with the new key', async () => {
  await push(before, 'first');
  const [message] = await messagesOf(switched, `${POP}g`);
  const acknowledgments = [{ ...message, status: 'dlq', error: 'bad' }];
  await switched.send('POST', '/api/v1/ack', { consumerGroup: 'g', acknowledgments });
  const [letter] = await messagesOf(switched, '/api/v1/dlq');
  expect(letter).toMatchObject({ data: 'first' });
  const replay = await switched.send('POST', `/api/v1/dlq/${letter!['id']}/replay`, {});
  expect(replay.status).toBe(200);
  expect(await dataOf(after, `${POP}g`)).toEqual(['first']);
});

test('only an autoAck pop of a node with read keys names them', async () => {
  const plan = vi.spyOn(before.driver.engine, 'plan');
  const keysOf = async (node: EngineEdge, query: string): Promise<unknown> => {
    plan.mockClear();
    await node.send('GET', `${POP}g${query}`);
    return plan.mock.calls[0]![0].readKeyIds;
  };
  expect(await keysOf(before, '&autoAck=true')).toBeUndefined();
  expect(await keysOf(switched, '')).toBeUndefined();
  expect(await keysOf(switched, '&autoAck=true')).toHaveLength(1);
});

test('the settings take a list, and no error shows a key', () => {
  const [old, fresh] = [OLD.toString('hex'), NEW.toString('hex')];
  const read = (key: string, list: string) =>
    readConfig({ QUEEN_ENCRYPTION_KEY: key, QUEEN_ENCRYPTION_READ_KEYS: list });
  expect(read(fresh, `${old}, ${fresh}\n${old},`).encryptionReadKeys).toEqual([OLD, NEW, OLD]);
  expect(() => read(fresh, `${old},${old}0`)).toThrow(/^key 2 of \w+ is not valid: use 64 \D+$/);
  expect(() => read('', old)).toThrow(/^QUEEN_ENCRYPTION_READ_KEYS is set without \D+$/);
  expect(() => read(fresh, `${old},`.repeat(17))).toThrow('more than 16 keys');
});
