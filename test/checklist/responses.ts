// The responses of every route at one node, in a form that can be compared with those of another cluster.

import { vi } from 'vitest';
import { createData, READS, tenantSender, withoutAges, WRITES } from './every-route.ts';

const PARTITIONS = Array.from({ length: 20 }, (_, i) => `p${i}`);

/** The fields whose values may differ between two clusters, each with the requests in which they may. */
const OWN_VALUES: readonly (readonly [requests: RegExp, fields: string])[] = [
  // These routes cover or prefer the partitions of the node that is asked.
  [/^ephemeralQueues /, 'depth|bytes|partitions|groups|cellBytes'],
  [/^ephemeralDepth /, 'pending|partitionsPending|bytes|partitions|groups'],
  [/^ephemeralReset /, 'dropped'],
  [/^ephemeralPop /, 'partition'],
  // These numbers count the entries, partitions or KV writes of all tenants.
  [/^(listMessages|findMessages) /, 'seq'],
  [/^findMessages /, 'next'],
  [/^countDeadLetters /, 'start'],
  [/^feed /, 'position'],
  [/^(kv\w+|transaction) /, 'version'],
  [/^locks /, 'token|expect'],
  // The version of a stream's state is the time of its last write.
  [/^(getStreamState|listStreamPartitions) /, 'state_version'],
  // Each cluster hashes with a key of its own.
  [/^(listMessages|findMessages) /, 'txnHash'],
  // Stored messages, traces and stream states contain numbers that the cluster assigns, and those vary in length.
  [/./, 'retainedBytes'],
  [/^showQueueSizes /, 'dead|leased|waiting|work'],
  [/^stateBudget /, 'usedBytes|usedRatio|streams|traces'],
];

/** A string, a number or a flat list. */
const VALUE = /"[^"]*"|[\d.e-]+|\[[^\]]*\]/;

/** The random part of a job's id has one to six digits. */
const GENERATED_ID =
  /[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}|(?<=")(r1\.[\w.-]+|e:[\w:.]+|[\da-f]{12}[\da-z]{8,13})(?=")/g;

/** By the name of the request. Reads share their data; each write gets its own, as a tenant of its own. */
export async function responsesOf(fetchPath, firstTenant: number): Promise<Record<string, string>> {
  const responses = {};
  let tenant = firstTenant;
  const nextSender = () => tenantSender(fetchPath, tenant++);
  const record = async (send, name, call) => {
    const response = await send(call);
    if (/^pop (parents|children)/.test(name)) response.text = byPartition(response.text);
    if (response.status >= 300 || response.text.includes('"success":false'))
      throw new Error(`${name} got ${response.status}: ${response.text}`);
    responses[name] = comparable(name, response);
    return response.text;
  };
  const reader = nextSender();
  const ids = await createData(reader);
  for (const { name, callOf } of READS) await record(reader, name, callOf(ids));
  await Promise.all(
    WRITES.map(async ({ name, callOf }) => {
      const send = nextSender();
      const own = await createData(send);
      // Which of two ready partitions comes first is not defined, so this leaves one.
      if (name.startsWith('pop'))
        await send(['GET', '/pop/queue/orders/partition/dead?consumerGroup=g&wait=false']);
      await record(send, name, callOf(own));
    }),
  );
  for (const mode of ['ordered', 'pop']) {
    const send = nextSender();
    await runWideCalls(mode, async (name, ...call) =>
      JSON.parse(await record(send, `${name}, in ${mode} mode`, call)),
    );
  }
  return responses;
}

/** The order of ready partitions is not defined. The response names the first at its top. */
function byPartition(text: string): string {
  const body = JSON.parse(text);
  const messages = body.messages.toSorted((a, b) => a.partition.localeCompare(b.partition));
  const { partition, partitionId } = messages[0];
  return JSON.stringify({ ...body, partition, partitionId, messages });
}

/** Requests for many partitions at once, which take packed forms between threads and members. */
async function runWideCalls(mode: string, ask): Promise<void> {
  const jobOf = (queue, partition) => {
    return { queue, group: 'g', partition, id: `${queue}-${partition}`, payload: partition };
  };
  const pop = async (name, queue) => {
    const query = 'consumerGroup=g&partitions=20&batch=100&wait=false&subscriptionMode=all';
    return (await ask(name, 'GET', `/pop/queue/${queue}?${query}`)).messages;
  };
  await ask('configure', 'POST', '/configure', { queue: 'q', options: { leaseTime: 3600 } });
  await ask('set the mode', 'PUT', '/consumer-groups/g/queues/q/mode', { mode });
  await ask('submit parents', 'POST', '/jobs', { jobs: PARTITIONS.map((it) => jobOf('q', it)) });
  for (const { jobId, leaseId, partition } of await pop('pop parents', 'q')) {
    const entries = [{ kind: 'call', name: 'child', job: jobOf('c', partition) }];
    const jobs = [{ id: jobId, leaseId, entries, suspend: true }];
    await ask(`step of ${partition}`, 'POST', '/jobs/steps', { jobs });
  }
  const items = PARTITIONS.map((partition) => {
    return { queue: 'c', partition, transactionId: 'plain', payload: 1, headers: { a: partition } };
  });
  await ask('push behind children', 'POST', '/push', { items });
  const acknowledgments = [];
  for (const { jobId, transactionId, partitionId, leaseId } of await pop('pop children', 'c')) {
    if (jobId === undefined) acknowledgments.push({ transactionId, partitionId, leaseId });
    else await ask(`complete ${jobId}`, 'POST', `/jobs/${jobId}/complete`, { leaseId, result: 1 });
  }
  await ask('ack the others', 'POST', '/ack/batch', { consumerGroup: 'g', acknowledgments });
  const ids = PARTITIONS.map((it) => `q-${it}`);
  // Parents resume in the background.
  await vi.waitUntil(async () => {
    const { jobs } = await ask('read parents', 'POST', '/jobs/read', { ids });
    return jobs.every(({ waitingFor }) => waitingFor === undefined);
  }, 30_000);
  await pop('pop parents again', 'q');
}

/** Each generated id becomes its rank in the response, so equal ids stay equal. */
function comparable(name: string, response): string {
  let text = withoutAges(response);
  for (const [, fields] of OWN_VALUES.filter(([requests]) => requests.test(name)))
    text = text.replaceAll(new RegExp(`("(?:${fields})":)(${VALUE.source})`, 'g'), '$1');
  const ranks = new Map();
  return (
    text
      // The id of an event begins with the number of its partition.
      .replaceAll(/^id: \d+/gm, 'id: ')
      // The clusters get their data at different times.
      .replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'a time')
      .replaceAll(GENERATED_ID, (id) => {
        if (!ranks.has(id)) ranks.set(id, ranks.size);
        return `id ${ranks.get(id)}`;
      })
  );
}
