// A cancelled job's message is completed by the next worker that gets it. Its backoff, or the pause that its failures
// have caused, would hold back the jobs behind it until then.

import { QUEUE_MODE } from '../../consume/acks.ts';
import type { HttpClient } from '../../http/http-client.ts';
import { api } from '../../http/paths.ts';
import type { JobRow } from './convention.ts';
import { explain, messageOfJob } from './unreported-end.ts';

/** Makes the message of a cancelled job deliverable now, if its partition waits for it. */
export async function unblock(http: HttpClient, row: JobRow): Promise<void> {
  const { failure, group = failure?.consumerGroup ?? QUEUE_MODE } = row.value;
  const { queue = row.value.queue, partition } = failure ?? row.value;
  const place = await explain(http, { queue, partition }, group);
  if (typeof place === 'string') return;
  if (place.reason !== 'backoff' && place.pause?.by !== 'pauseOnFailure') return;
  const message = failure ?? (await messageOfJob(http, row));
  if (message?.partitionId !== place.partitionId || message.offset !== place.headOffset) return;
  const path = api`/consumer-groups/${group}/queues/${queue}/partitions/${partition}/repair`;
  await http.write('POST', path, { action: 'retry', offset: message.offset });
}
