// The response of `POST /api/v1/transaction` (wire contract §5.3).

import { formatUuid, Slab } from '@queen-ts/base';
import { ID_WORDS, MINTED_TXN, PUSH_ITEM } from '../../commands/commands.ts';
import type { PushCommand, TransactionCommand } from '../../commands/commands.ts';
import { ACK_ERROR, PUSH_STATUS } from '../../commands/outcomes.ts';
import type {
  AckOutcome,
  PushOutcome,
  RolledBack,
  TransactionOutcome,
} from '../../commands/outcomes.ts';
import { Calendar } from '../../features/clock/calendar.ts';
import { renderPrecondition } from '../../features/kv/responses.ts';
import { allSteps, ITEMS_PER_STEP } from '../../input/steps.ts';
import { fragment, JsonWriter } from '../../responses/json-writer.ts';
import { ackErrorText } from '../ack/ack-error-text.ts';
import { countPush, queueOfItems } from '../push/response.ts';
import { RIDERS } from '../transaction/riders.ts';
import { PUSH_PART } from './request.ts';
import type { TransactionRequest } from './request.ts';

const TRANSACTION_ID = fragment('{"transactionId":"');
const RESULTS = fragment('","success":true,"results":[');
const INDEX = fragment('{"index":');
const PUSH = fragment(',"type":"push","success":true,"transactionId":"');
const LINK = fragment(',"type":"link","success":true,"transactionId":"');
const MESSAGE_ID = fragment('","messageId":"');
const QUEUE_NAME = fragment('","queueName":');
const DUPLICATE = fragment(',"duplicate":true');
const ACK = fragment(',"type":"ack","success":');
const ACK_ID = fragment(',"transactionId":');
const NO_ACK_ID = fragment('""');
const ERROR = fragment(',"error":');
const DLQ = fragment(',"dlq":');
const TRUE = fragment('true');
const FALSE = fragment('false');
const COMMA = fragment(',');
const CLOSE_OBJECT = fragment('}');
const END = fragment(']}');

const ELEMENT_SIZE_HINT = 240;

const SLAB = new Slab();

/** Returns the body of the response to a committed transaction. */
export function renderTransaction(
  outcome: TransactionOutcome,
  request: TransactionRequest,
  calendar?: Calendar,
): Uint8Array {
  return allSteps(renderTransactionInSteps(outcome, request, calendar));
}

/** As {@link renderTransaction}, but yields after every few thousand results. */
export function* renderTransactionInSteps(
  outcome: TransactionOutcome,
  { command, echo }: TransactionRequest,
  calendar = Calendar.UNCORRECTED,
): Generator<void, Uint8Array> {
  const { sources, positions } = echo;
  const writer = new JsonWriter((2 + sources.length) * ELEMENT_SIZE_HINT, SLAB);
  const queueOf = command.push === undefined ? undefined : queueOfItems(command.push);
  writer.raw(TRANSACTION_ID);
  writer.uuid(outcome.transactionId, 0);
  writer.raw(RESULTS);
  let linkCount = 0;
  for (let index = 0; index < sources.length; index += 1) {
    if (index > 0 && index % ITEMS_PER_STEP === 0) yield;
    if (index > 0) writer.raw(COMMA);
    writer.raw(INDEX);
    writer.integer(index);
    const source = sources[index]!;
    const position = positions[index]!;
    if (source === PUSH_PART) {
      const isLink = command.push!.links?.[linkCount]?.position === position;
      if (isLink) linkCount += 1;
      writer.raw(isLink ? LINK : PUSH);
      writePush(
        writer,
        { command: command.push!, outcome: outcome.push!, queueOf: queueOf! },
        position,
      );
    } else {
      const spans = { body: echo.body, spans: echo.spans[source]! };
      writeAck(writer, { ...spans, outcome: outcome.acks[source]! }, position);
    }
    writer.raw(CLOSE_OBJECT);
  }
  writeRiders(
    writer,
    { command, outcome, calendar, hasResults: sources.length > 0 },
    sources.length,
  );
  writer.raw(END);
  return writer.finish();
}

/** As {@link renderTransaction}, with counts in place of the results of acks and pushes. */
export function renderTransactionCounts(
  outcome: TransactionOutcome,
  { command, echo }: TransactionRequest,
  calendar = Calendar.UNCORRECTED,
): Uint8Array {
  const { queued, duplicate } = countPush(outcome.push?.statuses ?? []);
  let acked = 0;
  for (const { errors } of outcome.acks) {
    for (const error of errors) if (error === ACK_ERROR.NONE) acked += 1;
  }
  const writer = new JsonWriter(ELEMENT_SIZE_HINT);
  writer.raw(TRANSACTION_ID);
  writer.uuid(outcome.transactionId, 0);
  writer.raw(RESULTS);
  writeRiders(writer, { command, outcome, calendar, hasResults: false }, echo.sources.length);
  writer.json(`],"pushed":${queued},"duplicate":${duplicate},"acked":${acked}}`);
  return writer.finish();
}

/**
 * Returns the body of the response to a transaction that changed nothing.
 * @param partCount the number of its acks and pushed items, which the results of `kv` would have followed.
 */
export function renderRolledBack(outcome: RolledBack, partCount = 0): Uint8Array {
  const { transactionId, reason, message, precondition, conflict } = outcome;
  const body = JSON.stringify({
    transactionId: formatUuid(transactionId),
    success: false,
    reason,
    // Queen MQ's Python client raises this text without the reason, and programs look for the last two words.
    error: reason === 'rejected_ack' ? `${message}; the transaction rolled back` : message,
    results: [],
    ...conflict,
  });
  if (precondition === undefined) return fragment(body);
  const members = renderPrecondition(precondition, partCount + precondition.opIndex);
  return fragment(`${body.slice(0, -1)},${members}}`);
}

function writeRiders(
  writer: JsonWriter,
  transaction: {
    readonly command: TransactionCommand;
    readonly outcome: TransactionOutcome;
    readonly calendar: Calendar;
    readonly hasResults: boolean;
  },
  firstIndex: number,
): void {
  let index = firstIndex;
  for (const [i, command] of (transaction.command.riders ?? []).entries()) {
    const rider = RIDERS.find(({ field }) => field === command.kind)!;
    const outcome = transaction.outcome.riders![i]!;
    for (let opIndex = 0; opIndex < rider.count(command); opIndex += 1, index += 1) {
      const head = `"index":${index},"opIndex":${opIndex},"type":"${rider.resultType}"`;
      if (transaction.hasResults || index > firstIndex) writer.raw(COMMA);
      writer.json(`{${head},${rider.render(command, outcome, opIndex, transaction.calendar)}}`);
    }
  }
}

function writePush(
  writer: JsonWriter,
  push: {
    readonly command: PushCommand;
    readonly outcome: PushOutcome;
    readonly queueOf: Uint32Array;
  },
  position: number,
): void {
  const { command, outcome } = push;
  const row = position * PUSH_ITEM.WIDTH;
  const txnStart = command.itemColumns[row + PUSH_ITEM.TXN_START]!;
  const txnSize = command.itemColumns[row + PUSH_ITEM.TXN_LENGTH]!;
  if (txnSize === MINTED_TXN) writer.uuid(outcome.messageIds, position * ID_WORDS);
  else writer.text(command.text, txnStart, txnStart + txnSize);
  writer.raw(MESSAGE_ID);
  writer.uuid(outcome.messageIds, position * ID_WORDS);
  writer.raw(QUEUE_NAME);
  writer.value(command.queues[push.queueOf[position]!]);
  if (outcome.statuses[position] === PUSH_STATUS.DUPLICATE) writer.raw(DUPLICATE);
}

function writeAck(
  writer: JsonWriter,
  ack: { readonly body: Uint8Array; readonly spans: Uint32Array; readonly outcome: AckOutcome },
  position: number,
): void {
  const { body, spans, outcome } = ack;
  const error = outcome.errors[position]!;
  const start = spans[position * 2]!;
  const size = spans[position * 2 + 1]!;
  writer.raw(ACK);
  writer.raw(error === ACK_ERROR.NONE ? TRUE : FALSE);
  writer.raw(ACK_ID);
  if (size === 0) writer.raw(NO_ACK_ID);
  else writer.stringSpan(body, start, start + size);
  writer.raw(ERROR);
  writer.value(error === ACK_ERROR.NONE ? null : ackErrorText(error));
  writer.raw(DLQ);
  writer.raw(outcome.deadLettered[position] === 1 ? TRUE : FALSE);
}
