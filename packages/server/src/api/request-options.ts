// What travels with a write besides its command: its deadline, its condition, and the id under which a client repeats
// it (`Idempotency-Key`).

import { hash } from 'node:crypto';

import { parseUuid } from '@queen-ts/base';
import type { RequestOptions } from '@queen-ts/cluster';
import { accessKey, BrokerError, clientRequestId, readBoolean } from '@queen-ts/protocol';
import type { RequestId } from '@queen-ts/protocol';
import { deadlineIn } from '../edge.ts';
import type { HotEdge } from '../edge.ts';
import { principalOf } from '../http/request/principal.ts';
import { requestHeader, socketSides } from '../http/exchange.ts';
import type { Exchange } from '../http/exchange.ts';
import { rawQuery } from '../http/request/target.ts';

const HEADER = 'idempotency-key';

/** A write as it came. */
export interface Write {
  readonly exchange: Exchange;
  readonly body?: Uint8Array | undefined;
  /** Set if its commands must create no queue or group. */
  readonly ifExists?: { readonly queueId: string | undefined } | undefined;
}

/** Reads `Queen-If-Exists`. Throws `bad_request`. */
export function readIfExists(exchange: Exchange): Write['ifExists'] {
  const value = requestHeader(exchange, 'queen-if-exists') ?? 'false';
  const isSet = readBoolean(value);
  if (isSet !== undefined) return isSet ? { queueId: undefined } : undefined;
  if (parseUuid(value) !== undefined) return { queueId: value.toLowerCase() };
  throw new BrokerError(
    'bad_request',
    'Queen-If-Exists must be true, false or the id of the queue',
  );
}

/**
 * Options of a write with a timeout of `timeoutMs`. Throws `bad_request` for a key that is empty, too long or given
 * twice.
 * @param write `part` distinguishes the commands of one request.
 */
export function requestOptions(
  edge: HotEdge,
  write: Write & { readonly timeoutMs: number; readonly part?: string },
): RequestOptions {
  const { part = '', timeoutMs } = write;
  const deadlineUs = deadlineIn(edge, timeoutMs);
  const requestIdOf = requestIds(edge, write);
  return requestIdOf === undefined ? { deadlineUs } : { deadlineUs, requestId: requestIdOf(part) };
}

/** How the commands of a write are named; undefined when it has no key. Throws as {@link requestOptions}. */
export function requestIds(
  edge: HotEdge,
  { exchange, body }: Write,
): ((part: string) => RequestId) | undefined {
  const key = keyOf(exchange);
  if (key === undefined) return undefined;
  const { hashKey } = edge.broker;
  const { method } = exchange.req;
  const target = `${exchange.req.path}?${rawQuery(exchange)}`;
  const { subject } = principalOf(exchange);
  // Without a subject the id is that of earlier releases, so a retry is recognized across an upgrade.
  const caller = subject === null ? [] : [JSON.stringify(subject)];
  const request = [...caller, method, target, hash('sha256', body ?? '')].join(' ');
  // With the grants: a repeat must not get an outcome that shows queues it may not see.
  const tenant = accessKey(edge.access);
  return (part) => {
    const id = clientRequestId(key, {
      hashKey,
      tenant,
      request: `${request} ${part}`,
    });
    if ('kind' in id) throw new BrokerError(id.code, id.message);
    return id;
  };
}

function keyOf(exchange: Exchange): string | undefined {
  const call = exchange.env?.call;
  if (call !== undefined) return call.key;
  const key = requestHeader(exchange, HEADER);
  const { incoming } = socketSides(exchange) ?? {};
  // Node joins repeated headers: taken as one key, two requests could share it without meaning to.
  if (key !== undefined && (incoming?.headersDistinct[HEADER]?.length ?? 1) > 1) {
    throw new BrokerError('bad_request', 'send one Idempotency-Key, not several');
  }
  return key;
}
