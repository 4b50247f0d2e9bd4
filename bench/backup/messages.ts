// The messages of the backup benchmark. Each follows from its number, so a restored broker can be checked
// message by message without keeping any.

import { createHash } from 'node:crypto';
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';

/** Size of a payload. It is random base64, which compresses little. */
export const PAYLOAD_BYTES = 1024;

const PARTITIONS = 100;
const POP_BATCH = 1000;
const agent = new Agent({ keepAlive: true, maxSockets: 64, timeout: 4000 });

interface Delivered {
  readonly transactionId: string;
  readonly partition: string;
  readonly data: unknown;
}

/** Pushes the messages [from, from + count) to one partition. Rejects unless all are stored. */
export async function push(
  url: string,
  queue: string,
  range: { readonly from: number; readonly count: number },
): Promise<void> {
  const { from, count } = range;
  const partition = `p${(from / count) % PARTITIONS}`;
  const items = Array.from({ length: count }, (_, i) => {
    const transactionId = String(from + i);
    return { queue, partition, transactionId, payload: payloadOf(queue, transactionId) };
  });
  const { status, body } = await send(`${url}/api/v1/push`, JSON.stringify({ items }));
  if (status !== 201) throw new Error(`a push got ${status}: ${body.slice(0, 200)}`);
}

/**
 * Pops a whole queue and compares every payload. Rejects if one differs, comes twice, or is missing
 * from `required`; with `isOrdered` also if a partition is out of order. Resolves with the count.
 */
export async function checkQueue(
  url: string,
  queue: string,
  expected: { readonly required: Iterable<number>; readonly isOrdered: boolean },
): Promise<number> {
  const seen = new Set<number>();
  const newest = new Map<string, number>();
  const query = `consumerGroup=check&autoAck=true&batch=${POP_BATCH}&partitions=0`;
  for (;;) {
    const { status, body } = await send(`${url}/api/v1/pop/queue/${queue}?${query}`);
    if (status === 204) break;
    if (status !== 200) throw new Error(`a pop got ${status}: ${body.slice(0, 200)}`);
    const { messages } = JSON.parse(body) as { readonly messages: readonly Delivered[] };
    for (const { transactionId, partition, data } of messages) {
      const number = Number(transactionId);
      const isLate = expected.isOrdered && number < (newest.get(partition) ?? 0);
      if (seen.has(number) || isLate || data !== payloadOf(queue, transactionId)) {
        throw new Error(`message ${number} of ${queue} is repeated, out of order or changed`);
      }
      seen.add(number);
      newest.set(partition, number);
    }
  }
  for (const number of expected.required) {
    if (!seen.has(number)) throw new Error(`message ${number} of ${queue} is missing`);
  }
  return seen.size;
}

function payloadOf(queue: string, transactionId: string): string {
  const hash = createHash('shake128', { outputLength: (PAYLOAD_BYTES * 3) / 4 });
  return hash.update(`${queue} ${transactionId}`).digest('base64');
}

function send(url: string, body?: string): Promise<{ status: number; body: string }> {
  const method = body === undefined ? 'GET' : 'POST';
  const headers = { 'content-type': 'application/json' };
  return new Promise((resolve, reject) => {
    const outgoing = request(url, { agent, method, headers }, (incoming) => {
      text(incoming).then((it) => resolve({ status: incoming.statusCode ?? 0, body: it }), reject);
    });
    outgoing.on('error', reject).end(body);
  });
}
