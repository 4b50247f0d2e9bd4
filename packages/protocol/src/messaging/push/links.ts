// Links: items of a push that copy a stored message under its ids (ADR 0096). The parser leaves a placeholder, and the
// receiving node fills in the message.

import { parseUuid } from '@queen-ts/base';
import {
  HEADER_LIMITS_DEFAULT,
  joinContent,
  linkHeaders,
  splitContent,
} from '../../block/message-headers.ts';
import type { HeaderLimits } from '../../block/message-headers.ts';
import type { StoredMessage } from '../../block/stored-message.ts';
import { ID_WORDS, PUSH_ITEM } from '../../commands/commands.ts';
import type { PushCommand, PushLink } from '../../commands/commands.ts';
import { parsePartitionId } from '../../commands/partition-id.ts';
import { FieldNames, SentObject } from '../../input/sent-object.ts';
import type { JsonSource } from '../../input/sent-object.ts';
import { badRequest, optionalText, requiredText } from '../../input/text-field.ts';
import { readInteger } from '../../input/values.ts';
import { DEFAULT_PARTITION, QUEUE_MODE_GROUP, TRANSACTION_ID_BYTES_MAX } from '../../limits.ts';

/** Beyond the limit of all names together. */
const NAME_BYTES_MAX = 1024;

const FROM = new FieldNames([
  'partitionId',
  'queue',
  'partition',
  'offset',
  'transactionId',
  'consumerGroup',
]);

/** The message that a link has found. Its payload is decrypted. */
export interface LinkedMessage {
  readonly queue: string;
  readonly partition: string;
  /** Of the partition. */
  readonly number: number;
  readonly message: StoredMessage;
}

/**
 * Reads the object that names the source of a link. Throws `bad_request`.
 * @param defaultPartition the number of the partition where the object names none.
 */
export function readLinkSource(
  source: JsonSource | undefined,
  place: string,
  defaultPartition?: number,
): Omit<PushLink, 'position'> {
  const sent = source && SentObject.at(source, FROM);
  if (sent === undefined)
    throw badRequest(`${place} must be an object with "partitionId", "offset" and "transactionId"`);
  const text = (name: (typeof FROM.names)[number]): string | undefined =>
    optionalText(sent.get(name), `${place}.${name}`, NAME_BYTES_MAX);
  const [id, queue] = [text('partitionId'), text('queue')];
  const named =
    queue === undefined
      ? defaultPartition
      : { queue, partition: text('partition') ?? DEFAULT_PARTITION };
  const from = id === undefined ? named : parsePartitionId(id);
  if (!from)
    throw badRequest(
      `${place} must have the "partitionId" of a message, or its "queue" and "partition"`,
    );
  const offset = readInteger(sent.get('offset'));
  if (offset === undefined || !Number.isSafeInteger(offset) || offset < 0) {
    throw badRequest(`${place}.offset must be the offset of the message, a whole number`);
  }
  const transactionId = requiredText(
    sent.get('transactionId'),
    `${place}.transactionId`,
    TRANSACTION_ID_BYTES_MAX,
  );
  return { from, offset, transactionId, group: text('consumerGroup') ?? QUEUE_MODE_GROUP };
}

/**
 * The push with the message of each link in place of its placeholder. Throws `bad_request` for too many headers.
 * @param found one for each link; undefined where there is no message.
 */
export function withLinkedMessages(
  push: PushCommand,
  found: readonly (LinkedMessage | undefined)[],
  limits: HeaderLimits = HEADER_LIMITS_DEFAULT,
): PushCommand {
  const itemColumns = push.itemColumns.slice();
  const clientIds = push.clientIds?.slice() ?? new Uint32Array(push.itemCount * ID_WORDS);
  let traceIds = push.traceIds?.slice();
  const contents = Array.from({ length: push.itemCount }, (_, position) => {
    const start = itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.PAYLOAD_START]!;
    return push.body.subarray(
      start,
      start + itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.PAYLOAD_LENGTH]!,
    );
  });
  const firsts = new Map<string, number>();
  const links = push.links!.map((link, i): PushLink => {
    if (found[i] === undefined) return link;
    const { queue, partition, number, message } = found[i];
    const { position, offset } = link;
    if (message.transactionId !== link.transactionId)
      return { ...link, source: number, isMismatch: true };
    const own = splitContent(contents[position]!).headers;
    const headers = linkHeaders(
      {
        source: message.headers,
        own,
        hasGeneratedId: message.transactionId === message.id,
      },
      { queue, partition, offset },
      limits,
    );
    if (typeof headers === 'string')
      throw badRequest(`a link, with the headers of its source, ${headers}`);
    contents[position] = joinContent({ headers, payload: message.payload });
    clientIds.set(parseUuid(message.id)!, position * ID_WORDS);
    if (message.traceId !== null) {
      (traceIds ??= new Uint32Array(clientIds.length)).set(
        parseUuid(message.traceId)!,
        position * ID_WORDS,
      );
    }
    // A link repeats an earlier item only if that is the same message, not just one with the same transaction id.
    const column = position * PUSH_ITEM.WIDTH + PUSH_ITEM.FIRST_POSITION;
    const same = `${itemColumns[column]} ${message.id}`;
    itemColumns[column] = firsts.get(same) ?? position;
    firsts.set(same, itemColumns[column]);
    return { ...link, source: number };
  });
  const body = joined(contents, itemColumns);
  return {
    ...push,
    body,
    itemColumns,
    clientIds,
    ...(traceIds && { traceIds }),
    links,
  };
}

/** Joins the contents of the items, and points their columns into the result. */
function joined(contents: readonly Uint8Array[], itemColumns: Uint32Array): Uint8Array {
  const body = new Uint8Array(contents.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const [position, content] of contents.entries()) {
    itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.PAYLOAD_START] = at;
    itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.PAYLOAD_LENGTH] = content.length;
    body.set(content, at);
    at += content.length;
  }
  return body;
}
