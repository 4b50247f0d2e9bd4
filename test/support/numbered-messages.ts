// Large incompressible messages whose content follows from their number, for tests that fill a disk and read it back.

import { createCipheriv } from 'node:crypto';
import { expect } from 'vitest';
import type { HttpClient } from './http-client.ts';

/** So many messages make one MiB. */
export const PER_MEBIBYTE = 16;

const PARTITIONS = 7;

const ZEROS = Buffer.alloc(49_152);

/** A cipher's key stream, which is several times as fast as a hash of this length. */
function textOf(n: number): string {
  const cipher = createCipheriv('aes-128-ctr', `${n}`.padStart(16), ZEROS.subarray(0, 16));
  return cipher.update(ZEROS).toString('base64');
}

/** The items of a push with the numbers from `first` on. */
export function numbered(queue: string, first: number, length: number) {
  return Array.from({ length }, (_, i) => ({
    queue,
    partition: `${(first + i) % PARTITIONS}`,
    payload: textOf(first + i),
  }));
}

/** Expects that a new group gets exactly the messages with the numbers below `count`. */
export async function expectNumbered(
  client: HttpClient,
  queue: string,
  count: number,
  consumerGroup = 'audit',
): Promise<void> {
  const query = { consumerGroup, subscriptionMode: 'all', autoAck: true, batch: 64, wait: false };
  const numbers: number[] = [];
  for (let batch; (batch = await client.pop(queue, query));) {
    for (const { offset, partition, data } of batch.messages) {
      const n = offset * PARTITIONS + Number(partition);
      expect(data === textOf(n), `the payload of message ${n}`).toBe(true);
      numbers.push(n);
    }
  }
  expect(numbers.toSorted((a, b) => a - b)).toEqual([...Array(count).keys()]);
}
