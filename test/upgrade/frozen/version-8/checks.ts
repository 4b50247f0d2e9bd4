// The current build goes on with the state of cluster version 8 that a release recorded.

import * as sdk from '@queen-ts/client';
import { sign } from '@queen-ts/server/testing';
import { expect } from 'vitest';
import type { HttpClient } from '../../../support/http-client.ts';
import { send } from '../contents.ts';
import { connect, statusesOf } from '../version-6/checks.ts';
import { GROUP } from '../version-6/jobs.ts';
import { LONG } from '../version-7/populate.ts';
import { PAGE_JOBS } from './archive.ts';
import type { NamedJobs } from './flows.ts';
import { ENVELOPE, scheduleOf, SECRET } from './populate.ts';
import type { Version8State } from './populate.ts';
import { defineTasks } from './tasks.ts';

const POLL = { timeout: 60_000 };
const SUSPENDED = { state: 'waiting', waitingFor: 'step' };

const RESULTS = {
  completed: 'first:old nothing last:old',
  sleeping: 'first:old slept last:new',
  waiting: 'first:old after last:new',
  woken: 'first:old before last:new',
  parent: 'first:old parent-quick:old parent-slow:new last:new',
  retrying: 'first:old middle:new last:new',
  failed: 'first:old middle:new last:new',
  running: 'first:old middle:new last:new',
  unstarted: 'first:new early last:new',
};

/** The steps that had no result. */
const STEPS = [
  ...Object.keys(RESULTS).flatMap((name) => (name === 'completed' ? [] : `${name} last`)),
  ...['retrying', 'failed', 'running'].map((name) => `${name} middle`),
  'unstarted first',
  'parent-slow work',
  'cancelling undo',
];

/** At the time of the recording, on nodes with authentication. */
export async function expectSuspended(client: HttpClient, state: Version8State): Promise<void> {
  const queen = connect(client, await sign({ role: 'admin' }));
  for (const { ids } of state.flows) {
    expect(await statusesOf(queen, ids)).toMatchObject({
      completed: { state: 'completed' },
      sleeping: SUSPENDED,
      waiting: SUSPENDED,
      parent: SUSPENDED,
      retrying: SUSPENDED,
      cancelling: { cancelRequested: true },
      failed: { state: 'failed', error: expect.stringContaining('no ink') },
      running: { state: 'running', progress: 'hanging' },
      unstarted: { state: 'waiting' },
    });
  }
  for (const { ids } of state.held) {
    expect(await statusesOf(queen, ids)).toMatchObject({
      delayed: { waitingFor: 'delay' },
      dependent: { waitingFor: 'dependencies' },
    });
  }
  for (const { queue } of [state.archives.completed, state.archives.failed]) {
    const { completed, failed } = await queen.countJobs({ queue });
    expect(completed + failed).toBe(PAGE_JOBS - 1);
  }
  const explained = await queen.admin.explain(`${state.namespace}.sealed-texts`, 'retrying', 'a');
  expect(explained.failures?.lastError).toBe(SECRET);
}

/** After every sleep, delay and lease has ended, on nodes without authentication. */
export async function expectResumed(client: HttpClient, state: Version8State): Promise<void> {
  const queen = connect(client);
  await Promise.all([
    ...state.flows.map((flows) => expectFlows(queen, flows)),
    ...state.held.map((held) => expectEnvelopes(queen, held)),
    expectArchives(queen, state),
    expectOvertaken(client, state),
  ]);
  for (const read of state.sealedTexts)
    expect(JSON.stringify(await send(client, read)), read.path).toContain(SECRET);
}

/** Each step without a result runs once, and no other. */
async function expectFlows(queen: sdk.Queen, { queue, ids }: NamedJobs): Promise<void> {
  const ran: string[] = [];
  const onStep = (step: string): void => void ran.push(step);
  const { flow, child, approval } = defineTasks(sdk, queue, { build: 'new', onStep });
  const job = (name: string) => queen.job(ids[name]!);
  await job('woken').sendEvent(approval, 'repeated', { id: 'once' });
  const events = (await job('woken').history()).filter(({ kind }) => kind === 'event');
  expect(events).toHaveLength(1);
  await job('waiting').sendEvent(approval, 'after');
  expect(await job('failed').retry()).toBe(true);

  const worker = queen.work([flow, child]);
  for (const [name, result] of Object.entries(RESULTS))
    expect(await job(name).result(), name).toBe(result);
  await expect(job('cancelling').result()).rejects.toMatchObject({ code: 'job_cancelled' });
  await worker.close();
  expect(ran.toSorted()).toEqual(STEPS.toSorted());
}

/** Each message has its payload and headers, and its priority puts it before an earlier one. */
async function expectEnvelopes(queen: sdk.Queen, { queue, ids }: NamedJobs): Promise<void> {
  const group = () => queen.queue(queue).group(GROUP).batch(1).commitOnDelivery();
  const untilPending = (count: number) =>
    expect
      .poll(async () => (await queen.admin.getQueueDepth(queue, GROUP)).pending, POLL)
      .toBe(count);
  const expectNext = async (name: string, fields = {}): Promise<void> => {
    await untilPending(2);
    const { headers } = ENVELOPE;
    expect(await group().pop()).toMatchObject([{ data: name, headers, ...fields }]);
  };
  await queen.queue(queue).send(0, { partition: 'lower', priority: ENVELOPE.priority - 1 });
  for (const name of ['delayed', 'dependent']) await expectNext(name, { jobId: ids[name] });
  for (const kind of ['message', 'job'] as const) {
    const { jobId } = await queen.schedules.run(scheduleOf(queue, kind));
    await expectNext(kind, kind === 'job' ? { jobId } : {});
  }
}

/** Archived jobs are read, listed, found by a repeated submit, depended on and retried. */
async function expectArchives(queen: sdk.Queen, { archives }: Version8State): Promise<void> {
  const { completed, failed } = archives;
  expect(await statusesOf(queen, completed.ids)).toMatchObject({
    plain: { state: 'completed', result: LONG },
    keyed: { state: 'completed', result: 'keyed', key: 'key' },
    vacated: { state: 'erased' },
  });
  expect(await statusesOf(queen, failed.ids)).toMatchObject({
    plain: { state: 'failed', error: LONG },
    vacated: { state: 'waiting' },
  });
  for (const { queue, ids } of [completed, failed]) {
    const { rows } = await queen.listJobs({ queue, partition: 'keyed' });
    expect(rows).toMatchObject([{ id: ids['keyed'] }]);
    const keyed = queen.queue(queue).group(GROUP).partition('keyed');
    const repeat = await keyed.submit(0, { transactionId: 'once' });
    expect([repeat.id, repeat.created]).toEqual([ids['keyed'], false]);
  }

  const jobs = queen.queue<string>(failed.queue).group(GROUP);
  const dependsOn = [completed.ids['plain']!];
  const dependent = await jobs.submit('dependent', { partition: 'dependent', dependsOn });
  expect(await queen.job(failed.ids['plain']!).retry()).toBe(true);
  const worker = jobs.each().consume(({ data }, { results }) => [data, ...results]);
  expect(await dependent.result()).toEqual(['dependent', LONG]);
  for (const name of ['plain', 'vacated'])
    expect(await queen.job(failed.ids[name]!).result()).toEqual([name]);
  await worker.close();
}

/** The first ack of each message counts, and a failure makes it a dead letter. */
async function expectOvertaken(client: HttpClient, state: Version8State): Promise<void> {
  const [completed, failed] = [state.overtaken[0]!, state.overtaken[1]!];
  expect(await client.ack([completed], GROUP)).toMatchObject([{ success: true }]);
  const acked = await client.ack([{ ...failed, status: 'failed' }], GROUP);
  expect(acked).toMatchObject([{ success: true, dlq: true }]);
  const letters = await send(client, { path: `/api/v1/dlq?queue=${state.namespace}.overtaken` });
  expect(letters).toMatchObject({ messages: [{ data: 1 }] });
}
