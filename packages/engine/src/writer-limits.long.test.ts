// Every writer meets the limits on partitions, queues and bytes, and removal works at each of them.

import { encodeUtf8, randomBelow, SeededRng } from '@queen-ts/base';
import { DEFAULT_TENANT, SEALING } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { KafkaTransactions } from './features/kafka-transactions/state.ts';
import { storedBytesOf } from './features/quotas/usage.ts';
import { Timers } from './features/timers/state.ts';
import { budgetedPartitions } from './state/numbers.ts';
import { pushCommand } from './testing/commands.ts';
import { restoredFrom } from './testing/deliveries.ts';
import { EngineDriver } from './testing/driver.ts';
import { dump } from './testing/dump.ts';
import { laneRecords } from './testing/lanes.ts';

const NONE = new Uint8Array(0);
const COMPACT = { 'cleanup.policy': 'compact', 'delete.retention.ms': '0' };
const keys = (count, from = 0) => Array.from({ length: count }, (_, i) => `k${from + i}`);
const tombstone = (item) => ({
  ...item,
  data: null,
  headers: { ...item.headers, 'kafka.value': 'null' },
});
const inPartition = (partition, queue = 't') => ({ queue, partition, data: 1 });
const inHeader = (key) => ({ ...inPartition('~0'), headers: { 'kafka.key': btoa(key) } });
const records = (names, queue = 't') => names.map((name) => inPartition(name, queue));

/** A cluster with the topic `t`. */
function start(limits, configs = {}, options = {}) {
  const driver = new EngineDriver(limits);
  const { engine, hashKey } = driver;
  const { state } = engine;
  driver.checksRows = false;
  driver.plan({
    kind: 'configureTopic',
    action: 'create',
    queue: 't',
    queueId: driver.mintId(),
    options: { kafkaPartitions: 1, ...options },
    configs: Object.entries(configs),
  });
  const pushOf = (items) => pushCommand(items, { idBase: driver.mintId(items.length), hashKey });
  const produce = (items, producer?) => {
    const batches = [{ push: pushOf(items), lane: 0, producer }];
    const [{ refusal, verdict }] = driver.plan({ kind: 'produce', batches }).results;
    return refusal?.code ?? verdict;
  };
  const begin = (transactionalId) => {
    const plan = (op, fields) => {
      const number = state.feature(KafkaTransactions).get(DEFAULT_TENANT, transactionalId)?.number;
      return driver.plan({ kind: 'kafkaTransaction', transactionalId, op, number, ...fields });
    };
    const { producerId, producerEpoch } = plan('init', {
      producerId: -1,
      producerEpoch: -1,
      timeoutMs: 900_000,
    });
    const ask = (op) => plan(op, { producerId, producerEpoch }).error;
    const producer = { id: producerId, epoch: producerEpoch, sequence: 0, transactionalId };
    const send = (items) => {
      const result = produce(items, producer);
      if (result === 'stored') producer.sequence += items.length;
      return result;
    };
    ask('begin');
    return { ask, send };
  };
  const after = (seconds) => {
    driver.wait(seconds);
    driver.cycle(() => engine.planDue());
  };
  const clean = (rounds = 1) => {
    for (let i = 0; i < rounds; i += 1) {
      after(31);
      while (!driver.cycle(() => engine.planRetention(999)));
      for (const pass of ['lanes', 'keys'])
        while (!driver.cycle(() => engine.planTopicCleanup(pass, 999)));
    }
  };
  const setQuota = (quota) =>
    driver.plan({ kind: 'setQuota', tenant: DEFAULT_TENANT, quota: { enabled: true, ...quota } });
  return { driver, state, pushOf, produce, begin, after, clean, setQuota };
}

/** Each writer takes the items of one queue. Their source of dead letters and streams takes one partition. */
function writersOf({ driver, pushOf, produce, begin }) {
  driver.push(keys(12).map((id) => ({ queue: 'source', id })));
  const { messages } = driver.pop({ queue: 'source', batch: 12 });
  driver.ack(messages.map(({ id, lease }) => ({ partition: 1, id, lease, status: 'dlq' })));
  const { queryId } = driver.plan({
    kind: 'registerStream',
    name: 'n',
    sourceQueue: 'source',
    configHash: 'a',
    mintedId: driver.mintId(),
  });
  const content = { headers: NONE, payload: encodeUtf8('1') };
  const sealing = SEALING.NONE;
  const timers = (items, delayUs) => ({
    kind: 'timers',
    operations: items.map((it) => ({
      op: 'schedule',
      ...it,
      ...content,
      timerKey: it.partition,
      delayUs,
      sealing,
    })),
    idBase: driver.mintId(items.length),
    producerSub: null,
  });
  const positions = (items) => ({
    kind: 'positions',
    positions: items.map((it) => ({ ...it, group: 'g', offset: 0, subscriptionMode: 'all' })),
  });
  const transact = (push, ...riders) =>
    driver.plan({ kind: 'transaction', transactionId: driver.mintId(), acks: [], push, riders });
  const timing = { cron: '', timezone: '', everyMs: 1000, missed: 'latest' };
  return {
    push: (items) => driver.plan(pushOf(items)),
    delayed: (items) =>
      driver.plan({ ...pushOf(items), delays: new Float64Array(items.length).fill(1e6) }),
    transaction: (items) => transact(pushOf(items)),
    positions: (items) => transact(undefined, positions(items)),
    riders: (items) =>
      transact(pushOf(items.slice(0, 2)), timers(items.slice(1, 3), 0), positions(items.slice(2))),
    timers: (items) => driver.plan(timers(items, 1e6)),
    timersNow: (items) => driver.plan(timers(items, 0)),
    schedules(items) {
      for (const it of items) {
        const definition = { ...it, ...timing, ...content, fingerprint: NONE };
        driver.plan({ kind: 'schedule', op: 'put', name: it.partition, definition, sealing });
      }
    },
    replay(items) {
      const letters = driver.deadLetters().slice(0, items.length);
      driver.cycle(() =>
        letters.map(({ deadLetterId: id }, i) =>
          driver.plan({ kind: 'replayDeadLetter', id, ...items[i], messageId: driver.mintId() }),
        ),
      );
    },
    stream: (items) =>
      driver.plan({ kind: 'streamCycle', queryId, partition: 1, ops: [], push: pushOf(items) }),
    produce,
    kafkaTransaction(items) {
      const { send, ask } = begin('whole');
      ask(items.every((it) => send([it]) === 'stored') ? 'commit' : 'abort');
    },
  };
}

test.each(Object.keys(writersOf(start({}))))(
  '%s can take the last partition, and no more',
  (name) => {
    const [fitting, exceeding] = [5, 6].map((count) => {
      const cluster = start({ partitionsMax: 6 });
      writersOf(cluster)[name](records(keys(count)));
      cluster.after(2);
      return cluster.state.partitions.count;
    });
    const isAtomic = /transaction|positions|riders|stream|produce/i.test(name);
    expect([fitting, exceeding]).toEqual([6, isAtomic ? 1 : 6]);
  },
);

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'random writers stay within the limits, and deletion makes room, seed %i',
  (seed) => {
    const rng = new SeededRng(seed);
    const below = (end) => randomBelow(rng, end);
    const limits = { partitionsMax: 5 + below(30), queuesMax: 3 + below(2) };
    const cluster = start(limits);
    const { driver, state, begin, after, setQuota } = cluster;
    const writers = Object.values(writersOf(cluster));
    const open = [begin('a'), begin('b')];
    if (seed % 4 === 0) setQuota({ maxBytes: storedBytesOf(state, DEFAULT_TENANT) + 9000 });
    for (let step = 0; step < 80; step += 1) {
      const [dice, names, transaction] = [below(10), keys(1 + below(6), below(40)), open[below(2)]];
      if (dice < 6) writers[below(writers.length)](records(names, 'ttuvw'[below(5)]));
      else if (dice < 8) transaction.send(records(names));
      else if (dice < 9) after(2);
      else
        expect([below(2) ? 'commit' : 'abort', 'begin'].map(transaction.ask)).toEqual([
          'NONE',
          'NONE',
        ]);
      expect(state.partitions.count).toBeLessThanOrEqual(limits.partitionsMax);
      expect(state.queues.size).toBeLessThanOrEqual(limits.queuesMax);
    }
    expect(dump(driver.replica)).toEqual(dump(driver.engine));
    for (const { ask } of open) ask('abort');
    for (const queue of ['source', 't', 'u', 'v', 'w']) driver.deleteQueue(queue);
    for (let i = 0; i < 5; i += 1) driver.cycle(() => driver.engine.planHousekeeping(999));
    expect(state.partitions.count).toBe(0);
    setQuota({});
    expect(driver.transact({ push: records(keys(limits.partitionsMax)) }).kind).toBe('transaction');
  },
);

test('a timer waits for room', () => {
  const cluster = start({ partitionsMax: 1 });
  const { driver, state, after } = cluster;
  writersOf(cluster).timersNow(records(['a']));
  expect(state.feature(Timers).table.count).toBe(1);
  driver.deleteQueue('source');
  driver.cycle(() => driver.engine.planHousekeeping(999));
  after(1);
  expect(laneRecords(driver.replica, 't', { lane: 0 })).toMatchObject([{ partition: 'a' }]);
});

test('a Kafka transaction reserves each new key once, and a new leader each record', () => {
  const { driver, state, produce, begin } = start({ partitionsMax: 3 });
  const { send, ask } = begin('id');
  produce(records(['a']));
  for (let i = 0; i < 3; i += 1) expect(send(records(['a', 'b', 'c']))).toBe('stored');
  expect([send(records(['d'])), produce(records(['d']))]).toEqual(['state_full', 'state_full']);
  const states = [state, driver.replica.state, restoredFrom(driver).state];
  expect(states.map((it) => it.reservedPartitions)).toEqual([2, 9, 9]);
  expect([ask('commit'), state.partitions.count]).toEqual(['NONE', 3]);
  expect([state.reservedPartitions, driver.replica.state.reservedPartitions]).toEqual([0, 0]);
});

test.each([
  ['in partitions', (key) => inPartition(key), {}],
  ['whose partitions have expired', (key) => inPartition(key), { maxWaitTimeSeconds: 1 }],
  ['in headers', inHeader, {}],
])('at the limit, tombstones free keys %s', (_name, recordOf, options) => {
  const { driver, state, produce, clean } = start({ partitionsMax: 10 }, COMPACT, options);
  const stored = [];
  for (const from of [0, 10, 20]) {
    const items = keys(10, from).map(recordOf);
    if (produce(items) === 'stored') stored.push(...items);
    clean();
  }
  expect(state.lanes.survivors.count).toBe(10);
  expect(produce([tombstone(inPartition('unknown'))])).toBe('state_full');
  expect(produce(stored.slice(1).map(tombstone))).toBe('stored');
  clean(4);
  expect(laneRecords(driver.replica, 't', { lane: 0 })).toMatchObject([{ offset: 0 }]);
  expect(driver.push({ queue: 'other' })).toMatchObject([{ status: 'queued' }]);
});

test.each([1, 2])(
  'tombstones in any order free a topic far beyond a lowered limit, seed %i',
  (seed) => {
    const rng = new SeededRng(seed);
    const { driver, state, produce, clean } = start({}, COMPACT);
    const items = keys(3000).map((key) => (seed % 2 ? inHeader(key) : inPartition(key)));
    for (let at = 0; at < items.length; at += 500) produce(items.slice(at, at + 500));
    Object.assign(driver.limits, { partitionsMax: 100 });
    clean();
    while (items.length > 0) {
      const batch = items.splice(randomBelow(rng, items.length), 300);
      expect(produce(batch.map(tombstone))).toBe('stored');
    }
    clean(40);
    expect([
      budgetedPartitions(state),
      laneRecords(driver.replica, 't', { lane: 0 }).length,
    ]).toEqual([0, 0]);
  },
);

test('tombstones pass a used-up maxBytes, but not without end', () => {
  const { state, produce, clean, setQuota } = start({}, COMPACT);
  const items = records(keys(10));
  produce(items);
  const maxBytes = storedBytesOf(state, DEFAULT_TENANT);
  setQuota({ maxBytes });
  expect(produce([tombstone(items[0]), items[1]])).toBe('storage_quota_exceeded');
  const results = keys(30).map(() => produce(items.map(tombstone)));
  expect([results[0], results.at(-1)]).toEqual(['stored', 'storage_quota_exceeded']);
  expect(storedBytesOf(state, DEFAULT_TENANT)).toBeLessThanOrEqual(2 * maxBytes);
  clean(2);
  expect(produce([items[0]])).toBe('stored');
});

test.each([1, 2, 3, 4, 5, 6])('timers that wait for room keep their order, seed %i', (seed) => {
  const rng = new SeededRng(seed);
  const { driver, state, pushOf, after } = start({ partitionsMax: 1 });
  driver.push(inPartition('open', 'q'));
  const sent = { a: [], b: [], open: [1] };
  const received = (partition) =>
    driver.pop({ queue: 'q', partition, batch: 99 }).messages.map(({ data }) => data);
  for (let data = 0; data < 40; data += 1) {
    if (data === 25) {
      expect(received('open')).toEqual(sent.open);
      const restored = restoredFrom(driver).state.feature(Timers);
      expect(restored.usage).toEqual(state.feature(Timers).usage);
      Object.assign(driver.limits, { partitionsMax: 3 });
    }
    const item = { queue: 'q', partition: Object.keys(sent)[randomBelow(rng, 3)], data };
    sent[item.partition].push(data);
    const content = { headers: NONE, payload: encodeUtf8(`${data}`), sealing: SEALING.NONE };
    const operations = [{ op: 'schedule', ...item, ...content, timerKey: `${data}`, delayUs: 0 }];
    if (randomBelow(rng, 2)) driver.plan({ ...pushOf([item]), delays: Float64Array.of(1) });
    else driver.plan({ kind: 'timers', operations, idBase: driver.mintId(), producerSub: null });
    after(randomBelow(rng, 4));
  }
  after(60);
  expect([received('a'), received('b')]).toEqual([sent.a, sent.b]);
  expect(state.feature(Timers).waiting.count).toBe(0);
});

test('notices add one partition for each that fails, however often their queue is changed', () => {
  const { driver, state } = start({ partitionsMax: 3 });
  const outcomes = ['n', 'n', 'o', 'p'].map((deadLetterNoticeQueue) => {
    const outcome = driver.configure('q', { deadLetterNoticeQueue });
    driver.push(records(keys(3), 'q'));
    for (const partition of keys(3)) {
      const [{ id, lease, partitionNumber }] = driver.pop({ queue: 'q', partition }).messages;
      driver.ack([{ partition: partitionNumber, id, lease, status: 'dlq' }]);
    }
    return outcome.code;
  });
  expect(state.partitions.count).toBe(6);
  expect(outcomes).toEqual([undefined, undefined, 'state_full', 'state_full']);
  expect(driver.pop({ queue: 'n', partition: 'k0', batch: 9 }).messages).toHaveLength(4);
});

test('a Kafka transaction keeps the room of a partition that is removed before its commit', () => {
  const cluster = start({ partitionsMax: 3 }, COMPACT);
  const { state, produce, begin, clean } = cluster;
  produce(records(keys(3)));
  const { send, ask } = begin('id');
  send(records(keys(3)));
  produce(records(keys(3)).map(tombstone));
  clean(4);
  expect(budgetedPartitions(state)).toBe(0);
  produce(records(keys(3, 3)));
  expect([ask('commit'), state.partitions.count, state.reservedPartitions]).toEqual(['NONE', 3, 0]);
});

test.each([
  ['state memory', ({ driver }) => Object.assign(driver.limits, { stateBytesMax: 1 })],
  ['maxBytes', ({ setQuota }) => setQuota({ maxBytes: 1 })],
  ['suspension', ({ setQuota }) => setQuota({ enabled: false })],
])('%s stops the records of a Kafka transaction, and not its abort', (_, reach) => {
  const cluster = start({});
  const { send, ask } = cluster.begin('id');
  expect(send(records(['a']))).toBe('stored');
  reach(cluster);
  expect(send(records(['b']))).not.toBe('stored');
  expect([ask('abort'), cluster.state.reservedPartitions]).toEqual(['NONE', 0]);
});
