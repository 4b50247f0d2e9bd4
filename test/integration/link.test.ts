// The operation `link` of transactions and stream cycles.

import { BlockReader } from '@queen-ts/protocol';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { expect, onTestFinished, test, vi } from 'vitest';

async function start() {
  const env = { QUEEN_ENCRYPTION_KEY: '07'.repeat(32) };
  const broker = await createTestBroker({ env });
  onTestFinished(() => broker.close());
  const call = async (request: string, body?: object, headers = {}) => {
    const [method, path] = request.split(' ') as [string, string];
    const url = path.startsWith('/') ? path : `/api/v1/${path}`;
    const text = await (
      await broker.fetch(url, { method, headers, body: JSON.stringify(body) })
    ).text();
    return JSON.parse(text || '{"messages":[]}');
  };
  const commit = (operations: object[], headers = {}) =>
    call('POST transaction', { operations }, headers);
  const pop = async (queue: string, group = 'g') =>
    (await call(`GET pop/queue/${queue}?consumerGroup=${group}&batch=9&partitions=9&wait=false`))
      .messages;
  return { queen: broker.client, call, commit, pop };
}

const pushOf = (partition: string, more = {}) => ({
  type: 'push',
  queue: 'in',
  partition,
  transactionId: 't',
  payload: partition,
  ...more,
});
const linkOf = (partition: string, more = {}) => ({
  type: 'link',
  queue: 'out',
  from: { queue: 'in', partition, offset: 0, transactionId: 't', ...more },
});

test('a link keeps ids, payload and headers, names its origin, and stays encrypted', async () => {
  const { queen, call, commit, pop } = await start();
  await call('POST configure', { queue: 'in', options: { encryptionEnabled: true } });
  const traceId = crypto.randomUUID();
  await commit([
    pushOf('a', { traceId, headers: { kept: '1', replaced: '1' } }),
    pushOf('a', { transactionId: undefined }),
  ]);
  const messages = await pop('in');
  const committed = await queen
    .transaction()
    .ack(messages)
    .queue('out')
    .partition('a')
    .send('before')
    .queue('out')
    .link(messages, { headers: { replaced: '2' } })
    .queue('out')
    .partition('a')
    .send('after')
    .commit();
  expect(committed.results.map(({ type }) => type)).toEqual([
    'ack',
    'ack',
    'push',
    'link',
    'link',
    'push',
  ]);
  const origin = (offset: number) => JSON.stringify({ queue: 'in', partition: 'a', offset });
  const copies = await pop('out');
  expect(copies).toMatchObject([
    { data: 'before' },
    {
      id: messages[0].id,
      transactionId: 't',
      traceId,
      data: 'a',
      headers: { kept: '1', replaced: '2', 'queen-link': origin(0) },
    },
    {
      id: messages[1].id,
      transactionId: messages[1].id,
      data: 'a',
      headers: { 'queen-link': origin(1) },
    },
    { data: 'after' },
  ]);
  expect(await call(`GET messages/${copies[1].partitionId}/t`)).toMatchObject({
    isEncrypted: true,
  });
  expect((await queen.ack(copies)).success).toBe(true);
  expect(await pop('out')).toEqual([]);
});

test('a link copies the message of a filtered group, and the feed shows its origin', async () => {
  const { queen, call, commit, pop } = await start();
  await call('POST configure', { queue: 'in', options: { encryptionEnabled: true } });
  await commit([pushOf('a', { transactionId: 'other', payload: 1 }), pushOf('a', { payload: 2 })]);
  const messages = await queen.queue('in').group('g').where('data > 1').wait(false).pop();
  await queen.transaction().ack(messages).queue('out').link(messages).commit();
  expect(await pop('out')).toMatchObject([{ id: messages[0].id, data: 2 }]);
  const named = await commit([{ ...linkOf('a', { consumerGroup: 'g' }), queue: 'named' }]);
  expect([named.success, await pop('named')]).toMatchObject([true, [{ data: 2 }]]);
  await commit([{ ...linkOf('a', { offset: 1 }), queue: 'fed', headers: { own: '1' } }]);
  const [entry] = (await call('POST feed', { from: 0, queues: ['fed'] })).entries;
  expect([entry.payload, entry.headers, entry.link]).toEqual([
    2,
    { own: '1' },
    { queue: 'in', partition: 'a', offset: 1 },
  ]);
});

test('a link into a reading queue rolls back', async () => {
  const { call, commit, pop } = await start();
  await commit([pushOf('a')]);
  await call('POST configure', { queue: 'out', options: { from: 'in' } });
  expect(await commit([pushOf('b'), linkOf('a')])).toMatchObject({ reason: 'reading_queue' });
  expect([(await pop('in')).length, await pop('out')]).toEqual([1, []]);
});

test('a link is a duplicate only of the same message, and then the transaction commits', async () => {
  const { commit, pop } = await start();
  await commit(['a', 'b', 'c'].map((it) => pushOf(it)));
  const duplicates = async (...partitions: string[]) =>
    (await commit(partitions.map((it) => linkOf(it)))).results.map(
      ({ duplicate }) => duplicate === true,
    );
  expect(await duplicates('a', 'b', 'b')).toEqual([false, false, true]);
  expect(await duplicates('c', 'b', 'a')).toEqual([false, true, true]);
  expect((await pop('out')).map(({ data }) => data)).toEqual(['a', 'b', 'c']);
  expect(await commit([linkOf('a'), pushOf('a')])).toMatchObject({ reason: 'duplicate' });
});

test('a missing or different source rolls back, but a repeat gets its first result', async () => {
  const { call, commit, pop } = await start();
  await commit([pushOf('a')]);
  const reasonOf = async (link: object) =>
    (await commit([{ ...pushOf('x'), queue: 'out' }, link])).reason;
  expect([
    await reasonOf(linkOf('none')),
    await reasonOf(linkOf('a', { offset: 1 })),
    await reasonOf(linkOf('a', { partitionId: '99' })),
    await reasonOf(linkOf('a', { transactionId: 'other' })),
    await reasonOf(linkOf('a', { offset: -1 })),
    await reasonOf({ ...linkOf('a'), payload: 1 }),
    await reasonOf({ ...linkOf('a'), headers: { 'queen-link': 'forged' } }),
  ]).toEqual([
    'source_gone',
    'source_gone',
    'source_gone',
    'source_mismatch',
    'bad_request',
    'bad_request',
    'bad_request',
  ]);
  expect(await pop('out')).toEqual([]);
  const keyed = () => commit([linkOf('a')], { 'idempotency-key': 'k' });
  const first = await keyed();
  await call('DELETE resources/queues/in');
  expect([first.success, await keyed()]).toEqual([true, first]);
  expect(await pop('out')).toMatchObject([{ data: 'a' }]);
});

test('a cycle links, and ignores the payload beside the link', async () => {
  const { call, commit, pop } = await start();
  await commit([pushOf('a')]);
  const [{ id, partitionId }] = await pop('in');
  const { query_id } = await call('POST /streams/v1/queries', {
    name: 'q',
    source_queue: 'in',
    config_hash: 'h',
  });
  const cycle = (offset: number, key: string) => {
    const push_items = [
      { queue: 'out', payload: 'copy', link: { offset, transactionId: 't' } },
      { queue: 'out', payload: 'next' },
    ];
    return call(
      'POST /streams/v1/cycle',
      { query_id, partition_id: partitionId, push_items },
      { 'idempotency-key': key },
    );
  };
  const result = await cycle(0, 'k');
  const copies = await pop('out');
  expect(copies.map((it) => it.id)).toEqual(result.push_results.map(({ messageId }) => messageId));
  expect([copies[0].id === id, copies[0].data]).toEqual([true, 'a']);
  expect(await cycle(0, 'k')).toEqual(result);
  expect((await cycle(1, 'other')).reason).toBe('source_gone');
});

test.each([
  ['t', 3600],
  [undefined, 3600],
  ['t', 0],
])(
  'a link into its own partition is a duplicate, with id %s and a window of %i s',
  async (given, dedupWindowSeconds) => {
    const { call, commit, pop } = await start();
    await call('POST configure', { queue: 'in', options: { dedupWindowSeconds } });
    await commit([pushOf('a', { transactionId: given })]);
    const [{ id, transactionId }] = await pop('in');
    const { results } = await commit([
      { ...linkOf('a', { transactionId }), queue: 'in', partition: 'a' },
    ]);
    expect(results).toMatchObject([{ duplicate: true, messageId: id }]);
    expect(await pop('in', 'other')).toHaveLength(1);
  },
);

test('many links, in any order, open each block of their sources twice', async () => {
  const { call, commit, pop } = await start();
  const sources = Array.from({ length: 200 }, (_, n) => ({
    partition: `p${n % 2}`,
    offset: n >> 1,
    transactionId: `t${n}`,
  }));
  const items = sources.map(({ partition, transactionId }, payload) => ({
    queue: 'in',
    partition,
    transactionId,
    payload,
  }));
  await call('POST push', { items });
  const open = vi.spyOn(BlockReader.prototype, 'open');
  onTestFinished(() => open.mockRestore());
  await commit(sources.toReversed().map((it) => linkOf(it.partition, it)));
  expect(open.mock.calls.length).toBeGreaterThanOrEqual(4);
  expect(open.mock.calls.length).toBeLessThan(10);
  expect((await pop('out')).slice(0, 3).map(({ data }) => data)).toEqual([199, 198, 197]);
});

test.each(
  [
    ['link', 'link'],
    ['link', 'link', 'link', 'link'],
    ['route', 'link'],
    ['route', 'link', 'link'],
    ['filter', 'link'],
    ['route', 'link', 'route', 'link'],
  ].map((way) => [way]),
)('a message that returns by %j is a duplicate, whoever made its id', async (way) => {
  const { queen, commit, pop } = await start();
  const pushes = [undefined, undefined, 't', undefined].map((transactionId, payload) =>
    pushOf('a', { transactionId, payload }),
  );
  for (const part of [pushes.slice(0, 3), pushes.slice(3)]) await commit(part);
  let [at, messages] = ['in', await pop('in')];
  const linkTo = async (queue: string, partition = 'a') => {
    const { results } = await queen
      .transaction()
      .queue(queue)
      .partition(partition)
      .link(messages)
      .commit();
    return [...new Set(results.map((it) => it.duplicate === true))];
  };
  for (const [i, step] of way.slice(0, -1).entries()) {
    const next = step === 'filter' ? at : `q${i}`;
    if (step === 'link') await linkTo(next);
    else if (step === 'filter') await queen.admin.setFilter(at, 'h', 'data > 0', { start: 'all' });
    else await queen.queue(next).config({ from: at, where: 'data > 0', start: 'all' }).create();
    // The way back must not depend on the queues in between.
    if (step === 'link' && at !== 'in')
      await (way.length === 3 && way[0] === 'route'
        ? queen.queue(at).delete()
        : queen.admin.purgeQueue(at));
    [at, messages] = [next, await pop(next, 'h')];
  }
  messages.push(messages[0]);
  expect(await linkTo('in')).toEqual([true]);
  expect(await pop('in')).toEqual([]);
  messages.pop();
  await commit([pushOf('b')]);
  expect(await linkTo('in', 'b')).toEqual([false]);
  await queen.queue('in').config({ dedupWindowSeconds: 0 }).create();
  expect(await linkTo('in')).toEqual([false]);
});

test('many links that return open the block of their originals once', async () => {
  const { call, commit } = await start();
  const items = Array.from({ length: 100 }, () => ({ queue: 'in', payload: 1 }));
  const pushed = await call('POST push', { items });
  const linkAll = (from: string, queue: string) =>
    commit(
      pushed.map(({ message_id: transactionId }, offset) => ({
        type: 'link',
        queue,
        from: { queue: from, offset, transactionId },
      })),
    );
  await linkAll('in', 'out');
  const open = vi.spyOn(BlockReader.prototype, 'open');
  onTestFinished(() => open.mockRestore());
  expect((await linkAll('out', 'in')).results).toMatchObject(
    items.map(() => ({ duplicate: true })),
  );
  expect(open.mock.calls.length).toBeLessThan(10);
});

test('a link is compared with few of the earlier ones that have its transaction id', async () => {
  const { commit, call } = await start();
  const partitions = Array.from({ length: 200 }, (_, n) => `p${n}`);
  await commit(partitions.map((it) => pushOf(it)));
  await commit(partitions.slice(0, 100).map((it) => linkOf(it)));
  const compare = vi.spyOn(BlockReader.prototype, 'keyEquals');
  onTestFinished(() => compare.mockRestore());
  await commit(partitions.map((it) => linkOf(it)));
  expect(compare.mock.calls.length).toBeLessThan(10 * partitions.length);
  await call('POST push', { items: [{ queue: 'out', transactionId: 't', payload: 0 }] });
  const { messages } = await call('GET pop/queue/out?batch=1000');
  expect(messages.map(({ data }) => data)).toEqual(partitions);
});

test('a removed link makes its repeat a duplicate, but no other message with its transaction id', async () => {
  const { commit, call, pop } = await start();
  await commit([pushOf('a'), pushOf('b')]);
  await commit([linkOf('a')]);
  await call('POST resources/queues/out/purge', {});
  await commit([linkOf('a'), linkOf('b')]);
  expect((await pop('out')).map(({ data }) => data)).toEqual(['b']);
});
