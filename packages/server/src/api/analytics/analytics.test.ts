// The monitoring routes on three members in virtual time, with their recorders running.

import { SeededRng } from '@queen-ts/base';
import { TestMembers } from '@queen-ts/cluster/testing';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createEdge } from '../../edge.ts';
import { createRegistry } from '../../metrics/registry.ts';
import { senderOf } from '../../testing/callers.ts';
import { OVER_TIME } from '../../testing/isolation-cases.ts';
import { testEdge } from '../../testing/test-edge.ts';
import { ROUTES } from '../index.ts';

async function start({ seriesMax = 1000 } = {}) {
  const cluster = await TestMembers.start();
  const { edge: plain, lines } = testEdge();
  const nodeOf = (member) => {
    const edge = createEdge({
      broker: member.broker,
      admin: member.admin,
      ephemeral: member.ephemeral.queues,
      monitored: { member, seriesMax },
      clock: cluster.time,
      rng: new SeededRng(member.broker.status().nodeId),
      config: plain.config,
      log: plain.log,
      crash: (error) => cluster.failures.push(error),
    });
    edge.monitor.recorder.start(cluster.time);
    const send = senderOf(edge);
    const raw = (method, path, body?, caller = {}) => finish(send(caller, [method, path, body]));
    const call = async (...args) => JSON.parse((await raw(...args)).text || 'null');
    return {
      member,
      id: member.broker.status().nodeId,
      recorder: edge.monitor.recorder,
      send,
      raw,
      call,
      get: (path, caller?) => call('GET', path, undefined, caller),
      push: (queue, count, caller?) => {
        const items = Array.from({ length: count }, (_, payload) => ({ queue, payload }));
        return call('POST', '/push', { items }, caller);
      },
      scrape: () => finish(createRegistry(edge).metrics()),
    };
  };
  async function finish(pending) {
    while ((await Promise.race([pending, setImmediate()])) === undefined) {
      await cluster.time.pass(5000);
    }
    return pending;
  }
  async function pass(seconds) {
    for (let i = 0; i < seconds; i += 1) {
      await cluster.time.pass(1_000_000);
      await setImmediate();
    }
    expect(cluster.failures).toEqual([]);
  }
  const [leader, follower, other] = [cluster.leader, ...cluster.followers].map(nodeOf);
  return { cluster, leader, follower, other, pass, lines };
}

const total = (rows, name) => rows.reduce((sum, row) => sum + (row[name] ?? 0), 0);

function ackOf({ transactionId, partitionId, leaseId }, status, error?) {
  return { transactionId, partitionId, leaseId, status, error, consumerGroup: 'g' };
}

test('every member shows the activity of both leaders once, and the same lag @slow', async () => {
  const { cluster, leader, follower, other, pass } = await start();
  await follower.push('orders', 10);
  for (const [status, error] of [
    ['completed'],
    ['dlq', 'no customer 17'],
    ['dlq', 'no customer 4'],
  ]) {
    const { messages } = await other.get('/pop/queue/orders?consumerGroup=g&batch=1&wait=false');
    await other.call('POST', '/ack', ackOf(messages[0], status, error));
  }
  await pass(6);
  await cluster.finish(leader.member.admin.transfer(follower.id, Infinity));
  await other.push('orders', 5);
  await pass(12);

  for (const node of [leader, follower, other]) {
    const { series, complete } = await node.get('/analytics/queue-ops');
    const names = [
      'pushRequests',
      'pushMessages',
      'popMessages',
      'ackSuccess',
      'ackFailed',
      'partitionsCreated',
    ];
    expect([complete, ...names.map((name) => total(series, name))]).toEqual([
      true,
      2,
      15,
      3,
      1,
      2,
      1,
    ]);
    const { points, stepSeconds } = await node.get(
      '/analytics/history?queue=orders&rangeSeconds=60',
    );
    expect(total(points, 'pushPerSecond') * stepSeconds).toBeCloseTo(15);
    expect(points[0]).toMatchObject({ pushPerSecond: null, pending: null });
    expect(points.at(-1)).toMatchObject({ pushPerSecond: 0, pending: 12, deadLetters: 2 });
    expect(points.at(-1).lagSeconds).toBeGreaterThan(10);
    expect(await node.scrape()).toContain(
      'queen_consumer_group_lag_messages{queue="orders",group="g"} 12',
    );
  }
  expect(await leader.scrape()).toContain('queen_queue_pushed_total{queue="orders"} 10');
  expect(await leader.scrape()).toContain('queen_request_duration_seconds_count{op="ack"} 3');
  expect(await follower.scrape()).toContain('queen_queue_pushed_total{queue="orders"} 5');
  expect(await other.scrape()).toMatch(/^queen_raft_log_fsync_seconds_count [1-9]/m);
  expect((await other.get('/analytics/queue-rates')).queues).toMatchObject([
    { queue: 'orders', pending: 12, pendingChange: 5 },
  ]);
  expect(await other.get('/analytics/dlq-signatures?queue=orders')).toMatchObject({
    rowsNow: 2,
    signatures: [{ text: 'no customer <n>', n: 2, share: 1, example: 'no customer 4' }],
  });
  expect(await other.get('/status')).toMatchObject({
    messages: { total: 15, deadLetter: 2, requests: { push: 2, pop: 3, ack: 3 } },
  });
  const { summary } = await leader.get(`/analytics/worker-metrics?workerId=${other.id}`);
  expect(summary).toMatchObject({ totalPushMessages: 5, totalAckRequests: 3, totalDlq: 2 });
});

test('a group without a consumer differs from one that waits, also by a discovery pop @slow', async () => {
  const { leader, follower, pass } = await start();
  await leader.call('POST', '/configure', { queue: 'idle', options: { namespace: 'n' } });
  await leader.push('orders', 2);
  await leader.push('unread', 1);
  await leader.get('/pop/queue/orders?consumerGroup=gone&batch=1&autoAck=true&wait=false');
  for (const path of ['/pop/queue/idle?', '/pop?namespace=n&']) {
    void follower.send({}, ['GET', `${path}consumerGroup=here&wait=true&timeout=300000`]);
  }
  await pass(1);
  const flags = async () =>
    (await follower.get('/analytics/consumers')).groups.map((it) => it.noConsumer);
  expect(await flags()).toEqual([false, false, false]);
  await pass(61);
  expect((await follower.get('/analytics/consumers')).groups).toMatchObject([
    {
      queue: 'orders',
      group: 'gone',
      waitingConsumers: 0,
      lastPopAt: expect.any(String),
      noConsumer: true,
    },
    { queue: 'unread', group: null, pending: 1, lastPopAt: null, noConsumer: true },
    { queue: 'idle', group: 'here', waitingConsumers: 2, noConsumer: false },
  ]);
  for (const search of ['GON', 'rder']) {
    const found = await follower.get(`/analytics/consumers?search=${search}`);
    expect(found).toMatchObject({ total: 1, groups: [{ queue: 'orders', group: 'gone' }] });
  }
  expect(await leader.scrape()).toContain('waiting_consumers{queue="idle",group="here"} 2');
});

test('a backlog that waits for the children of jobs lacks no consumer', async () => {
  const { leader, pass } = await start();
  const post = (path: string, body: object) => leader.call('POST', path, body);
  const submit = (queue: string, partition: string) =>
    post('/jobs', { jobs: [{ queue, partition, payload: 1 }] });
  for (const queue of ['ordered', 'shared']) {
    for (const partition of ['a', 'b']) await submit(queue, partition);
    if (queue === 'shared')
      await leader.call('PUT', '/consumer-groups/g/queues/shared/mode', { mode: 'pop' });
    for (let i = 0; i < 2; i += 1) {
      const path = `/pop/queue/${queue}?consumerGroup=g&batch=1&wait=false`;
      const [{ jobId, leaseId }] = (await leader.get(path)).messages;
      const entries = [{ kind: 'call', name: 'c', job: { queue: 'c', payload: 1 } }];
      await post('/jobs/steps', { jobs: [{ id: jobId, leaseId, entries, suspend: true }] });
    }
  }
  await submit('ordered', 'a');
  await pass(70);
  const flags = async () =>
    (await leader.get('/analytics/consumers?group=g')).groups.map((it) => it.noConsumer);
  expect(await flags()).toEqual([false, false]);
  await submit('ordered', 'c');
  await submit('shared', 'a');
  expect(await flags()).toEqual([true, true]);
  await pass(250);
  const scraped = await leader.scrape();
  for (const queue of ['ordered', 'shared'])
    expect(scraped).toMatch(
      new RegExp(`without_parents_seconds.queue="${queue}",group="g". 25\\d`),
    );
  for (const row of await leader.get('/consumer-groups?group=g')) {
    // The suspended jobs are over 300 seconds old, and are no lag.
    expect(row.maxTimeLag).toBeCloseTo(250, -1);
    expect(row.state).not.toBe('Lagging');
  }
});

test('a member whose disk was replaced is shown as refused @slow', async () => {
  const { cluster, leader, follower, pass } = await start();
  follower.recorder.stop();
  await cluster.finish(follower.member.stop());
  await cluster.add(follower.id, [1, 2, 3], { incarnation: 999 });
  await pass(6);
  const { members } = await leader.get('/status/members');
  expect(members.filter((it) => it.identityRefused).map((it) => it.nodeId)).toEqual([follower.id]);
});

test('a member that is down is named, and the rest is shown', async () => {
  const { cluster, leader: asked, other: down, pass } = await start();
  await asked.push('orders', 1);
  await pass(6);
  const { members, nodesMissing } = await asked.get('/status/members');
  expect(nodesMissing).toEqual([]);
  expect(members[down.id - 1]).toMatchObject({
    error: null,
    lagEntries: 0,
    memory: { rssBytes: expect.any(Number) },
  });
  const { clockSkewMs, roundTripMs } = members[down.id - 1];
  expect(Math.abs(clockSkewMs)).toBeLessThanOrEqual(roundTripMs / 2 + 1);

  cluster.isolate(down.member);
  const partial = { complete: false, nodesMissing: [down.id] };
  const after = await asked.get('/status/members');
  expect(after).toMatchObject(partial);
  expect(after.members[down.id - 1]).toMatchObject({ state: 'unreachable', version: null });
  const history = await asked.get('/analytics/history');
  expect(history).toMatchObject(partial);
  expect(history.points.at(-1).pending).toBe(1);
});

test('tenants and tokens with grants see only their own history', async () => {
  const { leader, follower, pass } = await start();
  await leader.push('secret', 7777, { tenant: 'a' });
  await pass(7);
  const paths = ROUTES.filter(({ id }) => OVER_TIME.includes(id)).map(({ path }) => path.slice(7));
  const leak = /secret|:7777\b|:1555\.4\b/;
  const limited = { tenant: 'a', queues: ['other*'] };
  for (const path of paths) {
    const read = (caller, query = '') => follower.raw('GET', path + query, undefined, caller);
    expect((await read({ tenant: 'a' })).text, path).toMatch(leak);
    expect((await read({ tenant: 'a', queues: ['sec*'] })).text, path).toMatch(leak);
    for (const outsider of [{}, { tenant: 'b' }, limited]) {
      const { status, text } = await read(outsider);
      // The default tenant without grants is the operator, and sees the totals of the processes.
      expect([status, leak.test(text.replaceAll(/"messagesProcessed":\d+/g, ''))], path).toEqual([
        200,
        false,
      ]);
    }
    expect((await read({ tenant: 'b' }, '?queue=secret')).text, path).not.toMatch(leak);
    expect((await read(limited, '?queue=secret')).status, path).toBe(403);
  }
  expect((await follower.get('/status', { tenant: 'a' })).workers).toEqual([]);
});

test('a member that has never led has counters of 0 for the queues that it knows', async () => {
  const { leader, follower, pass } = await start({ seriesMax: 2 });
  for (const queue of ['a', 'b', 'c']) await leader.push(queue, 1);
  await pass(1);
  expect((await follower.scrape()).match(/(?<=^queen_queue_dead_lettered_total).*/gm)).toEqual([
    expect.stringMatching(/^\{queue="\w"\} 0$/),
    expect.stringMatching(/^\{queue="\w"\} 0$/),
    ' 0',
  ]);
});

test('the series limit keeps the most lagging groups, keeps sums right, and says so', async () => {
  const { leader, pass, lines } = await start({ seriesMax: 2 });
  for (const queue of ['c', 'b', 'a']) {
    await leader.push(queue, 2);
    await leader.get(`/pop/queue/${queue}?consumerGroup=g&batch=1&wait=false`);
    await pass(1);
  }
  await leader.scrape();
  const text = await leader.scrape();
  expect(text.match(/(?<=lag_seconds\{queue=")\w/g)).toEqual(['c', 'b']);
  expect(text.match(/(?<=^queen_queue_pushed_total).*/gm)).toEqual([
    '{queue="c"} 2',
    '{queue="b"} 2',
    ' 2',
  ]);
  expect(text.match(/(?<=^queen_metrics_series_dropped).*/gm)).toEqual(
    ['queues', 'groups', 'counters'].map((kind) => `{kind="${kind}"} 1`),
  );
  expect(text).toContain('queen_consumer_group_lag_complete 0');
  expect(lines.join()).toContain('raise QUEEN_METRICS_MAX_SERIES');
});

test.each([
  ['history?rangeSeconds=0', 'rangeSeconds must be from 5 to 21600'],
  ['history?rangeSeconds=3600&stepSeconds=5', 'stepSeconds must be a multiple of 60'],
  ['queue-ops?from=yesterday', 'from must be'],
  ['queue-lag?from=2021-01-01&to=2020-01-01', 'from must not be after to'],
  ['dlq-signatures', 'queue required'],
])('%s is refused', async (path, cause) => {
  const response = await testEdge().app.request(`/api/v1/analytics/${path}`);
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining(cause)]);
});
