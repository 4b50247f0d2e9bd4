// §16 of the wire contract: pop mode, where workers share a partition and each message has a receipt.

import { expect } from 'vitest';
import { eventually } from '../../support/eventually.ts';
import { expectJson } from '../../support/http-client.ts';
import type { AckVerdict, Batch, Message } from '../../support/wire.ts';
import { rule } from '../rule.ts';
import type { Rule, Section } from '../rule.ts';
import { ackItem, expectKeys, first, payloads } from '../scene.ts';
import type { Json, Query, Scene } from '../scene.ts';

const MESSAGE_KEYS =
  'id transactionId traceId data producerSub createdAt partitionId partition leaseId consumerGroup ' +
  'deliveryAttempt offset receipt failureCount redelivered deliveredAt visibleAt remainingMs';
const VERDICT_KEYS =
  'index transactionId success error leaseReleased dlq noop code outcome deliveryAttempt failureCount ' +
  'nextVisibleAt deadLetter';

/** A message as a group in pop mode gets it. */
type Received = Message & {
  readonly receipt: string;
  readonly failureCount: number;
  readonly remainingMs: number;
};

const modePath = (scene: Scene): string =>
  `/consumer-groups/${scene.group}/queues/${scene.queue}/mode`;

/** Puts the case's group into pop mode, with `count` messages in its queue. */
async function share(scene: Scene, count: number, options: Json = {}): Promise<void> {
  await scene.fill(count);
  expectJson(await scene.send('PUT', modePath(scene), { mode: 'pop', options }), 200);
}

async function take(scene: Scene, query: Query = {}): Promise<Received[]> {
  const batch = await scene.pop({ consumerGroup: scene.group, ...query });
  return (batch?.messages ?? []) as Received[];
}

async function ack(scene: Scene, items: readonly Json[], rest: Json = {}): Promise<Json[]> {
  return scene.post<Json[]>('/ack/batch', { acknowledgments: items, ...rest });
}

const codes = (verdicts: readonly Json[]): unknown[] => verdicts.map(({ code }) => code);

async function renew(scene: Scene, receipt: string, invisibleMs: number): Promise<Json> {
  const body = { items: [{ receipt, invisibleMs }] };
  const { results } = await scene.post<{ results: Json[] }>('/receipt/renew', body);
  return results[0] ?? {};
}

/** What a receipt says, without the key: another case changes it at any time. */
const fieldsOf = (receipt: unknown): string | undefined => String(receipt).split('.')[2];

const MODES: readonly Rule[] = [
  rule('§16 a group is ordered until it is told otherwise', async (scene) => {
    await scene.fill(1);
    const mode = await scene.get(modePath(scene));
    expect(mode).toMatchObject({ mode: 'ordered', version: 0, state: 'active' });
    expect(mode).toMatchObject({ options: { maxUnsettled: 10_000 }, unsettledLimit: null });
  }),
  rule('§16 an unknown queue is 404 and is not created', async (scene) => {
    expect((await scene.send('PUT', modePath(scene), { mode: 'pop' })).status).toBe(404);
    expect((await scene.send('GET', modePath(scene))).status).toBe(404);
  }),
  rule('§16 options merge, null gives one its default back', async (scene) => {
    await share(scene, 1, { maxInFlight: 7, backoffMs: [5] });
    const options = { maxInFlight: null, maxUnsettled: 2000 };
    const response = expectJson<Json>(
      await scene.send('PUT', modePath(scene), { mode: 'pop', options }),
      200,
    );
    expect(response['options']).toMatchObject({
      maxInFlight: 1000,
      maxUnsettled: 2000,
      backoffMs: [5],
    });
    expect(response).toMatchObject({ version: 2, previousMode: 'pop', unsettledLimit: 2000 });
  }),
  ...[
    { maxUnsettled: 5, maxInFlight: 6 },
    { backoffMs: Array(33).fill(1) },
    { invisibleMs: 50 },
    { expiryBackoffMs: [-1] },
    { lateAck: 'maybe' },
  ].map((options) =>
    rule(`§16 the options ${JSON.stringify(options)} are 400 by name`, async (scene) => {
      await scene.fill(1);
      const response = await scene.send('PUT', modePath(scene), { mode: 'pop', options });
      expect(response.status).toBe(400);
      expect(response.text).toContain(Object.keys(options)[0]);
    }),
  ),
  rule('§16 of two changes with one expectedVersion, one is 409', async (scene) => {
    await share(scene, 1);
    const change = (maxInFlight: number) =>
      scene.send('PUT', modePath(scene), {
        mode: 'pop',
        options: { maxInFlight },
        expectedVersion: 1,
      });
    const statuses = (await Promise.all([change(5), change(6)])).map(({ status }) => status);
    expect(statuses.toSorted((a, b) => a - b)).toEqual([200, 409]);
  }),
  rule('§16 a change with messages in flight is 409 with their number', async (scene) => {
    await share(scene, 3);
    await take(scene, { batch: 2 });
    const response = await scene.send('PUT', modePath(scene), { mode: 'ordered' });
    expect(expectJson<Json>(response, 409)).toMatchObject({
      code: 'mode_in_flight',
      inFlight: { leased: 2, partitions: 1 },
    });
  }),
  rule('§16 a drain is 202 and ends with the last ack', async (scene) => {
    await share(scene, 3);
    const [message] = await take(scene, { batch: 1 });
    const body = { mode: 'ordered', inFlight: 'drain' };
    expect((await scene.send('PUT', modePath(scene), body)).status).toBe(202);
    const consumerGroup = scene.group;
    const empty = await scene.popResponse(`/queue/${scene.queue}`, { consumerGroup });
    expect([empty.status, empty.headers['queen-pop-reason']]).toEqual([204, 'draining']);
    await ack(scene, [{ receipt: message!.receipt }]);
    const next = await scene.claimLater({ consumerGroup });
    expect([payloads(next), 'receipt' in first(next)]).toEqual([[1, 2], false]);
  }),
  rule('§16 DELETE goes back to order; by force, nothing acked comes again', async (scene) => {
    await share(scene, 4);
    const messages = await take(scene);
    await ack(scene, [{ receipt: messages[1]!.receipt }]);
    expect((await scene.send('DELETE', modePath(scene))).status).toBe(409);
    expect((await scene.send('DELETE', `${modePath(scene)}?inFlight=force`)).status).toBe(200);
    expect(codes(await ack(scene, [{ receipt: messages[0]!.receipt }]))).toEqual([
      'receipt_revoked',
    ]);
    const consumerGroup = scene.group;
    const batch = await scene.claim({ consumerGroup });
    expect(payloads(batch)).toEqual([0]);
    await scene.ackAll(batch, consumerGroup);
    expect(payloads(await scene.claim({ consumerGroup }))).toEqual([2, 3]);
  }),
  rule('§16 the 409 of a DELETE names a query parameter that drains', async (scene) => {
    await share(scene, 1);
    await take(scene);
    const refusal = expectJson<Json>(await scene.send('DELETE', modePath(scene)), 409);
    expect(refusal).toMatchObject({ code: 'mode_in_flight', inFlight: { leased: 1 } });
    const [, query] = /add the query parameter (\S+) or/.exec(String(refusal['error'])) ?? [];
    const response = await scene.send('DELETE', `${modePath(scene)}?${query}`);
    expect(expectJson(response, 202)).toMatchObject({ state: 'draining' });
  }),
  rule('§16 a conflating group is 422', async (scene) => {
    await scene.fill(1);
    await scene.claim({ consumerGroup: scene.group, conflation: true });
    expect((await scene.send('PUT', modePath(scene), { mode: 'pop' })).status).toBe(422);
  }),
];

const DELIVERIES: readonly Rule[] = [
  rule('§16 a message has the usual keys, and its own behind them', async (scene) => {
    await share(scene, 1);
    const consumerGroup = scene.group;
    const batch = await scene.claim({ consumerGroup });
    const [message] = batch.messages as Received[];
    expectKeys(message, MESSAGE_KEYS);
    expect(batch).toMatchObject({ mode: 'pop', leaseId: message!.receipt });
    expect(message).toMatchObject({ leaseId: message!.receipt, deliveryAttempt: 1 });
  }),
  rule('§16 workers share a partition, an ordered group sees nothing of it', async (scene) => {
    await share(scene, 6);
    const both = [...(await take(scene, { batch: 3 })), ...(await take(scene, { batch: 3 }))];
    expect(both.map(({ offset }) => offset)).toEqual([0, 1, 2, 3, 4, 5]);
    expect(new Set(both.map(({ receipt }) => receipt)).size).toBe(6);
    expect(payloads(await scene.claim({ consumerGroup: scene.name('other') }))).toHaveLength(6);
  }),
  rule('§16 a client that knows no receipts acks by leaseId, in any order', async (scene) => {
    await share(scene, 3);
    const batch = await scene.claim({ consumerGroup: scene.group });
    const acknowledgments = [2, 0, 1].map((at) => ackItem(batch, at));
    const verdicts = await scene.post<AckVerdict[]>('/ack/batch', {
      acknowledgments,
      consumerGroup: null,
    });
    expect(verdicts.map(({ success, leaseReleased }) => [success, leaseReleased])).toEqual(
      Array(3).fill([true, true]),
    );
    expect(await take(scene)).toEqual([]);
  }),
  rule('§16 discovery mixes both modes, one batch acks them', async (scene) => {
    const ordered = scene.name('ordered');
    for (const queue of [scene.queue, ordered]) {
      await scene.post('/configure', { queue, namespace: scene.queue });
    }
    await share(scene, 2);
    await scene.fill(2, { queue: ordered });
    const query = { namespace: scene.queue, consumerGroup: scene.group, batch: 9, partitions: 9 };
    const response = await scene.popResponse('', query);
    const batch = expectJson<Batch & { readonly mode: string }>(response, 200);
    expect([batch.mode, batch.messages.length]).toEqual(['mixed', 4]);
    const verdicts = await scene.ackAll(batch, scene.group);
    expect(verdicts.map(({ success }) => success)).toEqual(Array(4).fill(true));
    expect(await scene.popResponse('', query)).toMatchObject({ status: 204 });
  }),
  rule('§16 a named pop repeated gets the same receipts', async (scene) => {
    await share(scene, 5);
    const query = { batch: 2, attemptId: 'a1' };
    const receipts = (await take(scene, query)).map(({ receipt }) => fieldsOf(receipt));
    const again = (await take(scene, query)).map(({ receipt }) => fieldsOf(receipt));
    expect(again).toEqual(receipts);
  }),
  rule('§16 a window that is over lets the message go to the next worker', async (scene) => {
    await share(scene, 1);
    const [lost] = await take(scene, { invisibleMs: 100 });
    const again = await scene.claimLater({ consumerGroup: scene.group });
    expect(again.messages).toMatchObject([{ deliveryAttempt: 2, redelivered: true }]);
    expect(codes(await ack(scene, [{ receipt: lost!.receipt }]))).toEqual([
      'receipt_stale_attempt',
    ]);
  }),
  rule('§16 a full partition says so, and an ack wakes who waits', async (scene) => {
    await share(scene, 3, { maxInFlight: 1 });
    const [message] = await take(scene);
    const consumerGroup = scene.group;
    const full = await scene.popResponse(`/queue/${scene.queue}`, { consumerGroup });
    expect(full.headers['queen-pop-reason']).toBe('inflight_cap');
    const waiting = scene.claimLater({ consumerGroup });
    await ack(scene, [{ receipt: message!.receipt }]);
    expect(payloads(await waiting)).toEqual([1]);
  }),
  rule('§16 without workerId a pop of a group that counts workers is 400', async (scene) => {
    await share(scene, 2, { shareWorkers: 1 });
    const consumerGroup = scene.group;
    const response = await scene.popResponse(`/queue/${scene.queue}`, { consumerGroup });
    expect([response.status, response.text.includes('workerId')]).toEqual([400, true]);
    expect(await take(scene, { workerId: 'a', batch: 1 })).toHaveLength(1);
    expect(await take(scene, { workerId: 'b' })).toEqual([]);
    expect(await take(scene, { workerId: 'a' })).toHaveLength(1);
  }),
];

const ACKS: readonly Rule[] = [
  rule('§16 a verdict has the usual keys, and its own behind them', async (scene) => {
    await share(scene, 1);
    const [message] = await take(scene);
    const [verdict] = await ack(scene, [{ receipt: message!.receipt }]);
    expectKeys(verdict, VERDICT_KEYS);
    expect(verdict).toMatchObject({ success: true, code: 'ok', outcome: 'acked' });
  }),
  rule('§16 each item is judged alone, and the header sums them up', async (scene) => {
    await share(scene, 3);
    const [good, other] = await take(scene);
    const forged = other!.receipt.replace(/\.(.)([^.]*)\.([^.]*)$/, (_, a: string, b, c) => {
      return `.${a === 'A' ? 'B' : 'A'}${String(b)}.${String(c)}`;
    });
    const { receipt } = good!;
    const acknowledgments = [
      { receipt },
      { receipt: forged },
      { receipt: 'nonsense' },
      { receipt },
    ];
    const response = await scene.send('POST', '/ack/batch', { acknowledgments });
    const verdicts = expectJson<Json[]>(response, 200);
    const expected = ['ok', 'receipt_invalid', 'receipt_malformed', 'already_settled'];
    expect(codes(verdicts)).toEqual(expected);
    expect(verdicts.map(({ success }) => success)).toEqual([true, false, false, true]);
    expect(response.headers['queen-ack-summary']).toBe(
      'ok=2;failed=2;receipt_invalid=1;receipt_malformed=1',
    );
  }),
  rule('§16 without a receipt an ack is refused by name', async (scene) => {
    await share(scene, 1);
    const [message] = await take(scene);
    const { transactionId, partitionId } = message!;
    const rest = { consumerGroup: scene.group };
    const lease = '0198f2c1-9a7b-7d20-8e31-4c5d6e7f8a90';
    const items = [
      { transactionId, partitionId },
      { transactionId, partitionId, leaseId: lease },
    ];
    expect(codes(await ack(scene, items, rest))).toEqual(['receipt_required', 'receipt_malformed']);
  }),
  rule('§16 what is no receipt is malformed, whatever it is', async (scene) => {
    const tokens = ['', 'x', 'r1.', 'x'.repeat(10_000), '0198f2c1-9a7b-7d20-8e31-4c5d6e7f8a90', 7];
    const verdicts = await ack(
      scene,
      tokens.map((receipt) => ({ receipt })),
    );
    expect(codes(verdicts)).toEqual(tokens.map(() => 'receipt_malformed'));
  }),
  rule('§16 no group means that of the receipt, queue mode is a group', async (scene) => {
    await share(scene, 1);
    const [message] = await take(scene);
    const items = [{ receipt: message!.receipt }];
    const wrong = await ack(scene, items, { consumerGroup: '__QUEUE_MODE__' });
    expect(codes(wrong)).toEqual(['receipt_wrong_group']);
    expect(codes(await ack(scene, items, { consumerGroup: null }))).toEqual(['ok']);
  }),
  rule('§16 receipts of a deleted queue touch no message of the next one', async (scene) => {
    await share(scene, 1);
    const [message] = await take(scene);
    await scene.send('DELETE', `/resources/queues/${scene.queue}`);
    await scene.fill(1);
    expect(codes(await ack(scene, [{ receipt: message!.receipt }]))).toEqual(['partition_gone']);
  }),
  rule('§16 what an item says besides must fit its receipt', async (scene) => {
    await share(scene, 2);
    const [one, two] = await take(scene);
    const { receipt, partitionId } = one!;
    const items = [
      { receipt, transactionId: two!.transactionId },
      { receipt, partitionId: '4294967295' },
      { receipt, leaseId: two!.receipt },
    ];
    expect(codes(await ack(scene, items))).toEqual(Array(3).fill('receipt_mismatch'));
    const wrong = await ack(scene, [{ receipt }], { consumerGroup: scene.name('other') });
    expect(codes(wrong)).toEqual(['receipt_wrong_group']);
    const right = { receipt, partitionId, transactionId: one!.transactionId };
    expect(codes(await ack(scene, [right], { consumerGroup: scene.group }))).toEqual(['ok']);
  }),
  rule('§16 a failure waits as long as delayMs says', async (scene) => {
    await share(scene, 1);
    const [message] = await take(scene);
    const { receipt } = message!;
    const item = { receipt, status: 'failed', delayMs: 0, error: 'no' };
    expect(await ack(scene, [item])).toMatchObject([
      { outcome: 'retry_scheduled', failureCount: 1 },
    ]);
    expect(await take(scene)).toMatchObject([{ deliveryAttempt: 2, failureCount: 1 }]);
  }),
  rule('§16 a rejected message is a dead letter with its deliveries', async (scene) => {
    await share(scene, 1);
    const [message] = await take(scene, { workerId: 'w' });
    const { receipt } = message!;
    const verdicts = await ack(scene, [{ receipt, status: 'dlq', error: 'bad' }]);
    expect(verdicts).toMatchObject([{ dlq: true, deadLetter: { reason: 'rejected' } }]);
    expect(await scene.letters()).toMatchObject([
      { mode: 'pop', reason: 'rejected', deliveryAttempt: 1, errorMessage: 'bad' },
    ]);
    expect(await ack(scene, [{ receipt }])).toMatchObject([{ success: false, settledBy: 'dlq' }]);
  }),
  rule('§16 a message that nobody answers ends by itself', async (scene) => {
    await share(scene, 1, { maxDeliveries: 1, invisibleMs: 100 });
    await take(scene);
    await eventually(
      'the message is a dead letter',
      async () => (await scene.letters()).length === 1,
    );
    expect(await scene.letters()).toMatchObject([{ reason: 'max_deliveries' }]);
  }),
];

const RENEWALS: readonly Rule[] = [
  rule('§16 a renewal replaces the receipt; its repeat changes nothing', async (scene) => {
    await share(scene, 1);
    const [message] = await take(scene);
    const { receipt } = message!;
    const renewed = await renew(scene, receipt, 300_000);
    expect(renewed).toMatchObject({ code: 'ok', previousReceipt: receipt, replayed: false });
    const again = await renew(scene, receipt, 300_000);
    expect(again['replayed']).toBe(true);
    expect(fieldsOf(again['receipt'])).toBe(fieldsOf(renewed['receipt']));
    const items = [{ receipt }, { receipt: renewed['receipt'] }];
    expect(codes(await ack(scene, items))).toEqual(['receipt_superseded', 'ok']);
  }),
  rule('§16 a lease extension keeps the receipt', async (scene) => {
    await share(scene, 1);
    const [message] = await take(scene);
    const { receipt } = message!;
    const path = `/lease/${receipt}/extend`;
    expect(await scene.post(path, { seconds: 300 })).toMatchObject({ renewed: 1, code: 'ok' });
    expect(codes(await ack(scene, [{ receipt }]))).toEqual(['ok']);
    expect(await scene.post(path, {})).toMatchObject({ success: false, code: 'already_settled' });
  }),
  ...[0, 50, 46_800_000].map((invisibleMs) =>
    rule(`§16 a renewal by ${invisibleMs} ms is 400`, async (scene) => {
      const body = { items: [{ receipt: 'r1.1.a.b', invisibleMs }] };
      expect((await scene.send('POST', '/receipt/renew', body)).status).toBe(400);
    }),
  ),
  rule('§16 receipts outlive a change of key', async (scene) => {
    await share(scene, 2);
    const [message] = await take(scene, { batch: 1 });
    expect(await scene.post('/system/receipt-keys', {})).toMatchObject({ success: true });
    const [next] = await take(scene);
    expect(next!.receipt.split('.')[1]).not.toBe(message!.receipt.split('.')[1]);
    const items = [{ receipt: message!.receipt }, { receipt: next!.receipt }];
    expect(codes(await ack(scene, items))).toEqual(['ok', 'ok']);
  }),
];

const TRANSACTIONS: readonly Rule[] = [
  rule('§16 a transaction settles by receipt and pushes, or does neither', async (scene) => {
    await share(scene, 1);
    const [message] = await take(scene);
    const { receipt, partitionId, transactionId } = message!;
    const queue = scene.name('out');
    const operations = [
      { type: 'ack', leaseId: receipt, partitionId, transactionId },
      { type: 'push', queue, payload: 1 },
    ];
    expect(await scene.post('/transaction', { operations })).toMatchObject({ success: true });
    const again = await scene.post('/transaction', { operations });
    expect(again).toMatchObject({ success: false, reason: 'rejected_ack' });
    const pushed = await scene.get<Batch>(`/pop/queue/${queue}`);
    expect(pushed.messages).toHaveLength(1);
  }),
  rule('§16 acks of a transaction find their receipts in requiredLeases', async (scene) => {
    await share(scene, 3);
    const messages = await take(scene);
    const requiredLeases = messages.map(({ receipt }) => receipt);
    const operations = messages.slice(1).map(({ partitionId, transactionId }) => ({
      type: 'ack',
      partitionId,
      transactionId,
      consumerGroup: scene.group,
    }));
    const response = await scene.post('/transaction', { operations, requiredLeases });
    expect(response).toMatchObject({ success: true });
    expect(
      codes(
        await ack(
          scene,
          messages.map(({ receipt }) => ({ receipt })),
        ),
      ),
    ).toEqual(['ok', 'already_settled', 'already_settled']);
  }),
  rule('§16 two acks of one message are a bad request', async (scene) => {
    await share(scene, 1);
    const [message] = await take(scene);
    const { receipt, partitionId, transactionId } = message!;
    const operation = { type: 'ack', leaseId: receipt, partitionId, transactionId };
    const response = await scene.post('/transaction', { operations: [operation, operation] });
    expect(response).toMatchObject({ success: false, reason: 'bad_request' });
    expect(codes(await ack(scene, [{ receipt }]))).toEqual(['ok']);
  }),
  rule('§16 an ack of a transaction without a receipt rolls it back', async (scene) => {
    await share(scene, 1);
    const [message] = await take(scene);
    const { partitionId, transactionId } = message!;
    const consumerGroup = scene.group;
    const operations = [{ type: 'ack', partitionId, transactionId, consumerGroup }];
    const response = await scene.post('/transaction', { operations });
    expect(response).toMatchObject({ success: false, reason: 'rejected_ack' });
    expect(response['error']).toMatch(/receipt required/);
  }),
];

const OPERATING: readonly Rule[] = [
  rule('§16 the messages in flight are listed in pages, without receipts', async (scene) => {
    await share(scene, 3);
    await take(scene, { workerId: 'w' });
    const path = `/consumer-groups/${scene.group}/queues/${scene.queue}/inflight`;
    const page = await scene.get<{ items: Json[]; next: string }>(`${path}?limit=2`);
    expect(page.items).toMatchObject([
      { transactionId: 't0', state: 'leased' },
      { transactionId: 't1', state: 'leased' },
    ]);
    expect(JSON.stringify(page)).not.toContain('r1.');
    const rest = await scene.get<{ items: Json[] }>(`${path}?limit=2&after=${page.next}`);
    expect(rest).toMatchObject({ items: [{ transactionId: 't2' }], next: null });
  }),
  rule('§16 a seek says what it ended', async (scene) => {
    await share(scene, 3);
    const messages = await take(scene);
    expect(codes(await ack(scene, [{ receipt: messages[1]!.receipt }]))).toEqual(['ok']);
    const path = `/consumer-groups/${scene.group}/queues/${scene.queue}/seek`;
    const response = await scene.post(path, { toEnd: true });
    expect(response).toMatchObject({ partitionsUpdated: 1, revoked: 2, clearedSettled: 1 });
    expect(await take(scene)).toEqual([]);
  }),
  rule('§16 a failure that waits makes room at maxInFlight', async (scene) => {
    await share(scene, 2, { maxInFlight: 1 });
    const [first] = await take(scene);
    const item = { receipt: first!.receipt, status: 'failed', delayMs: 3_600_000 };
    expect(codes(await ack(scene, [item]))).toEqual(['ok']);
    expect(await take(scene)).toMatchObject([{ offset: 1 }]);
  }),
  rule('§16 a hung worker gives its messages up', async (scene) => {
    await share(scene, 2);
    const [mine] = await take(scene, { workerId: 'a', batch: 1 });
    const [other] = await take(scene, { workerId: 'b' });
    const path = `/consumer-groups/${scene.group}/queues/${scene.queue}/inflight/release`;
    const wider = await scene.send('POST', path, { workerId: 'a', partitions: ['p'] });
    expectJson(wider, 400);
    const both = [mine!, other!].map(({ transactionId }) => transactionId);
    const named = { workerId: 'c', transactionIds: both, reason: 'hangs' };
    expect(await scene.post(path, named)).toEqual({ success: true, released: 0 });
    const ofOne = { ...named, workerId: 'a' };
    expect(await scene.post(path, ofOne)).toEqual({ success: true, released: 1 });
    const items = [{ receipt: mine!.receipt }, { receipt: other!.receipt }];
    expect(codes(await ack(scene, items))).toEqual(['already_released', 'ok']);
    expect(await take(scene)).toMatchObject([{ deliveryAttempt: 2 }]);
  }),
];

/** Pop mode. */
export const POP_MODE: Section = {
  title: '16 pop mode',
  rules: [...MODES, ...DELIVERIES, ...ACKS, ...RENEWALS, ...TRANSACTIONS, ...OPERATING],
};
