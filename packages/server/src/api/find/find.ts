// Finds messages by transaction id or by text, and partitions by name. A request for messages is one
// bounded step, and its response names the cursor of the next, so the client can stop at any time.

import type { CancelSignal } from '@queen-ts/cluster';
import type { MessageSearch, Read, SearchPosition } from '@queen-ts/engine';
import { findMessages, findPartitions } from '@queen-ts/engine';
import {
  BrokerError,
  containsText,
  partitionIdText,
  QueryError,
  renderMessageRows,
  shown,
} from '@queen-ts/protocol';
import type { QueryReader } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState } from '../control.ts';
import { clientSignal } from '../../http/sockets/delivery.ts';
import type { Exchange } from '../../http/exchange.ts';
import { objectPieces, pacedJson, Pieces } from '../../http/response/paced-json.ts';
import { queryInstant, queryLimit } from '../../http/request/query-parameters.ts';
import { messageSource } from '../messages/messages.ts';

/** Rows of one response. */
export const FOUND_LIMITS = { limitDefault: 100, limitMax: 1000 } as const;

/** The phase, then pairs of a partition number and an offset: the position, and the matches of the lookup. */
const CURSOR = /^[is]\d{1,15}-\d{1,15}(\.\d{1,15}-\d{1,15})*$/;
const PARTITION_NUMBER_MAX = 2 ** 48 - 1;

/** Lists the matches of one step. */
export async function findMessagesStep(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const search = readSearch(edge, query);
  const outgoing = exchange.env?.outgoing;
  const client = outgoing === undefined ? exchange.req.raw.signal : clientSignal(outgoing);
  const found = await readState(edge, (view) => whilePresent(client, findMessages(view, search)));
  if (found === undefined) throw new BrokerError('timeout', 'the client has closed its connection');
  const { messages, scanned, skipped, next } = found;
  const rows = new Pieces(renderMessageRows(messages, messageSource(edge)));
  const members = { messages: rows, scanned, skipped, next: cursorOf(next) };
  return pacedJson(edge.clock, objectPieces(Object.entries(members)));
}

/** Lists the partitions that have exactly the given name. */
export async function findPartitionsByName(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const name = query.text('name') ?? '';
  if (name === '') throw new QueryError('set the query parameter name to the name of a partition');
  const limit = queryLimit(query, FOUND_LIMITS);
  const found = await readState(edge, (view) => findPartitions(view, name, limit + 1));
  const partitions = found.slice(0, limit).map(({ queue, number, messages, lastWriteUs }) => ({
    queue,
    partition: name,
    partitionId: partitionIdText(number),
    messages,
    lastWriteAt: lastWriteUs === 0 ? null : edge.broker.calendar.formatUs(lastWriteUs),
  }));
  return json({ partitions, truncated: found.length > limit });
}

/** Runs a read until it ends or its client leaves. */
export function* whilePresent<T>(
  client: Pick<CancelSignal, 'aborted'>,
  read: Read<T>,
): Read<T | undefined> {
  while (!client.aborted) {
    const slice = read.next();
    if (slice.done === true) return slice.value;
    yield;
  }
  return undefined;
}

function readSearch({ broker, encryption }: Edge, query: QueryReader): MessageSearch {
  const transactionId = query.text('transactionId') ?? '';
  const text = query.text('text') ?? '';
  if ((transactionId === '') === (text === '')) {
    throw new QueryError('set exactly one of the query parameters transactionId and text');
  }
  const [fromUs, toUs] = [queryInstant(query, 'from'), queryInstant(query, 'to')];
  return {
    queue: query.text('queue') ?? '',
    partition: query.text('partition') ?? '',
    fromUs: fromUs === undefined ? 0 : broker.calendar.logUs(fromUs),
    toUs: toUs === undefined ? Infinity : broker.calendar.logUs(toUs),
    sought: text === '' ? transactionId : containsText(text, encryption.opener),
    limit: queryLimit(query, FOUND_LIMITS),
    position: positionOf(query.text('cursor') ?? ''),
  };
}

function positionOf(cursor: string): SearchPosition | undefined {
  if (cursor === '') return undefined;
  const pairs = cursor
    .slice(1)
    .split('.')
    .map((pair) => pair.split('-').map(Number) as [number, number]);
  const [partition, offset] = pairs.shift()!;
  if (CURSOR.test(cursor) && partition <= PARTITION_NUMBER_MAX) {
    return { isLookup: cursor.startsWith('i'), partition, offset, listed: new Map(pairs) };
  }
  throw new QueryError(`cursor must be the "next" of an earlier response, not ${shown(cursor)}`);
}

function cursorOf(position: SearchPosition | undefined): string | null {
  if (position === undefined) return null;
  const pairs = [[position.partition, position.offset], ...position.listed];
  return (position.isLookup ? 'i' : 's') + pairs.map((pair) => pair.join('-')).join('.');
}
