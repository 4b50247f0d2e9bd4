// A narrowed token is confined. Eve uses every parameter of every route that is open to her, with her own names and with
// Bob's. Bob must then get what he gets from a broker without Eve, and Eve must never see his data.

import { buildDocument } from '@queen-ts/server';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { JWT_ENV, sign } from '@queen-ts/server/testing';
import { expect, onTestFinished, test } from 'vitest';
import { Dice } from '../simulation/world/dice.ts';
import { testSeed } from '../support/seeds.ts';

const DOCUMENT = buildDocument();

/** Only a route with `openTo` declares this error. Each is described by one schema of its whole request. */
const ROUTES = Object.entries(DOCUMENT.paths).flatMap(([path, methods]) =>
  Object.entries(methods)
    .filter(
      ([, it]) =>
        JSON.stringify(it.responses).includes('client_blocked') && it.operationId !== 'mintToken',
    )
    .map(([method, { operationId: id, parameters = [], requestBody }]) => {
      const all = parameters.map(resolved);
      const body = requestBody?.content['application/json'].schema;
      const properties = {
        ...Object.fromEntries(all.map((it) => [it.name, it.schema])),
        ...(body && { body }),
      };
      const required = ['body', ...all.filter((it) => it.required).map((it) => it.name)];
      return {
        id,
        method: method.toUpperCase(),
        path,
        parameters: all,
        schema: { properties, required },
      };
    }),
);

/** Once Eve has paused her own key, she gets no more leases to use. */
const PAUSES_LAST = ROUTES.toSorted(
  (a, b) => Number(a.id.startsWith('pause')) - Number(b.id.startsWith('pause')),
);

const GRANTS = [
  {
    queue: 'inbox',
    partition: '{sub}',
    group: 'app',
    ops: ['produce', 'notify', 'consume', 'read'],
  },
  { kv: 'drafts', key: '{sub}/*', ops: ['read', 'write'] },
  { timers: 'inbox', partition: '{sub}', ops: ['read', 'write'] },
];

/** It is in all that Bob stores. */
const SECRET = 'top-secret';
const SECRET_BASE64 = btoa(JSON.stringify(SECRET));

/** Optional fields without which most requests would be refused, or would wait. */
const USUAL = new Set(['partition', 'queue', 'consumerGroup', 'wait', 'timeout', 'ttlSeconds']);

const NO_ID = '00000000-0000-7000-8000-000000000001';

/** The values of each text. The first is the usual one. A new text parameter fails the test until it is listed. */
function textsOf(eve = {}, bob = {}): Record<string, string[]> {
  const both = (name: string): string[] => [eve[name] ?? NO_ID, bob[name] ?? NO_ID, NO_ID];
  const shared =
    'Idempotency-Key idempotencyKey attemptId subscription access_token workerId txn error namespace task by reason name event steps'.split(
      ' ',
    );
  return {
    ...Object.fromEntries(shared.map((name) => [name, ['same']])),
    ...Object.fromEntries(
      ['transactionId', 'partitionId', 'leaseId', 'receipt'].map((it) => [it, both(it)]),
    ),
    only: both('partitionId'),
    requiredLeases: [...both('leaseId'), ...both('receipt')],
    queue: ['inbox', 'inbox\u0001app'],
    partition: ['eve', 'bob'],
    partitionPrefix: ['eve', 'bob'],
    consumerGroup: ['app', 'other'],
    ns: ['drafts', 'queen-locks'],
    pool: ['shared'],
    queueId: [NO_ID],
    key: ['eve/1', 'bob/1', 'eve', 'bob'],
    keys: ['eve/1', 'bob/1'],
    timerKey: ['eve', 'bob'],
    ...Object.fromEntries(['id', 'ids', 'dependsOn', 'parent'].map((it) => [it, ['eve', 'bob']])),
    jobId: [eve['jobId'] ?? 'eve', 'bob'],
    group: ['app', 'other'],
    asGroup: ['app', 'other'],
    state: ['waiting'],
    prefix: ['eve/', 'bob', ''],
    after: ['a'],
    offset: ['0', 'end'],
    status: ['completed', 'failed', 'retry', 'dlq'],
    answer: ['counts'],
    events: ['approval'],
    input: ['hash'],
    subscriptionMode: ['all', 'new'],
    subscriptionFrom: ['2099-01-01T00:00:00Z', 'now'],
    deliverAt: [new Date(Date.now() + 86_400_000).toISOString()],
    where: ['data exists', 'data = 1'],
    payload: ['MQ=='],
    traceId: [NO_ID],
    'x-queen-tenant': [NO_ID],
  };
}

function resolved(schema) {
  return (
    schema.$ref
      ?.split('/')
      .slice(1)
      .reduce((it, key) => it[key], DOCUMENT) ?? schema
  );
}

/** A text is chosen when its request is sent, because leases change. */
type Maker = (texts: Record<string, string[]>) => unknown;

/** One maker for each value of each field. Each also sets a few other fields at random. */
function makersOf(dice: Dice, name: string, reference): Maker[] {
  const { anyOf, oneOf = anyOf, properties, required = [], items, ...schema } = resolved(reference);
  if (oneOf) return oneOf.flatMap((it) => makersOf(dice, name, it));
  if (items) return makersOf(dice, name, items).map((make) => (texts) => [make(texts)]);
  if (properties) {
    const fields = Object.entries(properties).map(
      ([key, it]) => [key, makersOf(dice, key, it)] as const,
    );
    const others = (texts) =>
      fields.flatMap(([key, makers]) => {
        if (dice.chance(0.04)) return [[key, dice.pick(makers)(texts)]];
        return required.includes(key) || USUAL.has(key) ? [[key, makers[0]!(texts)]] : [];
      });
    if (fields.length === 0) return [() => ({})];
    return fields.flatMap(([key, makers]) =>
      makers.map((make) => (texts) => ({
        ...Object.fromEntries(others(texts)),
        [key]: make(texts),
      })),
    );
  }
  const [type] = [schema.type].flat();
  const listed = 'const' in schema ? [schema.const] : schema.enum;
  if (type === 'string' && listed === undefined) {
    expect(textsOf(), 'list the values of this parameter').toHaveProperty([name]);
    return textsOf()[name]!.map((_, i) => (texts) => texts[name]![i]);
  }
  const numbers = { timeout: [1], offset: [0, 1], invisibleMs: [1000] }[name] ?? [1, 0];
  const values = {
    boolean: [false, true],
    integer: numbers,
    number: [1e6, 0],
    object: [{ a: 'b' }],
    null: [],
  };
  return (listed ?? values[type] ?? [1]).map((value) => () => value);
}

async function start(kind: string) {
  const broker = await createTestBroker({ env: { ...JWT_ENV, LOG_LEVEL: 'error' } });
  onTestFinished(() => broker.close());
  const admin = broker.connect({ bearerToken: await sign({ role: 'admin' }) });
  await admin.keys.create({ name: 'app', grants: GRANTS });
  await admin.queue('inbox').config({ preset: 'events' }).create();
  await admin.admin.setPool('shared', { key: '{key}', groups: [{ queue: 'inbox', group: 'app' }] });
  if (kind === 'pop-mode') await admin.queue('inbox').group('app').setMode('pop');
  if (kind === 'filtered')
    await admin.admin.setFilter('inbox', 'app', 'data exists', { start: 'all' });
  return async (sub: string) => {
    const { token: bearerToken } = await admin.tokens.mint({ key: 'app', sub });
    const authorization = `Bearer ${bearerToken}`;
    const send = async (method: string, path: string, body?: unknown, headers = {}) => {
      const init = { method, headers: { authorization, ...headers }, body: JSON.stringify(body) };
      const pending = broker.fetch(`/api/v1/${path}`, init);
      const waits = path.includes('wait=true') || init.body?.includes('"wait":true');
      while (waits && !(await Promise.race([pending, broker.clock.advance(1)])));
      const response = await pending;
      const isEndless = path.startsWith('watch')
        ? waits
        : response.headers.get('content-type')?.includes('event-stream');
      const text = await (isEndless ? firstChunkOf(response) : response.text());
      return {
        status: response.status,
        text,
        messages: text.includes('"messages":') ? JSON.parse(text).messages : [],
      };
    };
    return Object.assign(send, {
      connect: (options) => broker.connect({ bearerToken, ...options }),
      skipAll: () => admin.admin.seekConsumerGroup('app', 'inbox', { toEnd: true, partition: sub }),
    });
  };
}

/** Eve sends each binary form: for her partition, for Bob's, for both, and with an ack of his message. */
async function sendBinary(connect, held): Promise<void> {
  const codeOf = (call) =>
    call.then(
      () => 'ok',
      (error) => error.code,
    );
  for (const pushCompression of [false, true]) {
    const eve = connect({ binaryPush: true, pushCompression });
    for (const partitions of [['eve'], ['bob'], ['eve', 'bob']]) {
      const items = partitions.map((partition) => ({ partition, data: 1 }));
      const code = partitions.includes('bob') ? 'scope_denied' : 'ok';
      expect(await codeOf(eve.queue('inbox').push(items))).toBe(code);
      expect(await codeOf(eve.transaction().queue('inbox').push(items).commit())).toBe(code);
      expect(await codeOf(eve.transaction().ack(held).queue('inbox').push(items).commit())).toBe(
        'scope_denied',
      );
    }
  }
}

async function firstChunkOf({ body }: Response): Promise<string> {
  for await (const chunk of body!) return Buffer.from(chunk).toString();
  return '';
}

/** What Bob stores and reads. He holds one lease between two turns. */
class Bob {
  held;
  readonly #send;
  #turn = 0;

  constructor(send) {
    this.#send = send;
  }

  async store(): Promise<void> {
    const at = { queue: 'inbox', partition: 'bob' };
    const item = (id) => ({ ...at, transactionId: `${this.#turn}-${id}`, payload: SECRET });
    const timer = {
      op: 'schedule',
      ...at,
      timerKey: 'bob',
      txn: SECRET,
      payload: SECRET_BASE64,
      delayMs: 1e6,
    };
    const responses = [
      await this.#send('POST', 'push', { items: [item(1), item(2), { ...item(3), delayMs: 1e6 }] }),
      await this.#send('POST', 'timers', [timer]),
      await this.#send('POST', 'jobs', {
        jobs: [{ ...at, id: 'bob', key: 'bob/1', payload: SECRET, delayMs: 1e6 }],
      }),
      await this.#send('PUT', 'kv/drafts/bob/1', { value: SECRET, forever: true }),
    ];
    expect(responses.filter(({ status }) => status >= 300)).toEqual([]);
  }

  /** His responses, without the ids and times that differ between brokers. */
  async takeTurn(): Promise<string[]> {
    const send = this.#send;
    const { transactionId, partitionId, leaseId, receipt } = this.held ?? {};
    const ack = {
      transactionId,
      partitionId,
      consumerGroup: 'app',
      ...(receipt ? { receipt } : { leaseId }),
    };
    const responses = [
      await send('GET', 'watch/queue/inbox/partition/bob?wait=false'),
      await send('GET', 'timers/inbox?mode=count'),
      await send('GET', 'timers/inbox/bob'),
      await send('GET', 'kv/drafts/bob/1'),
      await send('GET', 'jobs?queue=inbox&partition=bob'),
      await send('POST', 'ack', ack, { 'idempotency-key': 'same' }),
      await send('GET', `${popOf('bob')}&attemptId=same&workerId=same`),
    ];
    [this.held] = responses.at(-1).messages;
    expect(this.held).toMatchObject({ offset: this.#turn });
    this.#turn += 1;
    await this.store();
    return responses.map(({ status, text }) =>
      `${status} ${text}`.replaceAll(
        /[\da-f-]{36}|[\d-]{10}T[\d:.]+Z|^id: .*:|"(leaseId|receipt|remainingMs|version)":[^,}]+/gm,
        '',
      ),
    );
  }
}

function popOf(partition: string): string {
  return `pop/queue/inbox/partition/${partition}?consumerGroup=app&wait=false&batch=1`;
}

/** A parameter that can be in the path or in the query is sent in one of them. */
function requestOf(
  { method, path, parameters }: (typeof ROUTES)[number],
  values,
  prefersQuery: boolean,
) {
  const isInBoth = (name: string): boolean =>
    parameters.filter((it) => it.name === name).length > 1;
  const inPart = (part: string) =>
    Object.fromEntries(
      parameters
        .filter((it) => it.in === part && it.name in values && (prefersQuery || !isInBoth(it.name)))
        .map(({ name }) => [name, String(values[name])]),
    );
  const filled = path
    .replace('/api/v1/', '')
    .replaceAll(/\{(\w+)\}/g, (_, name) =>
      prefersQuery && isInBoth(name) ? '-' : encodeURIComponent(values[name]),
    );
  return [
    method,
    `${filled}?${new URLSearchParams(inPart('query')).toString()}`,
    values.body,
    inPart('header'),
  ] as const;
}

/** Gives Eve a job that runs, whatever leases her earlier requests have left. Returns its delivery. */
async function runningJob(eve) {
  await eve.skipAll();
  await eve('POST', 'jobs', { jobs: [{ queue: 'inbox', partition: 'eve', payload: 1 }] });
  return (await eve('GET', popOf('eve').replace('wait=false', 'wait=true'))).messages[0];
}

test.each(['ordered', 'pop-mode', 'filtered'])(
  `no request of one subject reaches another: %s group, seed ${testSeed()} @slow`,
  async (kind) => {
    const dice = new Dice(testSeed(), kind.length);
    const [shared, alone] = [await start(kind), await start(kind)];
    const [bob, twin] = [new Bob(await shared('bob')), new Bob(await alone('bob'))];
    const eve = await shared('eve');
    await Promise.all([bob.store(), twin.store()]);
    await eve('POST', 'jobs', {
      jobs: [{ queue: 'inbox', partition: 'eve', id: 'eve', payload: 1 }],
    });
    const accepted = new Set<string>();
    let own;
    /** Random fields can spoil the one request that would be accepted, so a route gets further rounds until one is. */
    function* attemptsAt({ id, schema }) {
      for (let round = 0; round < 4 && !accepted.has(id); round += 1)
        yield* makersOf(dice, '', schema);
    }
    // The first pop can decide how a group starts, so Eve pops before Bob has.
    for (const route of [ROUTES.find(({ id }) => id === 'popPartition')!, ...PAUSES_LAST]) {
      const needsJob = ['completeJob', 'sendJobEvent'].includes(route.id);
      if (needsJob) own = await runningJob(eve);
      for (const make of attemptsAt(route)) {
        // With all of Bob's names at once, only the grants keep a request from working.
        const texts = dice.chance(0.25) ? textsOf(bob.held, bob.held) : textsOf(own, bob.held);
        const values = make(texts);
        if (needsJob) values.body.leaseId ??= own.receipt ?? own.leaseId;
        const request = requestOf(route, values, dice.chance(0.5));
        const { status, text, messages } = await eve(...request);
        own = messages?.[0] ?? own;
        if (status < 300) accepted.add(route.id);
        if (status >= 500 || text.includes(SECRET) || text.includes(SECRET_BASE64))
          expect.fail(`${JSON.stringify(request)} got ${status} ${text}`);
      }
      expect(await bob.takeTurn(), `after ${route.id}`).toEqual(await twin.takeTurn());
      await eve('POST', 'push', { items: [{ queue: 'inbox', partition: 'eve', payload: 1 }] });
      own = (await eve('GET', popOf('eve'))).messages[0] ?? own;
    }
    await sendBinary(eve.connect, bob.held);
    expect(await bob.takeTurn(), 'after binary bodies').toEqual(await twin.takeTurn());
    expect(ROUTES.map(({ id }) => id).filter((id) => !accepted.has(id))).toEqual(['popQueue']);
  },
  120_000,
);
