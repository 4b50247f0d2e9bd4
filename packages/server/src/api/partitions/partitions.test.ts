// Pages of partitions and explanations, over an engine.

import { formatTimestampUs, formatUuid } from '@queen-ts/base';
import { setMode, settle } from '@queen-ts/engine/testing';
import { describe, expect, test } from 'vitest';
import { engineEdge } from '../../testing/engine-edge.ts';
import { Explanation } from './schemas.ts';

const PARTITIONS = '/api/v1/resources/queues/q/partitions';
const OF_GROUP = '/api/v1/consumer-groups/g/queues/q/partitions';
const G = { queue: 'q', group: 'g' };

function setUp(options = {}, count = 3) {
  const edge = engineEdge();
  const { driver, get } = edge;
  driver.configure('q', { leaseTime: 60, ...options });
  driver.push(Array.from({ length: count }, () => ({ queue: 'q', partition: 'p' })));
  const explain = async () => Explanation.parse(await get(`${OF_GROUP}/p/explain`));
  const inSeconds = (seconds) => formatTimestampUs(driver.nowUs + seconds * 1_000_000);
  return { ...edge, explain, inSeconds };
}

describe('a page of partitions', () => {
  test('leads through all of them, finds one by name, and searches', async () => {
    const { driver, get } = engineEdge();
    const names = ['a/1', 'é<b>', 'a2', 'c', 'ca'];
    driver.push(names.map((partition) => ({ queue: 'q', partition })));
    const follow = async (query) => {
      const pages: string[][] = [];
      for (let after = ''; after !== null;) {
        const page = await get<{ partitions: { name: string }[]; next: string }>(
          `${PARTITIONS}?limit=2&after=${after}&${query}`,
        );
        pages.push(page.partitions.map(({ name }) => name));
        after = page.next;
      }
      return pages;
    };
    expect(await follow('')).toEqual([['a/1', 'é<b>'], ['a2', 'c'], ['ca']]);
    expect(await follow('search=a')).toEqual([['a/1', 'a2'], ['ca']]);
    expect(await follow('search=%C3%A9')).toEqual([['é<b>']]);
    expect(await follow('name=c')).toEqual([['c']]);
    expect(await follow('name=a')).toEqual([[]]);
  });

  test('refuses what it cannot follow', async () => {
    const { send } = setUp();
    for (const [path, status, text] of [
      [`${PARTITIONS}?after=x`, 400, 'after must be the next of a page'],
      [`${OF_GROUP}?sort=name`, 400, 'sort must be lag'],
      [`${OF_GROUP}?sort=lag&search=p`, 400, 'cannot be combined'],
      ['/api/v1/resources/queues/other/partitions', 404, 'Queue not found'],
      [`${OF_GROUP}/other/explain`, 404, 'Partition not found'],
    ] as const) {
      expect(await send('GET', path)).toMatchObject({
        status,
        text: expect.stringContaining(text),
      });
    }
  });

  test('sorted by lag has the most stuck ones, with or without a cursor', async () => {
    const { driver, get } = engineEdge();
    for (const partition of ['done', 'leased', 'unread', 'young']) {
      driver.push({ queue: 'q', partition });
      driver.wait(10);
    }
    driver.pop({ ...G, autoAck: true });
    driver.pop({ ...G, partition: 'leased' });
    expect(await get(`${OF_GROUP}?sort=lag&limit=2`)).toMatchObject({
      partitions: [
        { partition: 'leased', cursor: 0, inFlight: 1, lagSeconds: 30, reason: 'leased' },
        { partition: 'unread', cursor: null, ready: 1, lagSeconds: 20, reason: 'ready' },
      ],
      next: null,
    });
  });
});

describe('an explanation', () => {
  test('follows an ordered group from no consumer to nothing to deliver', async () => {
    const { driver, explain, inSeconds } = setUp({ backoffMs: [5000] });
    expect(await explain()).toMatchObject({ reason: 'no_consumer', cursor: null, pending: 3 });
    const { lease } = driver.pop({ ...G, batch: 2 });
    expect(await explain()).toMatchObject({
      reason: 'leased',
      explanation: expect.stringContaining('a lease on 2 messages'),
      until: inSeconds(60),
      lease: { id: formatUuid(lease), fromOffset: 0, toOffset: 1, expired: false },
      failures: { deliveries: 1, failed: 0, expired: 0 },
    });
    driver.wait(61);
    expect(await explain()).toMatchObject({
      reason: 'no_consumer',
      ready: 3,
      lease: { expired: true },
      failures: { deliveries: 1, expired: 1 },
    });
    const ack = (status) => {
      const { messages, lease: id } = driver.pop(G);
      driver.ack([{ partition: 1, id: messages[0]!.id, lease: id, status }], 'g');
    };
    ack('failed');
    expect(await explain()).toMatchObject({
      reason: 'backoff',
      until: inSeconds(5),
      failures: { deliveries: 2, failed: 1, expired: 1 },
    });
    driver.wait(6);
    ack('dlq');
    expect(await explain()).toMatchObject({
      reason: 'ready',
      cursor: 1,
      failures: { deliveries: 0, failed: 0, deadLetters: 1 },
    });
    driver.pop({ ...G, batch: 2, autoAck: true });
    expect(await explain()).toMatchObject({ reason: 'empty', cursor: 3, tail: 3, lagSeconds: 0 });
  });

  test.each([
    ['delayed', { delayedProcessing: 20 }],
    ['window', { windowBuffer: 20 }],
  ])('names a hold by the queue: %s', async (reason, options) => {
    const { driver, explain, inSeconds } = setUp(options);
    const until = inSeconds(20);
    expect(driver.pop(G).reason).toBe(reason);
    expect(await explain()).toMatchObject({ reason, until, pending: 3, ready: 0 });
    driver.wait(21);
    expect(await explain()).toMatchObject({ reason: 'ready', until: null, ready: 3 });
  });

  test('names pop maintenance, and the start of a subscription', async () => {
    const { driver, explain, send } = setUp();
    driver.pop({ ...G, subscription: { mode: 'new' } });
    expect(await explain()).toMatchObject({ reason: 'subscription_start', pending: 0 });
    driver.push({ queue: 'q', partition: 'p' });
    await send('POST', '/api/v1/system/maintenance/pop', { enabled: true });
    expect(await explain()).toMatchObject({ reason: 'paused', pending: 1 });
  });

  test('names a change of mode', async () => {
    const { driver, explain } = setUp();
    driver.push({ queue: 'q', partition: 'other' });
    driver.pop({ ...G, partition: 'other' });
    setMode(driver, { group: 'g', inFlight: 'drain' });
    expect(await explain()).toMatchObject({ reason: 'mode_change', mode: 'ordered' });
  });

  test('counts the receipts of a group in pop mode', async () => {
    const { driver, explain, inSeconds } = setUp({}, 2);
    setMode(driver, { group: 'g' });
    const [first, second] = driver.pop({ ...G, batch: 2 }).messages;
    expect(await explain()).toMatchObject({
      mode: 'pop',
      reason: 'receipts',
      until: formatTimestampUs(first!.visibleUs),
      receipts: { leased: 2, waiting: 0, ready: 0 },
    });
    const failed = { status: 'failed', delayMs: 9000, error: 'boom' } as const;
    settle(driver, [{ receipt: first!.receipt, ...failed }, { receipt: second!.receipt }], 'g');
    expect(await explain()).toMatchObject({
      reason: 'backoff',
      until: inSeconds(9),
      failures: { deliveries: 1, failed: 1, expired: 0, lastError: 'boom' },
    });
    driver.wait(10);
    expect(await explain()).toMatchObject({ reason: 'ready', pending: 1, receipts: { ready: 1 } });
  });
});
