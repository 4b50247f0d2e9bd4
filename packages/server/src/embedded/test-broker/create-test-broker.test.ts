import { afterEach, describe, expect, it, vi } from 'vitest';
import { createTestBroker } from './create-test-broker.ts';
import type { TestBroker, TestBrokerOptions } from './interfaces.ts';

const DAY_MS = 86_400_000;

let broker: TestBroker;

async function start(queueOptions: object = {}, options?: TestBrokerOptions): Promise<TestBroker> {
  broker = await createTestBroker(options);
  await post('/api/v1/configure', { queue: 'jobs', options: queueOptions });
  return broker;
}

async function post(path: string, body: object) {
  const response = await broker.fetch(path, { method: 'POST', body: JSON.stringify(body) });
  expect(response.ok).toBe(true);
  return response.json();
}

const push = (payload: object = {}) =>
  post('/api/v1/push', { items: [{ queue: 'jobs', payload }] });

async function pop(query = '', init?: RequestInit) {
  const response = await broker.fetch(`/api/v1/pop/queue/jobs?${query}`, init);
  return response.status === 204 ? [] : JSON.parse(await response.text()).messages;
}

afterEach(async () => {
  vi.useRealTimers();
  await broker?.close();
});

describe('the clock', () => {
  it('starts where it is told, stands still and stamps messages', async () => {
    const now = new Date('2030-01-02T03:04:05Z');
    const { clock } = await start({}, { now });
    await clock.advance(1500);
    await push();
    expect(clock.now()).toBe(now.getTime() + 1500);
    expect((await pop())[0].createdAt).toMatch(/^2030-01-02T03:04:06\.500/);
  });

  it('ends a lease after exactly its time, again and again', async () => {
    const { clock } = await start({ leaseTime: 60 });
    await push();
    for (const deliveryAttempt of [1, 2, 3]) {
      expect(await pop()).toMatchObject([{ deliveryAttempt }]);
      await clock.advance(59_999);
      expect(await pop()).toEqual([]);
      await clock.advance(1);
    }
  });

  it('is never late after many requests, and at most 1 ms early @slow', async () => {
    const { clock } = await start({ leaseTime: 60 });
    await push();
    for (let count = 0; count < 600; count += 1) await pop('consumerGroup=other');
    expect(await pop()).toHaveLength(1);
    for (let count = 0; count < 600; count += 1) await pop();
    await clock.advance(59_998);
    expect(await pop()).toEqual([]);
    await clock.advance(1);
    const early = await pop();
    await clock.advance(1);
    expect([...early, ...(await pop())]).toMatchObject([{ deliveryAttempt: 2 }]);
  });

  it('gives a delayed message to a waiting pop before advance resolves', async () => {
    const { clock } = await start({ delayedProcessing: 10 });
    await push({ id: 1 });
    const got = vi.fn();
    void pop('wait=true&timeout=30000').then(got);
    await clock.advance(9999);
    expect(got).not.toHaveBeenCalled();
    await clock.advance(1);
    expect(got).toHaveBeenCalledWith([expect.objectContaining({ data: { id: 1 } })]);
  });

  it('keeps each of several delays exact while a pop waits', async () => {
    const { clock } = await start({ delayedProcessing: 20 }, { now: 1e12 });
    const arrivals: number[] = [];
    const consume = async () => {
      while (arrivals.length < 3) {
        if ((await pop('wait=true&autoAck=true')).length > 0) arrivals.push(clock.now() - 1e12);
      }
    };
    void consume();
    for (const pauseMs of [1, 7000, 60_000]) {
      await push();
      await clock.advance(pauseMs);
    }
    expect(arrivals).toEqual([20_000, 20_001, 27_001]);
  });

  it('ends a long poll at its timeout', async () => {
    const { clock } = await start();
    const got = vi.fn();
    void pop('wait=true&timeout=5000').then(got);
    await clock.advance(4999);
    expect(got).not.toHaveBeenCalled();
    await clock.advance(1);
    expect(got).toHaveBeenCalledWith([]);
  });

  it('applies retention', async () => {
    const { clock } = await start({ retentionEnabled: true, retentionSeconds: 3600 });
    await push();
    await clock.advance(3_599_999);
    expect(await pop('consumerGroup=early')).toHaveLength(1);
    await clock.advance(2);
    expect(await pop('consumerGroup=late')).toEqual([]);
  });

  it('expires the leases of ephemeral queues', async () => {
    const { clock, fetch } = await start({}, { env: { QUEEN_EPHEMERAL_LEASE_S: 5 } });
    await post('/api/v1/ephemeral/push', { queue: 'typing', messages: [{ payload: 1 }] });
    const popCount = async () =>
      JSON.parse(await (await fetch('/api/v1/ephemeral/pop?queue=typing')).text()).messages.length;
    expect([await popCount(), await popCount()]).toEqual([1, 0]);
    await clock.advance(5000);
    expect(await popCount()).toBe(1);
  });

  it('adds up overlapping calls, and wakes sleepers in order', async () => {
    const { clock } = await start({}, { now: 0 });
    const woken: number[] = [];
    for (const ms of [250, 100, 301]) void clock.sleep(ms).then(() => woken.push(clock.now()));
    await Promise.all([clock.advance(100), clock.advance(200)]);
    expect({ woken, now: clock.now() }).toEqual({ woken: [100, 250], now: 300 });
  });

  it('is not affected by the fake timers of the test framework', async () => {
    vi.useFakeTimers();
    const { client, clock } = await start({ delayedProcessing: 1 });
    await client.queue('jobs').push([{ data: { id: 1 } }]);
    await clock.advance(1000);
    expect(await client.queue('jobs').pop()).toHaveLength(1);
  });

  it.each([-1, Number.NaN, Infinity, '5s', 1e15])('refuses to advance by %s', async (ms) => {
    const { clock } = await start({}, { now: 1000 });
    await expect(clock.advance(ms as number)).rejects.toThrow(RangeError);
    expect(clock.now()).toBe(1000);
  });
});

describe('the broker', () => {
  it('claims nothing for a long poll that was aborted', async () => {
    const { clock } = await start();
    const leave = new AbortController();
    const left = pop('wait=true', { signal: leave.signal });
    await clock.advance();
    leave.abort();
    await expect(left).rejects.toMatchObject({ name: 'AbortError' });
    await push();
    expect(await pop()).toMatchObject([{ deliveryAttempt: 1 }]);
  });

  it('shares nothing with another one, and stays healthy over a year', async () => {
    const { fetch, clock } = await start();
    await push();
    await clock.advance(365 * DAY_MS);
    await using other = await createTestBroker();
    expect(await other.client.queue('jobs').wait(false).pop()).toEqual([]);
    expect((await fetch('/health')).status).toBe(200);
    expect(await pop()).toHaveLength(1);
  });

  it('ends long polls when it closes, and refuses what comes later', async () => {
    const { clock, close, fetch } = await start();
    const waiting = pop('wait=true');
    await clock.advance();
    await close();
    expect(await waiting).toEqual([]);
    expect((await fetch('/api/v1/pop/queue/jobs')).status).toBe(503);
    await expect(clock.advance(1)).rejects.toThrow('the test broker is closed');
  });

  it.each([
    [{ port: 1 }, 'has no option "port"'],
    [{ now: new Date('never') }, 'now must be a Date'],
    [{ env: { DEFAULT_TIMEOUT: 'long' } }, 'DEFAULT_TIMEOUT="long" is not valid'],
    [{ env: { QUEEN_RAFT_MAX_CLUSTER_VERSION: '7' } }, 'runs only at cluster version 8 or later'],
  ])('refuses the options %j', async (options, message) => {
    await expect(createTestBroker(options as TestBrokerOptions)).rejects.toThrow(message);
  });
});
