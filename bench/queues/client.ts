// One client of the many-queues benchmark: a keep-alive connection that counts failed requests.

import type { RawAnswer } from '../load/answer-reader.ts';
import { HttpConnection } from '../load/http-connection.ts';

const TIMEOUT_MS = 120_000;

/** Sends one request at a time. The connection ends with the node. */
export class Client {
  /** Requests that got no response, or one with an error status. */
  failures = 0;
  readonly #connection: HttpConnection;

  constructor(url: string) {
    this.#connection = new HttpConnection([url], TIMEOUT_MS);
  }

  /** Sends a request to a path below `/api/v1`. */
  async send(method: string, path: string, body?: string): Promise<RawAnswer> {
    const head = this.#connection.head(method, `/api/v1${path}`);
    const response = await this.#connection.send(head, body);
    if (response.status < 200 || response.status >= 300) this.failures += 1;
    return response;
  }

  /** Pushes `count` messages in one request. Returns its latency in milliseconds. */
  async push(count: number, queueOf: (position: number) => string): Promise<number> {
    const items = Array.from({ length: count }, (_, i) => `{"queue":"${queueOf(i)}","payload":1}`);
    const body = `{"items":[${items.join(',')}]}`;
    const startMs = performance.now();
    await this.send('POST', '/push', body);
    return performance.now() - startMs;
  }

  /** The Raft term that the node is in. */
  async term(): Promise<number> {
    const { body } = await this.send('GET', '/raft/status');
    return (JSON.parse(body.toString()) as { term: number }).term;
  }
}
