// The console's SDK clients. They talk to the node that served the page.

import { Queen, QueenError } from '@queen-ts/client';
import type { QueenOptions } from '@queen-ts/client';
import { createSavedStore } from '../app/store.ts';
import { toast, toasts } from '../app/toasts.ts';
import { parseResponse } from '../text/exact-json.ts';

const TIMEOUT_MS = 15_000;

/** The page's own directory, so that a proxy can serve a node below a path prefix. */
export const BROKER_URL = new URL('.', location.href).href.replace(/\/$/, '');

/** The person's JWT. It stays in this browser tab, and ends with it. */
export const token = createSavedStore('sessionStorage', 'queen-token');

const ignore = (): void => {};

const RETRYING: QueenOptions = {
  url: BROKER_URL,
  handleSignals: false,
  bearerToken: token.get,
  parseJson: parseResponse,
  // The SDK logs as errors what no caller would see, such as the broker's warning about a setting.
  structuredLogs: true,
  logger: {
    info: ignore,
    warn: ignore,
    error: (_fields: object, message: string) => toast(message.replace(/^queen: /, ''), 'warning'),
  },
};

const IMPATIENT: QueenOptions = {
  ...RETRYING,
  timeoutMillis: TIMEOUT_MS,
  retryAttempts: 1,
  retry429: { maxAttempts: 1 },
};

/** The client of views and single actions. It does not retry, so that a failure is seen at once. */
export let queen = new Queen(IMPATIENT);

/** The client of work in many steps, which should outlast a change of leader. It retries. */
export let bulkQueen = new Queen(RETRYING);

// Nothing outlasts a sign-out, and a client keeps a client token until it expires.
token.subscribe(() => {
  [queen, bulkQueen] = [new Queen(IMPATIENT), new Queen(RETRYING)];
  toasts.set([]);
});

/** A client whose changes are refused if their queue or group is gone. `condition` is `true` or the queue's id. */
export function clientIfExists(condition: string): Queen {
  return new Queen({ ...IMPATIENT, headers: { 'queen-if-exists': condition } });
}

/** Whether `error` is a response with this status. */
export function hasStatus(error: unknown, status: number): boolean {
  return error instanceof QueenError && error.status === status;
}

/** Whether the node cannot be reached or has no leader, so that every request fails alike. */
export function isOutage(error: unknown): boolean {
  return error instanceof QueenError && (error.code === 'network' || error.code === 'no_leader');
}

/** Resolves with null if the broker says that the thing does not exist. */
export async function orMissing<T>(response: Promise<T>): Promise<T | null> {
  try {
    return await response;
  } catch (error) {
    if (hasStatus(error, 404)) return null;
    throw error;
  }
}
