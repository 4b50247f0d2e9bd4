// The open pipelines of releases 0.6.0 and 0.7.0 become dead letters.
// Release 0.4.0 counts a cancelled job as pending. From cluster version 6 on, the job's group moves past it.
// Release 0.5.0 shows jobs as KV rows, whose values are now read from the jobs.
// With those in recording.ts, these are the only changes that an upgrade may make to the recorded responses.

import { expect } from 'vitest';
import type { HttpClient } from '../../support/http-client.ts';
import { clusterVersionOf } from '../releases.ts';
import { send } from './contents.ts';
import type { Read } from './contents.ts';
import { expectResponses } from './recording.ts';
import { withFailedPipelines } from './version-7/failed-pipelines.ts';

const QUEUES = '/api/v1/resources/queues';
const JOB_ROWS = '/api/v1/kv/queen-jobs/';
const POSITIONS = '/api/v1/consumer-groups/positions';

/** Like `expectResponses`, for a node that raises the cluster version. */
export async function expectUpgraded(
  client: HttpClient,
  release: string,
  recorded: readonly Read[],
): Promise<void> {
  const reads = await withFailedPipelines(client, withCurrentRoutes(recorded));
  const options = { omitsUnread: clusterVersionOf(release) <= 7 };
  if (clusterVersionOf(release) !== 5) return expectResponses(client, reads, options);
  for (const read of reads) passCancelledJobs(read);
  for (const read of reads.filter(isOfJobPositions))
    await expect.poll(() => send(client, read)).toMatchObject(read.response as object);
  await expectResponses(client, reads, options);
}

/** The reads with the routes that this build has. */
function withCurrentRoutes(recorded: readonly Read[]): readonly Read[] {
  return recorded.map((read) => (read.path.startsWith(JOB_ROWS) ? asReadOfJob(read) : read));
}

function asReadOfJob({ response }): Read {
  const { state, queue, partition, group } = response.value;
  const id = response.key;
  return { path: `/api/v1/jobs/${id}`, response: { id, state, queue, partition, group } };
}

function passCancelledJobs(read) {
  const { path, response } = read;
  const cursor = { partition: 'cancelled' };
  // The cursor of the failed job is in the same state, and comes next.
  const withCursor = (it) => (it.partition === 'failed' ? [{ ...it, ...cursor }, it] : it);
  if (path === QUEUES) {
    for (const { messages } of response.queues.filter(({ name }) => name.endsWith('.reports')))
      completeOne(messages);
  } else if (/resources\/queues\/\w+\.reports$/.test(path)) {
    const partition = response.partitions.find(({ name }) => name === 'cancelled');
    for (const counts of [response.totals, partition.messages, partition.stats])
      completeOne(counts);
    partition.cursor.totalConsumed += 1;
    // The group moves at the time of the upgrade.
    delete partition.lastActivity;
  } else if (path === '/api/v1/consumer-groups') {
    for (const group of response.filter(({ name }) => name === 'render')) {
      group.members += 1;
      group.partitionCursors += 1;
    }
  } else if (path === '/api/v1/consumer-groups/render') {
    for (const queue of Object.keys(response))
      response[queue].partitions = response[queue].partitions.flatMap(withCursor);
  } else if (isOfJobPositions(read)) response.entries = response.entries.flatMap(withCursor);
}

function isOfJobPositions(read) {
  return read.path === POSITIONS && read.body.consumerGroup === 'render';
}

function completeOne(counts) {
  counts.pending -= 1;
  counts.completed += 1;
}
