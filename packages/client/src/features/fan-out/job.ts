// A fan-out as a job: its status, its cancellation, and the children's watch for that.
// The broker knows a fan-out only as KV rows, so these are polled.

import { groupName } from '../../consume/acks.ts';
import { RetryLaterError } from '../../consume/failure.ts';
import { Context } from '../../consume/handler-context.ts';
import type { Handler, HandlerContext } from '../../consume/handler.ts';
import type { Message } from '../../consume/message.ts';
import type { ClientParts } from '../../core/client-parts.ts';
import { messageOf, toQueenError } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import { Persistence } from '../../http/persistence.ts';
import { CANCELLED } from '../jobs/attempt.ts';
import { isOpen, jobCancelled, jobNotFound } from '../jobs/status.ts';
import type { JobStatus } from '../jobs/status.ts';
import type { Waiter } from '../jobs/waits.ts';
import type { KvListOptions, KvRow } from '../kv/types.ts';
import { endedKeyOf, fanOutJobId, keyOfRow } from './convention.ts';
import type { Ended, FanOutProgress, Progress } from './convention.ts';
import { watchForLostChildren } from './lost-children.ts';
import { everyTick, nextTick } from './ticks.ts';

const RETRY_MS = 1000;

/** Powers of two, so that the polls of younger waits include those of older ones. */
const POLL_MS = { min: 16, max: 512 };

/** The status in the row of an open or ended fan-out; undefined for any other row. */
function fanOutStatusOf(row: KvRow): JobStatus | undefined {
  const key = keyOfRow(row.key);
  const value = { ...(row.value as Partial<Ended & Progress>) } as Partial<Ended> & Progress;
  const { id, total, completed, dead, deadChildren = [], queue, state = 'running' } = value;
  if (key === undefined || typeof queue !== 'string') return undefined;
  const progress: FanOutProgress = { id, total, completed, dead, deadChildren };
  const group = groupName(value.group);
  return {
    id: fanOutJobId(key),
    state,
    queue,
    ...(group !== undefined && { group }),
    progress,
    ...(state === 'completed' && { result: progress }),
    updatedAt: row.updatedAt,
  };
}

/** One transaction replaces the open row by the ended one, so reading them in this order misses neither. */
export async function readFanOut(
  { consumers: { fanOutRows } }: ClientParts,
  key: string,
): Promise<JobStatus | undefined> {
  const row = (await fanOutRows.read(key)) ?? (await fanOutRows.read(endedKeyOf(key)));
  return row && fanOutStatusOf(row);
}

/** Reads one page. */
export async function listFanOuts(
  { consumers }: ClientParts,
  page: KvListOptions,
): Promise<{ rows: JobStatus[]; nextAfter: string | null }> {
  const { rows, nextAfter } = await consumers.fanOutRows.list(page);
  // The rows that remember ids come last.
  const isLast = rows.at(-1)?.key.startsWith('[') === true;
  return {
    rows: rows.flatMap((row) => fanOutStatusOf(row) ?? []),
    nextAfter: isLast ? null : nextAfter,
  };
}

/** Tells `waiter` of the end. Returns a function that must be called then, or to give the wait up. */
export function waitForFanOut(parts: ClientParts, key: string, waiter: Waiter): () => void {
  const { http } = parts.connection;
  const [controller, persistence] = [new AbortController(), new Persistence(http)];
  const { signal } = controller;
  let watch: Promise<void> | undefined;
  const poll = async (): Promise<void> => {
    for (let stepMs = POLL_MS.min; !signal.aborted; stepMs = Math.min(2 * stepMs, POLL_MS.max)) {
      try {
        const status = await readFanOut(parts, key);
        if (status === undefined) return waiter.reject(jobNotFound(fanOutJobId(key)));
        if (!isOpen(status.state)) return waiter.resolve(status);
        // No worker may be left to watch for removed children.
        watch ??= watchForLostChildren(parts, status.queue, signal);
        persistence.succeeded();
        await nextTick(http, stepMs);
      } catch (error) {
        const pauseMs = persistence.failed(toQueenError(error, 'internal'));
        if (pauseMs === undefined) throw error;
        await http.pause(pauseMs, signal);
      }
    }
  };
  poll().catch(waiter.reject);
  return () => controller.abort();
}

/** Runs a child, unless its fan-out is cancelled. A cancellation aborts its signal, and the result is then `CANCELLED`. */
export async function unlessCancelled(
  { connection, consumers }: ClientParts,
  key: string,
  message: Message,
  outer: HandlerContext,
  handler: Handler<never>,
): Promise<unknown> {
  const check = async (): Promise<boolean> => {
    const row = await consumers.fanOutRows.read<Ended>(endedKeyOf(key));
    return row?.value?.state === 'cancelled' && row.value.group === message.consumerGroup;
  };
  // An outage must not use up the retries of a child.
  let wasCancelled = await check().catch((cause: unknown) => {
    const text = `the record of a fan-out was not read: ${messageOf(cause)}`;
    connection.log('error', text, { job: fanOutJobId(key) });
    throw new RetryLaterError(RETRY_MS, text, { cause });
  });
  if (wasCancelled) return CANCELLED;
  const { signal } = outer;
  const context = Context.within(outer as Context);
  let endInterrupt: (() => void) | undefined;
  let isRunning = true;
  const onAbort = (): void => context.abort(signal.reason as QueenError);
  const stop = everyTick(connection, async () => {
    wasCancelled ||= await check();
    if (wasCancelled && isRunning) endInterrupt ??= Context.interrupt(context, jobCancelled());
  });
  signal.addEventListener('abort', onAbort);
  try {
    signal.throwIfAborted();
    const result = await handler(message as never, context);
    return wasCancelled ? CANCELLED : result;
  } catch (error) {
    if (wasCancelled) return CANCELLED;
    throw error;
  } finally {
    isRunning = false;
    endInterrupt?.();
    void stop();
    signal.removeEventListener('abort', onAbort);
  }
}
