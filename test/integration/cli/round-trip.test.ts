// `export` and then `apply` is the identity. The settings are those of the OpenAPI document, so a new one fails
// these tests until it has values here and survives the round trip.

import { buildDocument } from '@queen-ts/server';
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { startCli } from './fixture.ts';

type Cli = Awaited<ReturnType<typeof startCli>>;

const { paths, components } = JSON.parse(JSON.stringify(buildDocument()));
const COUNTS = [0, 1, 77, 2 ** 31 - 1];
const SIGNED = [-(2 ** 31), -1, ...COUNTS];
const FLAGS = [true, false];
const TEXTS = ['null', ' a ', '007', 'true', 'a: b #c', '~', 'é\n"', '<<'];
const WAITS = [[], [0], [5, 1000]];
const RATES = [
  { count: 5, perMs: 1000 },
  { count: 9, perMs: 1, burst: 2 },
];

const QUEUE = {
  leaseTime: COUNTS,
  retryLimit: COUNTS,
  deadLetterQueue: FLAGS,
  dlqAfterMaxRetries: FLAGS,
  dedupWindowSeconds: COUNTS,
  delayedProcessing: COUNTS,
  windowBuffer: COUNTS,
  retentionEnabled: FLAGS,
  retentionSeconds: COUNTS,
  completedRetentionSeconds: COUNTS,
  maxWaitTimeSeconds: COUNTS,
  encryptionEnabled: FLAGS,
  retentionSinkHold: ['null', '1e3', 's3'],
  retentionSinkHoldMaxSeconds: [60, 31_536_000],
  minPopWaitTime: COUNTS,
  priority: SIGNED,
  retryDelay: SIGNED,
  ttl: SIGNED,
  maxSize: SIGNED,
  maxQueueSize: COUNTS,
  maxDeliveries: COUNTS,
  backoffMs: WAITS,
  windowBufferMaxSeconds: COUNTS,
  dlqRetentionSeconds: COUNTS,
  kafkaPartitions: [3],
  kafkaKeys: ['ignore'],
  kafkaCleanup: FLAGS,
  deadLetterNoticeQueue: TEXTS,
  backoffJitterPercent: [0, 1, 100],
  preset: ['jobs', 'events', 'live'],
  pauseOnFailure: FLAGS,
  maxExpiries: COUNTS,
  idRetentionSeconds: COUNTS,
  keepFinishedJobs: COUNTS,
  durableSteps: FLAGS,
  jobDeadlineSeconds: [0, 1, 77],
  jobKeepSeconds: [0, 1, 77],
  namespace: TEXTS,
  task: TEXTS,
};
/** A response shows these values only under a preset. */
const OFF = { backoffMs: [], backoffJitterPercent: 0, maxExpiries: 0, pauseOnFailure: false };
const KAFKA = {
  'cleanup.policy': ['compact', 'compact, delete'],
  'retention.ms': ['-1', '1500'],
  'max.compaction.lag.ms': ['9223372036854775807'],
  'min.cleanable.dirty.ratio': ['0.50'],
  'leader.replication.throttled.replicas': ['', '*'],
  preallocate: ['TRUE'],
};
const POP = {
  invisibleMs: [1000, 5000],
  maxInvisibleMs: [5000, 600_000],
  maxInFlight: [1, 1000],
  maxUnsettled: [1000, 10_000],
  shareWorkers: [0, 2],
  maxDeliveries: [0, 16],
  retryLimit: [0, 3],
  backoffMs: WAITS,
  expiryBackoffMs: WAITS,
  lateAck: ['accept', 'reject'],
  deadLetter: ['inherit', 'on', 'off'],
};
const LIMITS = { rate: RATES, partitionRate: RATES, maxInFlight: [1, 50] };
const SCHEDULE = {
  queue: TEXTS,
  payload: [null, 1.5, ...TEXTS, { b: [{}], '<<': { a: 1 } }],
  partition: TEXTS,
  headers: [{}, { n: '1', null: '' }, { '007': '~' }],
  cron: ['*/5 9 * * *', '0  0 1 * * MON'],
  timezone: ['UTC', 'Europe/Rome'],
  everyMs: [1001, 5_400_000],
  missed: ['latest', 'all', 'none'],
  priority: [0, 1, 9],
  skipIfUnfinished: FLAGS,
  job: FLAGS,
};

const EPHEMERAL = {
  maxBytes: COUNTS,
  maxLength: COUNTS,
  policy: ['reject', 'dropOldest'],
  ttlSeconds: COUNTS,
  leaseSeconds: COUNTS,
  retryLimit: COUNTS,
  windowBuffer: [
    { ms: 0, count: 0 },
    { count: 5, ms: 20 },
  ],
};
const QUOTAS = {
  durable: { enabled: FLAGS, maxQueues: COUNTS, maxBytes: COUNTS, maxMessagesPerSecond: [1, 1e9] },
  kv: {
    enabled: FLAGS,
    maxRows: COUNTS,
    maxBytes: COUNTS,
    maxTimers: COUNTS,
    maxTimerHorizonSeconds: COUNTS,
    maxReadsPerSecond: [1, 9],
    maxWritesPerSecond: [1, 9],
  },
  streams: { enabled: FLAGS, maxQueries: COUNTS },
};

const some = (values: Record<string, unknown[]>, ...requiredKeys: string[]) =>
  fc.record(
    Object.fromEntries(Object.entries(values).map(([name, it]) => [name, fc.constantFrom(...it)])),
    { requiredKeys },
  );
const SETTINGS = fc.record({
  options: some(QUEUE),
  configs: some(KAFKA),
  pop: fc.option(some(POP)),
  isOrderedAgain: fc.boolean(),
  limits: some(LIMITS, 'maxInFlight'),
  schedule: some(SCHEDULE, 'queue', 'payload', 'everyMs'),
  ephemeral: some(EPHEMERAL),
  quotas: fc.record({
    durable: some(QUOTAS.durable, 'maxQueues'),
    kv: some(QUOTAS.kv),
    streams: some(QUOTAS.streams),
  }),
});
const NAMES = ['a', 'NULL', '08', 'b.c', 'false', '1e3'];
/** They are stored, but no file carries them. */
const WITHOUT_EFFECT = ['priority', 'retryDelay', 'ttl', 'maxSize', 'maxQueueSize'];

const ENV = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };

async function send({ broker }: Cli, method: string, path: string, body?: object) {
  const response = await broker.fetch(`/api/v1${path}`, {
    method,
    ...(body && { body: JSON.stringify(body) }),
  });
  const text = await response.text();
  expect(response.ok, text).toBe(true);
  return JSON.parse(text);
}

/** Every second queue is a topic. */
async function configure(cli: Cli, seed: number): Promise<void> {
  for (const [i, it] of (await fc.sample(SETTINGS, { seed, numRuns: NAMES.length })).entries()) {
    const queue = NAMES[i]!;
    const group = `/consumer-groups/g/queues/${queue}`;
    const topic =
      i % 2 === 0 ? { kafkaPartitions: 3 } : { kafkaPartitions: 0, kafkaCleanup: false };
    await send(cli, 'POST', '/configure', { queue, options: { ...it.options, ...topic } });
    if (i % 2 === 0)
      await send(cli, 'PUT', `/resources/queues/${queue}/kafka-configs`, { configs: it.configs });
    if (it.pop) await send(cli, 'PUT', `${group}/mode`, { mode: 'pop', options: it.pop });
    if (it.isOrderedAgain) await send(cli, 'PUT', `${group}/mode`, { mode: 'ordered' });
    await send(cli, 'PUT', `${group}/limits`, it.limits);
    await send(cli, 'PUT', `/schedules/${queue}`, {
      ...it.schedule,
      [it.schedule['cron'] ? 'everyMs' : 'timezone']: null,
    });
    await send(cli, 'POST', '/ephemeral/configure', { queue, options: it.ephemeral });
    for (const [kind, quota] of Object.entries(it.quotas))
      await send(cli, 'POST', '/resources/quota', { tenant: queue, kind, ...quota });
  }
}

/** Every setting as the HTTP API shows it, under its object and the name that `apply` has for it. */
async function settingsOf(cli: Cli): Promise<Record<string, unknown>> {
  const all = {};
  const add = (prefix: string, names: object, from = {}) => {
    const ignored = names === QUEUE ? WITHOUT_EFFECT : [];
    for (const name of Object.keys(names).filter((it) => !ignored.includes(it)))
      all[prefix + name.replace('everyMs', 'every')] = from[name];
  };
  for (const name of NAMES) {
    const group = `/consumer-groups/g/queues/${name}`;
    const { namespace, task, options, kafkaConfigs } = await send(
      cli,
      'GET',
      `/resources/queues/${name}`,
    );
    const { mode, ownOptions } = await send(cli, 'GET', `${group}/mode`);
    const schedule = await send(cli, 'GET', `/schedules/${name}`);
    add(`queue ${name} `, QUEUE, { ...OFF, ...options, namespace, task });
    add(`queue ${name} kafkaConfigs.`, KAFKA, kafkaConfigs);
    add(`group ${name} `, { ...POP, mode }, { ...ownOptions, mode });
    add(`group ${name} limits.`, LIMITS, await send(cli, 'GET', `${group}/limits`));
    add(`schedule ${name} `, SCHEDULE, { ...schedule, timezone: schedule.timezone ?? 'UTC' });
    const { queues } = await send(cli, 'GET', '/ephemeral/queues?ownOptions=true');
    add(`ephemeral ${name} `, EPHEMERAL, queues.find((it) => it.queue === name).ownOptions);
    const durable = await send(cli, 'GET', `/resources/quota?tenant=${name}`);
    for (const [kind, limits] of Object.entries(QUOTAS)) {
      const set = Object.entries({ durable, ...durable }[kind] ?? {}).filter(
        ([, it]) => it !== null,
      );
      add(`quota ${name} ${kind}.`, limits, { enabled: true, ...Object.fromEntries(set) });
    }
  }
  return all;
}

async function applied(cli: Cli, input: string, flags = ''): Promise<string[]> {
  const { code, out, error } = await cli.run(`apply -f - -o json${flags}`, { input });
  expect(code, error).toBe(0);
  return JSON.parse(out).flatMap(({ changes, ...row }) => {
    const kind = ['schedule', 'ephemeral', 'quota', 'group', 'queue'].find((it) => it in row);
    const object = `${kind} ${kind === 'group' ? row.queue : row[kind]}`;
    return changes.map((it: string) => `${object} ${it.split(':')[0]}`);
  });
}

function fieldsOf({ $ref, anyOf, properties }) {
  return properties ?? fieldsOf($ref ? components.schemas[$ref.split('/').at(-1)] : anyOf[0]);
}

test('every setting of the API has values here', () => {
  const body = (path: string, method = 'put') =>
    fieldsOf(paths[`/api/v1${path}`][method].requestBody.content['application/json'].schema);
  const group = '/consumer-groups/{group}/queues/{queue}';
  const names = (fields: object) => Object.keys(fields).sort();
  // `routing.test.ts` has the round trip of these four.
  const routes = { from: [], where: [], partitionBy: [], start: [] };
  expect([{ ...QUEUE, ...routes }, POP, LIMITS, SCHEDULE, EPHEMERAL].map(names)).toEqual(
    [
      fieldsOf(body('/configure', 'post').options),
      fieldsOf(body(`${group}/mode`).options),
      body(`${group}/limits`),
      body('/schedules/{name}'),
      fieldsOf(body('/ephemeral/configure', 'post').options),
    ].map(names),
  );
  expect(names({ ...QUOTAS.durable, ...QUOTAS.kv, ...QUOTAS.streams })).toEqual(
    names(body('/resources/quota', 'post')).filter((it) => !/^tenant|^kind|_/.test(it)),
  );
});

test.each([1, 2, 3, 4])(
  'an export makes an empty and a different broker equal, seed %i @slow',
  async (seed) => {
    const [source, empty, other] = [await startCli(ENV), await startCli(ENV), await startCli(ENV)];
    await configure(source, seed);
    await configure(other, -seed);
    // An export does not turn encryption off.
    for (const queue of NAMES)
      await send(other, 'POST', '/configure', { queue, options: { encryptionEnabled: false } });
    const [wanted, before] = [await settingsOf(source), await settingsOf(other)];
    const { out: text } = await source.run('export --quotas');
    await applied(empty, text);
    expect((await applied(other, text)).sort()).toEqual(
      Object.keys(wanted)
        .filter((it) => !isDeepStrictEqual(wanted[it], before[it]))
        .sort(),
    );
    for (const copy of [empty, other]) {
      expect(await settingsOf(copy)).toEqual(wanted);
      expect(await applied(copy, text, ' --check')).toEqual([]);
    }
  },
);

const TOPIC = `name: t
options: { kafkaPartitions: 2, kafkaCleanup: true, retentionEnabled: true, retentionSeconds: 1 }
kafkaConfigs: { cleanup.policy: compact, retention.ms: 1000 }`;

test('a file that does not mention a topic keeps it, and reports only the rest @slow', async () => {
  const cli = await startCli();
  await applied(cli, TOPIC);
  expect(await applied(cli, 'name: t')).toEqual([
    'queue t retentionEnabled',
    'queue t retentionSeconds',
  ]);
  expect((await cli.run('export')).out).toMatch(
    /Partitions: 2[^]*Cleanup: true[^]*policy: compact/,
  );
  expect(await applied(cli, '{ name: t, options: { kafkaPartitions: 0 } }')).toEqual(
    [
      'kafkaPartitions',
      'kafkaCleanup',
      'kafkaConfigs.cleanup.policy',
      'kafkaConfigs.retention.ms',
    ].map((it) => `queue t ${it}`),
  );
  expect((await cli.run('export')).out).not.toContain('kafka');
});

test('an apply that stops before the policy is stored leaves retention off', async () => {
  const cli = await startCli();
  const { code } = await cli.run('apply -f -', {
    input: TOPIC,
    fetch: async (url, init) =>
      url.endsWith('/kafka-configs') ? new Response('{}', { status: 403 }) : cli.forward(url, init),
  });
  expect(code).toBe(3);
  expect((await cli.run('export')).out).not.toContain('true');
  await applied(cli, TOPIC);
  expect(await applied(cli, TOPIC, ' --check')).toEqual([]);
});

test.each([
  'options: { leaseTime: 0 }',
  'options: { priority: 0, ttl: 0 }',
  'options: { kafkaPartitions: 1 }, kafkaConfigs: { cleanup.policy: "compact, delete" }',
])('%s is no drift once it is applied', async (fields) => {
  const cli = await startCli();
  await applied(cli, `{ name: t, ${fields} }`);
  expect(await applied(cli, `{ name: t, ${fields} }`, ' --check')).toEqual([]);
});

test('apply remarks on a retention.ms that the options contradict', async () => {
  const { run } = await startCli();
  expect((await run('apply -f -', { input: TOPIC })).error).toBe('');
  const longer = TOPIC.replace('1000', '5000');
  expect((await run('apply -f -', { input: longer })).error).toBe('');
  const { error } = await run('apply -f -', { input: longer.replace('compact', 'delete') });
  expect(error).toContain('retentionSeconds=5');
});

test.each([9000, 90_000])('a config name of %i characters gets a short error', async (length) => {
  const { queen } = await startCli();
  await expect(queen.admin.setKafkaConfigs('t', { ['k'.repeat(length)]: '1' })).rejects.toThrow(
    /^.{0,100}config.{0,400}$/,
  );
});

test('an export can be applied with ephemeral queues off, and with a queue that has no name', async () => {
  const cli = await startCli();
  for (const queue of ['', 'a']) await send(cli, 'POST', '/configure', { queue });
  await send(cli, 'POST', '/system/ephemeral', { enabled: false });
  const { out } = await cli.run('export');
  expect(out).toContain('empty name');
  expect(await applied(cli, out, ' --check')).toEqual([]);
});

test.each([
  '{ kind: Quota, name: acme, durable: { maxMessagesPerSecond: 0 } }',
  '{ kind: EphemeralQueue, name: "\\t" }',
])('%s is refused before the first change', async (object) => {
  const { run } = await startCli();
  const { error } = await run('apply -f -', { input: `name: first\n---\n${object}` });
  expect(error).toMatch(/line 3|:3/);
  expect((await run('export --quotas')).out).toBe('');
});

test('an ordered group is exported if it has kept options of pop mode, and otherwise not', async () => {
  const cli = await startCli();
  await send(cli, 'POST', '/configure', { queue: 'q' });
  await cli.queen.queue('q').group('plain').wait(false).pop();
  for (const body of [{ mode: 'pop', options: { maxInFlight: 4 } }, { mode: 'ordered' }])
    await send(cli, 'PUT', '/consumer-groups/g/queues/q/mode', body);
  const { out } = await cli.run('export');
  expect(out).toMatch(/name: g\nmode: ordered\noptions:\n {2}maxInFlight: 4\n$/);
});
