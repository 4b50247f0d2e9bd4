// The state that came with cluster version 8, written through the release's own SDK. `checks.ts` goes on from it.

import assert from 'node:assert/strict';
import type { Message } from '../../../support/wire.ts';
import { send, write } from '../contents.ts';
import type { Read } from '../contents.ts';
import { connect, HOUR_SECONDS } from '../version-5.ts';
import type { Place } from '../version-5.ts';
import { GROUP } from '../version-6/jobs.ts';
import { populateArchive } from './archive.ts';
import { populateFlows } from './flows.ts';
import type { NamedJobs } from './flows.ts';

/** What held jobs and schedules keep beside their payloads. */
export const ENVELOPE = { headers: { origin: 'release' }, priority: 5 };

/** The text that is sealed in errors, traces and the state of a stream. */
export const SECRET = 'account 4711';

/** What clients held. */
export interface Version8State {
  readonly namespace: string;
  /** A task in pop mode, and an ordered one in an encrypted queue. */
  readonly flows: readonly NamedJobs[];
  /** Completed jobs in an encrypted queue, and failed ones in a plain queue. */
  readonly archives: Readonly<Record<'completed' | 'failed', NamedJobs>>;
  /** Held jobs in a plain queue and an encrypted one. Each queue has a paused schedule of messages and one of jobs. */
  readonly held: readonly NamedJobs[];
  /** The requests that read sealed texts. */
  readonly sealedTexts: readonly Omit<Read, 'response'>[];
  /** Two messages that the ack of a later one has passed. */
  readonly overtaken: readonly Message[];
}

/** Stores the state. Returns what clients held, and the requests that read the rest. */
export async function populateVersion8(
  place: Place,
): Promise<Version8State & { reads: Omit<Read, 'response'>[] }> {
  const { namespace } = place;
  const named = (name: string): string => `${namespace}.${name}`;
  // These come first and alone, because they watch the memory of all jobs.
  const archives = {
    completed: await populateArchive(place, named('sealed-pages'), 'completed'),
    failed: await populateArchive(place, named('failed-pages'), 'failed'),
  };
  const flows = await Promise.all(
    ['flows', 'sealed-flows'].map((name) => populateFlows(place, named(name))),
  );
  const held = await Promise.all(
    ['held', 'sealed-held'].map((name) => populateEnvelopes(place, named(name))),
  );
  const sealedTexts = await populateSealedTexts(place, named('sealed-texts'));
  const overtaken = await populateOvertaken(place, named('overtaken'));
  const idsOf = (all: readonly NamedJobs[]) => all.flatMap(({ ids }) => Object.values(ids));
  const reads = [
    { path: '/api/v1/jobs/read', body: { ids: idsOf([...flows, ...Object.values(archives)]) } },
    ...idsOf(flows).map((id) => ({ path: `/api/v1/jobs/${id}/history` })),
    ...Object.values(archives).map(({ queue }) => ({ path: `/api/v1/jobs/counts?queue=${queue}` })),
    ...idsOf(held).map((id) => ({ path: `/api/v1/jobs/${id}?payload=true` })),
    ...held.map(({ queue }) => ({ path: `/api/v1/schedules/${scheduleOf(queue, 'job')}` })),
    ...sealedTexts,
  ];
  return { namespace, flows, archives, held, sealedTexts, overtaken, reads };
}

/** The name of a queue's schedule. */
export function scheduleOf(queue: string, kind: 'message' | 'job'): string {
  return `${queue.replace('.', '-')}-${kind}`;
}

/** Each message has its name as its payload and its partition. */
async function populateEnvelopes(place: Place, queue: string): Promise<NamedJobs> {
  await using queen = await connect(place);
  await place.client.configure(queue, { encryptionEnabled: queue.includes('sealed') });
  const submit = (name: string, options: object) =>
    queen
      .queue(queue)
      .group(GROUP)
      .submit(name, { partition: name, ...ENVELOPE, ...options });
  const delayed = await submit('delayed', { delay: '1h' });
  const dependent = await submit('dependent', { dependsOn: [delayed] });
  for (const kind of ['message', 'job'] as const) {
    const message = { queue, partition: kind, payload: kind, ...ENVELOPE };
    const name = scheduleOf(queue, kind);
    await queen.schedules.put(name, { ...message, cron: '0 0 29 2 *', job: kind === 'job' });
    await queen.schedules.pause(name);
  }
  return { queue, ids: { delayed: delayed.id, dependent: dependent.id } };
}

/** The errors of a dead letter and of a retry in each mode, a trace, and the state of a stream. */
async function populateSealedTexts(place: Place, queue: string): Promise<Omit<Read, 'response'>[]> {
  const { client } = place;
  await using queen = await connect(place);
  const backoffMs = [HOUR_SECONDS * 1000];
  const groupPath = (group: string) => `/api/v1/consumer-groups/${group}/queues/${queue}`;
  await client.configure(queue, { encryptionEnabled: true, backoffMs });
  await write(client, 'PUT', `${groupPath('receiving')}/mode`, {
    mode: 'pop',
    options: { backoffMs },
  });
  await queen.queue(queue).partition('a').send(0);
  const fail = async (group: string, status: 'failed' | 'dlq') => {
    const [message] = await queen.queue(queue).group(group).subscriptionMode('all').pop();
    await queen.ack(message!, status, { error: SECRET });
    return message!;
  };
  await fail('receiving', 'failed');
  await fail('retrying', 'failed');
  const { partitionId, transactionId } = await fail(GROUP, 'dlq');

  const trace = { partitionId, transactionId, data: { text: SECRET } };
  await write(client, 'POST', '/api/v1/traces', trace);
  const query = { name: queue, source_queue: queue, config_hash: 'one' };
  const { query_id } = (await send(client, { path: '/streams/v1/queries', body: query })) as {
    query_id: string;
  };
  const stream = { query_id, partition_id: partitionId };
  const state_ops = [{ key: 'k', value: { text: SECRET } }];
  await write(client, 'POST', '/streams/v1/cycle', { ...stream, state_ops });
  return [
    { path: `/api/v1/dlq?queue=${queue}` },
    { path: `${groupPath('receiving')}/inflight` },
    { path: `/api/v1/traces/${partitionId}/${transactionId}` },
    { path: '/streams/v1/state/get', body: stream },
  ];
}

/** A worker has acked only the last of three messages. */
async function populateOvertaken({ client }: Place, queue: string): Promise<Message[]> {
  await client.push([0, 1, 2].map((payload) => ({ queue, payload })));
  const query = { consumerGroup: GROUP, batch: 3, subscriptionMode: 'all' };
  const { messages } = (await client.pop(queue, query))!;
  assert.ok((await client.ack([messages[2]!], GROUP))[0]!.success);
  return messages.slice(0, 2);
}
