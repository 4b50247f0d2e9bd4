// The requests that fill a data directory before it is frozen: one queue for each kind of state.

import assert from 'node:assert/strict';
import { eventually } from '../../support/eventually.ts';
import { expectJson } from '../../support/http-client.ts';
import type { HttpClient } from '../../support/http-client.ts';
import { incompressible } from '../../support/incompressible.ts';
import type { Message, PushItem } from '../../support/wire.ts';

/** Long enough that every lease and receipt is still open when a test opens the directory. */
const LEASE_SECONDS = 3600;

/** The log compresses slices of a few KiB and cannot shrink this; the recording's gzip can. */
const FILLER = incompressible(16_384).repeat(24);

/** What clients held when the directory was frozen. */
export interface ClientState {
  /** Prefix of the queue names. */
  readonly namespace: string;
  /** Leased by the group `billing` from the queue `orders`. */
  readonly leased: readonly Message[];
  /** Delivered to the group `workers` from the queue `jobs`; `leaseId` is the receipt. */
  readonly received: readonly Message[];
  /** A push under an `Idempotency-Key`, and its response. */
  readonly keyed: { readonly key: string; readonly body: string; readonly response: string };
}

/** Creates queues named `<namespace>.<task>` with every kind of state. */
export async function populate(client: HttpClient, namespace: string): Promise<ClientState> {
  const leased = await orderedGroups(client, `${namespace}.orders`);
  const received = await popMode(client, `${namespace}.jobs`);
  await encrypted(client, `${namespace}.secrets`);
  await trimmed(client, `${namespace}.trimmed`);
  await client.push(items(`${namespace}.deleted`, 'a', 2));
  await client.deleteQueue(`${namespace}.deleted`);
  const options = { maxLength: 7, policy: 'dropOldest', ttlSeconds: 600, retryLimit: 2 };
  const declaration = { queue: `${namespace}.presence`, options };
  const declared = await client.post('/api/v1/ephemeral/configure', declaration);
  assert.ok(declared.status < 300, declared.text);
  const key = `key-${namespace}`;
  const body = JSON.stringify({ items: [{ queue: `${namespace}.keyed`, payload: 'once' }] });
  const headers = { 'Idempotency-Key': key };
  const { text } = await client.request('POST', '/api/v1/push', { body, headers });
  return { namespace, leased, received, keyed: { key, body, response: text } };
}

/**
 * Grows the log with data that is deleted at once, so that checkpoints are taken and the archive
 * is purged. Every other record also has a retained message, so it loses only some of its chunks.
 */
export async function growLog(client: HttpClient, queue: string, round: number): Promise<void> {
  const retained = round % 2 === 0 ? items(queue, `round-${round}`, 1) : [];
  await client.push([...retained, { queue: 'scratch', payload: FILLER }]);
  await client.deleteQueue('scratch');
}

async function orderedGroups(client: HttpClient, queue: string): Promise<readonly Message[]> {
  const options = { leaseTime: LEASE_SECONDS, retryLimit: 1, dedupWindowSeconds: 86_400 };
  await client.configure(queue, { ...options, priority: 3 }, { namespace: 'shop', task: queue });
  await client.push(['a', 'b', 'c', 'kundé 7'].flatMap((name) => items(queue, name, 5)));
  // No transaction id, and a payload that spans several chunks of the log.
  await client.push([{ queue, partition: 'large', payload: 'large '.repeat(12_000) }]);
  const take = async (partition: string, batch: number): Promise<readonly Message[]> =>
    (await client.popPartition(queue, partition, { consumerGroup: 'billing', batch }))!.messages;
  await client.pop(queue, { consumerGroup: 'audit', autoAck: true, batch: 7, partitions: 2 });
  await client.pop(queue, { consumerGroup: 'late', subscriptionMode: 'new' });
  await client.pop(queue, { autoAck: true, batch: 2 });
  await client.request('GET', `/api/v1/pop/queue/${queue}?consumerGroup=display&conflation=true`);
  await settle(client, await take('a', 2), 'completed');
  await settle(client, await take('b', 1), 'dlq');
  // The second failure exceeds `retryLimit`; the third leaves a retry count behind.
  for (let i = 0; i < 3; i += 1) await settle(client, await take('b', 1), 'failed');
  const operations = [
    { type: 'ack', ...(await take('c', 1))[0] },
    { type: 'push', items: items(queue, 'from-transaction', 2) },
  ];
  const committed = await client.post('/api/v1/transaction', { operations });
  assert.ok(expectJson<{ success: boolean }>(committed, 200).success, committed.text);
  return take('a', 2);
}

async function popMode(client: HttpClient, queue: string): Promise<readonly Message[]> {
  await client.push(items(queue, 'a', 8));
  const options = { invisibleMs: LEASE_SECONDS * 1000, backoffMs: [3_600_000], maxInFlight: 50 };
  const body = JSON.stringify({ mode: 'pop', options });
  const path = `/api/v1/consumer-groups/workers/queues/${queue}/mode`;
  expectJson(await client.request('PUT', path, { body }), 200);
  const { messages } = (await client.pop(queue, { consumerGroup: 'workers', batch: 6 }))!;
  await settle(client, messages.slice(1, 2), 'completed');
  await settle(client, messages.slice(2, 3), 'failed');
  await settle(client, messages.slice(3, 4), 'dlq');
  // The open receipts are now signed with the previous key.
  expectJson(await client.post('/api/v1/system/receipt-keys', {}), 200);
  return [messages[0]!, ...messages.slice(4)];
}

async function encrypted(client: HttpClient, queue: string): Promise<void> {
  await client.push(items(queue, 'plain', 1));
  await client.configure(queue, { encryptionEnabled: true });
  await client.push(items(queue, 'a', 3));
  const batch = await client.popPartition(queue, 'a', { consumerGroup: 'vault', batch: 1 });
  await settle(client, batch!.messages, 'dlq');
}

/** Leaves a partition whose first messages were removed by retention. */
async function trimmed(client: HttpClient, queue: string): Promise<void> {
  await client.configure(queue, { retentionEnabled: true, completedRetentionSeconds: 1 });
  const all = items(queue, 'a', 5);
  await client.push(all.slice(0, 3));
  await client.pop(queue, { consumerGroup: 'reader', autoAck: true });
  await client.push(all.slice(3));
  await eventually('retention to remove the consumed messages', async () => {
    const entries = [{ queue, partition: 'a', offset: 3 }];
    return (await client.post('/api/v1/fetch', { entries })).text.includes('"logStartOffset":3');
  });
}

function items(queue: string, partition: string, count: number): PushItem[] {
  return Array.from({ length: count }, (_, n) => {
    return { queue, partition, transactionId: `${partition}-${n}`, payload: { queue, n } };
  });
}

async function settle(
  client: HttpClient,
  messages: readonly Message[],
  status: string,
): Promise<void> {
  const acks = messages.map(({ transactionId, partitionId, leaseId }) => {
    return { transactionId, partitionId, leaseId, status, error: `marked ${status}` };
  });
  const results = await client.ack(acks, messages[0]!.consumerGroup);
  assert.deepEqual(
    results.filter(({ success }) => !success),
    [],
  );
}
