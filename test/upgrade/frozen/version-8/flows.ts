// Open flows: jobs of tasks that the release's worker has left between two steps, or in the middle of one.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type * as Sdk from '@queen-ts/client';
import { eventually } from '../../../support/eventually.ts';
import { connect, HOUR_SECONDS, sdkOf } from '../version-5.ts';
import type { Place } from '../version-5.ts';
import { defineTasks } from './tasks.ts';
import type { Middle } from './tasks.ts';

const WORKER = `
  const [sdkUrl, tasksUrl, url, queue] = process.argv.slice(1);
  const [sdk, { defineTasks }] = await Promise.all([import(sdkUrl), import(tasksUrl)]);
  const { flow, child } = defineTasks(sdk, queue, { build: 'old' });
  await new sdk.Queen(url).work([flow, child]);`;

/** The flows that the release's worker begins. */
const BEGUN: Readonly<Record<string, Middle>> = {
  completed: 'nothing',
  sleeping: 'sleep',
  waiting: 'event',
  woken: 'event',
  cancelling: 'event',
  parent: 'children',
  retrying: 'retry',
  failed: 'fail',
  running: 'run',
};

/** The jobs of one queue. */
export interface NamedJobs {
  readonly queue: string;
  /** By name. */
  readonly ids: Readonly<Record<string, string>>;
}

/** Fills the queue of a task, and that of its children. */
export async function populateFlows(place: Place, queue: string): Promise<NamedJobs> {
  const { checkout, client } = place;
  await using queen = await connect(place);
  const sdk = (await import(sdkOf(checkout))) as typeof Sdk;
  const { flow, child, approval } = defineTasks(sdk, queue, { build: 'old' });
  const options = { leaseTime: HOUR_SECONDS, encryptionEnabled: queue.includes('sealed') };
  for (const { name } of [flow, child]) await client.configure(name, options);

  const ids: Record<string, string> = {};
  const job = (name: string) => queen.job(ids[name]!);
  const submit = async (name: string, middle: Middle): Promise<void> => {
    ids[name] = (await queen.submit(flow, { name, middle })).id;
  };
  const until = (name: string, holds: (status: Sdk.JobStatus) => unknown) =>
    eventually(`the flow ${name}`, async () => Boolean(holds(await job(name).status())));

  const tasksUrl = new URL('tasks.ts', import.meta.url).href;
  const args = ['--input-type=module', '-e', WORKER, sdkOf(checkout), tasksUrl, client.url, queue];
  const worker = spawn(process.execPath, args, { stdio: 'ignore' });
  const exit = once(worker, 'exit');
  try {
    for (const [name, middle] of Object.entries(BEGUN)) {
      await submit(name, middle);
      await until(name, ({ state, waitingFor, progress }) => {
        return state === name || waitingFor === 'step' ? name !== 'running' || progress : false;
      });
    }
    await eventually('a sleeping child, and the end of the other', async () => {
      const { rows } = await queen.listJobs({ queue: child.name });
      return rows.filter((it) => it.state === 'completed' || it.waitingFor === 'step').length === 2;
    });
    await until('parent', ({ waitingFor, wakeAt }) => waitingFor === 'step' && !wakeAt);
  } finally {
    worker.kill('SIGKILL');
    await exit;
  }

  // No worker has seen what follows.
  await job('woken').sendEvent(approval, 'before', { id: 'once' });
  assert.ok(await job('cancelling').cancel());
  await submit('unstarted', 'event');
  await job('unstarted').sendEvent(approval, 'early');
  return { queue, ids };
}
