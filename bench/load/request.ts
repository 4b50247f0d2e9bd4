// Requests around a load, which must succeed: they prepare its queues, and remove them.

import { tokenHint } from '../token.ts';
import type { RawAnswer } from './answer-reader.ts';
import { HttpConnection } from './http-connection.ts';

/** Above what a member takes for a queue with a million partitions. */
const TIMEOUT_MS = 60_000;

/** One request. */
export interface LoadRequest {
  readonly method: string;
  readonly path: string;
  readonly body?: string;
}

/** The cluster does not do what a load needs; the message is one line for the user. */
export class LoadError extends Error {
  override readonly name = 'LoadError';
}

/**
 * Sends requests one after the other; a member that cannot serve is left for the next one. Throws a
 * {@link LoadError} at the first request that no member does.
 */
export async function request(
  urls: readonly string[],
  requests: readonly LoadRequest[],
): Promise<void> {
  const connection = new HttpConnection(urls, TIMEOUT_MS);
  try {
    for (const { method, path, body } of requests) {
      const head = connection.head(method, path);
      let answer = await connection.send(head, body);
      for (let tries = 1; tries < urls.length && connection.moveAfter(answer.status); tries += 1) {
        answer = await connection.send(head, body);
      }
      if (answer.status >= 200 && answer.status < 300) continue;
      if (answer.status === 0 && connection.certificateProblem !== undefined) {
        const cause = `${urls.join(' and ')}: ${connection.certificateProblem}`;
        throw new LoadError(`${cause}; check the certificate, or name its CA with --ca`);
      }
      throw new LoadError(problem(urls, `${method} ${path}`, answer));
    }
  } finally {
    connection.close();
  }
}

function problem(urls: readonly string[], what: string, { status, body }: RawAnswer): string {
  const place = urls.join(' and ');
  if (status !== 0)
    return `${place} refuses ${what}: ${status} ${body.toString()}${tokenHint(status)}`;
  return `no broker answers at ${place}: start one with "npm start", or name another with --url`;
}
