// Jobs in every state, as the broker keeps them from cluster version 6 on. The release's own SDK writes them.
// Each job has its name as its payload and, unless it shares one, as its partition.

import assert from 'node:assert/strict';
import type * as Sdk from '@queen-ts/client';
import { sign } from '@queen-ts/server/testing';
import { eventually } from '../../../support/eventually.ts';
import type { Message } from '../../../support/wire.ts';
import { write } from '../contents.ts';
import { connect, HOUR_SECONDS, runWorker } from '../version-5.ts';
import type { Place } from '../version-5.ts';

/** The group that runs the jobs. */
export const GROUP = 'render';

/** The jobs of one queue. */
export interface QueueJobs {
  readonly queue: string;
  /** By name. */
  readonly ids: Readonly<Record<string, string>>;
  /** The message of the job `leased`, which a worker still holds. */
  readonly leased: Message;
}

/** Fills a plain or an encrypted queue. `olderCheckout` is the build whose SDK submits the job `adopted`. */
export async function populateJobs(
  place: Place,
  olderCheckout: string,
  isEncrypted: boolean,
): Promise<QueueJobs> {
  const { client, namespace } = place;
  const queue = `${namespace}.${isEncrypted ? 'sealed' : 'tasks'}`;
  await using queen = await connect(place);
  const ids: Record<string, string> = {};
  const job = (name: string) => queen.job(ids[name]!);
  const submit = async (name: string, options: Sdk.SubmitOptions = {}): Promise<void> => {
    const to = queen.queue(queue).group(GROUP);
    ids[name] = (await to.submit(name, { partition: name, ...options })).id;
  };
  const take = async (partition: string): Promise<readonly Message[]> =>
    (await client.popPartition(queue, partition, { consumerGroup: GROUP, batch: 9 }))!.messages;
  const ack = async (message: Message, fields: object = {}): Promise<void> =>
    assert.ok((await client.ack([{ ...message, ...fields }], GROUP))[0]!.success);
  const cancel = async (name: string): Promise<void> => assert.ok(await job(name).cancel());
  const after = (...names: string[]) => ({ dependsOn: names.map(job) });

  const waits = { leaseTime: HOUR_SECONDS, backoffMs: [HOUR_SECONDS * 1000] };
  await client.configure(queue, { ...waits, encryptionEnabled: isEncrypted });
  await submit('purged');
  await queen.admin.purgeQueue(queue);

  await submit('completed', { transactionId: 'once', key: 'free-again', keep: '30d' });
  await submit('retrying', { key: 'retrying' });
  await submit('running');
  await runWorker(place, queen, queue, ids);

  for (const name of ['failed', 'replayed']) {
    await submit(name);
    await ack((await take(name))[0]!, { status: 'dlq', error: 'no ink' });
  }
  assert.ok(await job('replayed').retry());
  await submit('waiting', { key: 'waiting', headers: { origin: 'release' } });
  await submit('leased');
  const [leased] = await take('leased');

  await submit('delayed', { delay: '1h', key: 'delayed', headers: { origin: 'release' } });
  await submit('blocked', after('completed', 'running', 'delayed'));
  await submit('released', after('completed'));
  await submit('orphaned', after('failed'));
  await submit('cancelledHeld', { delay: '1h' });
  await submit('cancelledBlocked', after('running'));
  await submit('cancelledRunning');
  await take('cancelledRunning');
  await submit('cancelled');
  for (const name of ['Held', 'Blocked', 'Running', '']) await cancel(`cancelled${name}`);

  // The group cannot pass these two, and one tombstone covers both.
  for (const name of ['ahead', 'between1', 'between2', 'behind'])
    await submit(name, { partition: 'mixed' });
  for (const name of ['between1', 'between2']) await cancel(name);
  // Only the tombstone of this job remains.
  await submit('forgotten', { ttl: '1s' });
  await queen.queue(queue).partition('forgotten').send('plain');
  await cancel('forgotten');
  await ack((await take('forgotten'))[0]!);

  // Completed without a result, before the ack, and by the ack of a later message.
  await submit('acked');
  await ack((await take('acked'))[0]!, { resultFollows: false });
  await submit('early');
  const { leaseId } = (await take('early'))[0]!;
  await write(client, 'POST', `/api/v1/jobs/${ids['early']}/complete`, { leaseId, result: 1 });
  for (const name of ['overtaken', 'later']) await submit(name, { partition: 'batch' });
  await ack((await take('batch'))[1]!, { result: 2 });

  await submit('erased');
  await queen.admin.erasePartition(queue, 'erased');
  await submit('removed');
  await queen.admin.seekConsumerGroup(GROUP, queue, { partition: 'removed', toEnd: true });

  const { jobs } = await queen
    .transaction()
    .queue(queue)
    .submit('ungrouped', { partition: 'ungrouped' })
    .commit();
  ids['ungrouped'] = jobs![0]!.id;
  // The SDK of 0.4.0 writes the record as a KV row.
  await using older = await connect({ ...place, checkout: olderCheckout });
  const adopted = older.queue(queue).group(GROUP).submit('adopted', { partition: 'adopted' });
  ids['adopted'] = (await adopted).id;

  await eventually('the record to go', () =>
    job('forgotten')
      .status()
      .then(
        () => false,
        ({ code }) => code === 'job_not_found',
      ),
  );
  delete ids['forgotten'];
  await eventually('a failure', async () => (await job('orphaned').status()).state === 'failed');
  await eventually('a release', async () => !(await job('released').status()).waitingFor);
  return { queue, ids, leased: leased! };
}

/** Stores jobs that need a queue of their own, and returns their ids by name. */
export async function populateOtherJobs(place: Place): Promise<Record<string, string>> {
  const { client, namespace } = place;
  await using queen = await connect(place);
  const queue = (name: string) => queen.queue(`${namespace}.${name}`).group(GROUP);
  const submit = async (name: string) => (await queue(name).submit(name)).id;

  await client.configure(`${namespace}.expired`, { maxWaitTimeSeconds: 1 });
  const expired = await submit('expired');

  const received = await submit('received');
  await write(client, 'PUT', `/api/v1/consumer-groups/${GROUP}/queues/${namespace}.received/mode`, {
    mode: 'pop',
    options: { invisibleMs: HOUR_SECONDS * 1000 },
  });
  assert.ok(await client.pop(`${namespace}.received`, { consumerGroup: GROUP }));

  await queue('filtered').create();
  await queen.admin.setFilter(`${namespace}.filtered`, GROUP, 'data.n > 0', { start: 'all' });
  const filtered = (await queue('filtered').submit({ n: 1 })).id;
  await eventually('a copy', async () => {
    return (await queen.admin.getQueueDepth(`${namespace}.filtered`, GROUP)).pending === 1;
  });

  const abandoned = await submit('abandoned');
  await client.deleteQueue(`${namespace}.abandoned`);
  await eventually('an end', async () => (await queen.job(expired).status()).state === 'expired');
  await client.configure(`${namespace}.expired`, { maxWaitTimeSeconds: 0 });
  // Only releases up to 0.6.0 have fan-outs on KV.
  await queue('pages').submitFanOut?.([1, 2]);
  return { expired, received, filtered, abandoned };
}

/** Stores a job whose worker has promised a result and sent none. That takes a minute. */
export async function populateLostResult(place: Place): Promise<string> {
  const queue = `${place.namespace}.lost`;
  await using queen = await connect(place);
  const job = await queen.queue(queue).submit('lost');
  const message = { ...(await place.client.pop(queue))!.messages[0]!, resultFollows: true };
  await place.client.ack([message]);
  await eventually('the loss', async () => (await job.status()).resultLost, 120_000);
  return job.id;
}

/** The token of the tenant that has jobs of its own. */
export function tenantToken(namespace: string): Promise<string> {
  return sign({ role: 'admin', tenant: `${namespace}-jobs` });
}

/** Stores a waiting job of another tenant and one that depends on it, and returns that. The nodes must run with `JWT_ENV`. */
export async function populateTenantJobs(place: Place): Promise<string> {
  await using queen = await connect(place, await tenantToken(place.namespace));
  const first = await queen.queue('tasks').submit('first');
  return (await queen.queue('tasks').submit('second', { dependsOn: [first] })).id;
}
