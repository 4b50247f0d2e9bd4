// What the listings of messages and partitions show for a queue that filtered groups or reading queues read.

import { Copies } from '@queen-ts/engine/testing';
import { BlockReader } from '@queen-ts/protocol';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { GROUP, start } from './jobs/over-http.ts';

const LETTERS = { pending: '.', processing: 'p', completed: 'c', dead_letter: 'D' };

/** The group `g` gets the numbers above 9 of the partition `p`. */
/** Makes copies as they are stored in data from before cluster version 6: without the offsets of their originals. */
function omitOriginalOffsets(): void {
  const toPush = Reflect.get(Copies.prototype, 'toPush');
  const spy = vi.spyOn(Copies.prototype, 'toPush').mockImplementation(function (...args) {
    return { ...toPush.apply(this, args), originalOffsets: undefined };
  });
  onTestFinished(() => spy.mockRestore());
}

async function setUp(mode = 'ordered', options = {}, hasOffsets = true) {
  if (!hasOffsets) omitOriginalOffsets();
  const calls = await start(options, 'ordered');
  const { get, post, send } = calls;
  const filter = (more = {}) =>
    post('/consumer-groups/g/subscription', {
      queue: 'q',
      where: 'data > 9',
      start: 'now',
      ...more,
    });
  const push = (...numbers) =>
    post('/push', { items: numbers.map((payload) => ({ queue: 'q', partition: 'p', payload })) });
  const list = async (query = '') => (await get(`/messages?queue=q${query}`)).messages.toReversed();
  return {
    ...calls,
    push,
    list,
    pop: (batch = 1) => calls.pop(`where=data > 9&batch=${batch}`),
    popPlain: calls.pop,
    /** Links the message at an offset to another queue and back, so that its partition has its id twice. */
    linkBack: async (offset) => {
      const { transactionId } = (await list())[offset];
      for (const [queue, origin] of [
        ['other', { queue: 'q', offset }],
        ['q', { queue: 'other', offset: 0 }],
      ]) {
        const from = { ...origin, partition: 'p', transactionId };
        await post('/transaction', { operations: [{ type: 'link', queue, partition: 'p', from }] });
      }
    },
    statuses: async () => (await list()).map(({ status }) => LETTERS[status]).join(''),
    row: async () => (await get('/resources/queues/q')).partitions[0].stats,
    subscribe: async (more = {}) => {
      expect(await filter(more)).toMatchObject({ status: 200 });
      if (mode === 'pop') await send('PUT', `${GROUP}/mode`, { mode, options: { backoffMs: [0] } });
    },
  };
}

describe.each(['ordered', 'pop'])('a filtered group in %s mode', (mode) => {
  test('has completed the messages before its first pending match', async () => {
    const { subscribe, push, pop, ack, statuses, row, list, get } = await setUp(mode);
    await subscribe();
    await push(1, 10, 2);
    await push(11, 3);
    expect([await statuses(), await row()]).toMatchObject(['c....', { pending: 2, total: 5 }]);
    await ack((await pop())[0]);
    expect([await statuses(), await row()]).toMatchObject(['ccc..', { pending: 1, completed: 4 }]);
    expect((await get('/resources/partitions?queue=q')).partitions).toMatchObject([{ pending: 1 }]);
    expect(await list('&status=pending')).toHaveLength(2);
    const [held] = await pop();
    expect(await statuses()).toBe(mode === 'pop' ? 'cccpc' : 'cccpp');
    expect(await row()).toMatchObject({ processing: 1 });
    await ack(held);
    expect([await statuses(), await row()]).toMatchObject(['ccccc', { pending: 0, completed: 5 }]);
    const [{ partitionId, transactionId, busStatus }] = await list();
    expect(busStatus).toEqual({ consumedBy: 1, totalGroups: 1 });
    expect(await get(`/messages/${partitionId}/${transactionId}`)).toMatchObject({
      consumerGroups: [{ name: 'g', consumed: true }],
    });
  });

  test('is placed in a history that it has copied much later', async () => {
    const { subscribe, push, pop, ack, statuses, clock } = await setUp(mode);
    for (const number of [10, 1, 11, 12]) {
      await push(number);
      await clock.advance(5000);
    }
    await subscribe({ start: 'all' });
    await clock.advance(1000);
    await ack((await pop())[0]);
    expect(await statuses()).toBe('cc..');
  });

  test('shows its dead letters, and a replay to it alone moves nothing back', async () => {
    const { subscribe, push, pop, ack, statuses, row, get, post } = await setUp(mode);
    await subscribe();
    await push(1, 10, 2);
    await ack((await pop())[0], { status: 'dlq' });
    expect([await statuses(), await row()]).toMatchObject(['cDc', { deadLetter: 1, completed: 2 }]);
    expect((await get('/resources/overview')).messages.deadLetter).toBe(1);
    await post(`/dlq/${(await get('/dlq')).messages[0].id}/replay`, { onlyFailedGroup: true });
    await push(3, 11);
    expect([await statuses(), await row()]).toMatchObject(['cccc.', { pending: 2, deadLetter: 0 }]);
  });

  test('has no cancelled job pending', async () => {
    const { subscribe, submit, post, statuses, row } = await setUp(mode);
    await subscribe();
    await submit(...['a', 'b', 'c'].map((id) => ({ id, partition: 'p', payload: 10 })));
    await post('/jobs/b/cancel');
    expect([await statuses(), await row()]).toMatchObject(['.c.', { pending: 2 }]);
    await post('/jobs/a/cancel');
    expect([await statuses(), await row()]).toMatchObject(['cc.', { pending: 1 }]);
  });
});

test('in pop mode, a filtered group completes its matches in any order', async () => {
  const { subscribe, push, pop, ack, statuses } = await setUp('pop');
  await subscribe();
  await push(10, 1, 11, 12, 13);
  await ack((await pop(3))[1]);
  expect(await statuses()).toBe('pccp.');
});

test('the slower of a plain and a filtered group decides', async () => {
  const { subscribe, push, pop, popPlain, ack, statuses, row } = await setUp();
  await subscribe();
  await push(10, 11, 1);
  await popPlain('consumerGroup=plain&subscriptionMode=all&autoAck=true&batch=2');
  expect([await statuses(), await row()]).toMatchObject(['...', { pending: 2 }]);
  for (const message of await pop(2)) await ack(message);
  expect([await statuses(), await row()]).toMatchObject(['cc.', { pending: 1 }]);
});

test('a match is pending after retention has removed its original', async () => {
  const { subscribe, push, statuses, row, clock, get } = await setUp('ordered', {
    completedRetentionSeconds: 10,
    retentionEnabled: true,
  });
  await subscribe();
  await push(10);
  await clock.advance(120_000);
  await push(11);
  expect((await get('/resources/queues/q')).totals.pending).toBe(2);
  expect((await get('/find/messages?queue=q&text=10')).messages).toMatchObject([{ data: 10 }]);
  expect([await statuses(), await row()]).toMatchObject(['.', { pending: 2 }]);
});

test('a search names the group of each copy that has outlived its original', async () => {
  const { subscribe, push, pop, post, clock, get } = await setUp('ordered', {
    completedRetentionSeconds: 10,
    retentionEnabled: true,
  });
  await subscribe();
  await post('/consumer-groups/h/subscription', { queue: 'q', where: 'data > 1', start: 'now' });
  await push(10);
  await clock.advance(120_000);
  await pop();
  expect((await get('/find/messages?queue=q&text=10')).messages).toMatchObject([
    { filteredGroup: 'g', status: 'processing' },
    { filteredGroup: 'h', status: 'pending' },
  ]);
});

test('a match that a repair has skipped names its filtered group', async () => {
  const { subscribe, push, post, list } = await setUp();
  await subscribe();
  await push(1, 10, 11);
  await post(`${GROUP}/partitions/p/repair`, { action: 'skip' });
  expect((await list()).map(({ skippedBy }) => skippedBy)).toEqual([undefined, ['g'], undefined]);
});

describe.each([false, true])('repeated ids, if copies have offsets: %s', (hasOffsets) => {
  test.each([
    ['ordered', 'now'],
    ['ordered', 'all'],
    ['pop', 'now'],
    ['pop', 'all'],
  ])(
    'a group in %s mode that starts with %s tells apart the two rows of a message that two routes have brought',
    async (mode, from) => {
      const { subscribe, post, pop, ack, statuses, clock } = await setUp(mode, {}, hasOffsets);
      await post('/configure', { queue: 'a', options: {} });
      await post('/configure', { queue: 'b', options: { from: 'a' } });
      await post('/configure', { queue: 'q', options: { from: ['a', 'b'] } });
      if (from === 'now') await subscribe();
      for (const payload of [10, 1, 11]) {
        await post('/push', { items: [{ queue: 'a', partition: 'p', payload }] });
        await clock.advance(5000);
      }
      if (from === 'all') await subscribe({ start: from });
      await clock.advance(1000);
      const seen = [await statuses()];
      for (const status of ['dlq', 'completed', 'completed', 'dlq']) {
        await ack((await pop())[0], { status });
        seen.push(await statuses());
      }
      expect(seen).toEqual(['......', 'D.....', 'Dccc..', 'Dcccc.', 'DccccD']);
    },
  );

  test('behind two routes, a dead letter keeps its row when its group copies the history again', async () => {
    const { subscribe, post, send, pop, ack, statuses, clock } = await setUp(
      'ordered',
      {},
      hasOffsets,
    );
    await post('/configure', { queue: 'a', options: {} });
    await post('/configure', { queue: 'b', options: { from: 'a', where: 'data > 99' } });
    await post('/configure', { queue: 'q', options: { from: ['a', 'b'] } });
    await subscribe();
    await post('/push', { items: [10, 11].map((payload) => ({ queue: 'a', payload })) });
    await ack((await pop())[0], { status: 'dlq' });
    await send('DELETE', GROUP);
    await clock.advance(2000);
    await subscribe({ start: 'all' });
    await clock.advance(2000);
    expect(await statuses()).toBe('D.');
  });

  test.each([
    ['now', 0],
    ['now', 5000],
    ['all', 0],
    ['all', 5000],
  ])('a group that starts with %s tells apart repeated links, %i ms apart', async (from, gapMs) => {
    const { subscribe, post, pop, ack, statuses, clock } = await setUp(
      'ordered',
      {
        dedupWindowSeconds: 0,
      },
      hasOffsets,
    );
    await post('/push', {
      items: [0, 1].map((i) => ({ queue: 'a', payload: 10, transactionId: `t${i}` })),
    });
    if (from === 'now') await subscribe();
    for (const offset of [0, 1, 0]) {
      await clock.advance(gapMs);
      const origin = { queue: 'a', partition: 'Default', offset, transactionId: `t${offset}` };
      await post('/transaction', { operations: [{ type: 'link', queue: 'q', from: origin }] });
    }
    if (from === 'all') await subscribe({ start: from });
    await clock.advance(1000);
    for (const expected of ['...', 'c..', 'cc.']) {
      expect(await statuses()).toBe(expected);
      await ack((await pop())[0]);
    }
  });

  test('a group tells apart the rows of a source that was read twice', async () => {
    const { subscribe, post, pop, ack, statuses, clock } = await setUp('ordered', {}, hasOffsets);
    await post('/push', { items: [10, 11].map((payload) => ({ queue: 'a', payload })) });
    for (const options of [
      { from: 'a', start: 'all' },
      { from: null },
      { from: 'a', start: 'all' },
    ]) {
      await post('/configure', { queue: 'q', options });
      await clock.advance(5000);
    }
    await subscribe({ start: 'all' });
    await clock.advance(1000);
    for (const status of ['dlq', 'completed', 'completed']) await ack((await pop())[0], { status });
    expect(await statuses()).toBe('Dcc.');
  });

  test('a group that copies late tells a message from a link back to it', async () => {
    const calls = await setUp('ordered', { dedupWindowSeconds: 0 }, hasOffsets);
    const { subscribe, push, linkBack, pop, ack, statuses, clock } = calls;
    await push(10, 11);
    await clock.advance(5000);
    await linkBack(0);
    await clock.advance(5000);
    await subscribe({ start: 'all' });
    await clock.advance(1000);
    for (const expected of ['...', 'c..', 'cc.']) {
      expect(await statuses()).toBe(expected);
      await ack((await pop())[0]);
    }
  });

  test('a dead letter keeps its row when its id has returned and its group is deleted', async () => {
    const calls = await setUp('ordered', { dedupWindowSeconds: 0 }, hasOffsets);
    const { subscribe, push, linkBack, pop, ack, statuses, clock, send } = calls;
    await subscribe();
    await push(11);
    await clock.advance(1500);
    await linkBack(0);
    await clock.advance(1500);
    await ack((await pop())[0], { status: 'dlq' });
    await send('DELETE', GROUP);
    await clock.advance(1500);
    expect(await statuses()).toBe('D.');
  });

  test('a dead letter keeps its row when its copy is removed and its id returns', async () => {
    const options = {
      dedupWindowSeconds: 0,
      completedRetentionSeconds: 10,
      retentionEnabled: true,
    };
    const calls = await setUp('ordered', options, hasOffsets);
    const { subscribe, push, linkBack, pop, popPlain, ack, statuses, clock } = calls;
    await subscribe();
    await popPlain('consumerGroup=plain&subscriptionMode=all');
    await push(1, 10);
    await ack((await pop())[0], { status: 'dlq' });
    await clock.advance(120_000);
    await linkBack(1);
    await clock.advance(1000);
    expect(await statuses()).toBe('.D.');
  });
});

test.each(['now', 'all'])(
  'in a reading queue, the work to place a group that starts with %s does not grow with its backlog',
  async (from) => {
    const { subscribe, post, list, clock } = await setUp();
    await post('/configure', { queue: 'a', options: {} });
    await post('/configure', { queue: 'q', options: { from: 'a' } });
    if (from === 'now') await subscribe();
    for (const length of [1, 1000]) {
      await post('/push', { items: Array.from({ length }, () => ({ queue: 'a', payload: 10 })) });
      await clock.advance(5000);
    }
    if (from === 'all') await subscribe({ start: from });
    await clock.advance(5000);
    const idReads = vi.spyOn(BlockReader.prototype, 'messageId');
    onTestFinished(() => idReads.mockRestore());
    expect(await list('&limit=1')).toMatchObject([{ status: 'pending' }]);
    expect(idReads.mock.calls.length).toBeLessThan(20);
  },
);

test('what only a reading queue reads is completed once it is copied', async () => {
  const { post, push, statuses, row } = await setUp();
  await post('/configure', { queue: 'r', options: { from: 'q' } });
  await push(1, 2);
  expect([await statuses(), await row()]).toMatchObject(['cc', { pending: 0, completed: 2 }]);
});

test('a search finds a match once', async () => {
  const { subscribe, push, list, get } = await setUp();
  await subscribe();
  await push(10);
  const [{ transactionId }] = await list();
  const found = await get(`/find/messages?queue=q&transactionId=${transactionId}`);
  expect(found.messages).toMatchObject([{ status: 'pending' }]);
});

test("a filtered group's partitions are those of its matches", async () => {
  const { subscribe, push, pop, ack, get } = await setUp();
  await subscribe();
  await push(1, 10, 11, 2);
  await ack((await pop())[0]);
  for (const query of ['', '?name=p', '?sort=lag'])
    expect((await get(`${GROUP}/partitions${query}`)).partitions).toMatchObject([
      { partition: 'p', pending: 1, tail: 2 },
    ]);
});

test.each([false, true])(
  "the work to place a filtered group's dead letters is linear in their number, if copies have offsets: %s",
  async (hasOffsets) => {
    const count = 100;
    const { subscribe, push, pop, ack, statuses } = await setUp('ordered', {}, hasOffsets);
    await subscribe();
    for (let i = 0; i < count; i += 1) {
      await push(10);
      await ack((await pop())[0], { status: 'dlq' });
    }
    const idReads = vi.spyOn(BlockReader.prototype, 'messageId');
    onTestFinished(() => idReads.mockRestore());
    expect(await statuses()).toBe('D'.repeat(count));
    expect(idReads.mock.calls.length).toBeLessThan(10 * count);
  },
);

test.each(['plain', 'filtered'])(
  'beside another group, the lease of a %s group counts in the row and in the totals',
  async (holder) => {
    const { subscribe, push, pop, popPlain, row, get } = await setUp();
    await subscribe();
    await popPlain('consumerGroup=plain');
    await push(10, 11);
    await (holder === 'plain' ? popPlain('consumerGroup=plain&batch=2') : pop(2));
    const counts = { pending: 2, processing: 2 };
    expect([await row(), (await get('/resources/queues/q')).totals]).toMatchObject([
      counts,
      counts,
    ]);
  },
);

test.each([
  ['/consumer-groups/g/subscription', { queue: 'q', where: 'data > 9', start: 'now' }],
  ['/configure', { queue: 'r', options: { from: 'q' } }],
])('what a stalled route from %s has not read is pending in the row', async (path, body) => {
  const { post, get } = await start({}, 'ordered', { QUEEN_MAX_PARTITIONS: 1 });
  await post(path, body);
  await post('/push', { items: [10, 11].map((payload) => ({ queue: 'q', payload })) });
  const { partitions, totals } = await get('/resources/queues/q');
  expect(partitions).toMatchObject([{ stats: { pending: 2, completed: 0 } }]);
  expect(totals.pendingIsLowerBound).toBe(true);
});
