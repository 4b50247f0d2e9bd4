// The state that came with cluster version 5, written through the release's own SDK: routes, links, presets,
// conditional appends, jobs and keys. `recorded-state.long.test.ts` goes on from it.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as Sdk from '@queen-ts/client';
import { sign } from '@queen-ts/server/testing';
import { eventually } from '../../support/eventually.ts';
import type { HttpClient } from '../../support/http-client.ts';
import { write } from './contents.ts';
import type { Read } from './contents.ts';

/** Leases, backoffs and client tokens last this long. */
export const HOUR_SECONDS = 3600;

/** The job `completed` returns, `retrying` throws, and `running` never ends. */
const WORKER = `
  const [sdk, url, queue] = process.argv.slice(1);
  const { Queen } = await import(sdk);
  await new Queen(url).queue(queue).group('render').concurrency(4).each().consume(({ data }, { progress }) => {
    if (data === 'completed') return 'by the release';
    if (data === 'retrying') throw Object.assign(new Error('no paper'), { stack: 'Error: no paper at worker.js:1:1' });
    progress(0.5);
    return new Promise(() => {});
  });`;

/** What clients held. */
export interface Version5State {
  readonly namespace: string;
  /** The ids of the jobs, by their state at the recording. */
  readonly jobs: Readonly<Record<string, string>>;
  /** The secrets of keys and client tokens, by name. They belong to no real system. */
  readonly secrets: Readonly<Record<string, string>>;
}

/** A running node of the release, and the name under which the state is stored. */
export interface Place {
  readonly checkout: string;
  readonly client: HttpClient;
  readonly namespace: string;
}

/** Stores what needs no authentication. Returns the jobs, and the requests that read the rest. */
export async function populateVersion5(
  place: Place,
): Promise<Pick<Version5State, 'jobs'> & { reads: Omit<Read, 'response'>[] }> {
  const { namespace } = place;
  await using queen = await connect(place);
  await routes(place, queen);
  await presets(place);
  const account = queen.queue(`${namespace}.accounts`).partition('ada');
  for (const n of [0, 1]) await account.send(n, { expectedOffset: n, transactionId: `e${n}` });
  const reads = [
    { path: `/api/v1/consumer-groups/billing/queues/${namespace}.payments/partitions` },
    { path: `/api/v1/flow-control?queue=${namespace}.payments` },
  ];
  return { jobs: await jobs(place, queen), reads };
}

/** Stores keys, and a route of another tenant that is part way. The nodes must run with `JWT_ENV`. */
export async function populateAuthenticated(place: Place): Promise<Version5State['secrets']> {
  await stalledRoute(place);
  await using admin = await connect(place, await sign({ role: 'admin' }));
  const queue = `${place.namespace}.inbox`;
  await admin.queue(queue).create();
  const create = (name: string, partition: string): Promise<{ id: string; secret: string }> =>
    admin.keys.create({
      name: `${place.namespace}-${name}`,
      grants: [{ queue, partition, ops: ['produce'] }],
      token_ttl_max_s: HOUR_SECONDS,
    });
  const [app, rotated, revoked] = [
    await create('app', '{sub}'),
    await create('rotated', 'ana'),
    await create('revoked', 'ana'),
  ];
  await using minter = await connect(place, app.secret);
  const mint = async (sub: string): Promise<string> =>
    (await minter.tokens.mint({ sub, ttlSeconds: HOUR_SECONDS })).token;
  const tokens = { token: await mint('ana'), blockedToken: await mint('bob') };
  await admin.keys.block(app.id, 'bob', 'abuse');
  const { secret } = await admin.keys.rotate(rotated.id, { graceSeconds: HOUR_SECONDS });
  await admin.keys.revoke(revoked.id);
  return { ...tokens, app: app.secret, old: rotated.secret, new: secret, revoked: revoked.secret };
}

/** Sets the quota of a tenant, on nodes with authentication. */
export async function setQuota(client: HttpClient, tenant: string, limits: object): Promise<void> {
  const { status, text } = await client.request('POST', '/api/v1/resources/quota', {
    body: JSON.stringify({ tenant, ...limits }),
    headers: { authorization: `Bearer ${await sign({ role: 'admin' })}` },
  });
  assert.equal(status, 200, text);
}

/** The route has copied message 1. The quota has room for message 2, but not for its copy, so 3 waits too. */
async function stalledRoute(place: Place): Promise<void> {
  const { client, namespace } = place;
  const token = await sign({ role: 'admin', tenant: `${namespace}-tenant` });
  await using queen = await connect(place, token);
  await queen.queue('source').create();
  await queen.queue('copy').config({ from: 'source' }).create();
  await setQuota(client, `${namespace}-tenant`, { maxBytes: 150_000 });
  for (const n of [1, 2, 3])
    await queen.queue('source').send({ n, filling: 'x'.repeat(n === 2 ? 100_000 : 0) });
  await eventually(
    'a stall',
    async () => (await queen.admin.getQueue('copy')).route?.stalled ?? false,
  );
}

/** Each of the two routes has copied 200 and 300, and its group has completed 200. */
async function routes({ client, namespace }: Place, queen: Sdk.Queen): Promise<void> {
  const [queue, reading] = [`${namespace}.sales`, `${namespace}.large`];
  const where = 'data.total > 100';
  const sell = (total: number): Promise<unknown> =>
    queen.queue(queue).send({ total, region: 'eu' }, { transactionId: `s${total}` });
  await sell(200);
  await queen
    .queue(reading)
    .config({ from: queue, where, partitionBy: 'data.region', start: 'all' })
    .create();
  await queen.admin.setFilter(queue, 'large', where, { start: 'all' });
  for (const total of [20, 300]) await sell(total);
  for (const name of [queue, reading]) {
    const query = { consumerGroup: 'large', autoAck: true, batch: 1 };
    await eventually('a copy', async () => (await client.pop(name, query))?.messages[0]);
    await eventually('both copies', async () => {
      return (await queen.admin.getQueueDepth(name, 'large')).pending === 1;
    });
  }
  const { partitionId } = (await client.pop(queue, { autoAck: true, batch: 1 }))!.messages[0]!;
  const from = { partitionId, offset: 0, transactionId: 's200' };
  const operations = [{ type: 'link', queue: `${namespace}.linked`, partition: 'a', from }];
  await write(client, 'POST', '/api/v1/transaction', { operations });
}

/** Each partition has two messages. The first has paused its partition, is in backoff, or has expired once. */
async function presets({ client, namespace }: Place): Promise<void> {
  const [queue, crashing] = [`${namespace}.payments`, `${namespace}.crashing`];
  const take = (name: string, partition: string, leaseSeconds = HOUR_SECONDS) =>
    eventually(`a message in ${partition}`, async () => {
      const query = { consumerGroup: 'billing', batch: 1, leaseSeconds };
      return (await client.popPartition(name, partition, query))?.messages[0];
    });
  const fail = async (partition: string, options: Record<string, unknown>): Promise<void> => {
    await client.configure(queue, { preset: 'events', ...options });
    await client.push([0, 1].map((payload) => ({ queue, partition, payload })));
    await client.ack([{ ...(await take(queue, partition)), status: 'failed' }], 'billing');
  };
  await fail('paused', { retryLimit: 0 });
  await fail('backoff', { retryLimit: null, backoffMs: [HOUR_SECONDS * 1000] });

  await client.configure(crashing, { preset: 'jobs', maxExpiries: 2, backoffMs: [1] });
  await client.push([0, 1].map((payload) => ({ queue: crashing, partition: 'a', payload })));
  await take(crashing, 'a', 1);
  // This is the message's last lease.
  assert.equal((await take(crashing, 'a')).deliveryAttempt, 2);
}

async function jobs(place: Place, queen: Sdk.Queen): Promise<Version5State['jobs']> {
  const { client, namespace } = place;
  const [queue, purged] = [`${namespace}.reports`, `${namespace}.purged`];
  const ids: Record<string, string> = {};
  const submit = async (state: string, name = queue): Promise<void> => {
    ids[state] = (await queen.queue(name).group('render').submit(state, { partition: state })).id;
  };
  const waits = { leaseTime: HOUR_SECONDS, backoffMs: [HOUR_SECONDS * 1000] };
  await client.configure(queue, { preset: 'jobs', ...waits });
  for (const state of ['completed', 'retrying', 'running']) await submit(state);
  await runWorker(place, queen, queue, ids);
  for (const state of ['waiting', 'cancelled', 'failed']) await submit(state);
  assert.ok(await queen.job(ids['cancelled']!).cancel());

  // Nobody looks at these two after their end, so their records still say `waiting`.
  const { messages } = (await client.popPartition(queue, 'failed', { consumerGroup: 'render' }))!;
  await client.ack([{ ...messages[0]!, status: 'dlq' }], 'render');
  await submit('purged', purged);
  await queen.admin.purgeQueue(purged);
  return ids;
}

/** Runs the release's worker until it has reported on the jobs `completed`, `retrying` and `running`, and kills it. */
export async function runWorker(
  { checkout, client }: Place,
  queen: Sdk.Queen,
  queue: string,
  ids: Version5State['jobs'],
): Promise<void> {
  const args = ['--input-type=module', '-e', WORKER, sdkOf(checkout), client.url, queue];
  const worker = spawn(process.execPath, args, { stdio: 'ignore' });
  const exit = once(worker, 'exit');
  try {
    const status = (state: string): Promise<Sdk.JobStatus> => queen.job(ids[state]!).status();
    await eventually('a result', async () => (await status('completed')).result);
    await eventually('an error', async () => (await status('retrying')).error);
    await eventually('progress', async () => (await status('running')).progress);
  } finally {
    worker.kill('SIGKILL');
    await exit;
  }
}

/** The URL of the SDK's entry in a checkout. */
export function sdkOf(checkout: string): string {
  return pathToFileURL(join(checkout, 'packages/client/dist/index.js')).href;
}

/** A client of the SDK in `checkout`. */
export async function connect(
  { checkout, client }: Place,
  bearerToken?: string,
): Promise<Sdk.Queen & AsyncDisposable> {
  const { Queen } = (await import(sdkOf(checkout))) as typeof Sdk;
  const queen = new Queen({ url: client.url, bearerToken, handleSignals: false });
  return Object.assign(queen, { [Symbol.asyncDispose]: () => queen.close() });
}
