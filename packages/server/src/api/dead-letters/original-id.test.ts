// A replayed dead letter keeps the id that it was pushed with, on every way back and in every view.

import { describe, expect, test } from 'vitest';
import { CALLER_CONFIG } from '../../testing/callers.ts';
import { engineEdge } from '../../testing/engine-edge.ts';

const ID = 'order "9137" \\ ü\n';

const addressOf = ({ partitionId, transactionId }) =>
  `${partitionId}/${encodeURIComponent(transactionId)}`;

const WAYS = {
  'by id': (letter) => [`/dlq/${letter.id}/replay`],
  'by message': (letter) => [`/messages/${addressOf(letter)}/retry`],
  'by filter': () => ['/dead-letters/redrive', { queue: 'q' }],
  'to the failed group': () => ['/dead-letters/redrive', { queue: 'q', onlyFailedGroup: true }],
};

async function queueWith({ item = {}, options = {}, mode = 'ordered' }) {
  const edge = engineEdge(CALLER_CONFIG);
  const ask = async (method, path, body?) => (await edge.send(method, `/api/v1${path}`, body)).body;
  await ask('POST', '/configure', { queue: 'q', options });
  await ask('PUT', '/consumer-groups/g/queues/q/mode', { mode });
  await ask('POST', '/push', { items: [{ queue: 'q', transactionId: ID, payload: 1, ...item }] });
  const pop = async () => (await ask('GET', '/pop/queue/q?consumerGroup=g&wait=false')).messages[0];
  const fail = async (message) => {
    await ask('POST', '/ack', { ...message, status: 'dlq' });
    return (await ask('GET', '/dlq')).messages[0];
  };
  return { ask, pop, fail };
}

describe.each(Object.entries(WAYS))('a replay %s', (_way, callOf) => {
  test.each([
    { item: {} },
    { item: { headers: { tenant: 'acme' } }, options: { encryptionEnabled: true } },
    { item: { headers: { tenant: 'acme' } }, mode: 'pop' },
  ])('keeps the first id, twice over: %j', async (setting) => {
    const { ask, pop, fail } = await queueWith(setting);
    const first = await pop();
    expect(first).not.toHaveProperty('originalTransactionId');
    let letter = await fail(first);
    for (const offset of [1, 2]) {
      await ask('POST', ...callOf(letter));
      const copy = await pop();
      expect(copy).toMatchObject({ transactionId: `dlq:${letter.id}`, data: 1 });
      const entries = [{ queue: 'q', partition: 'Default', offset }];
      letter = await fail(copy);
      for (const shown of [
        copy,
        letter,
        await ask('GET', `/messages/${addressOf(copy)}`),
        (await ask('GET', '/messages')).messages[0],
        (await ask('POST', '/fetch', { entries })).entries[0].records[0],
      ]) {
        expect([shown.originalTransactionId, shown.headers]).toEqual([ID, setting.item.headers]);
      }
    }
  });
});
