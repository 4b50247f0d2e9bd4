import { completed, COUNT } from '@queen-ts/engine';
import { expect, test } from 'vitest';
import { mergeHistories } from './merge.ts';
import { ALL, KEYS_MAX, QueueHistory } from './queue-history.ts';

const START_MS = 1_700_000_040_000;

function push(history, atMs, pushed: [string, number][]) {
  const rows = pushed.map(([queue, count]) => {
    const counts = Array(COUNT.WIDTH).fill(0).with(COUNT.PUSHED, count);
    return { tenant: 't', queue, counts };
  });
  completed(history.recordActivity(atMs, rows));
}

function read(history, query) {
  const all = { access: { tenant: 't' }, namespace: '', task: '', isByQueue: false };
  const range = { fromMs: START_MS, toMs: START_MS + 59_999, bucketMs: 5000 };
  return mergeHistories([completed(history.query({ ...all, ...range, ...query }, () => true))]);
}

const pushed = (bucket, name = ALL) => bucket.activity(name)?.[COUNT.PUSHED];

test('of 30,000 queues a step keeps the busiest and those asked for, and the total of all', () => {
  const history = new QueueHistory();
  const queues = Array.from({ length: 30_000 }, (_, i) => [`q${i}`, i + 1]);
  push(history, START_MS, queues);
  expect(read(history, { queue: 'q0' }).map((it) => pushed(it))).toEqual([undefined]);
  push(history, START_MS + 5000, queues);
  expect(read(history, { queue: 'q0' }).map((it) => pushed(it))).toEqual([undefined, 1]);

  const [minute] = read(history, { isByQueue: true, bucketMs: 60_000 });
  expect([minute.isCut, minute.names.length]).toEqual([true, KEYS_MAX]);
  expect([pushed(minute, 'q29999'), pushed(minute, 'q0')]).toEqual([60_000, undefined]);
  const [whole] = read(history, { bucketMs: 60_000 });
  expect([whole.isCut, pushed(whole)]).toEqual([false, 30_000 * 30_001]);
});

test('a step is overwritten when its ring comes round, and the minutes still have it', () => {
  const history = new QueueHistory();
  push(history, START_MS, [['q', 3]]);
  const laterMs = START_MS + 181 * 5000;
  push(history, laterMs, [['q', 4]]);
  expect(read(history, {})).toEqual([]);
  expect(read(history, { fromMs: laterMs, toMs: laterMs }).map((it) => pushed(it))).toEqual([4]);
  expect(read(history, { toMs: laterMs, bucketMs: 60_000 }).map((it) => pushed(it))).toEqual([
    3, 4,
  ]);
});

test('a step whose leader has lost its counts has no rates, and an idle step has 0', () => {
  const sampled = (isLeader) => {
    const history = new QueueHistory();
    completed(history.recordBacklog(START_MS, [], isLeader));
    return read(history, {}).map((it) => pushed(it));
  };
  expect([sampled(false), sampled(true)]).toEqual([[undefined], [0]]);
});
