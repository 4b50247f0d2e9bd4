// KV, locks and the transaction's riders through the SDK, on the test broker and its clock.

import { Queen } from '@queen-ts/client';
import { createTestBroker } from '@queen-ts/server/test-broker';
import { createTestFollower } from '@queen-ts/server/testing';
import type { TestBroker } from '@queen-ts/server/testing';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

const FOREVER = { forever: true };
const QUIET = { info() {}, warn() {}, error() {} };

let broker: TestBroker;
let queen: Queen;
beforeEach(async () => {
  broker = await createTestFollower({ now: Date.UTC(2031, 0, 1) });
  queen = broker.client;
});
afterEach(() => broker.close());

describe('kv', () => {
  it('expires rows by the clock of the test broker, and removes them', async () => {
    // Only a leader counts the rows that expire.
    await using broker = await createTestBroker({ now: Date.UTC(2031, 0, 1) });
    const queen = broker.client;
    const until = new Date(broker.clock.now() + 7_199_500);
    await queen.kv.put('n', 'a/b c', { x: 1 }, { ttl: '1h' });
    await queen.kv.put('n', '..', 2, { until });
    await broker.clock.advance(3_599_999);
    expect(await queen.kv.get('n', 'a/b c')).toMatchObject({ found: true, value: { x: 1 } });
    await broker.clock.advance(1);
    expect((await queen.kv.get('n', 'a/b c')).found).toBe(false);
    expect((await queen.kv.get('n', '..')).value).toBe(2);
    await broker.clock.advance(3_602_000);
    expect((await queen.kv.namespaces()).namespaces).toEqual([]);
    const metrics = await (await broker.fetch('/metrics/prometheus')).text();
    for (const line of [
      'queen_kv_expired_total 2',
      'queen_state_bytes 0',
      'queen_kv_ops_total{op="put",result="ok"} 2',
    ]) {
      expect(metrics).toContain(`${line}\n`);
    }
  });

  it('returns lost conditions, and throws for bad input', async () => {
    const { kv } = queen;
    expect((await kv.once('n', 'k', FOREVER)).won).toBe(true);
    expect(await kv.once('n', 'k', FOREVER)).toMatchObject({ won: false, value: true });
    expect(await kv.delete('n', 'k', { expect: 99, required: true })).toMatchObject({
      applied: false,
      precondition: true,
      reason: 'version',
    });
    await expect(async () => kv.incr('n', 'c', 9.99, FOREVER)).rejects.toThrow(
      'whole number between -2^53 and 2^53, not 9.99',
    );
    expect(await kv.incr('n', 'c', 3, { ...FOREVER, max: 2 })).toMatchObject({ reason: 'limit' });
    for (const options of [
      {},
      { ttl: '5' },
      { ...FOREVER, expect: undefined },
      { ...FOREVER, ttlSeconds: 1 },
    ]) {
      await expect(kv.put('n', 'k', 1, options)).rejects.toMatchObject({
        code: 'invalid_argument',
      });
    }
    await expect(kv.put('n', 'k', new Set([1]), FOREVER)).rejects.toMatchObject({
      code: 'invalid_argument',
    });
    await expect(kv.get('N', 'k')).rejects.toMatchObject({
      code: 'kv_bad_request',
      reason: 'kv_bad_namespace',
      message: expect.stringContaining('the namespace must be'),
    });
  });

  it('lists every page', async () => {
    for (const key of [3, 1, 2]) await queen.kv.put('n', `k${key}`, key, FOREVER);
    const rows = await Array.fromAsync(queen.kv.listAll('n', 'k', { limit: 2 }));
    expect(rows.map(({ value }) => value)).toEqual([1, 2, 3]);
    expect((await queen.kv.getMany('n', ['k1', 'k9'])).missing).toEqual(['k9']);
    expect((await queen.kv.list('n', { keysOnly: true })).rows[0]).not.toHaveProperty('value');
  });
});

describe.each(['ordered', 'pop'] as const)('a transaction of a group in %s mode', (mode) => {
  const jobs = () => queen.queue('jobs').group('g');
  const pop = (batch = 1) => jobs().batch(batch).wait(false).pop();
  const position = (offset: number | null) => ({ queue: 'jobs', consumerGroup: 'g', offset });
  beforeEach(async () => {
    await jobs().push([0, 1, 2].map((data) => ({ data })));
    const body = JSON.stringify({ mode });
    const response = await broker.fetch('/api/v1/consumer-groups/g/queues/jobs/mode', {
      method: 'PUT',
      body,
    });
    expect(response.status).toBe(200);
  });

  it('acks, pushes and writes all or nothing', async () => {
    const [message] = await pop();
    const commit = (marker: string) =>
      queen
        .transaction()
        .ack(message)
        .queue('out')
        .push([{ data: 1 }, { data: 2 }])
        .kv.incr('n', 'count', 1, FOREVER)
        .once('n', marker, FOREVER)
        .commit();
    await queen.kv.once('n', 'taken', FOREVER);
    expect(await commit('taken')).toMatchObject({
      success: false,
      reason: 'kv_precondition',
      failedIndex: 4,
    });
    expect((await commit('free')).results.map(({ type }) => type).join(' ')).toBe(
      'ack push push kv kv',
    );
    await expect(commit('late')).rejects.toMatchObject({ code: 'rejected_ack' });
    expect((await queen.kv.list('n')).rows).toMatchObject([
      { value: 1 },
      { key: 'free' },
      { key: 'taken' },
    ]);
    expect(await queen.queue('out').batch(9).pop()).toHaveLength(2);
  });

  it.each([
    ['put', (kv, more) => kv.put('n', 'k', 2, { ...FOREVER, expect: 1e9, ...more })],
    ['putIfAbsent', (kv, more) => kv.putIfAbsent('n', 'k', 2, { ...FOREVER, ...more })],
    ['delete', (kv, more) => kv.delete('n', 'k', { expect: 1e9, ...more })],
    ['check', (kv, more) => kv.check('n', 'k', { expect: 1e9, ...more })],
    ['incr', (kv, more) => kv.incr('n', 'k', -5, { ...FOREVER, min: 0, ...more })],
    ['incr', (kv, more) => kv.incr('n', 'text', 1, { ...FOREVER, ...more })],
  ])('is rolled back when %s loses, unless that is allowed (%#)', async (op, step) => {
    await queen.kv.put('n', 'k', 1, FOREVER);
    await queen.kv.put('n', 'text', 'one', FOREVER);
    const [message] = await pop();
    const lock = queen.lock('l', { ttlSeconds: 60 });
    await lock.acquire();
    const start = () => queen.transaction().guard(lock).ack(message).queue('out').send('payout');
    const commit = (more) => step(start().kv.get('n', 'other').kv, more).commit();
    const payouts = () => queen.queue('out').wait(false).pop();
    await expect(commit({})).rejects.toMatchObject({
      code: 'kv_precondition',
      message: expect.stringContaining(`kv.${op}()`),
    });
    expect((await commit({ required: true })).success).toBe(false);
    expect(await payouts()).toEqual([]);
    expect((await commit({ required: false })).results.at(-1).applied).toBe(false);
    expect(await payouts()).toHaveLength(1);
  });

  it('moves a position, ends its leases, and forgets it', async () => {
    const [leased] = await pop();
    const lost = queen
      .transaction()
      .position(position(2))
      .kv.check('n', 'k', { expect: 1, required: true });
    expect((await lost.commit()).success).toBe(false);
    expect((await queen.ack(leased)).success).toBe(true);
    const [second] = await pop();
    await queen.transaction().position(position(2)).commit();
    await expect(queen.transaction().ack(second, 'dlq').commit()).rejects.toMatchObject({
      code: 'rejected_ack',
    });
    const last = await pop(9);
    expect(last.map(({ data }) => data)).toEqual([2]);
    await queen.transaction().ack(last).position(position(null)).commit();
    expect((await pop(9)).map(({ data }) => data)).toEqual([0, 1, 2]);
  });

  it('rolls back for a position that cannot be, and creates a partition for one that can', async () => {
    const commit = (changes: object) =>
      queen
        .transaction()
        .kv.put('n', 'k', 1, FOREVER)
        .position({ ...position(0), ...changes })
        .commit();
    await expect(commit({ queue: 'none' })).rejects.toMatchObject({ code: 'queue_not_found' });
    await expect(commit({ offset: 4 })).rejects.toThrow('the partition ends at 3');
    expect((await queen.kv.get('n', 'k')).found).toBe(false);
    await commit({ partition: 'new', consumerGroup: 'late', subscriptionMode: 'new' });
    await jobs().partition('new').push({ data: 'fresh' });
    expect(await queen.queue('jobs').group('late').batch(9).pop()).toMatchObject([
      { data: 'fresh' },
    ]);
  });
});

describe('a lock', () => {
  const guarded = (lock, client = queen) =>
    client.transaction().kv.incr('n', 'c', 1, FOREVER).guard(lock);

  it('is renewed while it is held, and passes to a waiter', async () => {
    const [first, second] = [queen.lock('job', { ttl: '3s' }), queen.lock('job', { ttl: '3s' })];
    expect(await first.acquire()).toBe(true);
    const transaction = guarded(first);
    const timedOut = second.acquire({ wait: '10s' });
    await broker.clock.advance(10_000);
    expect(await timedOut).toBe(false);
    expect((await transaction.commit()).success).toBe(true);
    expect((await queen.locks.list()).holders).toMatchObject([
      { name: 'job', owner: first.owner, token: first.token },
    ]);
    const waiting = second.acquire({ wait: true });
    expect(await first.release()).toBe(true);
    await broker.clock.advance(1500);
    expect([await waiting, first.held, first.signal.aborted]).toEqual([true, false, false]);
    expect(() => first.guard()).toThrow('is not held');
  });

  it('reports its expiry, and a guard from before fails also after a new acquisition', async () => {
    const onLost = vi.fn();
    const lock = queen.lock('job', { ttlSeconds: 3, autoRenew: false }).onLost(onLost);
    await lock.acquire();
    const { signal } = lock;
    const transaction = guarded(lock);
    expect(lock.validUntil).toBe(broker.clock.now() + 3000);
    await broker.clock.advance(3000);
    expect([lock.token, signal.aborted, onLost.mock.calls]).toEqual([null, true, [['expired']]]);
    await lock.acquire();
    expect(await transaction.commit()).toMatchObject({ reason: 'kv_precondition', failedIndex: 0 });
    expect(lock.held).toBe(true);
  });

  it.each(['guard', 'renew'])('learns by a %s that it was taken away', async (way) => {
    const onLost = vi.fn();
    const lock = queen.lock('job', { ttl: '3s' }).onLost(onLost);
    await lock.acquire();
    await queen.locks.release('job', { token: lock.token! });
    if (way === 'renew') await broker.clock.advance(1000);
    else expect((await guarded(lock).queue('q').push({ data: 1 }).commit()).success).toBe(false);
    expect([lock.held, onLost.mock.calls]).toEqual([false, [[way]]]);
  });

  it('gets past a renewal whose response it missed', async () => {
    const lock = queen.lock('job', { ttl: '1h' });
    await lock.acquire();
    const renewUnseen = () => queen.locks.renew('job', { token: lock.token!, ttl: '1h' });
    await renewUnseen();
    expect((await guarded(lock).commit()).success).toBe(true);
    await renewUnseen();
    expect([await lock.release(), (await queen.locks.get('job')).held]).toEqual([true, false]);
  });

  it('does not commit twice when a guarded transaction is repeated after a renewal', async () => {
    let isCut = false;
    const fetch = async (url, init) => {
      const response = await broker.fetch(url, init);
      if (isCut) throw new Error('connection reset');
      return response;
    };
    await using client = new Queen({
      url: 'http://broker.invalid',
      fetch,
      retryAttempts: 1,
      handleSignals: false,
      logger: QUIET,
    });
    const lock = client.lock('job', { ttl: '1h' });
    await lock.acquire();
    const transaction = guarded(lock, client);
    isCut = true;
    await expect(transaction.commit()).rejects.toMatchObject({ outcomeKnown: false });
    isCut = false;
    await lock.renew();
    expect((await transaction.commit()).results[1]).toMatchObject({ value: 1 });
  });

  it('runs at most as many callers as it has permits, also on one handle', async () => {
    let [running, most] = [0, 0];
    const work = async () => {
      most = Math.max(most, ++running);
      await broker.clock.sleep(5000);
      running -= 1;
    };
    const handles = [1, 2, 3].map(() => queen.semaphore('pool', 2, { ttl: '3s' }));
    const runs = [...handles, handles[0]].map((handle) => handle.run(work, { wait: '1m' }));
    await broker.clock.advance(20_000);
    expect((await Promise.all(runs)).map(({ acquired }) => acquired)).toEqual([
      true,
      true,
      true,
      true,
    ]);
    expect(most).toBe(2);
  });

  it('is released when its work throws and when the client closes', async () => {
    const other = broker.connect();
    const lock = other.lock('job', { ttl: '1h' });
    await expect(lock.run(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
    expect((await queen.locks.get('job')).held).toBe(false);
    await lock.acquire();
    await other.close();
    expect((await queen.locks.get('job')).held).toBe(false);
  });
});
