// What a stream does with awkward data: wrong clocks, quiet partitions, large numbers, values that JSON
// lacks, slow functions, and state that an earlier release has written.

import { Stream } from '@queen-ts/client';
import { expect, test, vi } from 'vitest';
import { at, count, eventTime, eventually, setUp, START_MS } from './fixture.ts';

const YEAR = 365 * 86_400;

test.each([1, 2])(
  'the grace period admits events out of order, in batches of %i',
  async (batchSize) => {
    const { source, collect, feed, results } = await setUp();
    const stream = count(source.windowTumbling({ seconds: 60, gracePeriod: 30, eventTime }));
    await feed(await collect(stream, { batchSize }), ...at(10.001, 10, 89, 59, 90, 59));
    expect(results).toEqual([['', 0, 60, 3]]);
  },
);

test.each([
  ['windowTumbling', { seconds: 10 }, [['', 0, 10, 10]]],
  [
    'windowSession',
    { gap: 5 },
    [
      ['', YEAR, YEAR + 5, 1],
      ['', 0, 14, 10],
    ],
  ],
])('%s reports an event of next year, and counts the others', async (method, options, windows) => {
  const { source, collect, push, results, errors } = await setUp();
  await push(...at(YEAR, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 20));
  await collect(count(source[method]({ ...options, eventTime })), { batchSize: 1 });
  await eventually(() => expect(results).toEqual(windows));
  expect(errors).toMatchObject([{ code: 'future_event_time' }]);
});

test.each([
  ['an open window', 0, { count: 2, avg: 3 }],
  ['a watermark of next year', YEAR, { count: 1, avg: 5 }],
])('state of an earlier release is continued: %s', async (_, watermark, totals) => {
  const { queen, post, source, collect, push, results } = await setUp();
  await push({ at: 1, n: 5 }, { at: 10, n: 0 });
  const [{ partitionId }] = await queen.queue('in').group('other').pop();
  const { query_id } = await post('queries', {
    name: 'q',
    source_queue: 'in',
    config_hash: '8ef7e38017eb758fe36fe2aee9d28e405e23a766a9bd466dc8902be3ebf6b690',
  });
  const acc = { count: 1, avg: 1, __avg_sum: 1, __avg_count: 1 };
  await post('cycle', {
    query_id,
    partition_id: partitionId,
    state_ops: [
      { key: '__wm__', value: { eventTimeMs: START_MS + watermark * 1000 } },
      {
        key: `tumb:10\u001f2030-01-07T00:00:00.000Z\u001f${partitionId}`,
        value: { acc, windowStart: START_MS, windowEnd: START_MS + 10_000 },
      },
    ].slice(0, watermark === 0 ? 2 : 1),
  });
  await collect(
    source
      .windowTumbling({ seconds: 10, eventTime })
      .aggregate({ count: () => 1, avg: ({ n }) => n }),
  );
  await eventually(() => expect(results).toEqual([['', 0, 10, totals]]));
});

test('idleTimeout lets time close the windows of a quiet partition, each at its end @slow', async () => {
  const { clock, source, collect, feed, results } = await setUp();
  const options = { size: 200, slide: 100, eventTime, idleTimeout: 30, idleFlushMs: 2000 };
  const running = await collect(count(source.windowSliding(options)));
  await feed(running, ...at(-1010));
  await clock.advance(29_000);
  expect(results).toEqual([]);
  await clock.advance(3000);
  expect(results).toEqual([['', -1200, -1000, 1]]);
  await clock.advance(70_000);
  await feed(running, ...at(-905));
  expect(results).toHaveLength(1);
  await clock.advance(150_000);
  expect(results.slice(1)).toEqual([
    ['', -1100, -900, 2],
    ['', -1000, -800, 1],
  ]);
  expect(() => source.windowSession({ gap: 1, idleTimeout: 1 })).toThrow('need eventTime');
});

const IDS = '{"id":9007199254740993,"parent":9007199254740992}';

test.each([
  ['filter', (s) => s.filter(() => true), IDS, IDS],
  ['a gate', (s) => s.gate(() => true), '{"a":[9.50,1e999,1.0],"b\\"":"\\\\"}', undefined],
  [
    'a copy',
    (s) => s.map(({ data }) => ({ copy: data[0] })),
    '[9007199254740993]',
    '{"copy":9007199254740993}',
  ],
  ['no step', (s) => s, '9007199254740993', '{"value":9007199254740993}'],
  ['a change', (s) => s.map(({ data }) => Object.assign(data, { n: 2 })), '{"n":1.0}', '{"n":2}'],
])('numbers keep their digits through %s', async (_, steps, input, output = input) => {
  const { source, run, pushText, sinkText } = await setUp();
  await pushText(input);
  await run(steps(source).to('out'));
  expect(await sinkText()).toContain(`"data":${output}`);
});

test('large ids are separate keys, and pass through state', async () => {
  const { source, run, pushText, sinkText } = await setUp();
  await pushText('{"at":1,"id":9007199254740993}', '{"at":1,"id":9007199254740992}', '{"at":9}');
  const windows = source.keyBy(({ data }) => data.id).windowTumbling({ seconds: 5, eventTime });
  await run(
    count(windows)
      .map((n, { key }) => [key, n])
      .to('out'),
  );
  expect(await sinkText()).toMatch(/\["9007199254740992",1\].*\["9007199254740993",1\]/);
  const last = windows.reduce((_, { id }) => [id], []).to('ids');
  await run(last, { queryId: 'ids', batchSize: 2 });
  expect(await sinkText('ids')).toMatch(/\[9007199254740992\].*\[9007199254740993\]/);
});

test('a function gets a large integer as a bigint', async () => {
  const { source, run, pushText, sinkText } = await setUp();
  await pushText(IDS);
  await run(source.map(({ data }) => `order ${data.id}`).to('out'));
  expect(await sinkText()).toContain('order 9007199254740993');
});

const windowed = (source) => source.windowTumbling({ seconds: 5, eventTime });

const LARGE = ['{"at":1,"id":9007199254740993}', '{"at":2,"id":1234567890123456789}', '{"at":9}'];

test.each([
  ['payloads', (all, value) => [...all, value], [], `[${LARGE[0]},${LARGE[1]}]`],
  ['a copy', (first, { id }) => first ?? id, null, '{"value":9007199254740993}'],
])('reduce keeps the digits of %s from batch to batch', async (_, fold, initial, output) => {
  const { source, run, pushText, sinkText, errors } = await setUp();
  await pushText(...LARGE);
  await run(windowed(source).reduce(fold, initial).to('out'), { batchSize: 1, bigInts: false });
  expect(await sinkText()).toContain(`"data":${output}`);
  expect(errors).toEqual([]);
});

const NEAR = [1, 2, 3].map((n) => `{"at":1,"id":123456789012345678${n}}`);

test.each([
  ['all', (all, value) => [...all, value], `[${NEAR.join()}]`],
  ['all, newest first', (all, value) => [value, ...all], `[${NEAR.toReversed().join()}]`],
  ['the last', (_, value) => value, NEAR[2]],
])('reduce keeps payloads whose integers round to one number: %s', async (_, fold, output) => {
  const { source, run, pushText, sinkText, errors } = await setUp();
  await pushText(...NEAR, '{"at":9}');
  await run(windowed(source).reduce(fold, []).to('out'), { batchSize: 1, bigInts: false });
  expect(await sinkText()).toContain(`"data":${output}`);
  expect(errors).toEqual([]);
});

test('reduce refuses an integer that it cannot tell from one of an earlier batch', async () => {
  const { source, run, pushText, errors } = await setUp();
  await pushText('{"at":1,"id":9007199254740992}', LARGE[0]);
  const ids = windowed(source).reduce((all, { id }) => [...all, id], []);
  await run(ids, { batchSize: 1, bigInts: false });
  const message = expect.stringContaining('same JavaScript number: pass bigInts');
  await eventually(() => expect(errors).toMatchObject([{ code: 'invalid_payload', message }]));
});

test('reduce reports once that it computes with large integers', async () => {
  const { source, run, pushText, sinkText, errors } = await setUp();
  await pushText(LARGE[1], ...LARGE);
  const sum = windowed(source).reduce((total, { id = 0 }) => total + id, 5000);
  await run(sum.to('out'), { batchSize: 1, bigInts: false });
  await sinkText();
  const message = expect.stringContaining('pass bigInts');
  expect(errors).toMatchObject([{ code: 'lossy_value', message }]);
});

test.each([
  [
    'a sum that looks like a copy',
    (s) => windowed(s).reduce((sum, { id = 0 }) => sum + id, 1),
    false,
  ],
  ['map', (s) => s.map(({ data }) => String(data.id)), false],
  ['aggregate', (s) => windowed(s).aggregate({ max: ({ id }) => id }), true],
])('%s does not round a large integer in silence', async (_, steps, bigInts) => {
  const { source, run, pushText, errors } = await setUp();
  const logger = { info() {}, warn() {}, error: (message) => errors.push({ message }) };
  await pushText(LARGE[0], LARGE[2]);
  await run(steps(source).to('out'), { bigInts, logger });
  await eventually(() =>
    expect(errors).toMatchObject([{ message: expect.stringContaining('2^53') }]),
  );
});

test('reduce does not take Infinity for a large integer', async () => {
  const { source, run, pushText, sinkText, errors } = await setUp();
  await pushText(...LARGE);
  const count = windowed(source).reduce(([n, least]) => [n + 1, least], [0, Infinity]);
  await run(count.map(([n]) => ({ n })).to('out'), { batchSize: 1 });
  expect(await sinkText()).toContain('{"n":2}');
  expect(errors).toEqual([]);
});

class Reading {
  n = 1;
  describe() {
    return `${this.n}`;
  }
}

const reducing = (fn) => (source) => source.windowTumbling({ seconds: 1 }).reduce(fn, 0);

test.each([
  ['pass bigInts', (source) => source.map(({ data }) => ({ ...data })).to('out')],
  ['the same JavaScript number', reducing((_, { id }) => new Set([id]))],
  [
    'would hold 9007199254740993',
    (source) => source.gate(({ id }, { state }) => (state.id = id)),
    '{"id":9007199254740993}',
  ],
  ['result holds a Set', (source) => source.map(() => [new Set([1])]).to('out')],
  ['result holds NaN', (source) => source.map(() => [Number.NaN]).to('out')],
  ['state holds a function', reducing(() => ({ n: 1, f() {} }))],
  ['an instance of Reading', reducing(() => new Reading())],
  ['an instance of Uint8Array', reducing(() => Uint8Array.of(7))],
  ['an instance of URLSearchParams', reducing(() => new URLSearchParams('a=1'))],
])('a value that cannot be kept is refused: %s', async (text, steps, input = IDS) => {
  const { source, run, pushText, errors } = await setUp();
  await pushText(input);
  const running = await run(steps(source), { bigInts: false });
  const error = { code: 'invalid_payload', message: expect.stringContaining(text) };
  await eventually(() => expect(errors).toMatchObject([error]));
  expect(running.metrics().messagesTotal).toBe(0);
});

test('a result that JSON can carry is written as JSON.stringify writes it', async () => {
  const { source, run, push, sinkText } = await setUp();
  const result = [Object('a'), Object(1), Object(true), { toJSON: (key) => key }, Uint8Array.of(7)];
  await push(1);
  await run(source.map(() => result).to('out'));
  expect(await sinkText()).toContain(`"data":${JSON.stringify(result)}`);
});

test('state keeps the values that JSON lacks', async () => {
  const { source, collect, feed, results } = await setUp();
  const initial = {
    min: Infinity,
    list: [undefined, Number.NaN, 2n ** 70n],
    seen: new Map([[new Date(5), new Set([1])]]),
    own: { $queen: 'Set', value: [1] },
  };
  const stream = source.windowTumbling({ seconds: 5, eventTime }).reduce((acc) => acc, initial);
  await feed(await collect(stream, { batchSize: 1 }), ...at(1, 2, 5));
  expect(results).toEqual([['', 0, 5, initial]]);
});

test('aggregate takes named operators, and reports what it may misread', async () => {
  const { source, collect, push, results, errors } = await setUp();
  const n = (data) => data.n;
  const logger = { info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const fields = { sum: n, largest: { max: n }, avg: () => 1, mean: { avg: n }, maxAmount: n };
  await push({ at: 1, n: null }, { at: 1, n: 2 }, { at: 1, n: 4 }, { at: 5 });
  await collect(source.windowTumbling({ seconds: 5, eventTime }).aggregate(fields), { logger });
  await eventually(() => expect(results).toHaveLength(1));
  expect(errors).toEqual([]);
  expect(results).toEqual([['', 0, 5, { sum: 6, largest: 4, avg: 1, mean: 3, maxAmount: 6 }]]);
  expect(logger.error.mock.calls).toMatchObject([[expect.stringContaining('{ max: fn }'), {}]]);
});

test.each(['10.50', Number.NaN, true, 2n ** 60n])(
  'a message for which aggregate gets %s is a dead letter, and counts in no field',
  async (bad) => {
    const { queen, source, collect, push, results, errors } = await setUp();
    const fields = { count: () => 1, sum: ({ n }) => (n === 'bad' ? bad : n) };
    await push({ at: 1, n: 20 }, { at: 1, n: 'bad' }, { at: 2, n: 1 }, { at: 5 });
    await collect(source.windowTumbling({ seconds: 5, eventTime }).aggregate(fields));
    await eventually(() => expect(results).toEqual([['', 0, 5, { count: 2, sum: 21 }]]));
    expect(errors).toMatchObject([{ code: 'invalid_aggregate_value' }]);
    expect((await queen.queue('in').dlq().get()).messages).toMatchObject([
      { data: { n: 'bad' }, errorMessage: expect.stringContaining('the field sum') },
    ]);
  },
);

test('a batch that outlasts its lease is committed, beside a partition that ends early', async () => {
  const { queen, clock, push, run, errors } = await setUp();
  await push(...Array.from({ length: 30 }, () => 100));
  await queen.queue('in').partition('quick').push({ data: 700 });
  const slow = vi.fn((ms) => clock.sleep(ms));
  const running = await run(Stream.from(queen.queue('in').leaseSeconds(2)).foreach(slow));
  await clock.advance(10_000);
  expect([slow.mock.calls.length, running.metrics().messagesTotal, errors]).toEqual([31, 31, []]);
});

test('the waits of a gate are no crashes', async () => {
  const { queen, source, clock, push, run } = await setUp();
  await queen.queue('in').config({ maxExpiries: 2 }).create();
  await push(1);
  let [asked, passed] = [0, 0];
  await run(source.gate(() => (asked += 1) > 6).foreach(() => (passed += 1)));
  await clock.advance(100_000);
  expect([passed, (await queen.queue('in').dlq().get()).messages]).toEqual([1, []]);
});
