// The answer of `POST /api/v1/push` (wire contract §1.2): 201 with one element an item.

import { UUID_TEXT_SIZE } from '@queen-ts/base';
import { ID_WORDS, MINTED_TXN, PUSH_GROUP, PUSH_ITEM } from '../commands.ts';
import type { PushCommand } from '../commands.ts';
import { PUSH_STATUS } from '../outcomes.ts';
import type { PushOutcome } from '../outcomes.ts';
import { allSteps, ITEMS_PER_STEP } from '../steps.ts';
import { digitCount, fragment, JsonWriter } from './json-writer.ts';

const INDEX = fragment('{"index":');
const MESSAGE_ID = fragment(',"message_id":"');
const TRANSACTION_ID = fragment('","transaction_id":"');
const QUEUE_NAME = fragment('","queueName":');
const STATUS_QUEUED = fragment(',"status":"queued","offset":');
const STATUS_DUPLICATE = fragment(',"status":"duplicate","offset":');
const STATUS_ERROR = fragment(',"status":"error","error":');
const CODE = fragment(',"code":');
const OPEN_ARRAY = fragment('[');
const CLOSE_ARRAY = fragment(']');
const CLOSE_OBJECT = fragment('}');
const COMMA = fragment(',');
const UNKNOWN_ERROR = { message: 'the item was not stored', code: 'internal' };

/** Typical size of one element without the names of queue and transaction. */
const ELEMENT_SIZE_HINT = 160;

/** Answer to a push without items. */
export const EMPTY_PUSH_ANSWER = fragment('[]');

/** Returns the body of the answer. `command` is the one that `outcome` belongs to. */
export function renderPush(outcome: PushOutcome, command: PushCommand): Uint8Array {
  return allSteps(renderPushInSteps(outcome, command));
}

/** Returns the body of the response to a push that asked for counts. */
export function renderPushCounts({ statuses }: PushOutcome): Uint8Array {
  return fragment(JSON.stringify({ count: statuses.length, ...countPush(statuses) }));
}

/** How many items have each {@link PUSH_STATUS}. */
export function countPush(
  statuses: ArrayLike<number>,
): Record<'queued' | 'duplicate' | 'error', number> {
  let duplicate = 0;
  let error = 0;
  for (let i = 0; i < statuses.length; i++) {
    if (statuses[i] === PUSH_STATUS.DUPLICATE) duplicate += 1;
    else if (statuses[i] === PUSH_STATUS.ERROR) error += 1;
  }
  return { queued: statuses.length - duplicate - error, duplicate, error };
}

/** As {@link renderPush}, but yields after every few thousand items. */
export function* renderPushInSteps(
  outcome: PushOutcome,
  command: PushCommand,
): Generator<void, Uint8Array> {
  const { itemCount, text, queues } = command;
  const queueOf = queues.length > 1 ? queueOfItems(command) : undefined;
  const writer = new JsonWriter(2 + itemCount * (ELEMENT_SIZE_HINT + 40) + text.length);
  writer.raw(OPEN_ARRAY);
  for (let from = 0; from < itemCount; from += ITEMS_PER_STEP) {
    if (from > 0) yield;
    writeElements(writer, { outcome, command, queueOf, from });
  }
  writer.raw(CLOSE_ARRAY);
  return writer.finish();
}

/** Writes the elements of one step, from position `from` on. */
function writeElements(
  writer: JsonWriter,
  step: {
    readonly outcome: PushOutcome;
    readonly command: PushCommand;
    readonly queueOf: Uint32Array | undefined;
    readonly from: number;
  },
): void {
  const { outcome, command, queueOf, from } = step;
  const queueNames = new Map<number, Uint8Array>();
  const toExclusive = Math.min(command.itemCount, from + ITEMS_PER_STEP);
  let start = writer.size;
  for (let position = from; position < toExclusive; position++) {
    const end = writer.size;
    if (position > 0) writer.raw(COMMA);
    const queue = queueOf === undefined ? 0 : queueOf[position]!;
    const isSameQueue = queueOf === undefined || queue === queueOf[position - 1];
    if (position > from && isSameQueue && isNextOfRun(outcome, command, position)) {
      writeNext(writer, start, end, position);
    } else {
      let queueName = queueNames.get(queue);
      if (queueName === undefined) {
        queueName = fragment(JSON.stringify(command.queues[queue]));
        queueNames.set(queue, queueName);
      }
      writeElement(writer, { outcome, command, position, queueName });
    }
    start = end + (position > 0 ? COMMA.length : 0);
  }
}

/**
 * Whether the item's answer is that of the one before with index, id and offset counted up by one, and
 * no digit but the last of each changes: then it need not be written digit by digit.
 */
function isNextOfRun(outcome: PushOutcome, command: PushCommand, position: number): boolean {
  const { messageIds, offsets, statuses } = outcome;
  const offset = offsets[position]!;
  const id = position * ID_WORDS;
  const low = messageIds[id + 3]!;
  if (position % 10 === 0 || offset % 10 === 0 || low % 16 === 0) return false;
  const row = position * PUSH_ITEM.WIDTH + PUSH_ITEM.TXN_LENGTH;
  return (
    offset === offsets[position - 1]! + 1 &&
    low === messageIds[id - 1]! + 1 &&
    messageIds[id] === messageIds[id - 4] &&
    messageIds[id + 1] === messageIds[id - 3] &&
    messageIds[id + 2] === messageIds[id - 2] &&
    statuses[position] === PUSH_STATUS.QUEUED &&
    statuses[position - 1] === PUSH_STATUS.QUEUED &&
    command.itemColumns[row] === MINTED_TXN &&
    command.itemColumns[row - PUSH_ITEM.WIDTH] === MINTED_TXN
  );
}

/** Writes the element that follows the one at [from, toExclusive) in a run. */
function writeNext(writer: JsonWriter, from: number, toExclusive: number, position: number): void {
  const start = writer.size;
  writer.again(from, toExclusive);
  const indexEnd = start + INDEX.length + digitCount(position);
  const idEnd = indexEnd + MESSAGE_ID.length + UUID_TEXT_SIZE;
  writer.countUp(indexEnd - 1);
  writer.countUp(idEnd - 1);
  writer.countUp(idEnd + TRANSACTION_ID.length + UUID_TEXT_SIZE - 1);
  writer.countUp(writer.size - CLOSE_OBJECT.length - 1);
}

function writeElement(
  writer: JsonWriter,
  element: {
    readonly outcome: PushOutcome;
    readonly command: PushCommand;
    readonly position: number;
    /** As JSON. */
    readonly queueName: Uint8Array;
  },
): void {
  const { outcome, command, position, queueName } = element;
  writer.raw(INDEX);
  writer.integer(position);
  writer.raw(MESSAGE_ID);
  writer.uuid(outcome.messageIds, position * ID_WORDS);
  writer.raw(TRANSACTION_ID);
  const row = position * PUSH_ITEM.WIDTH;
  const txnStart = command.itemColumns[row + PUSH_ITEM.TXN_START]!;
  const txnSize = command.itemColumns[row + PUSH_ITEM.TXN_LENGTH]!;
  if (txnSize === MINTED_TXN) writer.uuid(outcome.messageIds, position * ID_WORDS);
  else writer.text(command.text, txnStart, txnStart + txnSize);
  writer.raw(QUEUE_NAME);
  writer.raw(queueName);
  writeStatus(writer, outcome, position);
  writer.raw(CLOSE_OBJECT);
}

function writeStatus(writer: JsonWriter, outcome: PushOutcome, position: number): void {
  const status = outcome.statuses[position];
  if (status === PUSH_STATUS.ERROR) {
    const error = outcome.errors?.get(position) ?? UNKNOWN_ERROR;
    writer.raw(STATUS_ERROR);
    writer.value(error.message);
    writer.raw(CODE);
    writer.value(error.code);
    return;
  }
  writer.raw(status === PUSH_STATUS.DUPLICATE ? STATUS_DUPLICATE : STATUS_QUEUED);
  writer.integer(outcome.offsets[position]!);
}

/** Position in `queues` of each item's queue. */
export function queueOfItems({ groupColumns, itemCount, order }: PushCommand): Uint32Array {
  const queueOf = new Uint32Array(itemCount);
  for (let row = 0; row < groupColumns.length; row += PUSH_GROUP.WIDTH) {
    const start = groupColumns[row + PUSH_GROUP.ORDER_START]!;
    const end = start + groupColumns[row + PUSH_GROUP.ORDER_COUNT]!;
    const queue = groupColumns[row + PUSH_GROUP.QUEUE]!;
    for (let i = start; i < end; i++) queueOf[order[i]!] = queue;
  }
  return queueOf;
}
