// The state that came with cluster version 6. `checks.ts` goes on from it.

import type { RawClient } from '../../../integration/kafka/raw-client.ts';
import { eventually } from '../../../support/eventually.ts';
import { buildRelease } from '../../build-release.ts';
import { releaseWith } from '../../releases.ts';
import { send, write } from '../contents.ts';
import type { Read } from '../contents.ts';
import { connect } from '../version-5.ts';
import type { Place } from '../version-5.ts';
import { populateJobs, populateLostResult, populateOtherJobs } from './jobs.ts';
import type { QueueJobs } from './jobs.ts';
import { populateGroups } from './kafka-groups.ts';
import type { KafkaGroups } from './kafka-groups.ts';

/** What clients held. */
export interface Version6State {
  readonly namespace: string;
  /** A plain queue and an encrypted one. */
  readonly queues: readonly QueueJobs[];
  /** The ids of the jobs in other queues, by name. */
  readonly otherJobs: Readonly<Record<string, string>>;
  readonly tenantJob: string;
  readonly groups: KafkaGroups;
  /** A position of the feed before the only message of the deleted queue `source`. */
  readonly feedFrom: number;
}

/** Stores what needs no authentication. Returns what clients held, and the requests that read the jobs. */
export async function populateVersion6(
  place: Place,
  kafka: RawClient,
  clusterVersion: number,
): Promise<Omit<Version6State, 'tenantJob'> & { reads: Omit<Read, 'response'>[] }> {
  const { client, namespace } = place;
  // From 0.7.0 on, a broker refuses the jobs of 0.4.0's SDK.
  const older = clusterVersion < 8 ? await buildRelease(releaseWith(5)) : place.checkout;
  const [plain, sealed, otherJobs, lost] = await Promise.all([
    populateJobs(place, older, false),
    populateJobs(place, older, true),
    populateOtherJobs(place),
    // Once is enough for a state that takes a minute.
    namespace === 'checkpoint' && populateLostResult(place),
  ]);
  if (lost) otherJobs['lost'] = lost;
  const queues = [plain, sealed];
  const ids = [plain.ids, sealed.ids, otherJobs].flatMap((it) => Object.values(it));
  const reads = [
    { path: '/api/v1/jobs/read', body: { ids } },
    ...queues.flatMap(({ queue, ids: { delayed, waiting, released, adopted } }) => [
      { path: `/api/v1/jobs?queue=${queue}` },
      { path: `/api/v1/jobs?queue=${queue}&state=cancelled&partition=mixed` },
      { path: `/api/v1/jobs/counts?queue=${queue}` },
      { path: `/api/v1/jobs/${delayed}?payload=true` },
      { path: `/api/v1/jobs/${waiting}?payload=true` },
      { path: `/api/v1/jobs/${released}/results` },
      { path: `/api/v1/jobs/${adopted}?payload=true` },
    ]),
  ];
  const feedFrom = await routes(place);
  await offsets(place);
  const groups = await populateGroups(client, kafka, namespace);
  return { namespace, queues, otherJobs, groups, feedFrom, reads };
}

/** A reading queue awaits its deleted source, a filtered group is deleted, and a timer has entered a reader's partition. */
async function routes(place: Place): Promise<number> {
  const { client, namespace } = place;
  await using queen = await connect(place);
  const [source, people] = [`${namespace}.source`, `${namespace}.people`];
  const untilPending = (queue: string, count: number) =>
    eventually(`the messages of ${queue}`, async () => {
      return (await queen.admin.getQueueDepth(queue)).pending === count;
    });
  const feed = await send(client, { path: '/api/v1/feed', body: {} });
  for (const from of [source, people]) {
    await queen.queue(from).create();
    await queen.queue(`${from}-reader`).config({ from }).create();
    for (const partition of ['ana', 'bob']) await queen.queue(from).send('copy', { partition });
    await untilPending(`${from}-reader`, 2);
  }
  await write(client, 'DELETE', `/api/v1/resources/queues/${source}?force=true`);

  await queen.admin.setFilter(people, 'gone', 'data.n > 0', { start: 'all' });
  await queen.admin.deleteConsumerGroupForQueue('gone', people);

  const timer = queen.timer(`${people}-reader`).key('direct').partition('ana');
  await timer.delay('1ms').payload('direct').schedule();
  await untilPending(`${people}-reader`, 3);
  return (feed as { next: number }).next;
}

/** Two partitions are empty, and one of them had a conditional append. A queue has the preset `live`. */
async function offsets(place: Place): Promise<void> {
  const { client, namespace } = place;
  await using queen = await connect(place);
  const queue = `${namespace}.emptied`;
  await queen.queue(queue).partition('conditional').send(0, { expectedOffset: 0 });
  await queen.queue(queue).partition('plain').send(0);
  await queen.admin.purgeQueue(queue);
  await client.configure(`${namespace}.live`, { preset: 'live' });
  await client.push([{ queue: `${namespace}.live`, payload: 6 }]);
}
