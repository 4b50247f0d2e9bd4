// The SDK of release 0.4.0, which keeps the records of jobs itself, beside the current one in every role.

import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Queen } from '@queen-ts/client';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { signedToken } from '../support/signed-token.ts';
import { useBroker } from '../support/use-broker.ts';
import { buildRelease } from './build-release.ts';

const POLL = { timeout: 30_000 };

const JWT_SECRET = 'a-secret-that-is-long-enough-for-hs256';

const broker = useBroker({ env: { JWT_ENABLED: 'true', JWT_SECRET } });
const sdks = { current: Queen };

beforeAll(async () => {
  const path = join(await buildRelease('2ec976d2'), 'packages/client/dist/index.js');
  sdks['released'] = (await import(pathToFileURL(path).href)).Queen;
}, 600_000);

function connect(sdk: string, role = 'admin'): Queen {
  const logger = { info() {}, warn() {}, error() {} };
  const bearerToken = signedToken(JWT_SECRET, { sub: 'tester', role });
  const queen = new sdks[sdk]({
    url: broker.client.url,
    handleSignals: false,
    logger,
    bearerToken,
  });
  onTestFinished(() => queen.close({ timeoutMillis: 0 }).catch(() => {}));
  return queen;
}

it.each([
  ['released', 'released'],
  ['released', 'current'],
  ['current', 'released'],
])('both read the jobs of a %s submitter and a %s worker', async (submitterSdk, workerSdk) => {
  const [submitter, worker, current, released] = [
    submitterSdk,
    workerSdk,
    'current',
    'released',
  ].map((sdk) => connect(sdk));
  const name = `${submitterSdk}-${workerSdk}`;
  const queue = (queen: Queen) => queen.queue<string>(name).group('g');
  await queue(current).config({ retryLimit: 0 }).create();
  const kinds = ['returns', 'unwanted', 'throws', 'acks', 'hangs'];
  const jobs = await Promise.all(kinds.map((kind) => queue(submitter).submit(kind)));
  const dependent = await current.queue(`${name}.next`).submit(1, { dependsOn: [jobs[0].id] });
  void current
    .queue(`${name}.next`)
    .each()
    .consume((_, { results }) => results);
  expect(await jobs[1].cancel()).toBe(true);
  const early = current.job(jobs[3].id).result();
  const seen: string[] = [];
  void queue(worker)
    .batch(5)
    .each()
    .consume(async (message, { progress, signal }) => {
      const { data } = message;
      seen.push(data);
      progress(0.5);
      if (data === 'throws') throw new Error('no paper');
      if (data === 'acks') await worker.ack(message).then(() => current.job(jobs[3].id).status());
      if (data === 'hangs') await once(signal, 'abort').then(() => seen.push(signal.reason.code));
      return { data };
    });
  for (const reader of [current, released])
    await expect
      .poll(() => reader.job(jobs[4].id).status(), POLL)
      .toMatchObject({ state: 'running', progress: 0.5 });
  expect(await jobs[4].cancel()).toBe(true);
  await expect
    .poll(() => seen, POLL)
    .toEqual(['returns', 'throws', 'acks', 'hangs', 'job_cancelled']);
  for (const reader of [current, released]) {
    const ends = jobs.map(({ id }) =>
      reader
        .job(id)
        .result()
        .catch(({ message }) => message),
    );
    const cancelled = 'the job is cancelled';
    expect(await Promise.all(ends)).toEqual([
      { data: 'returns' },
      cancelled,
      'no paper',
      { data: 'acks' },
      cancelled,
    ]);
    expect(await reader.job(dependent.id).result()).toEqual([{ data: 'returns' }]);
    expect((await reader.listJobs()).rows.filter((job) => job.queue === name)).toHaveLength(5);
  }
  expect(await early).toEqual({ data: 'acks' });
  expect(await current.countJobs({ queue: name })).toMatchObject({
    completed: 2,
    cancelled: 2,
    failed: 1,
    running: 0,
  });
});

it('a released reader does not end a job that is not in its partition yet', async () => {
  const [current, released] = ['current', 'released'].map((sdk) => connect(sdk));
  const job = await current.queue('later').submit(1, { delay: '1h' });
  expect(await released.job(job.id).status()).toMatchObject({ state: 'waiting' });
  expect(await job.status()).toMatchObject({ state: 'waiting' });
  expect(await released.job(job.id).cancel()).toBe(true);
  await expect(job.result()).rejects.toMatchObject({ code: 'job_cancelled' });
});

it('a released reader that may not write sees replayed and held jobs as waiting', async () => {
  const [current, reader] = [connect('current'), connect('released', 'read-only')];
  const queue = () => current.queue('replayed').group('g');
  const job = await queue().submit(1);
  await current.ack(await queue().pop(), 'dlq');
  expect(await job.retry()).toBe(true);
  const held = [{ delay: '1h' }, { dependsOn: [job] }].flatMap((it) =>
    [queue(), queue().partition('empty'), current.queue('unused')].map((to) => to.submit(1, it)),
  );
  for (const { id } of [job, ...(await Promise.all(held))])
    expect(await reader.job(id).status()).toMatchObject({ state: 'waiting' });
  const { id } = await held[0];
  const times = { from: new Date(0), to: new Date(2000), limit: 1 };
  expect((await current.find.byTransactionId(`queen-job:${id}:g`, times)).messages).toEqual([]);
});
