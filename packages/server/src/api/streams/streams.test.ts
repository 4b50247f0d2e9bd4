// The stream routes as runners use them, through the HTTP API of a test broker.

import { expect, test } from 'vitest';
import { ACME, encryptQueue, tenantBroker } from '../../testing/tenant-broker.ts';

const QUERY = { name: 'totals', source_queue: 'in', config_hash: 'a' };
const upsert = (key, value) => ({ type: 'upsert', key, value });

/** A registered query, and the messages t0 to t3 in the partitions `p` and `q` under one lease. */
async function leased(env = {}, options = {}) {
  const broker = await tenantBroker(env);
  const send = broker.acme;
  const post = (route, body) => send('POST', `/streams/v1/${route}`, body);
  const { query_id } = (await post('queries', QUERY)).body;
  await send('POST', '/configure', { queue: 'in', options: { leaseTime: 10, ...options } });
  const items = ['p', 'q'].flatMap((partition) =>
    [0, 1, 2, 3].map((n) => ({ queue: 'in', partition, payload: n, transactionId: `t${n}` })),
  );
  await send('POST', '/push', { items });
  const pop = async (path = 'in') =>
    (
      await send(
        'GET',
        `/pop/queue/${path}?wait=false&batch=99${path.includes('/') ? '' : '&partitions=4'}`,
      )
    ).body?.messages ?? [];
  const [{ partitionId, leaseId }] = await pop();
  const place = { query_id, partition_id: partitionId };
  const cycle = (fields) => post('cycle', { ...place, ...fields });
  const state = async (filter = {}) =>
    (await post('state/get', { ...place, ...filter })).body.rows.map(({ key }) => key);
  const left = async () => (await pop('in/partition/p')).map(({ data }) => data);
  return { ...broker, send, post, pop, place, leaseId, cycle, state, left };
}

test('an ack settles the whole batch of its own partition, and a repeat changes nothing', async () => {
  const { cycle, leaseId, state, pop, advance } = await leased();
  const body = (key) => ({
    state_ops: [upsert(key, 1), { type: 'delete', key: 'absent' }],
    push_items: [
      { queue: 'out', payload: 1 },
      { queue: '', payload: 2 },
    ],
    ack: { transactionId: 't1', leaseId, count: 2 },
  });
  expect((await cycle(body('a'))).body.ack_result).toMatchObject({
    count: 4,
    lease_released: true,
  });
  expect((await cycle(body('b'))).body).toMatchObject({ success: false, reason: 'rejected_ack' });
  expect([await state(), (await pop('out')).length, await pop()]).toEqual([['a'], 1, []]);
  await advance(11_000);
  expect((await pop()).map(({ partition }) => partition)).toEqual(['q', 'q', 'q', 'q']);
});

test.each([
  ['both', { transactionId: 't1', count: 2 }],
  ['the transaction id', { transactionId: 't1' }],
  ['the count', { transactionId: 'unknown', count: 2 }],
  ['the shorter of the two', { transactionId: 't1', count: 3 }],
])('a gate commits the admitted part by %s, once, and keeps the lease', async (_, ack) => {
  const { cycle, leaseId, left, advance } = await leased();
  const body = { ack: { ...ack, leaseId }, release_lease: false };
  await advance(6000);
  expect((await cycle(body)).body.ack_result).toMatchObject({ count: 2, lease_released: false });
  expect((await cycle(body)).body.success).toBe(false);
  expect((await cycle({ ack: null, release_lease: true })).body.ack_result).toBeNull();
  expect(await left()).toEqual([]);
  await advance(5000);
  expect(await left()).toEqual([2, 3]);
});

test.each([
  ['dlq', { status: 'dlq' }, true, [3]],
  ['last failure', { status: 'failed' }, true, [3]],
  ['admission', { count: 1 }, false, []],
])(
  'the %s of a conflated batch applies to the delivered message',
  async (_, ack, release_lease, dead) => {
    const { cycle, send } = await leased({}, { retryLimit: 0 });
    const path =
      '/pop/queue/in/partition/p?wait=false&consumerGroup=g&subscriptionMode=all&conflation=true';
    const [{ transactionId, leaseId }] = (await send('GET', path)).body.messages;
    const { body } = await cycle({
      consumer_group: 'g',
      ack: { ...ack, transactionId, leaseId },
      release_lease,
    });
    expect(body.ack_result).toMatchObject({ count: 4, lease_released: true });
    expect((await send('GET', '/dlq?queue=in')).body.messages.map(({ data }) => data)).toEqual(
      dead,
    );
    expect((await send('GET', path)).body.messages).toEqual([]);
  },
);

test("a gate's back-off uses up no deliveries", async () => {
  const { cycle, pop, advance, send } = await leased({}, { maxDeliveries: 2 });
  for (let round = 0; round < 4; round += 1) {
    await advance(11_000);
    const [{ leaseId, transactionId }] = await pop('in/partition/p');
    expect(transactionId).toBe('t0');
    await cycle({ ack: { leaseId, transactionId, count: 0 }, release_lease: false });
  }
  expect((await send('GET', '/dlq')).body.messages).toEqual([]);
});

test.each([
  ['dead_letter', [], 4],
  ['failed', [0, 1, 2, 3], 0],
  ['later', [0, 1, 2, 3], 0],
])('the status %s applies to the whole batch', async (status, again, deadCount) => {
  const { cycle, leaseId, left, send } = await leased();
  await cycle({ ack: { transactionId: 't3', leaseId, status } });
  expect(await left()).toEqual(again);
  expect((await send('GET', '/dlq')).body.messages).toHaveLength(deadCount);
});

test('state is filtered, ordered, versioned, and discarded by a reset with another hash', async () => {
  const { cycle, state, post, place, advance, metrics, operator } = await leased();
  const state_ops = [
    upsert('w\u001f2', { windowEnd: 20 }),
    upsert('w\u001f1', { windowEnd: 10 }),
    upsert('', null),
  ];
  await cycle({ state_ops, state_version: 0 });
  expect((await cycle({ state_ops, state_version: 0 })).body.reason).toBe('state_changed');
  expect(await state({ keys: [] })).toEqual(['', 'w\u001f1', 'w\u001f2']);
  expect(await state({ keys: ['w\u001f2', '', 'x'], key_prefix: 'w' })).toEqual(['w\u001f2']);
  expect(await state({ ripe_at_or_before: 10 })).toEqual(['w\u001f1']);
  await post('queries', { ...QUERY, reset: true });
  expect(await state()).toHaveLength(3);
  await post('queries', { ...QUERY, config_hash: 'b', reset: true });
  expect(await state()).toEqual([]);
  expect((await cycle({ state_ops, config_hash: 'a' })).body.reason).toBe('config_changed');
  await cycle({ state_ops });
  await operator('DELETE', `/resources/tenant?tenant=${ACME}`);
  await advance(10_000);
  expect((await post('state/get', place)).status).toBe(404);
  expect(await metrics()).toMatch(/^queen_streams_bytes 0$/m);
});

test('results are sealed on an encrypted queue, and duplicates do not fail a cycle', async () => {
  const { cycle, send, pop } = await leased({ QUEEN_ENCRYPTION_KEY: '07'.repeat(32) });
  await send('POST', '/configure', { queue: 'out', options: { encryptionEnabled: true } });
  const item = (partition, transactionId) => ({ queue: 'out', partition, transactionId, data: 7 });
  const first = (await cycle({ push_items: [item('a', 'x')] })).body.push_results;
  const push_items = [item('a', 'x'), item('b'), item('a'), item('b', 'y'), item('b', 'y')];
  const results = (await cycle({ push_items })).body.push_results;
  expect(results.map(({ status }) => status[0]).join('')).toBe('dcccd');
  expect([results[0].messageId, results[4].messageId]).toEqual([
    first[0].messageId,
    results[3].messageId,
  ]);
  const stored = await pop('out');
  expect(stored.map(({ id }) => id)).toEqual([0, 2, 1, 3].map((i) => results[i].messageId));
  const shown = await send('GET', `/messages/${stored[0].partitionId}/x`);
  expect(shown.body).toMatchObject({ data: 7, isEncrypted: true });
});

test('a cycle that cannot store everything changes nothing', async () => {
  const { cycle, leaseId, state, send, operator, post } = await leased({
    QUEEN_STATE_MAX_BYTES: 1024 * 1024,
  });
  await encryptQueue(send, 'keyless');
  const ack = { transactionId: 't3', leaseId };
  const state_ops = [upsert('k', 1)];
  const big = 'x'.repeat(600_000);
  const refusal = async (fields) => {
    const { status, body } = await cycle({ ack, state_ops, ...fields });
    return `${status} ${body.reason ?? body.code}: ${body.error}`;
  };
  expect(await refusal({ push_items: [{ queue: 'keyless', payload: 1 }] })).toMatch(
    /^200 encryption_key_missing/,
  );
  expect(await refusal({ state_ops: [upsert('a', big), upsert('b', big)] })).toMatch(
    /^507 state_full/,
  );
  expect(await refusal({ push_items: [{ queue: '' }, { queue: 'out' }] })).toMatch(
    /^400 .*push_items\[1\].payload/,
  );
  expect(await refusal({ state_ops: [{ type: 'remove', key: 'k' }] })).toMatch(/^400 .*type/);
  expect(await refusal({ ack: { leaseId } })).toMatch(/^400 .*transactionId/);
  expect(await refusal({ partition_id: 99 })).toMatch(/^404 not_found/);
  await operator('POST', '/resources/quota', { tenant: ACME, enabled: false });
  expect(await refusal({ ack: undefined })).toMatch(/^403 feature_gated/);
  expect((await post('queries', { ...QUERY, name: 'new' })).body).toMatchObject({ denied: true });
  expect(await state()).toEqual([]);
  expect((await cycle({ ack, state_ops })).body.ack_result.count).toBe(4);
  expect(await state()).toHaveLength(1);
});

test('a claim gives an idle partition to one runner, until its cycle or the end of the lease', async () => {
  const { send, post, place, cycle, leaseId, left, advance } = await leased(
    {},
    { maxDeliveries: 1 },
  );
  const claim = async (id = place.partition_id) => {
    const { body } = await post('claim', { query_id: place.query_id, partition_ids: [id] });
    return {
      ack: { transactionId: '', leaseId: body.lease_id, count: 0 },
      ...body.partitions[0],
    };
  };
  expect([(await claim()).status, (await claim('99')).status]).toEqual(['busy', 'missing']);
  await cycle({ ack: { transactionId: 't3', leaseId } });
  const first = await claim();
  expect([first.status, (await claim()).status]).toEqual(['claimed', 'busy']);
  expect((await cycle({ ack: first.ack })).body.ack_result).toMatchObject({
    count: 0,
    lease_released: true,
  });
  expect((await cycle({ ack: first.ack })).body.success).toBe(false);

  const lapsed = await claim();
  expect(lapsed.status).toBe('claimed');
  await send('POST', '/push', { items: [{ queue: 'in', partition: 'p', payload: 4 }] });
  expect(await left()).toEqual([]);
  await advance(31_000);
  expect((await cycle({ ack: lapsed.ack })).body.success).toBe(false);
  expect([(await claim()).status, await left()]).toEqual(['backlog', [4]]);
});
