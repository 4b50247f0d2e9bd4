// Follows one partition by server-sent events. It uses the client's transport, because a browser's `EventSource` can
// neither send a token nor go to another member.

import type { Connection } from '../core/connection.ts';
import type { QueenError } from '../errors.ts';
import { api, queryString } from '../http/paths.ts';
import { knownKeys } from '../input/arguments.ts';
import { backoffMs } from '../platform/time.ts';

/** The broker sends a comment at least this often. */
const HEARTBEAT_MS = 30_000;
const RECONNECT = { baseMs: 250, capMs: 10_000 };

/** Options of `watch()`. */
export interface WatchOptions {
  /** The first offset. Default: `start`, the oldest retained message. `end` gives only new ones. */
  readonly offset?: number | 'start' | 'end' | undefined;
  /** The `position` of an event of an earlier watch. It wins over `offset`. */
  readonly after?: string | undefined;
  /** Ends the loop, as closing the client does. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * A message, or a gap. `removed`: the offsets `from` to `to` were removed before they could be sent, or `lost` with a damaged file.
 * `reset`: the partition was erased or restored, so its offsets start again.
 */
export type WatchEvent<T = unknown> = { readonly position: string } & (
  | {
      readonly type: 'message';
      readonly offset: number;
      readonly transactionId: string;
      readonly ts: string;
      readonly payload: T;
      readonly headers?: Readonly<Record<string, string>>;
    }
  | { readonly type: 'removed'; readonly from: number; readonly to: number; readonly lost?: true }
  | { readonly type: 'reset' }
);

/** Yields each event once and in order. It reconnects until the broker refuses it for good, and then throws. */
export async function* watchPartition<T>(
  { http, log, settings }: Connection,
  { queue, partition }: { readonly queue: string; readonly partition: string },
  options: WatchOptions,
): AsyncGenerator<WatchEvent<T>, void> {
  knownKeys('watch()', options, ['offset', 'after', 'signal']);
  const { offset, signal } = options;
  const path = api`/watch/queue/${queue}/partition/${partition}` + queryString({ offset });
  let position = options.after;
  let failureCount = 0;
  const connectOnce = async function* (): AsyncGenerator<WatchEvent<T>, void> {
    if (failureCount > 0) await http.pause(backoffMs(failureCount, RECONNECT), signal);
    const chunks = http.download({ path, signal, lastEventId: position }, HEARTBEAT_MS);
    for await (const { id, event = 'message', data } of eventsOf(chunks)) {
      if (signal?.aborted) return;
      if (id === undefined) continue;
      position = id;
      failureCount = 0;
      if (data !== undefined)
        yield { ...(settings.parseJson(data) as object), type: event, position } as WatchEvent<T>;
    }
  };
  for (; ; failureCount += 1) {
    try {
      yield* connectOnce();
    } catch (caught) {
      const { code, retryable } = caught as QueenError;
      if (code === 'aborted' || code === 'closed') return;
      if (!retryable) throw caught;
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
