// `POST /streams/v1/cycle`: body to command. Its pushes and its ack are read by the parsers of those routes.

import { Slab } from '@queen-ts/base';
import { JsonWriter } from '../../responses/json-writer.ts';
import { ACK_STATUS } from '../../commands/commands.ts';
import type { PushCommand, PushLink } from '../../commands/commands.ts';
import { partitionColumn } from '../../commands/partition-id.ts';
import { BrokerError } from '../../errors.ts';
import { FieldNames, SentObject } from '../../input/sent-object.ts';
import type { JsonSource } from '../../input/sent-object.ts';
import {
  badRequest,
  bodyObject,
  checkedText,
  optionalText,
  requiredText,
} from '../../input/text-field.ts';
import { shown } from '../../json/shown.ts';
import { PUSH_ITEMS_MAX, QUEUE_MODE_GROUP, TRANSACTION_ID_BYTES_MAX } from '../../limits.ts';
import { AckItems } from '../../messaging/ack/ack-items.ts';
import { readLinkSource } from '../../messaging/push/links.ts';
import { parsePush } from '../../messaging/push/request.ts';
import type { PushContext } from '../../messaging/push/request.ts';
import { STREAM_LIMITS } from './feature.ts';
import type { StreamAck, StreamCycleCommand, StreamStateOp } from './feature.ts';
import {
  countOf,
  flagOf,
  listOf,
  partitionOf,
  queryIdOf,
  QUEUE_TEXT_BYTES_MAX,
} from './requests.ts';

const CYCLE = new FieldNames([
  'query_id',
  'partition_id',
  'consumer_group',
  'config_hash',
  'state_version',
  'state_ops',
  'push_items',
  'ack',
  'release_lease',
]);
const OP = new FieldNames(['type', 'key', 'value']);
const ITEM = new FieldNames([
  'queue',
  'partition',
  'payload',
  'data',
  'transactionId',
  'messageId',
  'headers',
  'link',
]);
const ACK = new FieldNames(['transactionId', 'leaseId', 'status', 'count']);

/** Any other status is a retry. */
const STATUSES: ReadonlyMap<string, number> = new Map([
  ...['', 'completed', 'success', 'acked', 'ok'].map((it) => [it, ACK_STATUS.COMPLETED] as const),
  ['failed', ACK_STATUS.FAILED],
  ['dlq', ACK_STATUS.DLQ],
  ['dead_letter', ACK_STATUS.DLQ],
]);

const SLAB = new Slab();

type SentCycle = SentObject<(typeof CYCLE.names)[number]>;

/** A parsed cycle. */
export interface StreamCycleRequest {
  readonly command: StreamCycleCommand;
  /** State operations that were sent. Of several for one key, the command has the last. */
  readonly opCount: number;
}

/** Reads a cycle. Throws a BrokerError that names the field. */
export function parseStreamCycle(
  body: Uint8Array,
  context: PushContext,
  ackScratch?: AckItems,
): StreamCycleRequest {
  const sent = bodyObject(body, CYCLE);
  const partition = partitionOf(sent);
  const ops = listOf(sent, 'state_ops', STREAM_LIMITS.ops).map(readOp);
  const command: StreamCycleCommand = {
    kind: 'streamCycle',
    queryId: queryIdOf(sent),
    partition,
    configHash: optionalText(sent.get('config_hash'), 'config_hash', STREAM_LIMITS.nameBytes),
    stateVersion: countOf(sent, 'state_version'),
    ops: [...new Map(ops.map((op) => [op.key, op])).values()],
    push: readPush(listOf(sent, 'push_items', PUSH_ITEMS_MAX), context, partition),
    ack: sent.has('ack') ? readAck(sent, partition, context, ackScratch) : undefined,
  };
  return { command, opCount: ops.length };
}

function readOp(source: JsonSource, position: number): StreamStateOp {
  const place = `state_ops[${position}]`;
  const op = SentObject.at(source, OP);
  if (op === undefined) throw badRequest(`${place} must be an object with "type" and "key"`);
  const key = checkedText(op.get('key'), `${place}.key`, STREAM_LIMITS.keyBytes);
  const type = optionalText(op.get('type'), `${place}.type`, STREAM_LIMITS.nameBytes) ?? 'upsert';
  if (type.toLowerCase() === 'delete') return { key, value: undefined };
  // Queen MQ takes every other type for an upsert, and `"remove"` would overwrite the value with null.
  if (type.toLowerCase() !== 'upsert' && op.source('value') === undefined) {
    throw badRequest(`${place}.type must be "upsert" or "delete", not ${shown(type)}`);
  }
  const value = op.has('value') ? op.json('value', STREAM_LIMITS.valueBytes) : 'null';
  if (value !== undefined) return { key, value };
  const message = `${place}.value is larger than ${STREAM_LIMITS.valueBytes} bytes: keep less in one key`;
  throw new BrokerError('payload_too_large', message);
}

/**
 * Spells the items as the body of a push, and parses that.
 * @param partition the default source of links.
 */
function readPush(
  items: readonly JsonSource[],
  context: PushContext,
  partition: number,
): PushCommand | undefined {
  if (items.length === 0) return undefined;
  const writer = new JsonWriter(items[0]!.scanner.bytes.length, SLAB);
  const positions: number[] = [];
  const links: PushLink[] = [];
  let separator = '';
  const copy = (name: string, value: JsonSource | undefined): void => {
    if (value === undefined) return;
    const { scanner, start } = value;
    writer.json(`${separator}"${name}":`);
    writer.span(scanner.bytes, start, scanner.skipValue(start));
    separator = ',';
  };
  writer.json('{"items":[');
  for (const [position, source] of items.entries()) {
    const item = SentObject.at(source, ITEM);
    if (item === undefined) throw badRequest(`push_items[${position}] must be an object`);
    if (item.get('queue') === '') continue;
    writer.json(positions.push(position) > 1 ? ',{' : '{');
    separator = '';
    for (const name of ['queue', 'partition', 'headers'] as const) copy(name, item.source(name));
    if (item.has('link')) {
      const link = readLinkSource(item.source('link'), `push_items[${position}].link`, partition);
      links.push({ position: positions.length - 1, ...link });
      writer.json(`${separator}"payload":0,"transactionId":${JSON.stringify(link.transactionId)}`);
    } else {
      copy('payload', item.source('payload') ?? item.source('data'));
      copy('transactionId', item.source(item.has('transactionId') ? 'transactionId' : 'messageId'));
    }
    writer.json('}');
  }
  writer.json(']}');
  const push = parsePush(writer.finish(), context);
  if (push.kind === 'nothing') return undefined;
  if (push.kind === 'push') return links.length === 0 ? push : { ...push, links };
  const place = (_: string, i: string): string => `push_items[${positions[Number(i)]}]`;
  throw new BrokerError(push.code, push.message.replace(/^items\[(\d+)\]/, place));
}

function readAck(
  cycle: SentCycle,
  partition: number,
  { hashKey }: PushContext,
  items = new AckItems(),
): StreamAck {
  const source = cycle.source('ack')!;
  const ack = SentObject.at(source, ACK);
  if (ack === undefined) throw badRequest('ack must be an object, or null');
  const count = countOf(ack, 'count');
  // The ack of a claim has no message to name.
  const readId = count === 0 ? optionalText : requiredText;
  readId(ack.get('transactionId'), 'ack.transactionId', TRANSACTION_ID_BYTES_MAX);
  // Without a lease nothing says which batch is meant.
  requiredText(ack.get('leaseId'), 'ack.leaseId', QUEUE_TEXT_BYTES_MAX);
  const word = optionalText(ack.get('status'), 'ack.status', STREAM_LIMITS.nameBytes) ?? '';
  const group = optionalText(cycle.get('consumer_group'), 'consumer_group', QUEUE_TEXT_BYTES_MAX);
  items.reset(source.scanner.bytes);
  items.appendItem(source.start, hashKey);
  const [{ problem }, columns] = [items, items.columns()];
  items.reset();
  if (problem !== undefined) throw new BrokerError(problem.code, problem.message);
  return {
    item: {
      kind: 'ack',
      group: group ?? QUEUE_MODE_GROUP,
      ...columns,
      partitions: partitionColumn([partition]),
      statuses: Uint8Array.of(STATUSES.get(word.toLowerCase()) ?? ACK_STATUS.RETRY),
    },
    releasesLease: flagOf(cycle, 'release_lease') ?? true,
    count,
  };
}
