// Reads by offset, without cursor and lease, from the state that this node has applied
// (wire contract §11). A fetch may wait until there is something.

import {
  readChangedPartitions,
  readOffsetsAtTime,
  readRecords,
  requireNewestGeneration,
  safeTimeUs,
} from '@queen-ts/engine';
import type {
  ChangedFilter,
  ChangedPage,
  ChangedPartition,
  EngineView,
  FetchedEntry,
  FetchEntry,
  OffsetAtTime,
  Read,
} from '@queen-ts/engine';
import {
  BrokerError,
  partitionIdText,
  readInstant,
  renderFetch,
  shown,
  TIME_WORDS,
} from '@queen-ts/protocol';
import type { Calendar } from '@queen-ts/protocol';
import type { z } from 'zod';
import { rows, verbatim } from '../../http/response/paced-json.ts';
import type { Rendered } from '../../http/response/paced-json.ts';
import { clientSignal } from '../../http/sockets/delivery.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState } from '../control.ts';
import { readCursor, writeCursor } from './page-cursor.ts';
import type {
  ChangedAnswer,
  ChangedBody,
  FetchBody,
  OffsetsAnswer,
  OffsetsBody,
} from './schemas.ts';

/** Size of one fetch over all its entries; those beyond it come with the next call. */
const FETCH_BYTES_MAX = 32 * 1024 * 1024;

/** Rows of one call for changed partitions over all its entries. */
const CHANGED_ROWS_MAX = 20_000;

/** Reads records by offset, waiting for them if the body asks for that. Its reads only find them, so they take no room. */
export async function fetchRecords({
  edge: { room, ...edge },
  exchange,
  body,
}: Call<unknown, unknown, z.infer<typeof FetchBody>>): Promise<Rendered<never>> {
  const { entries, maxWaitMs, minBytes, consistent } = body;
  const { broker, clock, encryption } = edge;
  const outgoing = exchange.env?.outgoing;
  const respond = async (fetched: readonly FetchedEntry[]): Promise<Rendered<never>> => {
    const bytes = fetched.reduce((sum, entry) => sum + entry.sizeBytes, 0);
    await room?.reserve(bytes);
    const { payloads, calendar } = broker;
    return verbatim(renderFetch(fetched, { payloads, opener: encryption.opener, calendar }));
  };
  const signal = outgoing === undefined ? exchange.req.raw.signal : clientSignal(outgoing);
  const endUs = clock.monotonicUs() + maxWaitMs * 1000;
  // The fetch cannot return more bytes than its entries ask for.
  const askedBytes = entries.reduce((sum, { maxBytes }) => sum + maxBytes, 0);
  const wantedBytes = Math.min(minBytes, askedBytes, FETCH_BYTES_MAX);
  for (;;) {
    const fetched = await readState(
      edge,
      (view) => readEntries(view, entries, consistent === true || maxWaitMs > 0),
      consistent === true ? 'leader' : 'node',
    );
    const waitUs = endUs - clock.monotonicUs();
    const mayWait = entries.length > 0 && waitUs > 0 && !signal.aborted;
    if (!mayWait || isEnough(fetched, wantedBytes)) return respond(fetched);
    const marks = fetched.map(({ number, highWatermark }) => ({
      partition: number,
      highWatermark,
    }));
    const hasMore = await broker.waitForAppends(marks, { waitUs, signal, caller: edge.caller });
    if (!hasMore) return respond(fetched);
  }
}

/** @param wantsNewest the reader must not learn that its position is out of range if the other site may have it. */
function* readEntries(
  view: EngineView,
  entries: readonly FetchEntry[],
  wantsNewest: boolean,
): Read<readonly FetchedEntry[]> {
  const fetched = yield* readRecords(view, entries, FETCH_BYTES_MAX);
  if (wantsNewest && fetched.some((it, i) => it.error && entries[i]!.offset > it.highWatermark))
    requireNewestGeneration(view);
  return fetched;
}

function isEnough(fetched: readonly FetchedEntry[], wantedBytes: number): boolean {
  const storedBytes = fetched.reduce((sum, entry) => sum + entry.storedBytes, 0);
  return storedBytes >= wantedBytes || fetched.some(({ error }) => error !== undefined);
}

/** Finds the first offset at or after a time. */
export async function findOffsets({
  edge,
  body: { entries },
}: Call<unknown, unknown, z.infer<typeof OffsetsBody>>): Promise<Shown<typeof OffsetsAnswer>> {
  const { calendar } = edge.broker;
  const asked = entries.map(({ queue, partition, timestamp }, position) => {
    // A number that is too small to be a Unix time of this era counts as milliseconds.
    const fromUs =
      readInstant(String(timestamp)) ??
      (typeof timestamp === 'number' ? timestamp * 1000 : undefined);
    if (fromUs === undefined || !Number.isSafeInteger(fromUs)) {
      throw badTime(`entries[${position}].timestamp`, timestamp);
    }
    return { queue, partition, fromUs: calendar.logUs(fromUs) };
  });
  const found = await readState(edge, (view) => readOffsetsAtTime(view, asked));
  return { entries: rows(found, (row) => offsetRow(row, calendar)) };
}

function offsetRow(
  row: OffsetAtTime,
  calendar: Calendar,
): z.infer<typeof OffsetsAnswer>['entries'][number] {
  const { queue, partition, offset, atUs, highWatermark, logStartOffset, error } = row;
  return {
    queue,
    partition,
    offset: offset ?? null,
    ts: offset === undefined ? null : calendar.formatUs(atUs),
    highWatermark,
    logStartOffset,
    ...(error === undefined ? {} : { error }),
  };
}

type ChangedEntry = z.output<typeof ChangedBody>['entries'][number];

/** One entry of the response: its page, or why it has none. */
interface ChangedResult {
  readonly queue: string;
  readonly page: ChangedPage | undefined;
  readonly error: 'UNKNOWN_TOPIC_OR_PARTITION' | 'BAD_CURSOR' | undefined;
}

/** Lists partitions that were written to since a time. */
export async function listChanged({
  edge,
  body: { entries },
}: Call<unknown, unknown, z.infer<typeof ChangedBody>>): Promise<Shown<typeof ChangedAnswer>> {
  const asked = entries.map(changedFilter);
  const { calendar } = edge.broker;
  const { safeUs, responses } = await readState(edge, (view) => readChanged(view, asked, calendar));
  return {
    safeTime: calendar.formatUs(safeUs),
    safeTimeDegraded: false,
    entries: rows(responses, (row) => changedRow(row, calendar)),
  };
}

/** The filter of an entry. `after` is undefined if its cursor is invalid. */
function changedFilter(
  entry: ChangedEntry,
  position: number,
): Omit<ChangedFilter, 'after'> & { readonly after: number | undefined } {
  const { queue, since, after, limit } = entry;
  const isGiven = typeof since === 'string' && since !== '';
  const sinceUs = isGiven ? readInstant(since) : 0;
  if (sinceUs === undefined) throw badTime(`entries[${position}].since`, since);
  const isFirst = after === null || after === undefined || after === '';
  return { queue, sinceUs, limit, after: isFirst ? 0 : readCursor(after) };
}

function* readChanged(
  view: EngineView,
  asked: readonly ReturnType<typeof changedFilter>[],
  calendar: Calendar,
): Read<{ readonly safeUs: number; readonly responses: readonly ChangedResult[] }> {
  // Taken first: what is written while this read is suspended may be missing from its pages.
  const safeUs = safeTimeUs(view);
  const responses: ChangedResult[] = [];
  let rowsLeft = CHANGED_ROWS_MAX;
  for (const { queue, after, ...filter } of asked) {
    if (after === undefined) {
      responses.push({ queue, page: undefined, error: 'BAD_CURSOR' });
      continue;
    }
    const limit = Math.min(filter.limit, rowsLeft);
    const sinceUs = changedSinceUs(calendar, filter.sinceUs, view.nowUs);
    const page = yield* readChangedPartitions(view, { sinceUs, queue, after, limit });
    rowsLeft -= page?.partitions.length ?? 0;
    const error = page === undefined ? 'UNKNOWN_TOPIC_OR_PARTITION' : undefined;
    responses.push({ queue, page, error });
  }
  return { safeUs, responses };
}

/** A date in the future may be a `safeTime` from before the clock was set back: its reader must miss nothing. */
function changedSinceUs(calendar: Calendar, dateUs: number, nowUs: number): number {
  const logUs = calendar.logUs(dateUs);
  return logUs > nowUs ? calendar.shownAt(dateUs, nowUs)[0]! : logUs;
}

function changedRow(
  { queue, page, error }: ChangedResult,
  calendar: Calendar,
): z.infer<typeof ChangedAnswer>['entries'][number] {
  if (page === undefined) return { queue, error: error! };
  const next = page.next === undefined ? null : writeCursor(page.next);
  return { queue, partitions: page.partitions.map((it) => partitionRow(it, calendar)), next };
}

function partitionRow(partition: ChangedPartition, calendar: Calendar) {
  const { number, name, lastOffset, logStart, lastWriteUs } = partition;
  return {
    id: partitionIdText(number),
    name,
    lastOffset,
    logStart,
    lastWriteAt: lastWriteUs === 0 ? null : calendar.formatUs(lastWriteUs),
  };
}

function badTime(place: string, value: unknown): BrokerError {
  return new BrokerError('bad_request', `${place} must be ${TIME_WORDS}, not ${shown(value)}`);
}
