// Groups in pop mode over an engine whose time, disk and keys a test holds.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { createHmac } from 'node:crypto';
import { beforeEach, describe, expect, test } from 'vitest';
import { engineEdge } from '../../testing/engine-edge.ts';
import type { EngineEdge } from '../../testing/engine-edge.ts';

const GROUP = '/api/v1/consumer-groups/g/queues/q';
const MODE_OF_H = '/api/v1/consumer-groups/h/queues/q/mode';
const TAG_LENGTH = 22;

/** A message as far as these tests look at it. */
interface Received {
  readonly receipt: string;
  readonly transactionId: string;
  readonly partitionId: string;
  readonly offset: number;
  readonly deliveryAttempt: number;
  readonly failureCount: number;
}

interface AckItem {
  readonly receipt: string;
  readonly status?: string | null;
}

type Json = Readonly<Record<string, unknown>>;

let edge: EngineEdge;

beforeEach(() => {
  edge = engineEdge();
});

/** Puts the group into pop mode, with `count` messages in one partition. */
async function share(count: number, options: Json = {}): Promise<void> {
  edge.driver.configure('q', { leaseTime: 60 });
  edge.driver.push(Array.from({ length: count }, () => ({ queue: 'q' })));
  await change({ mode: 'pop', options });
}

async function change(body: Json, status = 200): Promise<Json> {
  const response = await edge.send('PUT', `${GROUP}/mode`, body);
  expect(response.status).toBe(status);
  return response.body as Json;
}

async function take(batch = 100, query = ''): Promise<readonly Received[]> {
  const path = `/api/v1/pop/queue/q?consumerGroup=g&batch=${batch}${query}`;
  const { body } = await edge.send('GET', path);
  return (body as { readonly messages: Received[] } | undefined)?.messages ?? [];
}

async function ack(acknowledgments: readonly AckItem[]): Promise<Json[]> {
  const { status, body } = await edge.send('POST', '/api/v1/ack/batch', { acknowledgments });
  expect(status).toBe(200);
  return body as Json[];
}

const codes = (verdicts: readonly Json[]): unknown[] => verdicts.map(({ code }) => code);
const sweep = (): boolean => edge.driver.cycle(() => edge.driver.engine.planSweep());

const counted = async (): Promise<unknown> => {
  const { inFlight } = await edge.get<{ readonly inFlight: Json }>(`${GROUP}/mode`);
  return [inFlight['leased'], inFlight['waiting'], inFlight['holes']];
};

test('a receipt of another tenant is refused as a forged one is', async () => {
  await share(1);
  const [message] = await take();
  const text = message!.receipt.slice(0, -TAG_LENGTH - 1);
  const { secret } = edge.driver.engine.receiptKeys[0]!;
  const signedFor = (tenant: string): string => {
    const digest = createHmac('sha256', secret).update(`${tenant}\n${text}`).digest();
    return `${text}.${digest.subarray(0, 16).toString('base64url')}`;
  };
  expect(signedFor(DEFAULT_TENANT)).toBe(message!.receipt);
  const commands = edge.broker.commands.length;
  const [foreign, forged] = await ack([
    { receipt: signedFor('00000000-0000-0000-0000-000000000002') },
    { receipt: `${text}.${'A'.repeat(TAG_LENGTH)}` },
  ]);
  expect(foreign).toMatchObject({ success: false, code: 'receipt_invalid' });
  expect({ ...foreign, index: 1 }).toEqual(forged);
  expect(edge.broker.commands).toHaveLength(commands);
});

describe('a batch of acks', () => {
  test('takes 10,000 receipts; one more, and nothing is settled @slow', async () => {
    await share(1);
    const [{ receipt } = { receipt: '' }] = await take();
    const body = { acknowledgments: Array(10_001).fill({ receipt }) };
    const response = await edge.send('POST', '/api/v1/ack/batch', body);
    expect([response.status, response.text]).toEqual([
      400,
      expect.stringContaining('10000 receipts'),
    ]);
    expect(await counted()).toEqual([1, 0, 0]);
    const verdicts = await ack(body.acknowledgments.slice(1));
    expect(verdicts).toHaveLength(10_000);
    expect(codes(verdicts.slice(0, 2))).toEqual(['ok', 'already_settled']);
  });

  test('is an array, and may be empty', async () => {
    await share(1);
    const [{ receipt } = { receipt: '' }] = await take();
    const response = await edge.send('POST', '/api/v1/ack/batch', { acknowledgments: { receipt } });
    expect(response.status).toBe(400);
    expect(await ack([])).toEqual([]);
    expect(await counted()).toEqual([1, 0, 0]);
  });

  test('reads a status in any case, none as completed, and refuses others by name', async () => {
    await share(4);
    const messages = await take();
    const statuses = [undefined, null, 'Failed', 'DONE'] as const;
    const verdicts = await ack(
      messages.map(({ receipt }, i) => {
        const status = statuses[i];
        return status === undefined ? { receipt } : { receipt, status };
      }),
    );
    expect(verdicts).toMatchObject([
      { success: true, outcome: 'acked' },
      { success: true, outcome: 'acked' },
      { success: true, outcome: 'retry_scheduled', failureCount: 1 },
      { success: false, code: 'unknown_status' },
    ]);
    expect(await counted()).toEqual([1, 1, 0]);
  });
});

test('an ack that names another queue than its receipt settles nothing', async () => {
  await share(3);
  edge.driver.configure('other');
  const messages = await take();
  const receipts = messages.map(({ receipt }) => receipt);
  const named = ['other', 'none', 5, '', 'q', null].map((queue, i) => ({
    receipt: receipts[Math.max(0, i - 3)]!,
    queue,
  }));
  const mismatch = 'receipt_mismatch';
  expect(codes(await ack(named))).toEqual([mismatch, mismatch, mismatch, mismatch, 'ok', 'ok']);
  const single = { receipt: receipts[0], queue: 'other' };
  expect((await edge.send('POST', '/api/v1/ack', single)).text).toContain(mismatch);
  expect(await counted()).toEqual([1, 0, 2]);
  // In a transaction it rolls everything back.
  const { transactionId, partitionId } = messages[0]!;
  const commit = async (queue: string): Promise<unknown> => {
    const ack = { type: 'ack', consumerGroup: 'g', transactionId, partitionId, ...single, queue };
    return (await edge.send('POST', '/api/v1/transaction', { operations: [ack] })).body;
  };
  expect(await commit('other')).toMatchObject({ success: false, reason: 'rejected_ack' });
  expect(await commit('q')).toMatchObject({ success: true });
});

test('an ack without a receipt is told in the header and in the metrics, too', async () => {
  await share(1);
  const [{ transactionId, partitionId } = { transactionId: '', partitionId: '' }] = await take();
  const leaseId = '0198f2c1-9a7b-7d20-8e31-4c5d6e7f8a90';
  const response = await edge.app.request('/api/v1/ack/batch', {
    method: 'POST',
    body: JSON.stringify({
      consumerGroup: 'g',
      acknowledgments: [
        { transactionId, partitionId },
        { transactionId, partitionId, leaseId },
        { transactionId, partitionId, leaseId: 'no lease of any kind' },
      ],
    }),
  });
  expect(codes((await response.json()) as Json[])).toEqual([
    'receipt_required',
    'receipt_malformed',
    'receipt_malformed',
  ]);
  const summary = 'ok=0;failed=3;receipt_required=1;receipt_malformed=2';
  expect(response.headers.get('Queen-Ack-Summary')).toBe(summary);
  const renewal = { items: [{ receipt: 'r1.1.a.b', invisibleMs: 1000 }] };
  await edge.send('POST', '/api/v1/receipt/renew', renewal);
  const metrics = await (await edge.app.request('/metrics/prometheus')).text();
  expect(metrics.match(/^queen_pop_receipt_errors_total\{.*$/gm)).toEqual([
    'queen_pop_receipt_errors_total{code="receipt_required",op="ack"} 1',
    'queen_pop_receipt_errors_total{code="receipt_malformed",op="ack"} 2',
    'queen_pop_receipt_errors_total{code="receipt_malformed",op="renew"} 1',
  ]);
});

test('while a disk is full a rejected message stays, and is filed once there is room', async () => {
  await share(1, { backoffMs: [1000, 5000] });
  const [first] = await take();
  edge.driver.isDiskFull = true;
  expect(await ack([{ receipt: first!.receipt, status: 'dlq' }])).toMatchObject([
    { success: true, outcome: 'retry_scheduled', dlq: false, deadLetter: null },
  ]);
  edge.driver.isDiskFull = false;
  edge.driver.wait(4.9);
  expect(await take()).toEqual([]);
  edge.driver.wait(0.1);
  const [again] = await take();
  expect(again).toMatchObject({ offset: 0, deliveryAttempt: 2 });
  expect(await ack([{ receipt: again!.receipt, status: 'dlq' }])).toMatchObject([
    { dlq: true, deadLetter: { reason: 'rejected' } },
  ]);
});

test('the error of a rejection stays with a message whose dead letter finds no room', async () => {
  await share(1);
  const [message] = await take();
  edge.driver.isDiskFull = true;
  const rejection = { receipt: message!.receipt, status: 'dlq', error: 'no image' };
  await ack([rejection]);
  const items = [{ state: 'waiting', lastError: 'no image' }];
  expect(await edge.get(`${GROUP}/inflight`)).toMatchObject({ items });
});

describe('a seek', () => {
  test('to the end skips what is left between settled messages', async () => {
    await share(7);
    const messages = await take(5);
    await ack([messages[1]!, messages[3]!].map(({ receipt }) => ({ receipt })));
    expect(await counted()).toEqual([3, 0, 2]);
    const { body } = await edge.send('POST', `${GROUP}/seek`, { toEnd: true });
    expect(body).toMatchObject({ partitionsUpdated: 1, revoked: 3, clearedSettled: 2 });
    expect(await counted()).toEqual([0, 0, 0]);
    const metrics = await (await edge.app.request('/metrics/prometheus')).text();
    expect(metrics).toMatch(/^queen_pop_settled_total\{.*exit="skipped",reason=""\} 5$/m);
    const late = messages.map(({ receipt }) => ({ receipt }));
    expect(codes(await ack(late))).toEqual(Array(5).fill('receipt_revoked'));
    edge.driver.push({ queue: 'q' });
    expect(await take()).toMatchObject([{ offset: 7, deliveryAttempt: 1 }]);
  });

  test('of one partition revokes its receipts, and no others', async () => {
    await share(3);
    edge.driver.push({ queue: 'q', partition: 'other' });
    const messages = await take(10, '&partitions=2');
    expect(messages).toHaveLength(4);
    edge.driver.wait(1);
    const timestamp = new Date(edge.driver.nowUs / 1000 - 1_000_000).toISOString();
    const seek = await edge.send('POST', `${GROUP}/partitions/Default/seek`, { timestamp });
    expect(seek.body).toMatchObject({ success: true, partitionsUpdated: 1 });
    expect(codes(await ack(messages.map(({ receipt }) => ({ receipt }))))).toEqual([
      ...Array(3).fill('receipt_revoked'),
      'ok',
    ]);
    const again = await take();
    expect(again.map(({ offset, deliveryAttempt }) => [offset, deliveryAttempt])).toEqual([
      [0, 1],
      [1, 1],
      [2, 1],
    ]);
  });
});

describe('a transaction', () => {
  /** Two messages of a group in pop mode, and one that an ordered group has. */
  async function held(): Promise<{ readonly acks: readonly Json[]; readonly leases: string[] }> {
    await share(2);
    const shared = await take();
    const { body } = await edge.send('GET', '/api/v1/pop/queue/q?consumerGroup=ordered&batch=1');
    const ordered = body as { readonly messages: Received[]; readonly leaseId: string };
    const acks = [...shared, ...ordered.messages].map(({ transactionId, partitionId }, i) => {
      const consumerGroup = i < shared.length ? 'g' : 'ordered';
      return { type: 'ack', transactionId, partitionId, consumerGroup };
    });
    return { acks, leases: [...shared.map(({ receipt }) => receipt), ordered.leaseId] };
  }

  async function commit(operations: readonly Json[], requiredLeases: string[]): Promise<unknown> {
    return (await edge.send('POST', '/api/v1/transaction', { operations, requiredLeases })).body;
  }

  test('with two acks of one message is a bad request', async () => {
    const { acks, leases } = await held();
    const twice = [acks[0]!, { ...acks[0], leaseId: leases[0] }];
    expect(await commit(twice, leases)).toMatchObject({ success: false, reason: 'bad_request' });
    expect(await counted()).toEqual([2, 0, 0]);
  });

  test('finds the receipt that holds among all that are required for a message', async () => {
    const { acks } = await held();
    edge.driver.wait(60);
    await edge.send('PUT', MODE_OF_H, { mode: 'pop' });
    const ofH = await edge.send('GET', '/api/v1/pop/queue/q?consumerGroup=h');
    const others = (ofH.body as { readonly messages: Received[] }).messages;
    const [first] = await take();
    const renewal = { items: [{ receipt: first!.receipt, invisibleMs: 60_000 }] };
    const { body } = await edge.send('POST', '/api/v1/receipt/renew', renewal);
    const [{ receipt }] = (body as { readonly results: [{ readonly receipt: string }] }).results;
    const required = [receipt, first!.receipt, others[0]!.receipt];
    const both = [acks[0]!, { ...acks[0], consumerGroup: 'h' }];
    expect(await commit(both, required)).toMatchObject({ success: true });
    expect(await counted()).toEqual([1, 0, 0]);
  });

  test('may name an ordered lease beside receipts', async () => {
    const { acks, leases } = await held();
    expect(await commit(acks, leases)).toMatchObject({ success: true });
    expect(await counted()).toEqual([0, 0, 0]);
    expect(await commit(acks.slice(2), leases)).toMatchObject({
      success: false,
      reason: 'rejected_ack',
    });
  });

  test('knows the group of an ack that names none by its receipt', async () => {
    const { acks, leases } = await held();
    const unnamed = { ...acks[0], consumerGroup: null };
    expect(await commit([unnamed, acks[2]!], leases)).toMatchObject({ success: true });
    expect(await counted()).toEqual([1, 0, 0]);
  });

  test.each([false, true])(
    'acks one message for a group in pop mode and for the queue itself, receipt in the ack: %s',
    async (isInAck) => {
      const { acks, leases } = await held();
      const { body } = await edge.send('GET', '/api/v1/pop/queue/q?batch=1');
      const { leaseId } = body as { readonly leaseId: string };
      const both = [
        { ...acks[0], ...(isInAck && { leaseId: leases[0] }) },
        { ...acks[0], consumerGroup: null },
      ];
      const required = [leases[0]!, leaseId];
      expect(await commit(both, required)).toMatchObject({ success: true });
      expect(edge.edge.counters.ackMessages).toBe(2);
      expect(await counted()).toEqual([1, 0, 0]);
      expect(await commit(both.slice(1), [leaseId])).toMatchObject({ reason: 'rejected_ack' });
    },
  );
});

test('a window longer than the group allows is refused where it is asked for, never shortened', async () => {
  await share(2, { maxInvisibleMs: 30_000 });
  expect(await edge.get(`${GROUP}/mode`)).toMatchObject({ options: { invisibleMs: 30_000 } });
  const pop = (query: string) => edge.send('GET', `/api/v1/pop/queue/q?consumerGroup=g&${query}`);
  const refused = await pop('invisibleMs=30001');
  expect(refused.status).toBe(400);
  expect(refused.text).toContain('invisibleMs must be at most 30000');
  expect(await counted()).toEqual([0, 0, 0]);
  expect((await pop('batch=1&invisibleMs=30000')).status).toBe(200);
  // Clients of ordered groups know of no such limit.
  const { body } = await pop('leaseSeconds=600');
  expect(body).toMatchObject({ messages: [{ remainingMs: 30_000 }] });

  const options = { invisibleMs: 30_001 };
  const contradiction = await change({ mode: 'pop', options }, 400);
  expect(contradiction['error']).toBe('invisibleMs (30001) must be at most maxInvisibleMs (30000)');
  expect(await edge.get(`${GROUP}/mode`)).toMatchObject({ version: 1 });
});

test('an ephemeral queue has no modes, and that is no missing queue', async () => {
  await edge.send('POST', '/api/v1/ephemeral/configure', { queue: 'declared' });
  await edge.send('POST', '/api/v1/ephemeral/push', { queue: 'used', messages: [{ payload: 1 }] });
  for (const queue of ['declared', 'used']) {
    const path = `/api/v1/consumer-groups/g/queues/${queue}/mode`;
    const { status, body } = await edge.send('PUT', path, { mode: 'pop' });
    expect([queue, status, body]).toEqual([
      queue,
      422,
      {
        success: false,
        code: 'not_supported',
        error: expect.stringContaining('ephemeral') as string,
      },
    ]);
  }
  const path = '/api/v1/consumer-groups/g/queues/nope/mode';
  expect((await edge.send('PUT', path, { mode: 'pop' })).status).toBe(404);
});

test('a drain that takes too long leaves the old mode and its receipts', async () => {
  await share(3);
  const [message] = await take(1);
  const drain = { mode: 'ordered', inFlight: 'drain', drainTimeoutMs: 10_000 };
  expect(await change(drain, 202)).toMatchObject({ state: 'draining' });
  expect(await take()).toEqual([]);
  edge.driver.wait(9);
  sweep();
  expect(await edge.get(`${GROUP}/mode`)).toMatchObject({ state: 'draining' });
  edge.driver.wait(1);
  sweep();
  const drainTimedOutAt = new Date(edge.driver.nowUs / 1000).toISOString();
  const over = { mode: 'pop', state: 'active', drainTimedOutAt };
  expect(await edge.get(`${GROUP}/mode`)).toMatchObject(over);
  expect(await take()).toMatchObject([{ offset: 1 }, { offset: 2 }]);
  expect(codes(await ack([{ receipt: message!.receipt }]))).toEqual(['ok']);
  // What changes nothing leaves the note, the next change ends it.
  expect(await change({ mode: 'pop' })).toMatchObject(over);
  expect(await change(drain, 202)).toMatchObject({ state: 'draining', drainTimedOutAt: null });
});

test('the in-flight list can be read in pages while messages come and go', async () => {
  await share(500);
  const messages = await take(300);
  const seen: number[] = [];
  const gone: number[] = [];
  let next: string | null = '';
  while (next !== null) {
    const after = next === '' ? '' : `&after=${next}`;
    const { text, body } = await edge.send('GET', `${GROUP}/inflight?limit=50${after}`);
    expect(text).not.toContain('r1.');
    const page = body as { readonly items: Received[]; readonly next: string | null };
    expect(page.items.length).toBeLessThanOrEqual(50);
    seen.push(...page.items.map(({ offset }) => offset));
    next = page.next;
    // The last one that was listed, where a page goes on, and one that was not; new ones come behind.
    const acked = [messages[seen.at(-1)!], messages[299 - gone.length]].filter(
      (message) => message !== undefined,
    );
    await ack(acked.map(({ receipt }) => ({ receipt })));
    gone.push(299 - gone.length);
    await take(10);
  }
  expect(seen).toEqual(seen.toSorted((a, b) => a - b));
  const listed = new Set(seen);
  expect(listed.size).toBe(seen.length);
  const missing = messages.filter(({ offset }) => !listed.has(offset));
  expect(missing.length).toBeGreaterThan(0);
  for (const { offset } of missing) expect(gone).toContain(offset);
});

test('what is taken from a hung worker is ready at once, and its delivery does not count', async () => {
  await share(1, { maxDeliveries: 1, deadLetter: 'on' });
  const [hung] = await take(1, '&workerId=w');
  const { body } = await edge.send('POST', `${GROUP}/inflight/release`, { workerId: 'w' });
  expect(body).toEqual({ success: true, released: 1 });
  sweep();
  expect(await edge.get(`${GROUP}/inflight`)).toMatchObject({ items: [{ state: 'ready' }] });
  expect(await take()).toMatchObject([{ offset: 0, deliveryAttempt: 2 }]);
  expect(codes(await ack([{ receipt: hung!.receipt }]))).toEqual(['receipt_stale_attempt']);
  edge.driver.wait(60);
  sweep();
  expect(await take()).toEqual([]);
  expect(edge.driver.engine.counters()).toMatchObject({ deadLetters: 1 });
});

test('single messages are taken back by their transaction ids, and keep the reason', async () => {
  await share(3);
  edge.driver.push({ queue: 'q', id: 'order-1' });
  const messages = await take();
  const release = (body: Json) => edge.send('POST', `${GROUP}/inflight/release`, body);
  const wanted = { transactionIds: ['order-1', messages[1]!.transactionId, 'nobody'] };
  expect((await release({ ...wanted, workerId: 'other' })).body).toMatchObject({ released: 0 });
  const reason = 'lost its database';
  expect((await release({ ...wanted, reason })).body).toEqual({ success: true, released: 2 });
  const { items } = await edge.get<{ readonly items: readonly Json[] }>(`${GROUP}/inflight`);
  expect(items.map(({ state, lastError }) => [state, lastError])).toEqual([
    ['leased', null],
    ['ready', reason],
    ['leased', null],
    ['ready', reason],
  ]);
  // Without a reason they keep what was said last.
  await take();
  expect((await release({})).body).toMatchObject({ released: 4 });
  expect(await edge.get(`${GROUP}/inflight`)).toMatchObject({
    items: [{ lastError: null }, { lastError: reason }, { lastError: null }, { lastError: reason }],
  });
  // An empty list is no wish for all of them.
  expect((await release({ transactionIds: [] })).status).toBe(400);
});

test('a key too many is told when the oldest one goes', async () => {
  await share(0);
  const rotate = () => edge.app.request('/api/v1/system/receipt-keys', { method: 'POST' });
  for (let keyCount = 2; keyCount <= 16; keyCount += 1) expect((await rotate()).status).toBe(200);
  edge.driver.wait(3600.5);
  const refused = await rotate();
  expect(refused.status).toBe(429);
  const seconds = Number(refused.headers.get('retry-after'));
  expect(seconds).toBe(12 * 3600);
  edge.driver.wait(seconds - 1);
  expect((await rotate()).status).toBe(429);
  edge.driver.wait(1);
  expect((await rotate()).status).toBe(200);
});

test('a partition that is not there is not called a missing queue', async () => {
  await share(1);
  const path = `${GROUP}/inflight/release`;
  const release = async (body: Json): Promise<unknown> =>
    (await edge.send('POST', path, body)).body;
  const other = '/api/v1/consumer-groups/other/queues/q/inflight/release';
  const { error } = (await edge.send('POST', other, {})).body as Json;
  expect(error).toContain('no such group');
  const narrowed = (await edge.send('POST', other, { partition: 'Default' })).body as Json;
  expect(narrowed['error']).toContain('no such group');
  expect(await release({ partition: 'nope' })).toMatchObject({ code: 'no_such_partition' });
  edge.driver.deleteQueue('q');
  expect(await release({})).toMatchObject({ code: 'no_such_queue' });
});

test('a deletion of the mode heeds dryRun and expectedVersion', async () => {
  await share(1);
  const [message] = await take();
  const remove = (query: string) => edge.send('DELETE', `${GROUP}/mode?inFlight=force&${query}`);
  expect((await remove('dryRun=true')).body).toMatchObject({ mode: 'ordered', version: 2 });
  expect((await remove('expectedVersion=7')).body).toMatchObject({ code: 'version_conflict' });
  expect(codes(await ack([{ receipt: message!.receipt }]))).toEqual(['ok']);
  await remove('expectedVersion=1');
  expect(await edge.get(`${GROUP}/mode`)).toMatchObject({ mode: 'ordered' });
});

test.each(['workerId', 'partition', 'transactionIds', 'state', 'limit', 'after'])(
  'a release with %s in its query is refused, not taken for one of all messages',
  async (name) => {
    await share(2);
    await take();
    const { status, body } = await edge.send('POST', `${GROUP}/inflight/release?${name}=other`);
    expect([status, (body as Json)['error']]).toEqual([400, expect.stringContaining(name)]);
    expect(await counted()).toEqual([2, 0, 0]);
  },
);

test('a message that fails for days is treated like a young one', async () => {
  await share(1, { retryLimit: 3 });
  for (const outcome of [...Array<string>(3).fill('retry_scheduled'), 'dead_lettered']) {
    const [message] = await take();
    expect(await ack([{ receipt: message!.receipt, status: 'failed' }])).toMatchObject([
      { outcome },
    ]);
    edge.driver.wait(86_400);
    sweep();
  }
});

test('two pops at once under one attemptId get the same deliveries', async () => {
  await share(4);
  const both = await Promise.all([take(2, '&attemptId=a'), take(2, '&attemptId=a')]);
  const [one, other] = both.map((messages) => messages.map(({ receipt }) => receipt));
  expect(one).toEqual(other);
  expect(await counted()).toEqual([2, 0, 0]);
});

test('an empty pop that asks for conflation is told of the conflict', async () => {
  await share(1);
  await take();
  const response = await edge.send('GET', '/api/v1/pop/queue/q?consumerGroup=g&conflation=true');
  expect(response).toMatchObject({ status: 200, body: { messages: [], conflationConflict: true } });
});

test('a receipt that a transaction requires fences it without an ack', async () => {
  await share(2);
  const [expired] = await take(1, '&invisibleMs=100');
  const { receipt, partitionId, transactionId } = (await take(1))[0]!;
  edge.driver.wait(1);
  const commit = async (operation: object, ...requiredLeases: string[]) => {
    const request = { operations: [operation], requiredLeases };
    return (await edge.send('POST', '/api/v1/transaction', request)).body;
  };
  const push = { type: 'push', queue: 'out', payload: 1 };
  const ack = { type: 'ack', partitionId, transactionId, consumerGroup: 'g' };
  const rejected = { success: false, reason: 'rejected_ack' };
  expect(await commit(push, expired!.receipt)).toMatchObject(rejected);
  expect(await commit(push, receipt.slice(0, -4))).toMatchObject(rejected);
  expect(await commit(ack, expired!.receipt, receipt)).toMatchObject(rejected);
  expect(await commit(push, receipt)).toMatchObject({ success: true });
  expect(await commit(ack, receipt)).toMatchObject({ success: true });
  expect(await commit(push, receipt)).toMatchObject(rejected);
  expect(edge.driver.pop({ queue: 'out' }).messages).toHaveLength(1);
});
