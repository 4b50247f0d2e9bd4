// Release 0.4.0 counts a cancelled job as pending. From cluster version 6 on, the job's group moves past it.
// That is the only change that an upgrade may make to the recorded responses.

import { expect } from 'vitest';
import type { HttpClient } from '../../support/http-client.ts';
import { clusterVersionOf } from '../releases.ts';
import { send } from './contents.ts';
import type { Read } from './contents.ts';
import { expectResponses } from './recording.ts';

/** What the tenant is charged for the mark on the group's new cursor. */
const PROVISIONAL_ROW_BYTES = 38;

const POSITIONS = '/api/v1/consumer-groups/positions';

/** Like `expectResponses`, for a node that raises the cluster version. */
export async function expectUpgraded(
  client: HttpClient,
  release: string,
  recorded: readonly Read[],
): Promise<void> {
  if (clusterVersionOf(release) !== 5) return expectResponses(client, recorded);
  const reads = structuredClone(recorded);
  for (const read of reads) passCancelledJobs(read);
  for (const read of reads.filter(isOfJobPositions))
    await expect.poll(() => send(client, read)).toMatchObject(read.response as object);
  await expectResponses(client, reads);
}

function passCancelledJobs(read) {
  const { path, response } = read;
  const cursor = { partition: 'cancelled' };
  // The cursor of the failed job is in the same state, and comes next.
  const withCursor = (it) => (it.partition === 'failed' ? [{ ...it, ...cursor }, it] : it);
  if (path === '/api/v1/resources/queues') {
    for (const { messages } of response.queues.filter(({ name }) => name.endsWith('.reports'))) {
      completeOne(messages);
      response.kvBytes += PROVISIONAL_ROW_BYTES;
    }
  } else if (/resources\/queues\/\w+\.reports$/.test(path)) {
    const partition = response.partitions.find(({ name }) => name === 'cancelled');
    for (const counts of [response.totals, partition.messages, partition.stats])
      completeOne(counts);
    partition.cursor.totalConsumed += 1;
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
