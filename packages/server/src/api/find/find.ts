// Finds messages by transaction id or by text, and partitions by name. A request for messages is one
// bounded step, and its response names the cursor of the next, so the client can stop at any time.

import type { CancelSignal } from '@queen-ts/cluster';
import { findMessages } from '@queen-ts/engine';
import type { MessageSearch, Read, SearchPosition } from '@queen-ts/engine';
import {
  BrokerError,
  containsText,
  QueryError,
  renderMessageRows,
  shown,
} from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { verbatim } from '../../http/response/paced-json.ts';
import { clientSignal } from '../../http/sockets/delivery.ts';
import { parameter } from '../contract/index.ts';
import type { Call, Shown, Values } from '../contract/index.ts';
import { readState } from '../control.ts';
import { messageSource } from '../messages/messages.ts';
import type { FoundMessages } from './schemas.ts';

/** The phase, then pairs of a partition number and an offset: the position, and the matches of the lookup. */
const CURSOR = /^[is]\d{1,15}-\d{1,15}(\.\d{1,15}-\d{1,15})*$/;
const PARTITION_NUMBER_MAX = 2 ** 48 - 1;

/** What to search for. */
export const SEARCH = {
  transactionId: parameter.filter('The exact transaction id. Set this or `text`.'),
  text: parameter.filter('Part of the payload’s JSON, in any case.'),
  queue: parameter.filter('Filter by queue.'),
  partition: parameter.filter('Filter by partition name.'),
  from: parameter.instant('Only messages pushed at or after this time.'),
  to: parameter.instant('Only messages pushed at or before this time.'),
  cursor: parameter.mapped(parameter.filter('The `next` of the previous step.'), positionOf),
  limit: parameter.limit(100, 1000),
};

/** Lists the matches of one step. */
export async function findMessagesStep({
  edge,
  exchange,
  query,
}: Call<unknown, Values<typeof SEARCH>>): Promise<Shown<typeof FoundMessages>> {
  const search = searchOf(edge, query);
  const outgoing = exchange.env?.outgoing;
  const client = outgoing === undefined ? exchange.req.raw.signal : clientSignal(outgoing);
  const found = await readState(edge, (view) => whilePresent(client, findMessages(view, search)));
  if (found === undefined) throw new BrokerError('timeout', 'the client has closed its connection');
  const { scanned, skipped, next } = found;
  const messages = verbatim(renderMessageRows(found.messages, messageSource(edge)));
  return { messages, scanned, skipped, next: cursorOf(next) };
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

function searchOf({ broker, encryption }: Edge, query: Values<typeof SEARCH>): MessageSearch {
  const { transactionId, text, queue = '', partition = '', from, to, limit } = query;
  if ((transactionId === undefined) === (text === undefined))
    throw new QueryError('set exactly one of the query parameters transactionId and text');
  return {
    queue,
    partition,
    fromUs: from === undefined ? 0 : broker.calendar.logUs(from),
    toUs: to === undefined ? Infinity : broker.calendar.logUs(to),
    sought: transactionId ?? containsText(text!, encryption.opener),
    limit,
    position: query.cursor,
  };
}

function positionOf(cursor: string | undefined): SearchPosition | undefined {
  if (cursor === undefined) return undefined;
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
