// The response of the ack routes (wire contract §3.1): 200 with one element per item.

import { NO_PARTITION } from '../../commands/commands.ts';
import { ACK_ERROR } from '../../commands/outcomes.ts';
import type { AckOutcome } from '../../commands/outcomes.ts';
import { QUOTE } from '../../json/characters.ts';
import { digitCount, fragment, isPowerOfTen, JsonWriter } from '../../responses/json-writer.ts';
import { RECEIPT_CODE, receiptCodeName } from '../pop-mode/receipt-codes.ts';
import {
  ackErrorText,
  NO_PARTITION_ID_ALONE_TEXT,
  NO_PARTITION_ID_TEXT,
  NO_TRANSACTION_ID_TEXT,
} from './ack-error-text.ts';
import type { AckEcho } from './request.ts';

const INDEX = fragment('{"index":');
const TRANSACTION_ID = fragment(',"transactionId":');
const SUCCESS = fragment(',"success":true,"error":null,"leaseReleased":');
const FAILURE = fragment(',"success":false,"error":');
const LEASE_RELEASED = fragment(',"leaseReleased":');
const DLQ = fragment(',"dlq":');
const NOOP = fragment(',"noop":');
const TRUE = fragment('true');
const FALSE = fragment('false');
const OPEN_ARRAY = fragment('[');
const CLOSE_ARRAY = fragment(']');
const CLOSE_OBJECT = fragment('}');
const COMMA = fragment(',');
const REQUIRED = fragment(`,"code":"${receiptCodeName(RECEIPT_CODE.REQUIRED)}"`);
const MALFORMED = fragment(`,"code":"${receiptCodeName(RECEIPT_CODE.MALFORMED)}"`);
/** The rest of a plain success, by whether it released the lease. */
const PLAIN_VERDICTS = [FALSE, TRUE].map((released) =>
  Uint8Array.of(...SUCCESS, ...released, ...DLQ, ...FALSE, ...NOOP, ...FALSE, ...CLOSE_OBJECT),
);
const NO_TRANSACTION_ID = fragment('""');

/** JSON text by {@link ACK_ERROR}. */
const ERROR_TEXTS: readonly Uint8Array[] = Object.values(ACK_ERROR).map((error) =>
  fragment(JSON.stringify(error === ACK_ERROR.NONE ? null : ackErrorText(error))),
);

const NO_PARTITION_ID = fragment(JSON.stringify(NO_PARTITION_ID_TEXT));
const NO_PARTITION_ID_ALONE = fragment(JSON.stringify(NO_PARTITION_ID_ALONE_TEXT));
const UNNAMED_MESSAGE = fragment(JSON.stringify(NO_TRANSACTION_ID_TEXT));

const ELEMENT_SIZE_HINT = 200;

/** Response to an ack without items. */
export const EMPTY_ACK_ANSWER = fragment('[]');

/** The same when it asked for counts. */
export const EMPTY_ACK_COUNTS = renderCounts(0, () => undefined);

/** Returns the body of the response. `echo` comes from the request that `outcome` belongs to. */
export function renderAck(outcome: AckOutcome, echo: AckEcho): Uint8Array {
  if (echo.asksForCounts) return renderAckCounts(outcome, echo);
  const count = outcome.errors.length;
  const writer = new JsonWriter(2 + count * ELEMENT_SIZE_HINT);
  writer.raw(OPEN_ARRAY);
  let start = 0;
  for (let position = 0; position < count; position++) {
    const end = writer.size;
    if (isNextOfRun(outcome, echo, position)) writeNext(writer, start, echo, position);
    else {
      if (position > 0) writer.raw(COMMA);
      writeIndex(writer, echo, position);
      writeVerdict(writer, outcome, { item: position, echo, position });
    }
    start = end;
  }
  writer.raw(CLOSE_ARRAY);
  return writer.finish();
}

/** Returns the body of the response to an ack that asked for counts. */
function renderAckCounts({ errors }: AckOutcome, echo: AckEcho): Uint8Array {
  return renderCounts(errors.length, (position) => failureText(errors[position]!, echo, position));
}

/** Counts the results of `count` items. `failureOf` returns an item's error as JSON, or undefined. */
export function renderCounts(
  count: number,
  failureOf: (position: number) => Uint8Array | undefined,
): Uint8Array {
  let failed = 0;
  let first: Uint8Array | undefined;
  for (let position = 0; position < count; position++) {
    const failure = failureOf(position);
    if (failure === undefined) continue;
    failed += 1;
    first ??= failure;
  }
  const head = `{"count":${count},"success":${count - failed},"failed":${failed},"error":`;
  if (first === undefined) return fragment(`${head}null}`);
  return Uint8Array.of(...fragment(head), ...first, ...CLOSE_OBJECT);
}

/** JSON text of an {@link ACK_ERROR}; undefined for none. */
export function failureText(
  error: number,
  echo: AckEcho,
  position: number,
): Uint8Array | undefined {
  return error === ACK_ERROR.NONE ? undefined : errorText(error, echo, position);
}

/**
 * Whether an element, with the comma before it, is the one before but for an index
 * and a transaction id of the same sizes.
 */
function isNextOfRun(outcome: AckOutcome, echo: AckEcho, position: number): boolean {
  if (position === 1 || isPowerOfTen(position)) return false;
  const isSameSize = echo.spans[position * 2 + 1] === echo.spans[position * 2 - 1];
  // An id that was sent as a number is written with quotes that its span lacks.
  const areStrings =
    echo.body[echo.spans[position * 2]!] === QUOTE &&
    echo.body[echo.spans[position * 2 - 2]!] === QUOTE;
  return isSameSize && areStrings && isSameVerdict(outcome, echo, position);
}

/** Writes the element that follows the last one, which starts at `from`, in a run. */
function writeNext(writer: JsonWriter, from: number, echo: AckEcho, position: number): void {
  const indexEnd = writer.size + COMMA.length + INDEX.length + digitCount(position);
  writer.again(from, writer.size);
  writer.countUp(indexEnd);
  const start = echo.spans[position * 2]!;
  const end = start + echo.spans[position * 2 + 1]!;
  writer.overwrite(indexEnd + TRANSACTION_ID.length, echo.body, start, end);
}

/** Whether an item's verdict is that of the one before. */
function isSameVerdict(outcome: AckOutcome, echo: AckEcho, item: number): boolean {
  const { errors, leaseReleased, deadLettered, noops } = outcome;
  return (
    errors[item] === errors[item - 1] &&
    leaseReleased[item] === leaseReleased[item - 1] &&
    deadLettered[item] === deadLettered[item - 1] &&
    noops[item] === noops[item - 1] &&
    (errors[item] === ACK_ERROR.NONE ||
      errorText(errors[item]!, echo, item) === errorText(errors[item]!, echo, item - 1))
  );
}

/** The JSON text of an error. An item that lacks an id gets a text that says so. */
function errorText(error: number, echo: AckEcho, position: number): Uint8Array {
  if (error === ACK_ERROR.UNKNOWN_PARTITION && echo.partitions[position] === NO_PARTITION) {
    return echo.isBatch ? NO_PARTITION_ID : NO_PARTITION_ID_ALONE;
  }
  const isNamed = echo.spans[position * 2 + 1] !== 0;
  return error === ACK_ERROR.UNRESOLVABLE && !isNamed ? UNNAMED_MESSAGE : ERROR_TEXTS[error]!;
}

/** Writes the start of every result: the item's index and its transaction id. */
export function writeIndex(writer: JsonWriter, echo: AckEcho, position: number): void {
  writer.raw(INDEX);
  writer.integer(position);
  writer.raw(TRANSACTION_ID);
  const start = echo.spans[position * 2]!;
  const size = echo.spans[position * 2 + 1]!;
  if (size === 0) writer.raw(NO_TRANSACTION_ID);
  else writer.stringSpan(echo.body, start, start + size);
}

/** Where an item is in the outcome, and in the request. */
interface ItemPlace {
  readonly item: number;
  readonly echo: AckEcho;
  readonly position: number;
}

/** Writes the rest of a verdict. */
export function writeVerdict(
  writer: JsonWriter,
  outcome: AckOutcome,
  { item, echo, position }: ItemPlace,
): void {
  const error = outcome.errors[item]!;
  const isPlain = (error | outcome.deadLettered[item]! | outcome.noops[item]!) === 0;
  if (isPlain) return writer.raw(PLAIN_VERDICTS[outcome.leaseReleased[item]!]!);
  if (error === ACK_ERROR.NONE) writer.raw(SUCCESS);
  else {
    writer.raw(FAILURE);
    writer.raw(errorText(error, echo, position));
    writer.raw(LEASE_RELEASED);
  }
  writer.raw(outcome.leaseReleased[item] === 1 ? TRUE : FALSE);
  writer.raw(DLQ);
  writer.raw(outcome.deadLettered[item] === 1 ? TRUE : FALSE);
  writer.raw(NOOP);
  writer.raw(outcome.noops[item] === 1 ? TRUE : FALSE);
  if (error === ACK_ERROR.RECEIPT_REQUIRED) writer.raw(REQUIRED);
  if (error === ACK_ERROR.NO_RECEIPT) writer.raw(MALFORMED);
  writer.raw(CLOSE_OBJECT);
}
