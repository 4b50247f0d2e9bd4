// The rest of the SDK against a real broker: names, queues, reads, transactions, administration,
// ephemeral queues and signals. Also checks that it sends only what the OpenAPI document knows.

import { buildDocument } from '@queen-ts/server';
import { EPHEMERAL_QUEUE_NOT_FOUND, Queen } from '@queen-ts/client';
import { describe, expect, test } from 'vitest';
import { numbered, refusal, useSdk } from './fixture.ts';

const { connect, tapped, queueName } = useSdk();

describe('names', () => {
  test.each([undefined, fetch])('are encoded wherever they go (transport %#)', async (fetch) => {
    const queen = connect({ fetch });
    const name = `a/../b?c#d %2F+é&${queueName()}`;
    const queue = queen.queue(name).partition(name).group(name);
    await queue.push({ data: 1, transactionId: name });
    const [message] = await queue.pop();
    expect(message).toMatchObject({ partition: name, consumerGroup: name });
    expect(await queen.admin.getMessage(message!.partitionId, name)).toMatchObject({ data: 1 });
    expect(await queen.ack(message!)).toMatchObject({ success: true });
    expect(await queen.queue(name).delete()).toMatchObject({ deleted: true });
  });

  test.each(['.', '..', '\ud800'])(
    '%j is refused in a path before anything is sent',
    async (name) => {
      const { queen, sent } = tapped();
      const calls = [
        queen.queue(name).delete(),
        queen.queue('q').partition(name).pop(),
        queen.queue(name).consume(() => {}),
        queen.admin.deleteConsumerGroupForQueue('g', name),
      ];
      const refused = { reason: { code: 'invalid_argument' } };
      expect(await Promise.allSettled(calls)).toMatchObject(calls.map(() => refused));
      expect(sent('/')).toEqual([]);
    },
  );

  test('Default is a partition like any other', async () => {
    const queue = connect().queue(queueName());
    await queue.push([{ data: 1, partition: 'other' }, { data: 2 }]);
    expect(await queue.partition('Default').pop()).toMatchObject([{ data: 2 }]);
  });
});

test('options are checked, and undefined keeps a default', () => {
  expect(() => new Queen({})).toThrow(/needs the URL/);
  expect(() => new Queen('localhost:6632')).toThrow(/http:\/\/host:port/);
  expect(() => connect({ retryAtempts: 1 } as never)).toThrow(/no option "retryAtempts"/);
  expect(() => connect({ timeoutMillis: Number.NaN })).toThrow(/timeoutMillis/);
  expect(connect({ bufferMaxMessages: undefined }).getBufferStats().maxBufferedMessages).toBe(
    100_000,
  );
});

test('create() changes only the options that were named', async () => {
  const [queen, name] = [connect(), queueName()];
  await queen.queue(name).namespace(name).config({ leaseTime: 7 }).create();
  const { options } = await queen.queue(name).config({ retryLimit: 9 }).create();
  expect(options).toMatchObject({ leaseTime: 7, retryLimit: 9 });
  await queen.queue(name).push({ data: 1 });
  expect(await queen.queue().namespace(name).pop()).toMatchObject([{ data: 1 }]);
  const failed = queen
    .queue('x'.repeat(500))
    .create()
    .onError(() => {});
  expect(await failed).toMatchObject({ success: false });
});

test.each(['priority', 'retryDelay', 'ttl', 'maxSize', 'lease_time'])(
  'create() refuses a value for %s, and creates nothing',
  async (option) => {
    const [queen, name] = [connect(), queueName()];
    const created = queen
      .queue(name)
      .config({ leaseTime: 7, [option]: 5 })
      .create();
    await expect(created).rejects.toMatchObject({
      status: 400,
      message: expect.stringContaining(option),
    });
    await expect(queen.admin.getQueue(name)).rejects.toMatchObject({ status: 404 });
  },
);

test('a failed read is an error, not an empty result', async () => {
  const queue = tapped(() => refusal(401, 'unauthorized')).queen.queue('q');
  await expect(queue.pop()).rejects.toMatchObject({ status: 401 });
  await expect(queue.dlq().get()).rejects.toMatchObject({ status: 401 });
  const page = tapped(() => new Response('<html>')).queen.queue('q');
  await expect(page.pop()).rejects.toMatchObject({ code: 'bad_response' });
  await expect(page.push({ data: 1 })).rejects.toMatchObject({ code: 'bad_response' });
});

test('acks a list with a status per item, renews, filters and replays dead letters', async () => {
  const [queen, name] = [connect(), queueName()];
  const queue = () => queen.queue(name).group('g').wait(false);
  await queue().push(numbered(3, String));
  const messages = await queue().partitions(3).pop();
  expect(await queen.renew(messages)).toMatchObject([{ success: true, renewed: 3 }]);
  const targets = messages.map((it) =>
    it.data === 0 ? it : { ...it, _status: 'dlq' as const, _error: 'bad' },
  );
  expect(await queen.ack(targets)).toMatchObject({ success: true, processed: 3 });
  expect(await queen.renew(messages[0]!)).toMatchObject({ success: false });
  expect(await queue().dlq().limit(1).get()).toMatchObject({ total: 2, messages: [{}] });
  expect(await queue().dlq().to(new Date(0)).get()).toEqual({ total: 0, messages: [] });
  const page = await queue().partition(2).dlq().from(new Date(0)).get();
  expect(page).toMatchObject({ total: 1, messages: [{ data: 2, errorMessage: 'bad' }] });
  await queue().dlq().replay(page.messages[0]!);
  expect(await queue().pop()).toMatchObject([{ data: 2, offset: 1 }]);
});

test('fetches by offset and lists changed partitions over all pages', async () => {
  const queue = connect().queue(queueName());
  await queue.push([...numbered(3), ...numbered(1000, String)]);
  const fetched = await queue.fetch(['p', 'none'], { offsets: { p: 1 } });
  expect(fetched.get('p')).toMatchObject({
    records: [{ payload: 1 }, { payload: 2 }],
    nextOffset: 3,
  });
  expect(fetched.get('none')).toMatchObject({ records: [], nextOffset: 0 });
  await expect(queue.fetch('p', { offsets: { p: 9 } })).rejects.toMatchObject({
    code: 'offset_out_of_range',
  });
  expect((await queue.changedSince()).partitions).toHaveLength(1001);
});

test('a transaction that is rolled back rejects with the reason', async () => {
  const [queen, name] = [connect(), queueName()];
  await queen.queue(name).push({ data: 1, transactionId: 'a' });
  const messages = await queen.queue(name).pop();
  const again = queen.transaction().ack(messages).queue(name).push({ data: 1, transactionId: 'a' });
  await expect(again.commit()).rejects.toMatchObject({
    code: 'duplicate',
    reason: 'duplicate',
    outcomeKnown: true,
  });
  await expect(queen.transaction().commit()).rejects.toMatchObject({ code: 'invalid_argument' });
  expect(await queen.admin.getQueueDepth(name)).toMatchObject({ processing: 1 });
});

test('administers groups', async () => {
  const [queen, name] = [connect(), queueName()];
  const { admin } = queen;
  await queen.queue(name).push({ data: 1 });
  await queen.queue(name).group(name).commitOnDelivery().pop();
  expect(await admin.listConsumerGroups()).toContainEqual(expect.objectContaining({ name }));
  expect(await admin.explain(name, name, 'Default')).toMatchObject({ reason: 'empty', cursor: 1 });
  expect(await admin.explain(name, null, 'Default')).toMatchObject({ reason: 'no_consumer' });
  expect(await admin.getStuckPartitions(name, name, 5)).toEqual([]);
  expect(await admin.listPartitions(name, { name: 'Default' })).toMatchObject({ next: null });
  expect(await admin.getQueueDepth(name, name, { includePartitions: false })).toMatchObject({
    partitions: [],
  });
  expect(await admin.getLaggingConsumers(3600)).toEqual([]);
  expect(await admin.listQueues({ search: name, task: null })).toMatchObject({
    queues: [{ name }],
  });
  await expect(admin.seekConsumerGroup(name, name, {} as never)).rejects.toThrow(/toEnd/);
  expect(await queen.updateConsumerGroupTimestamp(name, new Date(0))).toMatchObject({
    success: true,
  });
  expect(await queen.deleteConsumerGroup(name)).toMatchObject({ success: true });
  await expect(admin.getQueue('missing')).rejects.toMatchObject({ status: 404 });
  await expect(admin.clearQueue(name)).rejects.toMatchObject({ code: 'not_supported' });
});

test('seeks in one partition only', async () => {
  const [queen, name] = [connect(), queueName()];
  await queen.queue(name).push(['a', 'b'].map((partition) => ({ partition, data: partition })));
  await queen.admin.seekConsumerGroup('g', name, { toEnd: true, partition: 'a' });
  const popped = await queen.queue(name).group('g').batch(9).partitions(9).wait(false).pop();
  expect(popped.map(({ data }) => data)).toEqual(['b']);
});

test('describes the caller, and transfers leadership', async () => {
  const { admin } = connect();
  expect(await admin.getCaller()).toMatchObject({ authEnabled: false, roles: ['admin'] });
  expect(await admin.transferLeadership(1)).toMatchObject({ leader: 1 });
  await expect(admin.transferLeadership(9)).rejects.toMatchObject({ code: 'not_a_voter' });
});

test('pushes to, pops from and acks in an ephemeral queue', async () => {
  const [{ ephemeral }, name] = [connect(), queueName()];
  await ephemeral.configure(name, { maxLength: 10 });
  expect(await ephemeral.push(name, ['a', { data: 'b' }])).toEqual({ pushed: 2 });
  await ephemeral.push(name, { c: 1 }, { buffered: { intervalMillis: 600_000 } });
  await ephemeral.flush(name);
  const { messages } = await ephemeral.pop(name, { batch: 10, wait: true, group: 'g' });
  expect(messages.map(({ payload }) => payload)).toEqual(['a', 'b', { c: 1 }]);
  const targets = [messages[0]!, messages[1]!.id, { id: messages[2]!.id, status: false }];
  const { results } = await ephemeral.ack(name, targets, { group: 'g' });
  expect(results.map(({ outcome }) => outcome)).toEqual(['acked', 'acked', 'redelivered']);
  await ephemeral.reset(name);
  await ephemeral.delete(name);
  await expect(ephemeral.depth(name)).rejects.toMatchObject({ code: EPHEMERAL_QUEUE_NOT_FOUND });
  await expect(ephemeral.configure(name, { max: 1 } as never)).rejects.toThrow(/no option "max"/);
});

test('pops send only parameters that the OpenAPI document knows', async () => {
  const { paths } = buildDocument();
  const [{ queen, sent }, name] = [tapped(), queueName()];
  const builders = {
    '/api/v1/pop/queue/{queue}': queen.queue(name),
    '/api/v1/pop/queue/{queue}/partition/{partition}': queen.queue(name).partition('p'),
    '/api/v1/pop': queen.queue(),
  };
  for (const [path, builder] of Object.entries(builders)) {
    builder.namespace(name).task('t').group('g').batch(2).partitions(2).timeoutMillis(1);
    await builder
      .leaseSeconds(5)
      .subscriptionMode('new-only')
      .subscriptionFrom('now')
      .conflation()
      .pop();
    const known = paths[path].get.parameters.map((it: { name: string }) => it.name);
    expect(known).toEqual(
      expect.arrayContaining([...sent('/pop').at(-1)!.url.searchParams.keys()]),
    );
  }
});
