// Encrypted jobs on three real nodes, while the leader is killed among their submits and completions.

import { Queen } from '@queen-ts/client';
import { expect, it, onTestFinished } from 'vitest';
import { MemberCluster } from './harness/member-cluster.ts';

const CALLERS = 50;
const JOBS_EACH = 10;

it('gives every job one message and its own result across a leader kill', async () => {
  const environment = { QUEEN_ENCRYPTION_KEY: 'ab'.repeat(32) };
  const cluster = await MemberCluster.found({ size: 3, environment });
  onTestFinished(() => cluster.dispose());
  const logger = { info() {}, warn() {}, error() {} };
  const options = { handleSignals: false, logger, loadBalancingStrategy: 'round-robin' } as const;
  const queen = new Queen({ urls: [...cluster.urls], retryAttempts: 20, ...options });
  onTestFinished(() => queen.close({ timeoutMillis: 0 }).catch(() => {}));
  const queue = () => queen.queue<number>('q').group('g');
  await queue().config({ encryptionEnabled: true }).create();
  await queue().setMode('pop', { invisibleMs: 3000 });
  const leader = await cluster.electedLeader();
  let [calls, killed] = [0, undefined as Promise<unknown> | undefined];
  void queue()
    .concurrency(20)
    .each()
    .consume(({ data }) => {
      if (++calls === 150) killed = cluster.kill(leader);
      return -data;
    });

  const caller = async (_: unknown, position: number) => {
    for (let n = position * JOBS_EACH + 1; n <= (position + 1) * JOBS_EACH; n += 1) {
      const job = await queue().submit(n);
      expect(['waiting', 'running', 'completed']).toContain((await job.status()).state);
      expect(await job.result()).toBe(-n);
    }
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
  await killed;
  const place = await queen.admin.explain('q', 'g', 'Default');
  expect(place).toMatchObject({ tail: CALLERS * JOBS_EACH, pending: 0 });
}, 300_000);

it('marks jobs between cancelled ones on every member with worker threads, and takes or refuses long results', async () => {
  const environment = { QUEEN_HTTP_WORKERS: '1', QUEEN_MAX_BODY_BYTES: String(2 ** 21) };
  const cluster = await MemberCluster.found({ size: 3, environment });
  onTestFinished(() => cluster.dispose());
  const logger = { info() {}, warn() {}, error() {} };
  for (const [i, url] of [...cluster.urls, ...cluster.urls].entries()) {
    const queen = new Queen({ url, handleSignals: false, logger, retryAttempts: 20 });
    onTestFinished(() => queen.close({ timeoutMillis: 0 }).catch(() => {}));
    const queue = () => queen.queue<[number, string]>(`q${i}`).group('g');
    await queue().create();
    if (i >= 3) await queue().setMode('pop');
    // Small, medium and large blocks are read in different ways.
    const filling = 'x'.repeat([0, 100, 2000][i % 3]!);
    const jobs = await Promise.all(
      Array.from({ length: 200 }, (_, n) => queue().submit([n, filling])),
    );
    await Promise.all(jobs.map(async (job, n) => n % 2 === 1 && job.cancel()));
    const open = jobs.filter((_, n) => n % 2 === 0);
    const messages = await queue().batch(98).pop();
    expect(messages.map(({ jobId, data }) => [jobId, data])).toEqual(
      open.slice(0, 98).map(({ id }, n) => [id, [2 * n, filling]]),
    );
    await queen.ack(messages);
    void queue()
      .each()
      .consume(({ data: [n] }) => 'x'.repeat(n === 196 ? 30e6 : 1e6));
    await expect(open[98]!.result()).rejects.toThrow('result is too large');
    expect(await open[99]!.result()).toHaveLength(1e6);
    expect(await open[98]!.status()).toMatchObject({ attempts: 1 });
  }
}, 120_000);
