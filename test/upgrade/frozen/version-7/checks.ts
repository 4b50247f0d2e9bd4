// The current build goes on with the state of cluster version 7 that a release recorded.

import type { Queen } from '@queen-ts/client';
import { sign } from '@queen-ts/server/testing';
import { expect } from 'vitest';
import type { HttpClient } from '../../../support/http-client.ts';
import { setQuota } from '../version-5.ts';
import { connect, statusesOf } from '../version-6/checks.ts';
import { GROUP } from '../version-6/jobs.ts';
import { OPEN } from './failed-pipelines.ts';
import type { Pipelines, Plan } from './pipelines.ts';
import { LARGE, LONG, TIMER_COUNT, timersToken } from './populate.ts';
import type { Version7State } from './populate.ts';

const POLL = { timeout: 60_000 };

/** The state and the children that the dead letter of each pipeline names. */
const LETTERS = {
  partly: ['', 'done open leased'],
  later: ['early:old', 'late'],
  ready: ['', 'only'],
  resumed: ['', 'prompt'],
  outer: ['', 'inner'],
  inner: ['', 'left right'],
  owner: ['', 'shared'],
  guest: ['', 'shared'],
  tolerant: ['', 'lost dropped rest'],
  failed: ['', 'fine broken'],
};

/** The other jobs that were open. */
const OTHERS = ['behind', 'late', 'leased', 'open', 'rest', 'right', 'shared'];

/** At the time of the recording, on nodes with authentication. */
export async function expectHeld(client: HttpClient, state: Version7State): Promise<void> {
  const { namespace, scoped } = state;
  const admin = connect(client, await sign({ role: 'admin' }));
  for (const { ids } of state.pipelines)
    await expect
      .poll(() => statusesOf(admin, ids))
      .toMatchObject({
        ...Object.fromEntries(
          OPEN.filter((it) => it in ids).map((it) => [it, { state: 'failed' }]),
        ),
        resumed: { state: 'running' },
        failed: { state: 'failed' },
        cancelled: { state: 'cancelled' },
      });
  for (const { ids } of state.largeJobs) {
    expect(await statusesOf(admin, ids)).toMatchObject({
      completed: { state: 'completed', result: LARGE },
      running: { state: 'running', progress: LONG },
      failed: { state: 'failed', error: LONG, hasDependents: true },
      forced: { state: 'cancelled' },
      dependent: { state: 'failed', failedWith: 'dependency' },
      indirect: { state: 'failed', failedWith: 'dependency' },
      orphan: { state: 'failed', error: expect.stringContaining('unknown') },
      delayed: { waitingFor: 'delay' },
      blocked: { waitingFor: 'dependencies' },
      following: { state: 'waiting', dependsOn: [ids['leading']] },
    });
  }
  await expectPool(admin, state);

  const repeat = admin.queue(`${namespace}.brief`).partition('ids');
  expect(await repeat.send(0, { transactionId: 'once' })).toMatchObject({ status: 'duplicate' });

  const submit = (queen: Queen, partition: string) =>
    queen.queue(`${namespace}.inbox`).submit(0, { partition, key: 'mine' });
  expect((await submit(connect(client, scoped.token), 'ana')).id).toBe(scoped.id);
  expect((await submit(admin, 'eve')).created).toBe(true);

  const tenant = connect(client, await timersToken(namespace));
  await setQuota(client, `${namespace}-timers`, { maxQueues: 2 });
  await expect
    .poll(() => tenant.admin.getQueueDepth('second'), POLL)
    .toMatchObject({ pending: TIMER_COUNT });
}

/** Leases one message at a time until none comes, and returns their partitions. */
async function partitionsTaken(
  queen: Queen,
  queue: string,
  only?: string,
  name = GROUP,
): Promise<string[]> {
  const group = queen.queue(queue).group(name).batch(1).leaseSeconds(600).wait(false);
  const [message] = await (only ? group.partition(only) : group).pop();
  return message ? [message.partition, ...(await partitionsTaken(queen, queue, only, name))] : [];
}

/** The slots are still held, and the pauses, limits, weights and priorities decide who is served. */
async function expectPool(queen: Queen, { namespace, slot }: Version7State): Promise<void> {
  const queue = `${namespace}.prompts`;
  const held = ['busy', 'drawing', 'slow', 'paused', 'resting'];
  expect(
    await Promise.all(held.map((key) => queen.admin.getPoolKey(namespace, key))),
  ).toMatchObject([
    { slots: 1, heldBy: 'concurrency' },
    { slots: 1, heldBy: 'concurrency' },
    { slots: 0, heldBy: 'rate' },
    { heldBy: 'paused', pause: { by: 'ana', reason: 'unpaid' } },
    { heldBy: 'paused' },
  ]);
  // A pop passes a key whose next message it must first read from disk. Another group brings all into the leader's cache.
  expect(await partitionsTaken(queen, queue, undefined, 'reader')).toHaveLength(15);
  const taken = await partitionsTaken(queen, queue);
  const keys = taken.map((partition) => partition.split('/')[0]!);
  expect(keys).toHaveLength(6);
  expect(keys.slice(0, 4).sort()).toEqual(['heavy', 'heavy', 'heavy', 'light']);
  expect(taken[keys.indexOf('heavy')]).toBe('heavy/5');
  await queen.ack(slot, true);
  expect(await partitionsTaken(queen, queue)).toEqual(['busy/2']);
}

/** After every delay and lease has ended, on nodes without authentication. */
export async function expectFinished(client: HttpClient, state: Version7State): Promise<void> {
  const { namespace } = state;
  const queen = connect(client);
  await Promise.all([
    ...state.pipelines.map((pipelines) => expectPipelines(queen, pipelines)),
    ...state.largeJobs.map((jobs) => expectLargeJobs(queen, jobs)),
  ]);

  const take = (partition: string) => partitionsTaken(queen, `${namespace}.prompts`, partition);
  for (const name of ['drawing/1', 'slow/2', 'resting/1']) expect(await take(name)).toEqual([name]);
  expect(await take('paused/1')).toEqual([]);
  await queen.admin.resumePoolKey(namespace, 'paused');
  expect(await take('paused/1')).toEqual(['paused/1']);

  const urgent = `${namespace}.urgent`;
  const pending = async () => (await queen.admin.getQueueDepth(urgent, GROUP)).pending;
  await expect.poll(pending, POLL).toBe(9);
  const order = 'timer message held job delayed second passed nothing';
  expect((await partitionsTaken(queen, urgent)).join(' ')).toBe(order);

  const queue = `${namespace}.brief`;
  const { jobId } = await queen.schedules.run(`${namespace}-job`);
  const jobs = queen.queue(queue).group(GROUP).partition('Default');
  expect(await jobs.commitOnDelivery().pop()).toMatchObject([{ jobId, data: 'scheduled' }]);
  await expect
    .poll(async () => (await queen.listJobs({ queue })).rows, POLL)
    .toMatchObject([{ id: jobId, state: 'completed' }]);
}

/** No step of a pipeline runs, and each other job runs once. A retry gives the pipeline that had failed its dead letter too. */
async function expectPipelines(queen: Queen, { queue, ids }: Pipelines): Promise<void> {
  expect(await queen.job(ids['failed']!).retry()).toBe(true);
  const ran: string[] = [];
  const worker = queen
    .queue<Plan>(queue)
    .group(GROUP)
    .each()
    .consume(({ data }) => void ran.push(data.name));
  await expect
    .poll(() => queen.countJobs({ queue }), POLL)
    .toMatchObject({ waiting: 0, running: 0 });
  await worker.close();
  expect(ran.toSorted()).toEqual(OTHERS);

  const { rows } = await queen.listJobs({ queue });
  const nameOf = (id: string) => rows.find((it) => it.id === id)?.partition;
  const { messages } = await queen.queue<Plan>(queue).dlq().get();
  const letters = messages.flatMap(({ data, errorMessage }) => {
    const json = errorMessage.split('\n--- data ---\n')[1];
    const { stepState, children } = JSON.parse(json ?? '{}');
    return json ? [[data.name, [stepState.trim(), children.map(nameOf).join(' ')]]] : [];
  });
  expect(Object.fromEntries(letters)).toEqual(LETTERS);
}

/** Each job gets its payload and the results of its dependencies, also one that had failed with a dependency. */
async function expectLargeJobs(queen: Queen, { queue, ids }: Pipelines): Promise<void> {
  expect(await queen.job(ids['failed']!).retry({ dependents: true })).toBe(true);
  const ran: [string, ...unknown[]][] = [];
  const worker = queen
    .queue<{ name: string; filling: string }>(queue)
    .group(GROUP)
    .each()
    .consume(({ data }, { results }) => {
      ran.push([data.name, data.filling, ...results]);
      return data.name;
    });
  for (const name of ['indirect', 'blocked', 'following']) await queen.job(ids[name]!).result();
  await worker.close();
  expect(ran.toSorted((a, b) => a[0].localeCompare(b[0]))).toEqual([
    ['blocked', LONG, LARGE, 'running', 'delayed'],
    ['delayed', LARGE],
    ['dependent', LARGE, LARGE, 'failed'],
    ['failed', LONG],
    ['following', LONG],
    ['indirect', LONG, 'dependent'],
    ['leading', LONG],
    ['running', LONG],
  ]);
}
