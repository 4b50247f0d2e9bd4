// The tables of jobs, tasks and the other features.

import type { Table } from './rows.ts';

/** Figures that the README also shows. */
export const JOB_RATE = 'jobs with results (1/s)';
export const WORKFLOW_RATE = 'workflows (1/s)';
export const WORKFLOW_LATENCY = 'one at a time, p50 (ms)';

export const FEATURE_TABLES: Record<string, Table> = {
  jobs: [
    ['Load', 'Jobs with results per second', '÷ BullMQ', 'Core thread for each (µs)'],
    {
      BullMQ: jobs('bullmq'),
      'Pop mode': jobs('queen'),
      'Ordered, with a partition for each of 100,000 entities': jobs('entities'),
      'The same in a pool': jobs('pool'),
      'The same in a pool that limits concurrency, without prefetch': jobs('limits'),
    },
  ],
  python: [
    ['One Python worker', 'Jobs with results per second'],
    {
      'Queen TS, `async def`': [`python/queen: ${JOB_RATE}`],
      'Queen TS, `def`': [`python/queen-threads: ${JOB_RATE}`],
      'Celery on Redis, solo pool': [`python/celery: ${JOB_RATE}`],
      'Celery on Redis, threads': [`python/celery-threads: ${JOB_RATE}`],
    },
  ],
  outbox: [
    ['Entity load', 'Stored per second', 'Until delivery, p50 (ms)', 'p99 (ms)'],
    { '`send()`': outbox('direct'), 'Through an outbox': outbox('outbox') },
  ],
  workflows: [
    ['System', 'Workflows per second', 'One at a time, p50 (ms)'],
    { 'Queen TS': workflows('queen'), Restate: workflows('restate'), DBOS: workflows('dbos') },
  ],
  features: [
    ['Feature', 'Per second', '÷ a plain message'],
    {
      'A plain message': feature('message'),
      'An ephemeral message': feature('ephemeral'),
      '`kv.put`': feature('kv-put'),
      'Request and reply': feature('request'),
      'A transaction of `kv.incr` and a send': feature('transaction'),
      'A stream that copies': feature('stream'),
    },
  ],
  routing: singleColumn({
    'CPU per pushed message: eight filtered groups that match an eighth each ÷ eight plain groups':
      'routing/8 filtered groups ÷ 8 plain groups: CPU per pushed message',
    'Push to delivery, p50: through a filter ÷ direct':
      'routing/routed ÷ direct: push to delivery p50',
    'Memory for each of 10,000 watchers (KiB)': 'watchers/memory per watcher (KiB)',
    "Lag of a standby at half the source's capacity and 80 ms of round trip, p99 (ms)":
      'standby/lag p99 (ms)',
    'CPU of the source with one mirror ÷ without': 'standby/source CPU with a mirror ÷ without',
    'From a promotion to the first confirmed push, with 512 MiB of messages (s)':
      'standby/promotion to the first confirmed push (s)',
    'Pause of a watcher after the address has moved in a switch (s)':
      'standby/pause of a watcher (s)',
    'The same of a feed reader (s)': 'standby/pause of a feed reader (s)',
  }),
  pools: singleColumn({
    "A small key's wait beside a key with a million ready partitions, p99, with handlers of 20 ms (ms)":
      "pools/warm: a small key's wait, p99 (ms)",
    'The same directly after a restart (ms)': "pools/restarted: a small key's wait, p99 (ms)",
    'From that restart until the million are in fair order (s)':
      'pools/restarted: until all partitions are in order (s)',
    'Rate of the entity load in a pool with 10,000 keys ÷ without':
      'pools/10,000 keys ÷ no pool: pushed and consumed',
    'Calls made ÷ calls allowed, for a key at its rate over three queues':
      'pools/at its rate: calls made ÷ allowed',
  }),
  neighbours: [
    ['Burst', "The other tenant's longest lateness (ms)", 'Items of the burst per second'],
    {
      'Timers that are due together': burst('timers'),
      'Delayed jobs': burst('delayed'),
      'Jobs with one dependency': burst('dependent'),
      'Messages for a new route': burst('routed'),
      'A purge of jobs': burst('purge'),
      'An erasure of jobs': burst('erasure'),
      'The deletion of a queue of jobs': burst('deletion'),
    },
  ],
};

function singleColumn(rows: Record<string, string>): Table {
  const entries = Object.entries(rows).map(([label, cell]) => [label, [cell]] as const);
  return [['Figure', 'Result'], Object.fromEntries(entries)];
}

function jobs(name: string): string[] {
  return [
    `jobs/${name}: ${JOB_RATE}`,
    `jobs/${name} ÷ bullmq: jobs with results`,
    `jobs/${name}: core thread for each (µs)`,
  ];
}

function outbox(name: string): string[] {
  return ['messages stored (1/s)', 'time to delivery p50 (ms)', 'time to delivery p99 (ms)'].map(
    (value) => `outbox/${name}: ${value}`,
  );
}

function workflows(name: string): string[] {
  return [WORKFLOW_RATE, WORKFLOW_LATENCY].map((value) => `workflows/${name}: ${value}`);
}

function feature(name: string): string[] {
  return [`features/${name}: rate (1/s)`, `features/${name} ÷ message: rate`];
}

function burst(name: string): string[] {
  return ['longest lateness, other tenant (ms)', 'burst (1/s)'].map(
    (value) => `neighbours/${name}: ${value}`,
  );
}
