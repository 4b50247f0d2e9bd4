// A filtered group or a reading queue runs a job on a copy of its message, which a search for the message does not find.

import type { QueueDetail } from '../../admin/responses.ts';
import type { HttpClient } from '../../http/http-client.ts';
import { api } from '../../http/paths.ts';
import { findDeadLetter, orMissing } from './removal.ts';
import type { Sought } from './removal.ts';

/** Bounds the requests of one look. */
const QUEUES_MAX = 16;

/** Whether a copy has become a dead letter since `time`, in a queue that the caller may read. */
export async function hasDeadCopy(
  http: HttpClient,
  sought: Sought,
  time: string,
): Promise<boolean> {
  const sources = new Set([sought.queue]);
  const targets = new Set<string>();
  for (const source of sources) {
    const path = api`/resources/queues/${source}`;
    const detail = await http.get<QueueDetail>(`${path}?limit=1`).catch(orMissing);
    for (const { queue } of detail?.route?.readers ?? []) {
      if (targets.size === QUEUES_MAX) break;
      sources.add(queue);
      targets.add(queue);
    }
  }
  for (const queue of targets) {
    // A reading queue may have other partitions.
    const partition = queue === sought.queue ? sought.partition : undefined;
    if (await findDeadLetter(http, { ...sought, queue, partition }, time)) return true;
  }
  return false;
}
