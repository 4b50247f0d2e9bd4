// What the recorded responses become when a leader of this build has made a dead letter of each open pipeline.

import { expect } from 'vitest';
import type { HttpClient } from '../../../support/http-client.ts';
import { send } from '../contents.ts';
import type { Read } from '../contents.ts';

/** The partitions whose first message is an open pipeline that no worker holds. */
export const OPEN = ['partly', 'later', 'ready', 'outer', 'inner', 'owner', 'guest', 'tolerant'];

const hasPipelines = (queue) => /^\w+\.(sealed-)?steps$/.test(queue ?? '');
const isOpen = (queue, partition) => hasPipelines(queue) && OPEN.includes(partition);

/** Waits for the dead letters, and returns a copy of the reads that has them. */
export async function withFailedPipelines(
  client: HttpClient,
  recorded: readonly Read[],
): Promise<Read[]> {
  const reads = structuredClone(recorded) as Read[];
  for (const read of reads) correct(read);
  for (const read of reads.filter(({ path }) => hasPipelines(path.split('?queue=')[1])))
    await expect
      .poll(async () => statesIn(await send(client, read).catch(() => ({}))))
      .toEqual(statesIn(read.response));
  return reads;
}

function statesIn({ jobs, messages }) {
  return jobs?.map(({ state }) => state) ?? messages?.length;
}

function correct({ path, response }) {
  const route = path.slice('/api/v1/'.length);
  const [, queue, detail] = /queues\/([^/]+)\/?(.*)$/.exec(route) ?? [];
  if (route === 'resources/queues') {
    for (const { messages } of response.queues.filter(({ name }) => hasPipelines(name)))
      fail(messages, OPEN.length);
  } else if (hasPipelines(queue) && detail === '') {
    fail(response.totals, OPEN.length);
    for (const partition of response.partitions.filter(({ name }) => OPEN.includes(name))) {
      for (const counts of [partition.messages, partition.stats]) fail(counts, 1);
      partition.cursor.totalConsumed += 1;
      delete partition.lastActivity;
    }
  } else if (hasPipelines(queue) && response.mode === 'pop') {
    const totals = response.totals ?? response.inFlight;
    totals.waiting -= OPEN.length;
    totals.partitions -= OPEN.length;
    response.items &&= response.items.filter(({ partition }) => !OPEN.includes(partition));
  } else if (route.startsWith('dlq?') && hasPipelines(route.split('=')[1])) {
    // `checks.ts` reads the new ones.
    response.messages.unshift(...OPEN.map(() => ({ retryCount: 0 })));
    response.total += OPEN.length;
  } else if (route === 'consumer-groups') {
    for (const group of response.filter(({ queueName }) => hasPipelines(queueName))) {
      group.totalLag -= OPEN.length;
      // One of the partitions has a second message.
      group.partitionsWithLag -= OPEN.length - 1;
    }
  } else if (route === 'consumer-groups/positions') {
    for (const it of response.entries) it.offset += Number(isOpen(it.queue, it.partition));
  } else if (/^consumer-groups\/[^/]+$/.test(route)) {
    for (const [name, { partitions }] of Object.entries(response))
      for (const cursor of partitions.filter(({ partition }) => isOpen(name, partition))) {
        cursor.totalConsumed += 1;
        cursor.offsetLag -= 1;
      }
  } else if (route.startsWith('jobs?')) {
    for (const job of response.jobs.filter((it) => it.step && isOpen(it.queue, it.partition))) {
      job.state = 'failed';
      delete job.updatedAt;
    }
  }
}

function fail(counts, count) {
  counts.pending -= count;
  counts.deadLetter += count;
}
