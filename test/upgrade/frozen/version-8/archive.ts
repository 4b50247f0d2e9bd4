// Finished jobs that the release has moved to pages on disk.

import assert from 'node:assert/strict';
import { eventually } from '../../../support/eventually.ts';
import { send } from '../contents.ts';
import { connect } from '../version-5.ts';
import type { Place } from '../version-5.ts';
import { GROUP } from '../version-6/jobs.ts';
import { LONG } from '../version-7/populate.ts';
import type { NamedJobs } from './flows.ts';

/** A queue's jobs move to disk once it has this many in one state. */
export const PAGE_JOBS = 256;

/** Less than the memory that a job frees when it moves to disk. */
const FREED_BYTES_MIN = 50;

/**
 * Fills one page with jobs in this state. Only the named ones keep their messages, which keeps the recording small.
 * The job `vacated` then leaves its slot: a failed one is retried, and a completed one is erased.
 */
export async function populateArchive(
  place: Place,
  queue: string,
  state: 'completed' | 'failed',
): Promise<NamedJobs> {
  const { client } = place;
  await using queen = await connect(place);
  const memory = async (): Promise<number> =>
    ((await send(client, { path: '/api/v1/resources/queues' })) as { kvBytes: number }).kvBytes;
  const at = (partition: string) => queen.queue(queue).group(GROUP).partition(partition);
  await client.configure(queue, { encryptionEnabled: state === 'completed' });

  const finish = async (partition: string, count: number, text: string): Promise<void> => {
    const messages = await at(partition).batch(count).pop();
    assert.equal(messages.length, count);
    const end = state === 'failed' ? { status: 'dlq', error: text } : { result: text };
    const acks = messages.map((message) => ({ ...message, ...end }));
    assert.ok((await client.ack(acks, GROUP)).every(({ success }) => success));
  };
  const named = { plain: {}, keyed: { key: 'key', transactionId: 'once' }, vacated: {} };
  const others = PAGE_JOBS - Object.keys(named).length;
  await Promise.all(Array.from({ length: others }, (_, n) => at('others').submit(n)));
  await finish('others', others, 'other');
  await queen.admin.purgeQueue(queue);
  if (state === 'failed') await queen.deadLetters.purge({ queue });

  const before = await memory();
  const ids: Record<string, string> = {};
  for (const [name, options] of Object.entries(named)) {
    ids[name] = (await at(name).submit(name, options)).id;
    await finish(name, 1, name === 'plain' ? LONG : name);
  }
  await eventually('a page', async () => before - (await memory()) > PAGE_JOBS * FREED_BYTES_MIN);
  if (state === 'failed') assert.ok(await queen.job(ids['vacated']!).retry());
  else await queen.admin.erasePartition(queue, 'vacated');
  return { queue, ids };
}
