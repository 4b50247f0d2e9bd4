// Follows one partition by server-sent events. It uses the client's transport, because a browser's `EventSource` can
// neither renew a token nor go to another member.

import type { Connection } from '../core/connection.ts';
import { createLog } from '../core/log.ts';
import { readSettings } from '../core/options.ts';
import type { QueenOptions } from '../core/options.ts';
import type { QueenError } from '../errors.ts';
import { fetchTransport } from '../http/fetch-transport.ts';
import { HttpClient } from '../http/http-client.ts';
import { api, queryString } from '../http/paths.ts';
import { knownKeys } from '../input/arguments.ts';
import { invalidPayload } from '../input/schema.ts';
import type { StandardSchema } from '../input/schema.ts';
import { backoffMs } from '../platform/time.ts';

/** The broker sends a comment at least this often. */
const HEARTBEAT_MS = 30_000;
const RECONNECT = { baseMs: 250, capMs: 10_000 };

type WatchConnection = Pick<Connection, 'http' | 'log' | 'settings'>;

/** Options of `watch()`. */
export interface WatchOptions {
  /** The first offset. Default: `start`, the oldest retained message. `end` gives only new ones. */
  readonly offset?: number | 'start' | 'end' | undefined;
  /** The `position` of an event of an earlier watch. It wins over `offset`. */
  readonly after?: string | undefined;
  /** Ends the loop, as closing the client does. */
  readonly signal?: AbortSignal | undefined;
}

/** What a watch follows. */
export interface WatchTarget<T = unknown, Output = T> {
  readonly queue: string;
  readonly partition: string;
  readonly schema?: StandardSchema<T, Output> | undefined;
}

/**
 * A message, or a gap. `removed`: the offsets `from` to `to` were removed before they could be sent, or `lost` with a damaged file.
 * `reset`: the partition was erased or has lost messages that were sent, so the watch starts again. `invalid`: the schema rejected a payload.
 */
export type WatchEvent<T = unknown, Output = T> = { readonly position: string } & (
  | {
      readonly type: 'message';
      readonly offset: number;
      readonly transactionId: string;
      readonly ts: string;
      /** As it is stored. */
      readonly payload: T;
      /** The output of the schema, if there is one. */
      readonly data?: Output;
      readonly headers?: Readonly<Record<string, string>>;
    }
  | { readonly type: 'removed'; readonly from: number; readonly to: number; readonly lost?: true }
  | { readonly type: 'reset' }
  | { readonly type: 'invalid'; readonly offset: number; readonly error: QueenError }
);

/**
 * Watches a partition without a `Queen`, so that a bundler can leave the rest of the SDK out. It always uses `fetch`.
 *
 * @example
 * for await (const event of watch({ url, bearerToken }, { queue: 'orders', partition: 'o-7' })) show(event);
 */
export async function* watch<T = unknown, Output = T>(
  broker: string | readonly string[] | QueenOptions,
  { queue, partition, schema, ...options }: WatchTarget<T, Output> & WatchOptions,
): AsyncGenerator<WatchEvent<T, Output>, void> {
  const given = readSettings(broker);
  const settings = { ...given, fetch: given.fetch ?? fetch };
  const log = createLog(settings.logger, settings.structuredLogs);
  const http = new HttpClient(settings, fetchTransport(settings.fetch, settings), log);
  try {
    yield* watchPartition({ http, log, settings }, { queue, partition, schema }, options);
  } finally {
    http.close();
  }
}

/** Yields each event once and in order. Throws when the broker refuses it for good, or the validator throws. */
export async function* watchPartition<T, Output>(
  connection: WatchConnection,
  target: WatchTarget,
  options: WatchOptions,
): AsyncGenerator<WatchEvent<T, Output>, void> {
  for await (const event of follow<T>(connection, target, options)) {
    if (target.schema === undefined || event.type !== 'message') {
      yield event;
      continue;
    }
    const { position, offset, payload } = event;
    const result = await target.schema['~standard'].validate(payload);
    yield result.issues
      ? { type: 'invalid', position, offset, error: invalidPayload(result.issues) }
      : { ...event, data: result.value as Output };
  }
}

/** The broker's events, across reconnects. */
async function* follow<T>(
  { http, log, settings }: WatchConnection,
  { queue, partition }: WatchTarget,
  options: WatchOptions,
): AsyncGenerator<WatchEvent<T, never>, void> {
  knownKeys('watch()', options, ['offset', 'after', 'signal']);
  const { offset, signal } = options;
  const route = api`/watch/queue/${queue}/partition/${partition}`;
  const path = route + queryString({ offset });
  const briefPath = route + queryString({ offset, wait: false });
  let position = options.after;
  let failureCount = 0;
  const connectOnce = async function* (): AsyncGenerator<WatchEvent<T, never>, void> {
    if (failureCount > 0) await http.pause(backoffMs(failureCount, RECONNECT), signal);
    const chunks = http.download({ path, signal, lastEventId: position }, HEARTBEAT_MS, briefPath);
    for await (const { id, event = 'message', data } of eventsOf(chunks)) {
      if (signal?.aborted) return;
      if (id === undefined) continue;
      position = id;
      failureCount = 0;
      if (data !== undefined && event !== 'position')
        yield { ...(settings.parseJson(data) as object), type: event, position } as WatchEvent<
          T,
          never
        >;
    }
  };
  for (; ; failureCount += 1) {
    try {
      yield* connectOnce();
    } catch (caught) {
      const { code, retryable } = caught as QueenError;
      if (code === 'aborted' || code === 'closed') return;
      if (!retryable) throw caught;
      // The address may move to the new site at any moment.
      if (code === 'standby') failureCount = 0;
      log('warn', 'reconnecting a watch', { queue, partition, code });
    }
  }
}

/** The fields of each complete event. The broker sends each field on one line, which ends with a line feed. */
async function* eventsOf(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Record<string, string | undefined>> {
  const decoder = new TextDecoder();
  let fields: Record<string, string> = {};
  let rest = '';
  for await (const chunk of chunks) {
    const lines = decoder.decode(chunk, { stream: true }).split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    for (const line of lines) {
      const colon = line.indexOf(':');
      if (colon > 0) fields[line.slice(0, colon)] = line.slice(colon + 2);
      if (line !== '') continue;
      yield fields;
      fields = {};
    }
  }
}
