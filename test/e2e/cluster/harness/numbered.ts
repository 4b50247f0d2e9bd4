// Numbered messages that do not compress, and the check that a member returns them all from its own files.

import { createHash } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { eventually } from '../../../support/eventually.ts';
import type { MemberProcess } from './member-process.ts';

/** The size of a message's data. */
export const MESSAGE_BYTES = 4000;

const dataOf = (number: number): string =>
  createHash('shake256', { outputLength: 0.75 * MESSAGE_BYTES })
    .update(String(number))
    .digest('base64');

/** Pushes the messages in [from, toExclusive), and retries until each is stored. */
export async function pushNumbered(
  member: MemberProcess,
  from: number,
  toExclusive: number,
): Promise<void> {
  for (let first = from; first < toExclusive; first += 50) {
    const numbers = Array.from({ length: Math.min(50, toExclusive - first) }, (_, i) => first + i);
    const items = numbers.map((number) => ({
      queue: 'kept',
      partition: `p${number % 37}`,
      transactionId: `m${number}`,
      payload: { number, data: dataOf(number) },
    }));
    await eventually(
      'a push',
      async () => (await member.client.post('/api/v1/push', { items })).status === 201,
      30_000,
    );
  }
}

/** Pops and acks with a new group until it has had every message once. The only error it accepts is 503. */
export async function expectNumbered(
  { client }: MemberProcess,
  consumerGroup: string,
  count: number,
): Promise<void> {
  const path = `/api/v1/pop/queue/kept?consumerGroup=${consumerGroup}&batch=200&partitions=5&leaseSeconds=600&wait=false`;
  const numbers: number[] = [];
  for (const endMs = Date.now() + 90_000; numbers.length < count && Date.now() < endMs;) {
    const { status, text } = await client.request('GET', path);
    expect([200, 204, 503], text).toContain(status);
    if (status !== 200) {
      await pause(50);
      continue;
    }
    const { messages } = JSON.parse(text) as {
      messages: {
        data: { number: number; data: string };
        transactionId: string;
        partitionId: string;
        leaseId: string;
      }[];
    };
    const acknowledgments = messages.map(({ data, transactionId, partitionId, leaseId }) => {
      expect(data.data).toBe(dataOf(data.number));
      numbers.push(data.number);
      return { transactionId, partitionId, leaseId };
    });
    await eventually(
      'an ack',
      async () =>
        (await client.post('/api/v1/ack/batch', { consumerGroup, acknowledgments })).status === 200,
      30_000,
    );
  }
  expect(numbers.toSorted((a, b) => a - b)).toEqual([...Array(count).keys()]);
}

export { metric as metricOf } from '../../../upgrade/metric.ts';
