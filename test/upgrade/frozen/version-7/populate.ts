// The state that came with cluster version 7, written through the release's own SDK. `checks.ts` goes on from it.
// Each pop takes one partition, because 0.6.0 loses the marks of jobs in a pop of four or more.

import assert from 'node:assert/strict';
import { sign } from '@queen-ts/server/testing';
import type { RawClient } from '../../../integration/kafka/raw-client.ts';
import { eventually } from '../../../support/eventually.ts';
import type { Message } from '../../../support/wire.ts';
import { write } from '../contents.ts';
import type { Read } from '../contents.ts';
import { connect, HOUR_SECONDS, setQuota } from '../version-5.ts';
import type { Place, Version5State } from '../version-5.ts';
import { GROUP } from '../version-6/jobs.ts';
import { populateKeptPartition } from '../version-6/kafka-groups.ts';
import type { KeptPartition } from '../version-6/kafka-groups.ts';
import { populatePipelines } from './pipelines.ts';
import type { Pipelines } from './pipelines.ts';

/** More than a result or a held payload could have at cluster version 6. */
export const LARGE = 'large '.repeat(10_000);

/** Too long for a job's row. */
export const LONG = 'long '.repeat(20).trim();

/** More timers than a leader retries one by one. */
export const TIMER_COUNT = 20;

/** What clients held. */
export interface Version7State {
  readonly namespace: string;
  /** An ordered group in a plain queue, and one in pop mode in an encrypted queue. */
  readonly pipelines: readonly Pipelines[];
  /** A plain queue and an encrypted one, with the ids of their jobs by name. */
  readonly largeJobs: readonly Pipelines[];
  /** The message that holds the only slot of the key `busy`. */
  readonly slot: Message;
  readonly kept: KeptPartition;
  /** The job that a client token has submitted with a key, and that token. */
  readonly scoped: { readonly id: string; readonly token: string };
}

/** Stores what needs no authentication. Returns what clients held, and the requests that read the rest. */
export async function populateVersion7(
  place: Place,
  kafka: RawClient,
  clusterVersion: number,
): Promise<Omit<Version7State, 'scoped'> & { reads: Omit<Read, 'response'>[] }> {
  const { client, namespace } = place;
  const named = (name: string): string => `${namespace}.${name}`;
  for (const queue of ['sealed-steps', 'sealed-large'].map(named))
    await client.configure(queue, { encryptionEnabled: true });
  for (const queue of ['sealed-steps', 'images'].map(named)) {
    const body = { mode: 'pop', options: { invisibleMs: HOUR_SECONDS * 1000 } };
    await client.configure(queue, {});
    await write(client, 'PUT', `/api/v1/consumer-groups/${GROUP}/queues/${queue}/mode`, body);
  }
  const pipelines = await Promise.all(
    (clusterVersion <= 8 ? ['steps', 'sealed-steps'] : []).map((name) =>
      populatePipelines(place, named(name)),
    ),
  );
  const largeJobs = await Promise.all(
    ['large-jobs', 'sealed-large'].map((name) => populateLargeJobs(place, named(name))),
  );
  const slot = await pool(place);
  await priorities(place);
  await shortMemory(place);
  const kept = await populateKeptPartition(client, kafka, namespace);
  const reads = [
    ...[...pipelines, ...largeJobs].map(({ queue }) => ({ path: `/api/v1/jobs?queue=${queue}` })),
    ...pipelines.map(({ ids }) => ({ path: `/api/v1/jobs?parent=${ids['later']}` })),
    { path: `/api/v1/pools/${namespace}` },
    { path: `/api/v1/pools/${namespace}/overrides` },
    { path: `/api/v1/schedules/${namespace}-job` },
  ];
  return { namespace, pipelines, largeJobs, slot, kept, reads };
}

/** Stores parked timers, and a job whose key holds for one partition only. The nodes must run with `JWT_ENV`. */
export async function populateScoped(
  place: Place,
  { token }: Version5State['secrets'],
): Promise<Version7State['scoped']> {
  const { client, namespace } = place;
  await using tenant = await connect(place, await timersToken(namespace));
  await tenant.queue('only').create();
  // The quota must be set before the first timer is due, also on a busy machine.
  for (let n = 0; n < TIMER_COUNT; n += 1)
    await tenant.timer('second').key(`t${n}`).partition(`p${n}`).delay('9s').payload(n).schedule();
  await setQuota(client, `${namespace}-timers`, { maxQueues: 1 });
  // It is parked at its first attempt after the others have failed.
  const first = tenant.timer('second').key('t0');
  await eventually('a second attempt', async () => {
    const timer = await first.peek();
    return timer.found && timer.attempts > 1;
  });

  await using user = await connect(place, token);
  const inbox = user.queue(`${namespace}.inbox`).partition('ana');
  return { id: (await inbox.submit('mine', { key: 'mine' })).id, token: token! };
}

/** The token of the tenant whose timers wait for room. */
export function timersToken(namespace: string): Promise<string> {
  return sign({ role: 'admin', tenant: `${namespace}-timers` });
}

/** Jobs whose data is not in their rows. The jobs of version 6 have the other states. */
async function populateLargeJobs(place: Place, queue: string): Promise<Pipelines> {
  const { client } = place;
  await using queen = await connect(place);
  const ids: Record<string, string> = {};
  const at = (partition: string) => queen.queue(queue).group(GROUP).partition(partition);
  const submit = async (name: string, options = {}, filling = LONG): Promise<void> => {
    ids[name] = (await at(name).submit({ name, filling }, options)).id;
  };
  const take = async (name: string) => (await at(name).leaseSeconds(HOUR_SECONDS).pop())[0]!;
  const after = (...names: string[]) => ({ dependsOn: names.map((name) => ids[name]!) });

  for (const name of ['completed', 'running', 'failed', 'forced']) await submit(name);
  await submit('dependent', after('completed', 'failed'), LARGE);
  await submit('indirect', after('dependent'));
  await submit('delayed', { delay: '1h' }, LARGE);
  await submit('blocked', after('completed', 'running', 'delayed'));
  await queen.ack(await take('completed'), true, { result: LARGE });
  await queen.ack(await take('failed'), 'dlq', { error: LONG });
  const { leaseId } = await take('running');
  const progress = { leaseId, progress: LONG };
  await write(client, 'POST', `/api/v1/jobs/${ids['running']}/progress`, progress);
  await take('forced');
  assert.ok(await queen.job(ids['forced']!).cancel({ force: true }));

  // The follow-up has the newer of its two payloads.
  for (const name of ['leading', 'replaced', 'following'])
    ids[name] = (await at('sync').submit({ name, filling: LONG }, { key: 's', followUp: true })).id;
  delete ids['replaced'];

  const orphan = { id: `${queue.replace('.', '-')}-orphan`, queue, partition: 'orphan' };
  const jobs = [{ ...orphan, payload: LONG, dependsOn: ['unknown'], missingDependency: 'fail' }];
  await write(client, 'POST', '/api/v1/jobs', { jobs });
  ids['orphan'] = orphan.id;
  await eventually('a failure', async () => {
    return (await queen.job(ids['indirect']!).status()).state === 'failed';
  });
  return { queue, ids };
}

/** A pool over two queues. Only the keys `heavy` and `light` can get a slot, and only six together. */
async function pool(place: Place): Promise<Message> {
  const { client, namespace } = place;
  await using queen = await connect(place);
  const [prompts, images] = [`${namespace}.prompts`, `${namespace}.images`];
  await queen.admin.setPool(namespace, {
    key: '{key}/*',
    groups: [
      { queue: prompts, group: GROUP },
      { queue: images, group: GROUP, key: '*:{key}' },
    ],
    perKey: { concurrency: 1 },
    total: { concurrency: 8 },
  });
  const rate = { count: 1, perMs: HOUR_SECONDS * 1000, burst: 1 };
  await queen.admin.setPoolKey(namespace, 'slow', { rate });
  await queen.admin.setPoolKey(namespace, 'heavy', { concurrency: 9, weight: 3 });
  await queen.admin.setPoolKey(namespace, 'light', { concurrency: 9 });
  await queen.admin.pausePoolKey(namespace, 'paused', { by: 'ana', reason: 'unpaid' });
  await queen.admin.pausePoolKey(namespace, 'resting', { durationMs: HOUR_SECONDS * 1000 });

  const counts = { busy: 2, drawing: 1, slow: 2, paused: 1, resting: 1, heavy: 5, light: 3 };
  for (const [key, count] of Object.entries(counts)) {
    for (let n = 1; n <= count; n += 1) {
      const options = { partition: `${key}/${n}`, priority: n === 5 ? 9 : 0 };
      await queen.queue(prompts).send(n, options);
    }
  }
  await queen.queue(images).send(0, { partition: 'logo:drawing' });
  const take = async (queue: string, partition: string, autoAck = false): Promise<Message> => {
    const query = { consumerGroup: GROUP, leaseSeconds: HOUR_SECONDS, autoAck };
    return (await client.popPartition(queue, partition, query))!.messages[0]!;
  };
  await take(prompts, 'slow/1', true);
  await take(images, 'logo:drawing');
  return take(prompts, 'busy/1');
}

/** A backlog without a pool. Each partition is named after what gives it its priority. */
async function priorities(place: Place): Promise<void> {
  await using queen = await connect(place);
  const queue = `${place.namespace}.urgent`;
  const at = (partition: string) => queen.queue(queue).group(GROUP).partition(partition);
  await at('nothing').send(0);
  await at('second').send(0);
  await at('second').send(0, { priority: 2 });
  await at('job').submit(0, { priority: 4 });
  await at('message').send(0, { priority: 6 });
  await at('delayed').send(0, { priority: 3, delay: '1h' });
  await at('held').submit(0, { priority: 5, delay: '1h' });
  await queen
    .timer(queue)
    .key('t')
    .partition('timer')
    .priority(7)
    .delay('1h')
    .payload(0)
    .schedule();
  // The group has passed the only urgent message of this partition.
  await at('passed').send(0, { priority: 9 });
  await at('passed').send(0, { priority: 1 });
  assert.equal((await at('passed').batch(1).commitOnDelivery().pop()).length, 1);
}

/** A queue that keeps one finished job and its transaction ids briefly, and a paused schedule of jobs. */
async function shortMemory(place: Place): Promise<void> {
  await using queen = await connect(place);
  const queue = `${place.namespace}.brief`;
  const options = { keepFinishedJobs: 1, idRetentionSeconds: 2 * HOUR_SECONDS };
  await place.client.configure(queue, { ...options, dedupWindowSeconds: HOUR_SECONDS });
  await queen.queue(queue).partition('ids').send(0, { transactionId: 'once' });
  const name = `${place.namespace}-job`;
  await queen.schedules.put(name, {
    queue,
    partition: 'Default',
    cron: '0 0 29 2 *',
    payload: 'scheduled',
    job: true,
  });
  await queen.schedules.pause(name);
  const jobs = queen.queue(queue).group(GROUP).partition('Default');
  for (const n of [1, 2]) await jobs.submit(n);
  assert.equal((await jobs.batch(2).commitOnDelivery().pop()).length, 2);
  await eventually('one record', async () => (await queen.countJobs({ queue })).completed === 1);
}
