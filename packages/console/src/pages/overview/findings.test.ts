// Which groups the overview reports.

import type { ConsumerList, QueueRates } from '@queen-ts/client';
import { expect, test } from 'vitest';
import { findingsOf } from './findings.ts';
import type { Evidence } from './findings.ts';

function titlesFor(
  group: Partial<ConsumerList['groups'][number]>,
  rates?: QueueRates,
  more?: Partial<Evidence>,
) {
  const row = {
    queue: 'orders',
    group: 'billing',
    pending: 2400,
    processing: 4,
    lagSeconds: 0,
    waitingConsumers: 0,
    lastPopAt: null,
    noConsumer: false,
    ...group,
  };
  return findingsOf({
    members: undefined,
    rates,
    consumers: { total: 1, observedSeconds: 900, groups: [row] },
    mostDeadLetters: [],
    largest: [],
    ...more,
  }).map(({ title, subject }) => `${title}: ${subject}`);
}

test('warns before the state budget is full, and links the largest holder', () => {
  const at = (usedRatio: number, tenant = 'acme') => {
    const usage = { usedBytes: 1000 * usedRatio, maxBytes: 1000 };
    const stateBudget = {
      ...usage,
      usedRatio,
      tenants: [
        {
          tenant: 'acme',
          ...usage,
          kinds: {
            kv: 800,
            jobs: 0,
            timers: 0,
            schedules: 0,
            pools: 0,
            streams: 0,
            traces: 0,
            other: 0,
          },
        },
      ],
      holders: [{ tenant: 'acme', kind: 'kv', name: 'sessions', bytes: 800 } as const],
      truncated: false,
    };
    const none = { members: undefined, rates: undefined, consumers: undefined };
    return findingsOf({ ...none, mostDeadLetters: [], largest: [], stateBudget, tenant });
  };
  expect(at(0.8)).toEqual([]);
  const [warning] = at(0.85);
  expect([warning?.tone, at(1)[0]?.tone]).toEqual(['warning', 'bad']);
  expect(warning?.detail).toMatch(/Tenant acme holds .*KV namespace sessions/);
  expect(warning?.href).toContain('sessions');
  expect(at(0.85, 'other')[0]?.href).not.toContain('sessions');
});

test('reports a group that is stuck while it holds a lease and nothing is pushed', () => {
  expect(titlesFor({ lagSeconds: 299 })).toEqual([]);
  expect(titlesFor({ lagSeconds: 900, lagWithoutParentsSeconds: 5 })).toEqual([]);
  expect(titlesFor({ lagSeconds: 300 })).toEqual(['Far behind: billing on orders']);
});

test.each([
  ['rate_limit', 'At its rate limit'],
  ['inflight_limit', 'At its concurrency limit'],
  ['backoff', 'Far behind'],
  [null, 'Far behind'],
] as const)('a group whose oldest partition waits for %s is %s', (reason, title) => {
  const oldestWaits = [{ queue: 'orders', group: 'billing', reason }];
  expect(titlesFor({ lagSeconds: 300 }, undefined, { oldestWaits })).toEqual([
    `${title}: billing on orders`,
  ]);
});

test.each([
  [4, ['q0', 'q1', 'q2', 'q3']],
  [8, ['q0', 'q1', 'q2', 'q3', 'q4', 'at least 3 more']],
])('hides none of %i queues with dead letters', (length, subjects) => {
  const mostDeadLetters = Array.from({ length }, (_, i) => ({
    name: `q${i}`,
    messages: { deadLetter: 1 },
  }));
  const findings = findingsOf({ mostDeadLetters, largest: [] } as unknown as Evidence);
  expect(findings.map(({ subject }) => subject)).toEqual(subjects);
});

test('reports a backlog without a consumer once', () => {
  expect(titlesFor({ lagSeconds: 300, noConsumer: true })).toEqual([
    'No consumer: billing on orders',
  ]);
  expect(titlesFor({ lagSeconds: 300, group: null })).toEqual(['No consumer: orders']);
});

test('reports no growing lag for a queue that only Kafka groups read', () => {
  const growing = { pending: 60, pendingChange: 60, lagSeconds: 60 };
  const queues = ['orders', 'topic'].map((queue) => ({ queue, ...growing }));
  expect(titlesFor({ lagSeconds: 60 }, { queues } as QueueRates)).toEqual([
    'Lag is growing: orders',
  ]);
});

test('reports no growing lag for jobs that wait for their children', () => {
  const rates = { queues: [{ queue: 'orders', pending: 60, pendingChange: 60, lagSeconds: 60 }] };
  expect(titlesFor({ lagSeconds: 60, lagWithoutParentsSeconds: 0 }, rates as QueueRates)).toEqual(
    [],
  );
});

test('reports a Kafka group with lag that has lost its members', () => {
  const dead = {
    group: 'dead',
    state: 'Empty' as const,
    generation: 2,
    lag: 3,
    protocolType: 'consumer',
    protocol: '',
    memberCount: 0,
    topics: [],
  };
  const kafkaGroups = [{}, { state: 'Stable' as const }, { generation: 0 }, { lag: 0 }].map(
    (it) => ({
      ...dead,
      ...it,
    }),
  );
  expect(
    findingsOf({
      mostDeadLetters: [],
      largest: [],
      members: undefined,
      rates: undefined,
      consumers: undefined,
      kafkaGroups,
    }),
  ).toMatchObject([{ title: 'No consumer', subject: 'Kafka group dead' }]);
});

test('reports a partition that a failure has paused, but not one that an operator has', () => {
  const pausedPartitions = ['pauseOnFailure', 'ada'].map((by, i) => ({
    queue: 'orders',
    group: 'billing',
    partition: `p${i}`,
    pause: { by, at: '2026-01-01T00:00:00.000Z' },
  }));
  const evidence = { pausedPartitions, mostDeadLetters: [], largest: [] };
  expect(findingsOf(evidence as unknown as Evidence)).toMatchObject([{ subject: 'p0 of orders' }]);
});
