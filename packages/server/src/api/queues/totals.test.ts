// The opt-in parameters of the queue list, the overview, depth and the group list, over an engine.

import { describe, expect, test } from 'vitest';
import { engineEdge } from '../../testing/engine-edge.ts';

/** `old` has 1 message of 30 s, `big` 5 of 20 s with 2 leased, `dead` a dead letter and 1 of 10 s. */
function setUp() {
  const edge = engineEdge();
  const { driver } = edge;
  for (const [queue, count] of Object.entries({ old: 1, big: 5, dead: 2 })) {
    driver.push(Array.from({ length: count }, (_, i) => ({ queue, partition: `p${i}` })));
    driver.wait(10);
  }
  driver.pop({ queue: 'big', group: 'g', batch: 2, partitions: 2 });
  const { lease, messages } = driver.pop({ queue: 'dead', group: 'g' });
  const { partitionNumber: partition, id } = messages[0]!;
  driver.ack([{ partition, id, lease, status: 'dlq' }], 'g');
  driver.pop({ queue: 'old', group: 'late', subscription: { mode: 'new' } });
  return edge;
}

describe('the queue list', () => {
  test.each([
    ['sort=name', 'big dead old'],
    ['sort=name&order=desc', 'old dead big'],
    ['order=asc', 'old big dead'],
    ['sort=lag', 'old big dead'],
    ['sort=pending', 'big dead old'],
    ['sort=processing&order=asc', 'dead old big'],
    ['sort=deadLetters&limit=1', 'dead'],
    ['sort=bytes&offset=1', 'dead old'],
    ['sort=retained&search=d&order=asc', 'old dead'],
    ['sort=partitions&stats=lanes', 'big dead old'],
  ])('with %s is %s', async (query, names) => {
    const { queues } = await setUp().get<{ queues: { name: string }[] }>(
      `/api/v1/resources/queues?${query}`,
    );
    expect(queues.map(({ name }) => name).join(' ')).toBe(names);
  });

  test('adds lag and the number of matches on request', async () => {
    expect(
      await setUp().get('/api/v1/resources/queues?totals=true&limit=1&offset=1'),
    ).toMatchObject({
      queues: [{ name: 'big', lagSeconds: 20, partitionsWithLag: 5, groups: 1 }],
      total: 3,
    });
  });

  test('warns of an unknown sort, and keeps its order', async () => {
    const response = await setUp().app.request('/api/v1/resources/queues?sort=size');
    expect(response.status).toBe(200);
    expect(response.headers.get('Queen-Warning')).toContain('sort must be one of created, name');
  });
});

test('the overview has a median and a minimum', async () => {
  expect(await setUp().get('/api/v1/resources/overview')).toMatchObject({
    lag: { time: { median: 20, min: 10, max: 30 }, offset: { median: 1, min: 1, max: 5 } },
  });
});

test('depth and detail leave the partitions out on request', async () => {
  const { get } = setUp();
  const none = { partitions: [], partitionCount: 5 };
  const path = '/api/v1/resources/queues/big';
  expect(await get(`${path}/depth?includePartitions=false`)).toEqual({
    ...(await get<object>(`${path}/depth`)),
    ...none,
  });
  expect(await get(`${path}?includePartitions=false`)).toEqual({
    ...(await get<object>(path)),
    ...none,
  });
});

test('the group list is filtered and paged, and counts unread partitions', async () => {
  const { get } = setUp();
  expect(await get('/api/v1/consumer-groups?limit=1&offset=1')).toMatchObject([
    { name: 'g', queueName: 'dead' },
  ]);
  expect(await get('/api/v1/consumer-groups?totals=true&queue=big')).toMatchObject([
    { totalLag: 5, totals: { mode: 'ordered', pending: 5, inFlight: 2, lagSeconds: 20 } },
  ]);
  expect(await get('/api/v1/consumer-groups?queue=big')).toMatchObject([
    { totalLag: 5, totals: { pending: 5 } },
  ]);
  expect(await get('/api/v1/consumer-groups?group=late')).toMatchObject([{ totalLag: 0 }]);
  expect(await get('/api/v1/consumer-groups?group=late&totals=true')).toMatchObject([
    { partitionCursors: 0, totals: { pending: 0, oldestPendingAt: null } },
  ]);
});
