// A transaction's records and offsets appear together or never, whatever ends it.

import { DEFAULT_TENANT } from '@queen-ts/protocol';
import { expect, test } from 'vitest';
import { completed } from '../../state/view.ts';
import { readBackupFilter } from '../../store/backup-filter.ts';
import { pushCommand } from '../../testing/commands.ts';
import { restoredFrom } from '../../testing/deliveries.ts';
import { EngineDriver } from '../../testing/driver.ts';
import { dump } from '../../testing/dump.ts';
import { laneRecords } from '../../testing/lanes.ts';
import { readKafkaCommits } from '../kafka-groups/queries.ts';
import { storedBytesOf } from '../quotas/usage.ts';
import { awaitsTransaction } from './queries.ts';
import { KafkaTransactions } from './state.ts';

function start(limits = {}, access?) {
  const driver = new EngineDriver(limits);
  const transactions = driver.replica.state.feature(KafkaTransactions);
  const createTopic = () => {
    const topic = { queue: 't', options: { kafkaPartitions: 2 }, queueId: driver.mintId() };
    driver.plan({ kind: 'configure', mode: 'merge', ...topic, access });
  };
  createTopic();
  const read = (query, ...args) => completed(query(driver.replica.view(driver.nowUs), ...args));
  const init = (transactionalId = 'id', old = { producerId: -1, producerEpoch: -1 }) => {
    const plan = (op, fields) => {
      const number = transactions.get(access?.tenant ?? DEFAULT_TENANT, transactionalId)?.number;
      return driver.plan({
        kind: 'kafkaTransaction',
        transactionalId,
        op,
        number,
        access,
        ...fields,
      });
    };
    const { error, producerId, producerEpoch } = plan('init', { ...old, timeoutMs: 10_000 });
    const claim = { producerId, producerEpoch };
    const ask = (op, fields = {}) => plan(op, { ...claim, ...fields }).error;
    const commit = { topic: 't', lane: 1, leaderEpoch: -1, metadata: '' };
    let next = 0;
    return {
      error,
      claim,
      ask,
      offset: (offset) =>
        ask('offsets', {
          group: 'g',
          memberId: '',
          generation: -1,
          commits: [{ ...commit, offset }],
        }),
      /** Sends a record for each letter. Returns the base offset, or why the batch failed. */
      send: (keys, sequence = next, lane = 0) => {
        const items = [...keys].map((partition) => ({ queue: 't', partition }));
        const push = pushCommand(items, {
          idBase: driver.mintId(items.length),
          hashKey: driver.hashKey,
        });
        const producer = { id: producerId, epoch: producerEpoch, sequence, transactionalId };
        const [result] = driver.plan({
          kind: 'produce',
          batches: [{ push, lane, producer }],
          access,
        }).results;
        if (result.verdict !== 'stored') return result.refusal?.message ?? result.verdict;
        next += items.length;
        return result.baseOffset;
      },
    };
  };
  return {
    driver,
    createTopic,
    init,
    begin: (id = 'id') => {
      const producer = init(id);
      expect(producer.ask('begin')).toBe('NONE');
      return producer;
    },
    keys: () =>
      laneRecords(driver.replica, 't', { lane: 0 })
        .map((it) => it.partition)
        .join(''),
    committed: (requireStable = true) => {
      const [{ commit, error }] = read(
        readKafkaCommits,
        'g',
        [{ name: 't', lanes: [1] }],
        requireStable,
      )[0].lanes;
      return commit?.offset ?? error;
    },
    awaits: () => read(awaitsTransaction, 1, 0),
    rows: () => transactions.table.count,
    after: (seconds) => {
      driver.wait(seconds);
      driver.cycle(() => driver.engine.planDue());
    },
  };
}

test('records and offsets appear at the commit, at the offsets that their producer was told', () => {
  const { driver, begin, keys, committed, rows } = start();
  const { ask, send, offset } = begin();
  expect([send('aba'), send('aba', 0), send('c'), offset(7)]).toEqual([0, 'duplicate', 3, 'NONE']);
  expect([keys(), committed(), committed(false)]).toEqual(['', 'UNSTABLE_OFFSET_COMMIT', 'NONE']);
  expect(driver.pop({ queue: 't', partitions: 0 }).messages).toEqual([]);
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
  expect(['commit', 'commit', 'abort'].map((op) => ask(op))).toEqual([
    'NONE',
    'NONE',
    'INVALID_TXN_STATE',
  ]);
  expect([keys(), committed(), rows()]).toEqual(['abac', 7, 1]);
  expect([send('x'), offset(8)]).toEqual(['noTransaction', 'INVALID_TXN_STATE']);

  expect([ask('begin'), send('x'), offset(9)]).toEqual(['NONE', 4, 'NONE']);
  expect(['abort', 'abort', 'commit'].map((op) => ask(op))).toEqual([
    'NONE',
    'NONE',
    'INVALID_TXN_STATE',
  ]);
  expect([ask('begin'), send('d'), ask('commit')]).toEqual(['NONE', 4, 'NONE']);
  expect([keys(), committed(), rows()]).toEqual(['abacd', 7, 1]);
  expect(driver.pop({ queue: 't', partitions: 0 }).messages).toHaveLength(5);
});

test('transactions on one lane are appended in the order of their commits', () => {
  const { begin, keys } = start();
  const [first, second] = [begin('first'), begin('second')];
  expect([first.send('a'), second.send('b'), second.ask('commit'), first.send('c')]).toEqual([
    0,
    0,
    'NONE',
    2,
  ]);
  expect([keys(), first.ask('commit'), keys()]).toEqual(['b', 'NONE', 'bac']);
});

test.each(['successor', 'timeout'])(
  'a %s aborts the transaction and fences its producer',
  (cause) => {
    const { begin, init, keys, committed, rows, after } = start();
    const { ask, send, offset, claim } = begin();
    after(9);
    expect([ask('begin'), send('a'), offset(1)]).toEqual(['NONE', 0, 'NONE']);
    if (cause === 'successor') init();
    else after(1);
    expect([ask('begin'), offset(2), ask('commit')]).toEqual(Array(3).fill('PRODUCER_FENCED'));
    expect([send('b'), keys(), committed(), rows()]).toEqual(['fenced', '', 'NONE', 1]);
    expect(init('id', claim).error).toBe(cause === 'timeout' ? 'NONE' : 'PRODUCER_FENCED');
  },
);

test('a repeated request for a new epoch gets the same one, and the last epoch a new producer id @slow', () => {
  const { driver, init } = start();
  const { claim } = init();
  expect([init('id', claim), init('id', claim)].map((it) => it.claim.producerEpoch)).toEqual([
    1, 1,
  ]);
  const last = driver.cycle(() => Array.from({ length: 32_765 }, () => init()).at(-1));
  expect(last.claim).toEqual({ ...claim, producerEpoch: 32_766 });
  expect(init().claim.producerEpoch).toBe(0);
  expect([last.ask('begin'), last.send('a')]).toEqual([
    'INVALID_PRODUCER_ID_MAPPING',
    'unknownProducer',
  ]);
});

test('a delayed request of an earlier transaction leaves the open one alone', () => {
  const { begin, keys } = start();
  const { ask, send } = begin();
  expect([ask('commit', { number: 1 }), ask('begin'), send('a')]).toEqual(['NONE', 'NONE', 0]);
  for (const op of ['commit', 'abort'])
    expect(ask(op, { number: 1 })).toBe('COORDINATOR_NOT_AVAILABLE');
  expect([keys(), ask('commit'), keys()]).toEqual(['', 'NONE', 'a']);
});

test('a large commit continues in steps without its producer, also after a full disk and past its timeout @slow', () => {
  const { driver, begin, init, keys, committed, awaits, after } = start();
  const { ask, send, offset } = begin();
  const batches = 'abcdefghij'.split('').map((key) => key.repeat(10_000));
  for (const batch of batches) send(batch);
  expect([offset(5), awaits()]).toEqual(['NONE', false]);
  expect([ask('commit'), ask('begin'), init().error]).toEqual(
    Array(3).fill('CONCURRENT_TRANSACTIONS'),
  );
  driver.isDiskFull = true;
  after(60);
  expect([ask('abort'), committed(), awaits()]).toEqual([
    'INVALID_TXN_STATE',
    'UNSTABLE_OFFSET_COMMIT',
    true,
  ]);
  expect(dump(restoredFrom(driver))).toEqual(dump(driver.engine));
  driver.isDiskFull = false;
  after(1);
  expect([ask('commit'), committed(), awaits(), keys() === batches.join('')]).toEqual([
    'NONE',
    5,
    false,
    true,
  ]);
});

test('a transaction past the limit names it, and can only be aborted', () => {
  const { begin, keys } = start({ kafkaTransactionBytesMax: 5000 });
  const { ask, send } = begin();
  const refusal = expect.stringMatching(/limit of 5000 bytes.*commit more often/);
  expect([send('a'), send('b'.repeat(100)), ask('begin'), send('c')]).toEqual([
    0,
    refusal,
    'NONE',
    refusal,
  ]);
  expect([ask('commit'), ask('abort')]).toEqual(['INVALID_TXN_STATE', 'NONE']);
  expect([ask('begin'), send('d'), ask('commit'), keys()]).toEqual(['NONE', 0, 'NONE', 'd']);
});

test('a topic that was created again gets nothing of the old one, and an unused id expires', () => {
  const { driver, createTopic, begin, keys, committed, rows, after } = start();
  const { ask, send, offset } = begin();
  expect([send('a'), offset(1), driver.deleteQueue('t')]).toEqual([0, 'NONE', true]);
  createTopic();
  expect([send('b'), ask('commit'), keys(), committed()]).toEqual([0, 'NONE', 'b', 'NONE']);
  after(7 * 24 * 3600);
  expect([rows(), ask('begin')]).toEqual([0, 'INVALID_PRODUCER_ID_MAPPING']);
});

test('staged batches count against the quota, which cannot refuse their commit, and go with their tenant @slow', () => {
  const tenant = 'acme';
  const { driver, begin, rows } = start({}, { tenant });
  const stored = () => storedBytesOf(driver.replica.state, tenant);
  const [first, second] = [begin('first'), begin('second')];
  expect([second.send('a'), second.offset(1)]).toEqual([0, 'NONE']);
  const maxBytes = stored() + 20_000;
  driver.plan({ kind: 'setQuota', tenant, quota: { enabled: true, maxBytes } });
  const results = Array.from({ length: 200 }, (_, i) => first.send([`key-${i}`]));
  expect([results[0], results.at(-1)]).toEqual([0, expect.stringContaining('quota')]);
  expect(first.ask('commit')).toBe('NONE');
  expect(stored()).toBeLessThanOrEqual(maxBytes);
  let previous;
  do previous = driver.plan({ kind: 'deleteTenant', tenant, previous });
  while (previous.next !== undefined);
  expect([rows(), stored()]).toEqual([0, 0]);
});

test('a backup keeps the bytes of a batch only while it is staged', () => {
  const { driver, begin } = start();
  const { ask, send } = begin();
  send('a');
  const entry = driver.entries.at(-1);
  const kept = () =>
    completed(readBackupFilter(driver.replica.view(driver.nowUs))).keep(entry).kept;
  expect(kept()).toEqual([{ from: 0, toExclusive: entry.payload.length }]);
  expect([ask('abort'), ask('begin'), send('b'), kept()]).toEqual(['NONE', 'NONE', 0, []]);
});

test.each([0, 1])(
  'workers get a batch whose lane is gone at the commit, with %i lanes left',
  (left) => {
    const { driver, begin, keys } = start();
    const { ask, send } = begin();
    send('ab', 0, 1);
    for (const kafkaPartitions of [0, left]) driver.configure('t', { kafkaPartitions });
    expect([ask('commit'), keys()]).toEqual(['NONE', '']);
    expect(driver.pop({ queue: 't', partitions: 0, batch: 9 }).messages).toHaveLength(2);
  },
);

test('a topic that begins to read other queues takes the records that it has admitted, and no more', () => {
  const { driver, begin, keys } = start();
  const producer = begin();
  producer.send('ab');
  driver.configure('source');
  const route = { from: [{ queue: 'source' }] };
  const queueId = driver.mintId();
  driver.plan({ kind: 'configure', queue: 't', mode: 'merge', options: {}, queueId, route });
  const late = producer.send('c');
  expect(producer.ask('commit')).toBe('NONE');
  expect(keys()).toBe('ab');
  expect(late).toMatch(/reads other queues/);
});
