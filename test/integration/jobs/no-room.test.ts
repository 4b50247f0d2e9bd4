// At a full state budget, jobs that have begun go on or fail with the cause. None waits for an operator.

import { createTestBroker } from '@queen-ts/server/test-broker';
import { describe, expect, test } from 'vitest';
import { callOf, child, scene } from '../tasks/http-scene.ts';

const MINUTE = 60_000;

/** A backlog in `q` has filled the budget. Its first jobs are `p0` to `p9`. */
async function full() {
  const env = { QUEEN_STATE_MAX_BYTES: 200_000 };
  const s = await scene('ordered', { leaseTime: 86_400 }, env, createTestBroker);
  let count = 0;
  const jobs = (length) =>
    Array.from({ length }, () => ({ id: `p${count}`, partition: `p${count++}` }));
  for (const length of [50, 1]) while ((await s.submit(...jobs(length))).status === 201);
  const take = async (id: string, queue = 'q') =>
    (await s.get(`/pop/queue/${queue}/partition/${id}?consumerGroup=g&wait=false`)).messages[0];
  /** Writes entries of durable steps. */
  const write = (message, entries, from = 0) => s.write(message, from, entries, { suspend: true });
  return { ...s, take, write };
}

const children = (prefix: string, length: number, queue = 'c') =>
  Array.from({ length }, (_, i) => child(`${prefix}-${i}`, { queue }));
const calls = (...args: Parameters<typeof children>) => children(...args).map(callOf);

test('a flow that has often waited leaves room for the calls of its children', async () => {
  const s = await full();
  const parents = [];
  for (let i = 0; i < 10; i += 1) {
    for (let n = 0; n < 8; n += 1) {
      await s.write(await s.take(`p${i}`), [{ kind: 'sleep', name: `${n}`, delayMs: 1 }], 2 * n);
      await s.clock.advance(10);
    }
    parents.push(await s.take(`p${i}`));
  }
  for (const it of parents) await s.write(it, calls(it.jobId, 3), 16);
  expect(await s.write(await s.take('p0-0', 'c'), calls('g', 3, 'd'))).toMatchObject({
    status: 'suspended',
  });
});

test('the failed children of a flow that has completed give their room back', async () => {
  const s = await full();
  for (let i = 0; i < 4; i += 1) {
    expect((await s.write(await s.take(`p${i}`), calls(`p${i}`, 10))).status).toBe('suspended');
    await s.finish(Object.fromEntries(children(`p${i}`, 10).map(({ id }) => [id, 'dlq'])));
    await s.clock.advance(2000);
    await s.ack(await s.take(`p${i}`), { result: 1 });
    await s.clock.advance(2000);
  }
});

describe('children that will never have room', () => {
  /** Repeats a step until it is no longer refused for now, and returns the minutes that this took. */
  async function repeat(s, send, minutesMax = 120) {
    for (let minutes = 0; ; minutes += 5) {
      const result = await send();
      if (result.code !== 'state_full' || minutes === minutesMax) return { minutes, ...result };
      await s.clock.advance(5 * MINUTE);
    }
  }

  test('fail in the code of their flow', async () => {
    const s = await full();
    const message = await s.take('p0');
    const { minutes, status, entries } = await repeat(s, () => s.write(message, calls('a', 100)));
    expect([minutes, status, entries.length]).toEqual([10, 'stored', 200]);
    expect(entries[100]).toMatchObject({
      kind: 'child',
      job: 'a-0',
      state: 'failed',
      error: expect.stringMatching(/^StepError \[state_full\]: /),
    });
  });

  test('are not those that wait for the slow children of others', async () => {
    const s = await full();
    await s.write(await s.take('p0'), calls('a', 12));
    const message = await s.take('p1');
    const send = () => s.write(message, calls('b', 12));
    expect(await repeat(s, send)).toMatchObject({ minutes: 120, code: 'state_full' });
    await s.finish(Object.fromEntries(children('a', 12).map(({ id }) => [id, 1])));
    expect(await repeat(s, send)).toMatchObject({ status: 'suspended' });
  });
});
