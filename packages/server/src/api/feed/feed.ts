// POST /api/v1/feed (wire contract §27.2). Every member serves it from its own state.

import { formatUuid } from '@queen-ts/base';
import { readFeed } from '@queen-ts/engine';
import type { FeedPage, FeedQuery } from '@queen-ts/engine';
import {
  BrokerError,
  FEED_WHERE,
  filterOf,
  handedOver,
  ignoredValue,
  isGranted,
  notGranted,
  readInstant,
  readWhere,
  shown,
  TIME_WORDS,
} from '@queen-ts/protocol';
import { setTimeout as sleep } from 'node:timers/promises';
import type { z } from 'zod';
import type { Edge } from '../../edge.ts';
import { SMALL_BYTES_MAX } from '../../http/budgets/byte-budget.ts';
import type { ResponseRoom } from '../../http/budgets/response-room.ts';
import { warn } from '../../http/input/warn.ts';
import {
  JSON_TYPE,
  jsonBytes,
  LARGE_BODY_BYTES,
  NO_STORE,
  sized,
} from '../../http/response/responses.ts';
import { clientSignal } from '../../http/sockets/delivery.ts';
import type { Call } from '../contract/index.ts';
import { readState } from '../control.ts';
import type { FeedBody } from './schemas.ts';
import { queueTest, shardTest } from './selection.ts';

const RECORDS = { absent: 1000, max: 10_000 };
const BYTES = { absent: 1024 * 1024, max: 16 * 1024 * 1024 };
const WAIT_MS_MAX = 30_000;

/** How long a page waits for memory before it is returned empty. It is within the SDK's margin for a response. */
const HOLD_MS = 4000;

/** A larger page is sent in pieces. */
const LARGE_BYTES = 4 * 1024 * 1024;

/** How often a reader asks whether its turn in the history has come. */
const TURN_POLL_MS = 20;

/** Reads a page, and waits for a message if the body asks for that. */
export async function serveFeed({
  edge,
  exchange,
  body,
}: Call<unknown, unknown, z.infer<typeof FeedBody>>): Promise<Response> {
  const { broker, clock, caller } = edge;

  if (body.since != null && body.from == null)
    warn(exchange, ignoredValue('since only filters: send from:"earliest" to read older messages'));
  const outgoing = exchange.env?.outgoing;
  const signal = outgoing === undefined ? exchange.req.raw.signal : clientSignal(outgoing);
  const endUs = clock.monotonicUs() + Math.min(body.maxWaitMs ?? 0, WAIT_MS_MAX) * 1000;
  for (let query = queryOf(edge, body); ;) {
    const page = await readPage(edge, query, signal);
    const { entries, next, applied, removedThrough } = page;
    const caughtUp = next > applied;
    const wait = { waitUs: endUs - clock.monotonicUs(), signal, caller };
    const isEmpty = page.count === 0 && caughtUp && removedThrough.length === 0;
    const clusterId = formatUuid(page.clusterId);
    if (isEmpty && page.isHandedOver && wait.waitUs > 0) throw handedOver();
    if (isEmpty && (await broker.waitForAppends([{ nextIndex: next }], wait))) {
      query = { ...query, from: next, clusterId };
      continue;
    }
    const resolvedTs = broker.calendar.formatUs(page.resolvedUs);
    const rest = JSON.stringify({
      next,
      applied,
      caughtUp,
      resolvedTs,
      clusterId,
      removedThrough: Object.fromEntries(removedThrough),
    });
    const pieces = [Buffer.from('{"entries":['), ...entries, Buffer.from(`],${rest.slice(1)}`)];
    const bytes = pieces.reduce((sum, { length }) => sum + length, 0);
    return bytes > LARGE_BYTES ? streamed(pieces, bytes) : jsonBytes(Buffer.concat(pieces));
  }
}

/** Joining the pieces would take their memory again. */
function streamed(pieces: Uint8Array[], bytes: number): Response {
  const body = new ReadableStream<Uint8Array>({
    pull: (to) => (pieces.length > 0 ? to.enqueue(pieces.shift()!) : to.close()),
  });
  const headers = { 'Content-Type': JSON_TYPE, 'Content-Length': String(bytes), ...NO_STORE };
  return sized(new Response(body, { headers }), bytes);
}

/**
 * Waits for a while if the node has no memory to get any further. A page with messages keeps its room. It ends early where
 * another read would start again, so it takes the room itself.
 */
async function readPage(
  { room, ...edge }: Edge,
  query: FeedQuery,
  signal: Pick<AbortSignal, 'aborted'>,
): Promise<FeedPage> {
  let heldBytes = 0;
  const takeRoom = (bytes: number): boolean => {
    if (room === undefined || bytes < LARGE_BODY_BYTES || bytes <= heldBytes) return true;
    const wanted = Math.max(SMALL_BYTES_MAX, bytes, 2 * heldBytes);
    if (signal.aborted || !room.takeIfFree(wanted - heldBytes)) return false;
    heldBytes = wanted;
    return true;
  };
  const read = (from: 'node' | 'leader'): Promise<FeedPage> =>
    readState(edge, (view) => readFeed(view, { ...query, takeRoom }), from);
  for (const endMs = performance.now() + HOLD_MS; ;) {
    const page = await read('node').catch((error: unknown) => {
      // A node that is behind may lack the generation of the position.
      if (error instanceof BrokerError && error.code === 'feed_reset') return read('leader');
      throw error;
    });
    const { awaits, count, next } = page;
    if (count > 0) return page;
    room?.release();
    heldBytes = 0;
    const leftMs = endMs - performance.now();
    if (awaits === undefined || next > Math.max(1, query.from!) || signal.aborted || leftMs <= 0)
      return page;
    if (awaits === 'turn') await sleep(TURN_POLL_MS);
    else if (await waitForRoom(room!, awaits, leftMs)) heldBytes = awaits;
    else return page;
  }
}

/** Resolves with false, and holds nothing, if there is no room in time. */
async function waitForRoom(room: ResponseRoom, bytes: number, waitMs: number): Promise<boolean> {
  const { wait } = room.take(bytes);
  if (wait === undefined) return true;
  const { promise, resolve, reject } = Promise.withResolvers<boolean>();
  const timer = setTimeout(resolve, waitMs, false);
  wait.then(
    () => resolve(true),
    (error: unknown) => (error instanceof BrokerError ? resolve(false) : reject(error)),
  );
  const hasRoom = await promise.finally(() => clearTimeout(timer));
  if (!hasRoom) room.release();
  return hasRoom;
}

function queryOf({ broker, encryption, access }: Edge, body: z.output<typeof FeedBody>): FeedQuery {
  const { since, queues, partitions } = body;
  const outside = queues?.find((it) => !/[*?]/.test(it) && !isGranted(access?.grants, it));
  if (outside !== undefined) throw new BrokerError('forbidden', notGranted(outside).message);
  const from = body.from ?? 'now';
  const sinceUs = since == null ? 0 : readInstant(since);
  if (sinceUs === undefined)
    throw new BrokerError('bad_request', `since must be ${TIME_WORDS}, not ${shown(since)}`);
  return {
    from: from === 'now' ? undefined : from === 'earliest' ? 1 : Number(from),
    clusterId: body.clusterId?.toLowerCase(),
    sinceUs: since == null ? 0 : broker.calendar.logUs(sinceUs),
    key: JSON.stringify([queues ?? [], partitions ?? []]),
    hasQueue: queueTest(queues),
    partitions: partitions?.length
      ? new Set(partitions.filter((it) => it.isWellFormed()))
      : undefined,
    inShard: shardTest(body.shard),
    matches: filterOf(readWhere(body.where, FEED_WHERE)),
    maxRecords: clamped(body.maxRecords, RECORDS),
    maxBytes: clamped(body.maxBytes, BYTES),
    opener: encryption.opener,
  };
}

function clamped(sent: number | null | undefined, { absent, max }: typeof RECORDS): number {
  return Math.min(Math.max(1, sent ?? absent), max);
}
