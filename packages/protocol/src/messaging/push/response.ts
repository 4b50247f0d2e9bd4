// The response of `POST /api/v1/push`: 201 with one element for each item.

import {
  formatTimestampMs,
  readIdWords,
  Slab,
  UUID_TEXT_SIZE,
  writeUuidText,
} from '@queen-ts/base';
import { ID_WORDS, MINTED_TXN, PUSH_GROUP, PUSH_ITEM } from '../../commands/commands.ts';
import type { PushCommand } from '../../commands/commands.ts';
import { PUSH_STATUS } from '../../commands/outcomes.ts';
import type { PushOutcome } from '../../commands/outcomes.ts';
import { allSteps, ITEMS_PER_STEP } from '../../input/steps.ts';
import { digitCount, fragment, isPowerOfTen, JsonWriter } from '../../responses/json-writer.ts';
import { delayedTimerKey, PENDING_OFFSET, pendingDateUs } from './delays.ts';

const INDEX = fragment('{"index":');
const NEXT_INDEX = fragment('},{"index":');
const MESSAGE_ID = ',"message_id":"';
const TRANSACTION_ID = '","transaction_id":"';
/** Everything between the index and the transaction id. The message id is written over the spaces. */
const IDS = fragment(MESSAGE_ID + ' '.repeat(UUID_TEXT_SIZE) + TRANSACTION_ID);
const QUEUE_NAME = fragment('","queueName":');
const CODE = fragment(',"code":');
const OPEN_ARRAY = fragment('[');
const CLOSE = fragment('}]');
const UNKNOWN_ERROR = { message: 'the item was not stored', code: 'internal' };

/** By `PUSH_STATUS`: what precedes the offset or the error. */
const STATUS_TEXTS: Readonly<Record<number, Uint8Array>> = {
  [PUSH_STATUS.QUEUED]: fragment(',"status":"queued","offset":'),
  [PUSH_STATUS.DUPLICATE]: fragment(',"status":"duplicate","offset":'),
  [PUSH_STATUS.ERROR]: fragment(',"status":"error","error":'),
  [PUSH_STATUS.CONFLICT]: fragment(',"status":"conflict","nextOffset":'),
};

/** Room for a typical element, apart from a transaction id from the client. */
const ELEMENT_SIZE_HINT = 200;

const SLAB = new Slab();

/** The response to a push without items. */
export const EMPTY_PUSH_ANSWER = fragment('[]');

/** Returns the body of the response. `command` is the one that `outcome` belongs to. */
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
  const { groupColumns, itemCount, text } = command;
  const writer = new JsonWriter(2 + itemCount * ELEMENT_SIZE_HINT + text.length, SLAB);
  const queueOf = command.queues.length > 1 ? new Uint32Array(itemCount) : undefined;
  if (queueOf !== undefined) {
    const stepWords = ITEMS_PER_STEP * PUSH_GROUP.WIDTH;
    for (let row = 0; row < groupColumns.length; row += stepWords) {
      if (row > 0) yield;
      fillQueues(queueOf, command, row, Math.min(groupColumns.length, row + stepWords));
    }
  }
  const elements = new Elements(writer, outcome, command, queueOf);
  writer.raw(OPEN_ARRAY);
  for (let from = 0; from < itemCount; from += ITEMS_PER_STEP) {
    if (from > 0) yield;
    elements.write(from, Math.min(itemCount, from + ITEMS_PER_STEP));
  }
  writer.raw(CLOSE);
  return writer.finish();
}

/** Writes the elements, each without its closing brace. What is equal to the element before is copied from it. */
class Elements {
  readonly #writer: JsonWriter;
  readonly #outcome: PushOutcome;
  readonly #command: PushCommand;
  readonly #queueOf: Uint32Array | undefined;
  /** The queue and status of the element before, and where the response has the text that says them. */
  #queue = -1;
  #status = -1;
  #textStart = 0;
  #textEnd = 0;

  constructor(
    writer: JsonWriter,
    outcome: PushOutcome,
    command: PushCommand,
    queueOf: Uint32Array | undefined,
  ) {
    this.#writer = writer;
    this.#outcome = outcome;
    this.#command = command;
    this.#queueOf = queueOf;
  }

  /** Writes the elements of the items at [from, toExclusive). */
  write(from: number, toExclusive: number): void {
    const writer = this.#writer;
    let previous = 0;
    for (let position = from; position < toExclusive; position++) {
      const start = writer.size;
      const queue = this.#queueOf === undefined ? 0 : this.#queueOf[position]!;
      const mayCopy = position > from + 1 && queue === this.#queue;
      if (mayCopy && isNextOfRun(this.#outcome, this.#command, position)) {
        writeNext(writer, previous, start, position);
      } else this.#writeElement(position, queue);
      previous = start;
    }
  }

  #writeElement(position: number, queue: number): void {
    const writer = this.#writer;
    const { messageIds, offsets, statuses, errors } = this.#outcome;
    const { itemColumns, text } = this.#command;
    writer.raw(position === 0 ? INDEX : NEXT_INDEX);
    writer.integer(position);
    writeUuidText(messageIds, position * ID_WORDS, IDS, MESSAGE_ID.length);
    writer.raw(IDS);
    const txnStart = itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.TXN_START]!;
    const txnSize = itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.TXN_LENGTH]!;
    if (txnSize === MINTED_TXN) writer.uuid(messageIds, position * ID_WORDS);
    else writer.text(text, txnStart, txnStart + txnSize);
    const status = statuses[position]!;
    const isPending =
      status === PUSH_STATUS.SCHEDULED ||
      (status === PUSH_STATUS.DUPLICATE && offsets[position]! >= PENDING_OFFSET);
    if (isPending) return this.#writePending(position, queue);
    this.#writeQueueAndStatus(queue, status);
    if (status !== PUSH_STATUS.ERROR) return writer.integer(offsets[position]!);
    const error = errors?.get(position) ?? UNKNOWN_ERROR;
    writer.value(error.message);
    writer.raw(CODE);
    writer.value(error.code);
  }

  /** A delayed message, or a duplicate of one, has no offset yet. */
  #writePending(position: number, queue: number): void {
    const { messageIds, offsets, statuses } = this.#outcome;
    const fields = JSON.stringify({
      queueName: this.#command.queues[queue],
      status: statuses[position] === PUSH_STATUS.SCHEDULED ? 'scheduled' : 'duplicate',
      deliverAt: formatTimestampMs(pendingDateUs(offsets[position]!)),
      timerKey: delayedTimerKey(readIdWords(messageIds, position * ID_WORDS)),
    });
    this.#writer.raw(fragment(`",${fields.slice(1, -1)}`));
  }

  #writeQueueAndStatus(queue: number, status: number): void {
    const writer = this.#writer;
    if (queue === this.#queue && status === this.#status) {
      return writer.again(this.#textStart, this.#textEnd);
    }
    this.#queue = queue;
    this.#status = status;
    this.#textStart = writer.size;
    writer.raw(QUEUE_NAME);
    writer.string(this.#command.queues[queue]!);
    writer.raw(STATUS_TEXTS[status]!);
    this.#textEnd = writer.size;
  }
}

/**
 * Whether the item's element equals the one before except that index, id and offset are one higher, and have as
 * many digits. It can then be copied.
 */
function isNextOfRun(outcome: PushOutcome, command: PushCommand, position: number): boolean {
  const { messageIds, offsets, statuses } = outcome;
  const offset = offsets[position]!;
  const id = position * ID_WORDS;
  const low = messageIds[id + 3]!;
  if (isPowerOfTen(position) || isPowerOfTen(offset)) return false;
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
  const indexEnd = start + NEXT_INDEX.length + digitCount(position);
  writer.countUp(indexEnd);
  writer.countUpHex(indexEnd + MESSAGE_ID.length + UUID_TEXT_SIZE);
  writer.countUpHex(indexEnd + IDS.length + UUID_TEXT_SIZE);
  writer.countUp(writer.size);
}

/** Position in `queues` of each item's queue. */
export function queueOfItems(command: PushCommand): Uint32Array {
  const queueOf = new Uint32Array(command.itemCount);
  fillQueues(queueOf, command, 0, command.groupColumns.length);
  return queueOf;
}

/** Sets the queue of the items whose groups are at the words [from, toExclusive) of `groupColumns`. */
function fillQueues(
  queueOf: Uint32Array,
  { groupColumns, order }: PushCommand,
  from: number,
  toExclusive: number,
): void {
  for (let row = from; row < toExclusive; row += PUSH_GROUP.WIDTH) {
    const start = groupColumns[row + PUSH_GROUP.ORDER_START]!;
    const end = start + groupColumns[row + PUSH_GROUP.ORDER_COUNT]!;
    const queue = groupColumns[row + PUSH_GROUP.QUEUE]!;
    for (let i = start; i < end; i++) queueOf[order[i]!] = queue;
  }
}
