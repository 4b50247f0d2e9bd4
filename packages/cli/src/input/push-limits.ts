// The broker's limits on one message, so that a file can be checked before any of it is pushed.

import type { Queen } from '@queen-ts/client';
import { CliError } from '../conventions/exit.ts';
import { depthOf } from '../conventions/json.ts';
import type { Item } from './push-items.ts';

const NAME_BYTES_MAX = 411;
const TRANSACTION_ID_BYTES_MAX = 65_535;
const DEPTH_MAX = 20_000;

const HEADER_NAME = /^(?!queen-)[a-z0-9._-]{1,64}$/;

/** The SDK sends a UUID for a message without an id. */
const MINTED_ID = '0'.repeat(36);

/** More than a request has besides the texts of its one message, whose escapes take up to 6 bytes a character. */
const FRAME_BYTES_MAX = 128;
const ESCAPE_BYTES_MAX = 6;

/** The limits that are settings of the broker. */
export type PushLimits = Awaited<ReturnType<Queen['admin']['getCaller']>>['pushLimits'];

/** Throws a CliError if the broker would refuse the message. Without `limits` it checks only the fixed ones. */
export function checkItem(queue: string, item: Item, limits: PushLimits): void {
  const { data, partition = 'Default', transactionId = MINTED_ID, headers = {} } = item;
  const names = Object.keys(headers);
  const badName = names.find((name) => !HEADER_NAME.test(name));
  if (badName !== undefined) {
    const rule = 'use 1 to 64 of a-z, 0-9, ".", "_" and "-", and do not start with "queen-"';
    throw new CliError(`a header cannot have the name "${badName}": ${rule}`);
  }
  if (![partition, transactionId, ...Object.values(headers)].every((it) => it.isWellFormed())) {
    throw new CliError('the partition, the id or a header has an unpaired surrogate');
  }
  within('the names of queue and partition have', bytesOf(queue + partition), NAME_BYTES_MAX);
  within('the transaction id has', bytesOf(transactionId), TRANSACTION_ID_BYTES_MAX);
  if (data.text.length > DEPTH_MAX)
    within('the payload has', depthOf(data.text), DEPTH_MAX, 'levels');
  if (limits === undefined) return;
  const length = queue.length + partition.length + transactionId.length + data.text.length;
  if (names.length === 0 && FRAME_BYTES_MAX + length * ESCAPE_BYTES_MAX <= limits.bodyBytes) return;
  within('the message has', names.length, limits.headers, 'headers');
  within('the headers have', bytesOf(Object.entries(headers).flat().join('')), limits.headerBytes);
  const frame = { items: [{ queue, partition, transactionId, payload: 0, headers: item.headers }] };
  const requestBytes = bytesOf(JSON.stringify(frame)) - 1 + bytesOf(data.text);
  within('a request with this message has', requestBytes, limits.bodyBytes);
}

function within(subject: string, size: number, max: number, unit = 'bytes'): void {
  if (size > max) throw new CliError(`${subject} ${size} ${unit}, and the limit is ${max}`);
}

function bytesOf(text: string): number {
  return Buffer.byteLength(text);
}
