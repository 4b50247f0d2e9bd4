// Closed-loop loads for the state benchmark: each connection sends its next request when it has the response.

import { HttpConnection } from '../load/http-connection.ts';

const CONNECTIONS = 64;
const PARTITIONS = 1000;
const KEYS = 100_000;
const TIMEOUT_MS = 30_000;
const VALUE = JSON.stringify({ customer: 'c-1042', total: 129.5, note: 'x'.repeat(56) });

/** Sends one request and returns the text of a response that contains `expected`. */
type Send = (route: {
  method: string;
  path: string;
  body?: string;
  expected: string;
}) => Promise<string>;

/** Does one unit of work for one connection, and returns how many operations that was. */
export type Load = (
  send: Send,
  turn: { readonly connection: number; readonly count: number },
) => Promise<number>;

/** One message a request. */
export const pushes: Load = async (send, { count }) => {
  const body = `{"items":[${itemOf('pushed', count % PARTITIONS)}]}`;
  await send({ method: 'POST', path: '/push', body, expected: '"queued"' });
  return 1;
};

/** One put a request, with a value of the size of a message. */
export const puts: Load = async (send, { count }) => {
  await send({
    method: 'POST',
    path: '/kv',
    body: `[${putOf(count)}]`,
    expected: '"applied":true',
  });
  return 1;
};

/**
 * Transactions of one ack and one push, with or without a put. A connection pops 100 messages of its partition
 * at once and pushes their successors into it, so that nearly every request is a transaction.
 */
export function transactions(hasPut: boolean): Load {
  const queue = hasPut ? 'with-put' : 'without-put';
  const backlogs = new Map<number, Record<string, string>[]>();
  return async (send, { connection, count }) => {
    const message = backlogs.get(connection)?.shift();
    if (message === undefined) {
      if (!backlogs.has(connection)) {
        const body = `{"items":[${Array.from({ length: 100 }, () => itemOf(queue, connection)).join(',')}]}`;
        await send({ method: 'POST', path: '/push', body, expected: '"queued"' });
      }
      const path = `/pop/queue/${queue}/partition/p${connection}?batch=100&leaseSeconds=3600`;
      const text = await send({ method: 'GET', path, expected: '"leaseId"' });
      backlogs.set(
        connection,
        (JSON.parse(text) as { messages: Record<string, string>[] }).messages,
      );
      return 0;
    }
    const { transactionId, partitionId, leaseId } = message;
    const ack = JSON.stringify({ type: 'ack', transactionId, partitionId, leaseId });
    const push = `{"type":"push","items":[${itemOf(queue, connection)}]}`;
    const body = `{"operations":[${ack},${push}]${hasPut ? `,"kv":[${putOf(count)}]` : ''}}`;
    await send({
      method: 'POST',
      path: '/transaction',
      body,
      expected: '"success":true,"results"',
    });
    return 1;
  };
}

/** Operations a second. Rejects on the first response that is not as expected. */
export async function rateOf(url: string, load: Load, seconds: number): Promise<number> {
  const startMs = performance.now();
  let [count, done] = [0, 0];
  const work = async (connection: number): Promise<void> => {
    const http = new HttpConnection([url], TIMEOUT_MS);
    const send: Send = async ({ method, path, body, expected }) => {
      const response = await http.send(http.head(method, `/api/v1${path}`), body);
      const text = response.body.toString();
      if (text.includes(expected)) return text;
      throw new Error(`${method} ${path} gave ${response.status}: ${text.slice(0, 200)}`);
    };
    try {
      while (performance.now() < startMs + seconds * 1000) {
        const operations = await load(send, { connection, count: count++ });
        done += operations;
      }
    } finally {
      http.close();
    }
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, (_, connection) => work(connection)));
  return Math.round((done * 1000) / (performance.now() - startMs));
}

function itemOf(queue: string, partition: number): string {
  return `{"queue":"${queue}","partition":"p${partition}","payload":${VALUE}}`;
}

function putOf(count: number): string {
  const key = `order/${(count * 7919) % KEYS}`;
  return `{"op":"put","ns":"bench","key":"${key}","value":${VALUE},"ttlSeconds":3600}`;
}
