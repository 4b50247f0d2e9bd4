// The feed, reading queues and filtered groups, through the SDK.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { startBroker } from '@queen-ts/server/embed';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

const KEY = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };

async function setUp(env = {}, options = {}) {
  const broker = await createTestBroker({ env });
  onTestFinished(() => broker.close());
  const queen = broker.client;
  await queen.queue('orders').config(options).create();
  const send = async (method, path, body?) => {
    const headers = { 'content-type': 'application/json' };
    const response = await broker.fetch(`http://queen/api/v1${path}`, {
      method,
      headers,
      body: JSON.stringify(body),
    });
    return {
      status: response.status,
      json: response.status === 204 ? null : await response.json(),
    };
  };
  const push = (...totals) =>
    queen
      .queue('orders')
      .push(totals.map((total) => ({ partition: `c${total % 2}`, data: { total, region: 'eu' } })));
  const take = (builder) => builder.batch(100).partitions(10).wait(false).pop();
  const large = () => queen.queue('orders').group('large').where('data.total', '>', 100);
  return { broker, queen, send, push, take, large };
}

const totals = (messages) => messages.map((it) => (it.data ?? it.payload).total);

describe('the feed', () => {
  it('returns history and new messages in commit order, decrypted and filtered', async () => {
    const { queen, push } = await setUp(KEY, { encryptionEnabled: true });
    for (const total of [1, 2, 3]) await push(total);
    await queen.queue('other').push([{ data: { total: 4 }, headers: { lang: 'de' } }]);
    const read = async (options) =>
      totals(await Array.fromAsync(queen.feed({ from: 'earliest', follow: false, ...options })));
    expect(await read({ maxRecords: 1 })).toEqual([1, 2, 3, 4]);
    expect(await read({ queues: ['o?d*s'], where: 'data.total > 1' })).toEqual([2, 3]);
    expect(await read({ partitions: ['c1'] })).toEqual([1, 3]);
    expect(await read({ where: [['headers.lang', '=', 'de']] })).toEqual([4]);
    const pages = queen.feed().pages();
    expect((await pages.next()).value.entries).toEqual([]);
    const waiting = pages.next();
    await push(5);
    expect(totals((await waiting).value.entries)).toEqual([5]);
    await queen.admin.erasePartition('orders', 'c1');
    expect(await read({})).toEqual([2, 4]);
    await expect(read({ clusterId: 'another' })).rejects.toMatchObject({ code: 'feed_reset' });
  });

  it('reports messages that were removed before they were read, and no others', async () => {
    const options = { retentionEnabled: true, retentionSeconds: 600 };
    const { broker, queen, send, push } = await setUp({}, options);
    const read = async (more) =>
      totals(await Array.fromAsync(queen.feed({ follow: false, ...more })));
    await push(1);
    await broker.clock.advance(400_000);
    await push(3);
    await push(2);
    const [first, second, third] = (await send('POST', '/feed', { from: 0 })).json.entries.map(
      (it) => it.position,
    );
    await broker.clock.advance(400_000);
    expect((await send('POST', '/feed', { from: first })).json.removedThrough).toEqual({
      orders: first,
    });
    await expect(read({ from: first })).rejects.toMatchObject({ code: 'feed_gap' });
    expect(await read({ from: first, skipRemoved: true })).toEqual([3, 2]);
    expect(await read({ from: first, queues: ['other'] })).toEqual([]);
    expect(await read({ from: first + 1 })).toEqual([3, 2]);

    const pages = queen.feed({ from: 'earliest', maxRecords: 1 }).pages();
    expect((await pages.next()).value.entries).toMatchObject([{ position: second }]);
    await queen.admin.erasePartition('orders', 'c0');
    await expect(pages.next()).rejects.toMatchObject({ code: 'feed_gap' });
    expect(await read({ from: 'earliest', maxRecords: 1 })).toEqual([3]);
    // The wait must not pass over the loss.
    const waited = await send('POST', '/feed', { from: third, maxWaitMs: 30_000 });
    expect(waited.json).toMatchObject({ entries: [], removedThrough: { orders: third } });
  });

  it('shards by FNV-1a, and refuses what it does not know', async () => {
    const { queen, send } = await setUp();
    await queen
      .queue('orders')
      .partition('p1')
      .push([{ data: 1 }]);
    const counts = [];
    for (const index of [0, 1, 2, 3])
      counts.push(
        (await send('POST', '/feed', { from: 0, shard: { count: 4, index } })).json.entries.length,
      );
    expect(counts).toEqual([0, 0, 1, 0]);
    for (const body of [
      { other: 1 },
      { shard: { count: 1, index: 1 } },
      { from: -1 },
      { where: 'x' },
    ])
      expect((await send('POST', '/feed', body)).status).toBe(400);
  });
});

describe('a reading queue', () => {
  it('gets the matches of every writer with their ids, also encrypted and through a chain', async () => {
    const { broker, queen, push, take } = await setUp(KEY, { encryptionEnabled: true });
    await push(101, 1);
    const config = {
      from: 'orders',
      where: 'data.total > 100',
      partitionBy: 'data.region',
      start: 'all',
    };
    const created = await queen.queue('large').config(config).create();
    expect(created).toMatchObject({
      options: { encryptionEnabled: true },
      route: { from: [{ queue: 'orders' }] },
    });
    await queen.queue('chained').config({ from: 'large', start: 'all' }).create();
    await queen.queue('orders').send({ total: 102, region: 'eu' }, { delay: '5s' });
    await push(103);
    await queen.queue('orders').send({ total: 104 });
    await broker.clock.advance(6000);
    const originals = await take(queen.queue('orders'));
    for (const queue of ['large', 'chained']) {
      const copies = await take(queen.queue(queue));
      expect(totals(copies).filter((it) => it !== 104)).toEqual([101, 103, 102]);
      expect(totals(copies)).toContain(104);
      for (const { id, transactionId, data, partition } of copies) {
        expect(originals).toContainEqual(expect.objectContaining({ id, transactionId, data }));
        expect(partition).toBe(data.region ?? 'Default');
      }
      expect((await queen.ack(copies)).error).toBeUndefined();
    }
    expect((await queen.admin.getQueue('large')).route.unrouted).toBe(0);
  });

  it('keeps equal transaction ids of two partitions, and acks them one by one', async () => {
    const { queen, take } = await setUp();
    await queen.queue('merged').config({ from: 'orders', partitionBy: 'data.to' }).create();
    const items = [1, 2].map((total) => ({
      partition: `p${total}`,
      transactionId: 'same',
      data: { total, to: 'x' },
    }));
    await queen.queue('orders').push(items);
    for (const total of [1, 2]) {
      const messages = await queen.queue('merged').batch(1).wait(false).pop();
      expect(totals(messages)).toEqual([total]);
      await queen.ack(messages);
    }
    expect(await take(queen.queue('merged'))).toEqual([]);
  });

  it('refuses what cannot work, and changes nothing', async () => {
    const { queen, send, push } = await setUp();
    await queen.queue('copy').config({ from: 'orders' }).create();
    await queen.queue('used').send(1);
    for (const [queue, options, code] of [
      ['x', { from: 'missing' }, 'source_not_found'],
      ['x', { from: 'orders', where: 'data.a ~ 1' }, 'bad_where'],
      ['x', { from: 'orders', retentionSeconds: 5 }, 'reading_queue'],
      ['x', { where: 'data exists' }, 'bad_request'],
      ['x', { from: 'orders', partitionBy: 'queue' }, 'bad_request'],
      ['used', { from: 'orders' }, 'bad_request'],
      ['orders', { from: 'copy' }, 'route_loop'],
    ]) {
      expect(await send('POST', '/configure', { queue, options })).toMatchObject({
        status: 400,
        json: { code },
      });
    }
    expect((await send('GET', '/resources/queues/x')).status).toBe(404);
    for (const more of [{}, { delayMs: 5000 }]) {
      const pushed = await send('POST', '/push', {
        items: [{ queue: 'copy', payload: 1, ...more }],
      });
      expect(pushed.json[0].status).toBe('error');
    }
    await push(1);
    expect(await send('DELETE', '/resources/queues/orders')).toMatchObject({
      status: 409,
      json: { readers: ['copy'] },
    });
    await queen.queue('orders').delete({ force: true });
    expect(totals(await queen.queue('copy').wait(false).pop())).toEqual([1]);
  });

  it('is reached by an erasure, which refuses copies under other names unless they are accepted', async () => {
    const { queen, push, take, large } = await setUp();
    await queen.queue('same').config({ from: 'orders' }).create();
    await queen.queue('moved').config({ from: 'same', partitionBy: 'data.region' }).create();
    await take(large());
    await push(101, 102);
    await queen.queue('moved').config({ from: null }).create();
    await expect(queen.admin.erasePartition('orders', 'c1')).rejects.toMatchObject({
      code: 'has_copies',
    });
    await queen.admin.erasePartition('orders', 'c1', { keepCopies: true });
    expect(totals(await take(queen.queue('same')))).toEqual([102]);
    expect(totals(await take(large()))).toEqual([102]);
  });
});

describe('an erasure leaves what did not come from its queue', () => {
  it.each(['another source', 'a former source', 'a deleted source', 'a push', 'a former push'])(
    '%s',
    async (kind) => {
      const { queen, push } = await setUp();
      const read = (from) => queen.queue('hub').config({ from }).create();
      const held = async () => (await queen.admin.findEntity('c1')).queues;
      await queen.queue('other').create();
      const isPush = kind.endsWith('push');
      await read(isPush ? 'orders' : ['orders', 'other']);
      await queen.queue('chained').config({ from: 'hub' }).create();
      await push(1);
      if (isPush) await read(null);
      await queen
        .queue(isPush ? 'hub' : 'other')
        .partition('c1')
        .send(3);
      if (kind === 'a deleted source') await queen.queue('other').delete({ force: true });
      if (/former|deleted/.test(kind)) await read('orders');
      const before = await held();
      await expect(queen.admin.erasePartition('orders', 'c1')).rejects.toMatchObject({
        code: 'has_copies',
      });
      expect(await held()).toEqual(before);
      await queen.admin.erasePartition('orders', 'c1', { keepCopies: true });
      expect(await held()).toEqual(before.filter(({ queue }) => queue !== 'orders'));
      await push(1);
      for (const { queue } of await held()) await queen.admin.erasePartition(queue, 'c1');
      expect(await held()).toEqual([]);
    },
  );

  it.each(['timer', 'push'])(
    'the copy of a %s into a reader that was deleted since',
    async (kind) => {
      const { queen, push, send, take } = await setUp();
      await queen.queue('hub').config({ from: 'orders' }).create();
      await queen.queue('chained').config({ from: 'hub' }).create();
      await push(1);
      await take(queen.queue('chained').group('first'));
      if (kind === 'push') await queen.queue('hub').config({ from: null }).create();
      for (const partition of ['c1', 'own']) {
        const timer = {
          op: 'schedule',
          queue: 'hub',
          partition,
          timerKey: 'k',
          payload: 'Mw==',
          delayMs: 0,
        };
        await (kind === 'push'
          ? queen.queue('hub').send(3, { partition })
          : send('POST', '/timers', [timer]));
      }
      await take(queen.queue('chained').group('second'));
      await queen.admin.erasePartition('hub', 'own');
      expect((await queen.admin.findEntity('own')).queues).toEqual([]);
      expect((await send('DELETE', '/resources/queues/hub?force=true')).status).toBe(200);
      expect((await send('DELETE', '/resources/queues/orders/partitions/c1')).json.code).toBe(
        'has_copies',
      );
      expect((await queen.admin.findEntity('c1')).queues).toMatchObject([
        { queue: 'chained', messages: 2 },
        { queue: 'orders' },
      ]);
    },
  );

  it('a pending timer in a reader of two sources, without a refusal', async () => {
    const { queen, send } = await setUp();
    await queen.queue('other').create();
    await queen
      .queue('hub')
      .config({ from: ['orders', 'other'] })
      .create();
    await send('POST', '/timers', [
      {
        op: 'schedule',
        queue: 'hub',
        partition: 'c1',
        timerKey: 'k',
        payload: 'Mw==',
        delayMs: 1e6,
      },
    ]);
    await queen.admin.erasePartition('orders', 'c1');
    expect((await queen.admin.findEntity('c1')).queues).toMatchObject([
      { queue: 'hub', timers: 1 },
    ]);
  });

  it.each([
    ['a pending timer', undefined, [{ queue: 'hub', messages: 0, timers: 1 }]],
    ['a fired timer', 'has_copies', [{ messages: 2 }, { messages: 2 }, { messages: 1 }]],
    ['a dead letter of other', 'has_copies', [{ messages: 2 }, { messages: 2 }, { messages: 1 }]],
    ['but not a dead letter of hub', undefined, []],
  ])('%s', async (kind, code, left) => {
    const { queen, push, send, take } = await setUp();
    const held = async () => (await queen.admin.findEntity('c1')).queues;
    await queen.queue('hub').config({ from: 'orders' }).create();
    await queen.queue('chained').config({ from: 'hub' }).create();
    await push(1);
    const to = { queue: 'hub', partition: 'c1' };
    if (kind.endsWith('timer')) {
      const delayMs = kind.includes('pending') ? 1e6 : 0;
      await send('POST', '/timers', [
        { op: 'schedule', ...to, timerKey: 'k', payload: 'Mw==', delayMs },
      ]);
    } else {
      const queue = kind.split(' ').at(-1);
      await queen.queue('other').send(3);
      const [{ transactionId, partitionId, leaseId }] = await take(queen.queue(queue));
      await send('POST', '/ack', { transactionId, partitionId, leaseId, status: 'dlq' });
      const [{ id }] = (await send('GET', `/dlq?queue=${queue}`)).json.messages;
      expect((await send('POST', `/dlq/${id}/replay`, to)).status).toBe(200);
    }
    await push(2);
    await queen.admin.erasePartition('orders', 'c0');
    expect((await send('DELETE', '/resources/queues/orders/partitions/c1')).json.code).toBe(code);
    expect(await held()).toMatchObject(left);
    for (const { queue } of await held()) await queen.admin.erasePartition(queue, 'c1');
    expect(await held()).toEqual([]);
  });

  it('but reaches a former reader, and the copies of an earlier queue of its name', async () => {
    const { queen, push } = await setUp();
    await queen.queue('hub').config({ from: 'orders' }).create();
    await push(1);
    await queen.queue('orders').delete({ force: true });
    await push(3);
    await queen.queue('hub').config({ from: null }).create();
    await queen.admin.erasePartition('orders', 'c1');
    expect((await queen.admin.findEntity('c1')).queues).toEqual([]);
  });
});

describe('a route stalls visibly, and goes on without a gap', () => {
  const stallOf = async (queen) => (await queen.admin.getQueue('copy')).route.stalled;

  it('at a quota', async () => {
    const { broker, queen, send, take } = await setUp();
    const quota = (maxBytes) =>
      send('POST', '/resources/quota', { tenant: DEFAULT_TENANT, maxBytes });
    await queen.queue('copy').config({ from: 'orders' }).create();
    // There is room for one large message, but not for its copy.
    expect((await quota(150_000)).status).toBe(200);
    await queen.queue('orders').send({ total: 1 });
    await queen.queue('orders').send({ total: 2, filling: 'x'.repeat(100_000) });
    await queen.queue('orders').send({ total: 3 });
    expect(await stallOf(queen)).toContain('quota');
    await quota(1_000_000);
    await broker.clock.advance(2000);
    expect(totals(await take(queen.queue('copy')))).toEqual([1, 2, 3]);
    expect(await stallOf(queen)).toBeNull();
  });

  it('without the encryption key @slow', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'queen-ts-routing-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    const run = async (env, use) => {
      const broker = await startBroker({ dir, env });
      await use(broker.client).finally(() => broker.close());
    };
    await run(KEY, async (queen) => {
      await queen.queue('orders').config({ encryptionEnabled: true }).create();
      await queen.queue('orders').send({ total: 1 });
    });
    const next = { QUEEN_ENCRYPTION_KEY: 'cd'.repeat(32) };
    await run(next, async (queen) => {
      await queen.queue('copy').config({ from: 'orders', start: 'all' }).create();
      await queen.queue('orders').send({ total: 2 });
      await expect.poll(() => stallOf(queen)).toMatch(/key/);
    });
    await run({ ...next, QUEEN_ENCRYPTION_READ_KEYS: KEY.QUEEN_ENCRYPTION_KEY }, async (queen) => {
      await expect.poll(() => stallOf(queen)).toBeNull();
      expect(totals(await queen.queue('copy').batch(9).pop())).toEqual([1, 2]);
    });
  });
});

describe('a filtered group', () => {
  it('gets retained and new matches, and is shown under the name of its queue', async () => {
    const { queen, send, push, take, large } = await setUp(KEY, { encryptionEnabled: true });
    await push(1, 101);
    const first = await take(large());
    expect(totals(first)).toEqual([101]);
    await queen.ack(first);
    const path = '/pop/queue/orders?consumerGroup=large';
    expect(await send('GET', path)).toMatchObject({
      status: 200,
      json: { filtered: true, messages: [] },
    });
    const seen = [];
    await using _ = large()
      .each()
      .consume(({ data }) => void seen.push(data.total));
    await push(2, 102);
    await vi.waitFor(() => expect(seen).toEqual([102]), { timeout: 20_000 });
    expect((await send('GET', '/resources/queues')).json.queues.map((it) => it.name)).toEqual([
      'orders',
    ]);
    expect((await send('GET', '/consumer-groups')).json).toMatchObject([
      { queueName: 'orders', where: 'data.total > 100' },
    ]);
    expect(totals(await Array.fromAsync(queen.feed({ from: 0, follow: false }))).sort()).toEqual([
      1, 101, 102, 2,
    ]);
  });

  it('changes its filter for later pushes, and refuses another one in a pop', async () => {
    const { queen, push, take, large } = await setUp();
    await take(large());
    await push(101, 1);
    await queen.admin.setFilter('orders', 'large', 'data.total < 100');
    await push(103, 3);
    await expect(take(large())).rejects.toMatchObject({ code: 'where_mismatch' });
    expect(totals(await take(queen.queue('orders').group('large')))).toEqual([101, 3]);
    await take(queen.queue('orders').group('plain'));
    await expect(
      take(queen.queue('orders').group('plain').where('data exists')),
    ).rejects.toMatchObject({ code: 'where_mismatch' });
    await expect(queen.admin.setFilter('orders', 'plain', '')).rejects.toMatchObject({
      status: 404,
    });
  });

  it.each([undefined, 'data.total > 100'])(
    'leaves its dead letters when it is deleted, with the filter %s',
    async (where) => {
      const { broker, queen, send, push, take } = await setUp(KEY, {
        encryptionEnabled: true,
        retryLimit: 0,
      });
      const plain = () => queen.queue('orders').group('g');
      const group = () => (where ? plain().where(where) : plain());
      const letters = async () => (await queen.queue('orders').dlq('g').get()).messages;
      const remove = () => queen.admin.deleteConsumerGroupForQueue('g', 'orders');
      for (const total of [101, 102, 103]) {
        await push(total);
        await queen.ack(await take(group()), false);
      }
      const before = await letters();
      expect(before).toHaveLength(3);
      await remove();
      expect(await letters()).toEqual(before);
      expect((await send('GET', '/consumer-groups')).json).toEqual([]);
      for (const again of [group, plain]) {
        expect(totals(await take(again())).sort()).toEqual([101, 102, 103]);
        expect(await letters()).toEqual(before);
        await remove();
      }
      await queen.admin.erasePartition('orders', 'c0');
      expect(totals(await letters())).toEqual([103, 101]);
      await send('POST', `/dlq/${before[0].id}/replay`, { onlyFailedGroup: false });
      expect(totals(await take(plain()))).toEqual([101, 103, 103]);
      await queen.queue('orders').config({ dlqRetentionSeconds: 5 }).create();
      await broker.clock.advance(20_000);
      expect(await letters()).toEqual([]);
    },
  );

  it('follows the options, pause, purge and deletion of its queue, and has dead letters and seeks', async () => {
    const { queen, send, push, take, large } = await setUp();
    await take(large());
    await queen.queue('orders').config({ retryLimit: 0 }).create();
    await push(101, 1);
    expect((await send('GET', '/resources/queues/orders/depth?group=large')).json).toMatchObject({
      pending: 1,
      filtered: true,
    });
    await queen.admin.pauseQueue('orders');
    expect(await take(large())).toEqual([]);
    await queen.admin.resumeQueue('orders');
    await queen.ack(await take(large()), false);
    expect((await queen.admin.getQueue('orders')).totals).toMatchObject({
      pending: 0,
      deadLetter: 1,
    });
    const letters = await queen.queue('orders').dlq('large').get();
    expect([letters.total, totals(letters.messages)]).toEqual([1, [101]]);
    await send('POST', `/dlq/${letters.messages[0].id}/replay`, {});
    await queen.ack(await take(large()));
    await send('POST', '/consumer-groups/large/queues/orders/seek', {
      timestamp: '2001-01-01T00:00:00Z',
    });
    expect(totals(await take(large().commitOnDelivery()))).toEqual([101, 101]);
    await push(103);
    await queen.admin.purgeQueue('orders');
    expect(await take(large())).toEqual([]);
    await queen.admin.deleteConsumerGroupForQueue('large', 'orders');
    await push(5);
    expect(totals(await take(queen.queue('orders').group('large')))).toEqual([5]);
    await take(queen.queue('orders').group('other').where('data exists'));
    expect(await queen.queue('orders').delete()).toMatchObject({ deleted: true });
  });
});

describe('copies of messages without a transaction id', () => {
  /** Routes every third message of one push, so that the ids in the copies' block have gaps. */
  async function routed() {
    const { broker, send } = await setUp();
    const route = { queue: 'some', from: ['orders'], where: [['data.rest', '=', 0]] };
    expect(await send('POST', '/configure', route)).toMatchObject({ status: 200 });
    const items = Array.from({ length: 30 }, (_, i) => ({
      queue: 'orders',
      payload: { rest: i % 3 },
    }));
    const { json } = await send('POST', '/push', { items });
    await broker.clock.advance(1000);
    return { broker, send, ids: json.filter((_, i) => i % 3 === 0).map((it) => it.message_id) };
  }

  it.each([false, true])('are popped with their ids (framed: %s)', async (framedPop) => {
    const { broker, ids } = await routed();
    const messages = await broker.connect({ framedPop }).queue('some').batch(100).wait(false).pop();
    expect(messages.map((it) => [it.id, it.transactionId])).toEqual(ids.map((id) => [id, id]));
  });

  it('are found by their ids', async () => {
    const { send, ids } = await routed();
    const { partitionId } = (await send('GET', '/pop/queue/some')).json;
    for (const id of ids)
      expect((await send('GET', `/messages/${partitionId}/${id}`)).json).toMatchObject({ id });
  });
});

it.each(['', 'x'])('a deletion with force=%s is one without force', async (force) => {
  const { queen, send } = await setUp();
  await queen.queue('copy').config({ from: 'orders' }).create();
  const remove = (queue) => send('DELETE', `/resources/queues/${queue}?force=${force}`);
  expect((await remove('orders')).json.code).toBe('has_readers');
  expect((await remove('copy')).json.deleted).toBe(true);
});
