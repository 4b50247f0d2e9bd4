// The current build goes on with the state of cluster version 6 that a release recorded.

import { Queen } from '@queen-ts/client';
import { sign } from '@queen-ts/server/testing';
import { expect, onTestFinished } from 'vitest';
import { eventually } from '../../../support/eventually.ts';
import type { HttpClient } from '../../../support/http-client.ts';
import { send } from '../contents.ts';
import { GROUP, tenantToken } from './jobs.ts';
import type { QueueJobs } from './jobs.ts';
import type { Version6State } from './populate.ts';

const CANCELLED = { state: 'cancelled' };
const WAITING = { state: 'waiting' };
const DONE = { state: 'completed', result: 'by this build' };

/** The jobs that had ended, and stay so. */
const ENDED = {
  completed: { state: 'completed', result: 'by the release', attempts: 1 },
  acked: { state: 'completed' },
  early: { state: 'completed', result: 1 },
  later: { state: 'completed', result: 2 },
  orphaned: { state: 'failed' },
  cancelled: CANCELLED,
  cancelledHeld: CANCELLED,
  cancelledBlocked: CANCELLED,
  cancelledRunning: CANCELLED,
  between1: CANCELLED,
  between2: CANCELLED,
  purged: { state: 'purged' },
  erased: { state: 'erased' },
  removed: { state: 'removed' },
};

/** The jobs that run once more. */
const TO_RUN = {
  retrying: { ...WAITING, attempts: 1, error: expect.stringContaining('no paper') },
  running: { state: 'running', progress: 0.5 },
  failed: { state: 'failed', error: 'no ink' },
  delayed: { ...WAITING, waitingFor: 'delay', key: 'delayed' },
  blocked: { ...WAITING, waitingFor: 'dependencies' },
  waiting: WAITING,
  replayed: WAITING,
  released: WAITING,
  ahead: WAITING,
  behind: WAITING,
  ungrouped: WAITING,
  adopted: WAITING,
};

/** A client that is closed with the test. */
export function connect({ url }: HttpClient, bearerToken?: string): Queen {
  const queen = new Queen({ url, bearerToken, handleSignals: false });
  onTestFinished(() => queen.close());
  return queen;
}

/** The statuses of jobs, by their names. */
export async function statusesOf(queen: Queen, ids: Readonly<Record<string, string>>) {
  const statuses = Object.entries(ids).map(async ([name, id]) => [
    name,
    await queen.job(id).status(),
  ]);
  return Object.fromEntries(await Promise.all(statuses));
}

/** At the time of the recording, on nodes with authentication. */
export async function expectRightAfter(client: HttpClient, state: Version6State): Promise<void> {
  const { namespace } = state;
  const { fanOut: _, ...otherJobs } = state.otherJobs;
  const admin = connect(client, await sign({ role: 'admin' }));
  for (const jobs of state.queues) await expectJobsHeld(admin, jobs);
  expect(await statusesOf(admin, otherJobs)).toMatchObject({
    expired: { state: 'expired' },
    abandoned: { state: 'removed' },
    received: { state: 'running' },
    filtered: WAITING,
    ...(namespace === 'checkpoint' && { lost: { state: 'completed', resultLost: true } }),
  });

  const tenant = connect(client, await tenantToken(namespace));
  await expect(admin.job(state.tenantJob).status()).rejects.toMatchObject({
    code: 'job_not_found',
  });
  const worker = tenant
    .queue('tasks')
    .each()
    .consume(({ data }, { results }) => [data, ...results]);
  expect(await tenant.job(state.tenantJob).result()).toEqual(['second', ['first']]);
  await worker.close();

  // The name of a deleted filtered group must not become a plain group, which would get every message.
  const queue = `${namespace}.people`;
  const grants = ['gone', 'other'].map((group) => ({ queue, group, ops: ['consume' as const] }));
  const key = connect(client, (await admin.keys.create({ name: queue, grants })).secret);
  const pop = (group: string) => key.queue(queue).group(group).wait(false).pop();
  await expect(pop('gone')).rejects.toMatchObject({ code: 'scope_denied' });
  expect(await pop('other')).not.toEqual([]);
}

/** The jobs have their states, keys and leases. */
async function expectJobsHeld(queen: Queen, { queue, ids, leased }: QueueJobs): Promise<void> {
  expect(await statusesOf(queen, ids)).toMatchObject({
    ...ENDED,
    ...TO_RUN,
    leased: { state: 'running' },
    overtaken: { waitingFor: 'result' },
  });
  const to = (partition: string) => queen.queue(queue).group(GROUP).partition(partition);
  for (const partition of ['retrying', 'running', 'leased', 'delayed', 'blocked', 'cancelled'])
    expect(await to(partition).wait(false).pop(), partition).toEqual([]);
  for (const key of ['waiting', 'retrying', 'delayed'])
    expect(await to('other').submit(0, { key })).toMatchObject({ id: ids[key], created: false });
  const repeat = await to('completed').submit(0, { transactionId: 'once' });
  expect(repeat.id).toBe(ids['completed']);
  const next = await to('other').submit(0, { key: 'free-again' });
  expect([next.created, await next.cancel()]).toEqual([true, true]);
  await queen.ack(leased, true, { result: 'under the old lease' });
}

/** After every delay, lease and backoff has ended, on nodes without authentication. */
export async function expectLater(client: HttpClient, state: Version6State): Promise<void> {
  const queen = connect(client);
  for (const jobs of state.queues) await expectJobsToRun(queen, jobs);
  for (const name of ['received', 'filtered']) {
    const queue = queen.queue(`${state.namespace}.${name}`).group(GROUP);
    const worker = queue.each().consume(() => name);
    expect(await queen.job(state.otherJobs[name]!).result()).toBe(name);
    await worker.close();
  }
  await expectRoutes(client, queen, state);
}

/** A fan-out on KV has left its row and its children. */
export async function expectFanOutData(
  client: HttpClient,
  { namespace }: Version6State,
): Promise<void> {
  const queen = connect(client);
  const queue = `${namespace}.pages`;
  const { rows } = await queen.kv.list('queen-fan-out');
  expect(rows.map(({ value }) => value)).toContainEqual(
    expect.objectContaining({ queue, group: GROUP, total: 2, completed: 0 }),
  );
  for (const [i, data] of [1, 2].entries()) {
    const children = await queen.queue(queue).group(GROUP).partition(`fan-out-${i}`).pop();
    expect(children).toMatchObject([{ data }]);
  }
}

/** Each open job runs once, and no other. A seek brings no cancelled job back. */
async function expectJobsToRun(queen: Queen, { queue, ids }: QueueJobs): Promise<void> {
  const group = () => queen.queue<string>(queue).group(GROUP);
  expect(await queen.job(ids['failed']!).retry()).toBe(true);
  const ran: [string, object][] = [];
  const worker = group()
    .each()
    .consume(({ data, headers }, { results }) => {
      ran.push([data, { origin: headers?.['origin'], results }]);
      return DONE.result;
    });
  const names = Object.keys(TO_RUN);
  await Promise.all(names.map((name) => queen.job(ids[name]!).result()));
  const pending = async () => (await queen.admin.getQueueDepth(queue, GROUP)).pending;
  await expect.poll(pending).toBe(0);
  await worker.close();
  expect(ran.map(([name]) => name).sort()).toEqual(names.sort());
  expect(Object.fromEntries(ran)).toMatchObject({
    waiting: { origin: 'release' },
    delayed: { origin: 'release' },
    released: { results: ['by the release'] },
    blocked: { results: ['by the release', DONE.result, DONE.result] },
  });
  expect(await statusesOf(queen, ids)).toMatchObject({
    ...ENDED,
    ...Object.fromEntries(names.map((name) => [name, DONE])),
    leased: { state: 'completed', result: 'under the old lease' },
    overtaken: { state: 'completed' },
  });

  const timestamp = new Date(1000).toISOString();
  const expected = { forgotten: ['plain'], mixed: ['ahead', 'behind'] };
  for (const [partition, payloads] of Object.entries(expected)) {
    await queen.admin.seekConsumerGroup(GROUP, queue, { partition, timestamp });
    const again: string[] = [];
    await eventually('the last message', async () => {
      const messages = await group().partition(partition).batch(9).commitOnDelivery().pop();
      again.push(...messages.map(({ data }) => data));
      return again.includes(payloads.at(-1)!);
    });
    expect(again).toEqual(payloads);
  }
}

async function expectRoutes(client: HttpClient, queen: Queen, state: Version6State): Promise<void> {
  const [source, people] = [`${state.namespace}.source`, `${state.namespace}.people`];
  const pending = async (queue: string) => (await queen.admin.getQueueDepth(queue)).pending;
  const body = { from: state.feedFrom, queues: [source] };
  expect(await send(client, { path: '/api/v1/feed', body })).toMatchObject({
    removedThrough: { [source]: expect.any(Number) },
  });
  await queen.queue(source).send('again');
  await expect.poll(() => pending(`${source}-reader`)).toBe(3);

  // The timer's message keeps the reader's partition `ana`.
  await expect(queen.admin.erasePartition(people, 'ana')).rejects.toThrow('keepCopies');
  await queen.admin.erasePartition(people, 'bob');
  expect(await partitionsOf(queen, `${people}-reader`)).toEqual(['ana']);
}

/** After more than `PARTITION_CLEANUP_DAYS`. */
export async function expectAfterCleanup(client: HttpClient, { namespace }: Version6State) {
  const queen = connect(client);
  const queue = `${namespace}.emptied`;
  await expect.poll(() => partitionsOf(queen, queue)).toEqual(['conditional']);
  const appended = await queen.queue(queue).partition('conditional').send(1, { expectedOffset: 1 });
  expect(appended).toMatchObject({ offset: 1 });
  await expect
    .poll(() => queen.admin.getQueueDepth(`${namespace}.live`))
    .toMatchObject({ pending: 0 });
}

async function partitionsOf(queen: Queen, queue: string): Promise<string[]> {
  return (await queen.admin.listPartitions(queue)).partitions.map(({ name }) => name);
}
