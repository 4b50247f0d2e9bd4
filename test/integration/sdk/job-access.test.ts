// Jobs under grants, quotas and encryption.

import { createTestFollower } from '@queen-ts/server/testing';
import { expect, onTestFinished, test } from 'vitest';
import { signedToken } from '../../support/signed-token.ts';

const JWT_SECRET = 'a-secret-that-is-long-enough-for-hs256';
const GRANTS = ['q'];

/** A broker with authentication. `connect` gives a client of the tenant `acme`. */
async function secured() {
  const jwt = {
    JWT_ENABLED: true,
    JWT_SECRET,
    JWT_TENANT_CLAIM: 'tenant',
    JWT_TENANT_REQUIRED: 'false',
  };
  const broker = await createTestFollower({
    env: { ...jwt, QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) },
  });
  onTestFinished(() => broker.close());
  const errors: string[] = [];
  const logger = { info() {}, warn() {}, error: (text: string) => errors.push(text) };
  const connect = (claims: object) => {
    const all = { sub: 'tester', role: 'read-write', tenant: 'acme', ...claims };
    return broker.connect({ logger, bearerToken: signedToken(JWT_SECRET, all) });
  };
  const { admin } = connect({ role: 'admin', tenant: undefined });
  const setQuota = (limits: object) => admin.setQuota({ tenant: 'acme', kind: 'kv', ...limits });
  return { clock: broker.clock, connect, queen: connect({ role: 'admin' }), setQuota, errors };
}

test('a grant for the queue is enough, and a reader needs no more', async () => {
  const { clock, connect, queen, errors } = await secured();
  const client = connect({ queues: GRANTS });
  const done = await client.queue('q').submit(1);
  await client
    .queue('q')
    .limit(1)
    .each()
    .consume(() => 'done');
  const [unwanted, purged] = [await client.queue('q').submit(2), await client.queue('q').submit(3)];
  expect(await unwanted.cancel()).toBe(true);
  await queen.admin.purgeQueue('q');
  const reader = connect({ role: 'read-only', queues: GRANTS });
  const ends = [done, unwanted, purged].map(({ id }) =>
    reader
      .job(id)
      .result()
      .catch(({ code }) => code),
  );
  await clock.advance(3000);
  expect([await Promise.all(ends), errors]).toEqual([['done', 'job_cancelled', 'job_purged'], []]);
  await expect(reader.job(purged.id).status()).resolves.toMatchObject({ state: 'purged' });
  await expect(connect({ tenant: 'other' }).job(done.id).status()).rejects.toThrow('no job');
});

test('a submit without a grant for its queue names it, and stores nothing', async () => {
  const { connect, queen } = await secured();
  const client = connect({ queues: ['queen-jobs'] });
  await expect(client.queue('q').submit(1)).rejects.toMatchObject({
    code: 'forbidden',
    message: expect.stringContaining('"q"'),
  });
  const stored = [(await queen.listJobs()).rows, await queen.queue('q').wait(false).pop()];
  expect(stored).toEqual([[], []]);
});

test('a job outside the grants is not found, and fails no wait beside it', async () => {
  const { connect, queen } = await secured();
  const jobs = [await queen.queue('q').submit(1), await queen.queue('other').submit(2)];
  const client = connect({ queues: GRANTS });
  const ends = jobs.map(({ id }) =>
    client
      .job(id)
      .result()
      .catch(({ code }) => code),
  );
  await jobs[0]!.cancel();
  expect(await Promise.all(ends)).toEqual(['job_cancelled', 'job_not_found']);
});

test('records count as rows of a quota, and stored jobs end also at its limit', async () => {
  const { clock, queen, setQuota } = await secured();
  await setQuota({ maxRows: 2 });
  const submit = (n: number) => queen.queue('q').submit(n, { keep: '5s' });
  const [first, second, third] = [submit(0), submit(1), submit(2)];
  await expect(third).rejects.toMatchObject({ code: 'quota_exceeded' });
  expect(await (await second).cancel()).toBe(true);
  const seen: unknown[] = [];
  void queen
    .queue('q')
    .each()
    .consume(({ data }) => seen.push(data));
  await clock.advance(1000);
  expect([await (await first).result(), seen]).toEqual([1, [0]]);
  await clock.advance(30_000);
  await submit(3);
});

test('a result beyond the quota fails its job with that cause, and no other', async () => {
  const { clock, queen, setQuota } = await secured();
  await queen.queue('q').config({ retryLimit: 0 }).create();
  await setQuota({ maxBytes: 10_000 });
  const jobs = await Promise.all(
    [20_000, 1].map((size) => queen.queue('q').submit(size, { partition: size })),
  );
  void queen
    .queue<number>('q')
    .concurrency(2)
    .each()
    .consume(({ data }) => 'x'.repeat(data));
  await clock.advance(1000);
  await expect(jobs[0]!.result()).rejects.toThrow(/result was not stored.*quota/s);
  expect(await jobs[1]!.result()).toBe('x');
});

test('a job of an encrypted queue has its payload only in the encrypted message', async () => {
  const { queen } = await secured();
  await queen.queue('q').config({ encryptionEnabled: true }).create();
  const job = await queen.queue('q').submit('a secret');
  await queen
    .queue<string>('q')
    .limit(1)
    .each()
    .consume(({ data }) => data.length);
  expect(await job.result()).toBe(8);
  expect(await queen.find.newest('q')).toMatchObject([{ isEncrypted: true }]);
});

test('the record of an erased job loses its progress and its error', async () => {
  const { clock, queen } = await secured();
  await queen
    .queue('q')
    .config({ backoffMs: [60_000] })
    .create();
  const job = await queen.queue('q').submit(1);
  void queen
    .queue('q')
    .each()
    .consume((_, { progress }) => {
      progress('Ada');
      throw new Error('Ada has no address');
    });
  await clock.advance(1000);
  expect(await job.status()).toMatchObject({ progress: 'Ada' });
  await queen.admin.erasePartition('q', 'Default');
  expect((await job.status()).state).toBe('erased');
  expect(JSON.stringify(await job.status())).not.toContain('Ada');
});
