// The stored record of a dead letter.

import {
  assert,
  ByteReader,
  CodecError,
  decodeUtf8,
  encodeUtf8,
  formatUuid,
  hash128,
  idsEqual,
  parseUuid,
} from '@queen-ts/base';
import {
  BLOCK_FLAG,
  BLOCK_FRAME,
  BlockReader,
  ID_WORDS,
  MINTED_TXN,
  splitContent,
} from '@queen-ts/protocol';
import type { Id128 } from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';
import { openError, splitStack } from '../ack/error-text.ts';
import type { ErrorText } from '../ack/error-text.ts';
import { DETAILS_MARK, PRIORITY_BYTES, PRIORITY_MARK } from './file.ts';

/** The cost of locating and checking a record, on top of its size. */
const RECORD_COST_BYTES = 1024;

/** One dead letter as it was filed. `payload` is a borrowed view, and sealed when `isEncrypted`. */
export interface DeadLetterRecord extends ErrorText {
  readonly messageId: Id128;
  readonly transactionId: string;
  readonly payload: Uint8Array;
  /** The headers in stored form, as a borrowed view. Empty without any. */
  readonly headers: Uint8Array;
  readonly isEncrypted: boolean;
  /** True when the client gave no transaction id: it is the message id. */
  readonly isMinted: boolean;
  readonly priority: number;
  /** The delivery history from pop mode; undefined for a dead letter of an ordered group. */
  readonly deliveries: DeadLetterDeliveries | undefined;
}

type Failure = Pick<DeadLetterRecord, keyof ErrorText | 'deliveries'>;

/** How a message in pop mode was delivered before it was filed. */
export interface DeadLetterDeliveries {
  /** `END_REASON`. */
  readonly reason: number;
  readonly attempt: number;
  /** First and last delivery, in microseconds. */
  readonly firstUs: number;
  readonly lastUs: number;
  /** Hash of the last worker's name; 0 without one. */
  readonly worker: number;
}

/** Reads the record of a row. */
export function readDeadLetter(state: State, row: number): DeadLetterRecord {
  return Object.assign(readDeadMessage(state, row), readFailure(state, row));
}

/** Reads the message of a row, and does not decode why it failed. */
export function readDeadMessage(state: State, row: number): Omit<DeadLetterRecord, keyof Failure> {
  const block = openRecord(state, row);
  const { bytes, spans } = block.frames(0, 1);
  const messageId = block.messageId(0);
  const payloadStart = spans[BLOCK_FRAME.PAYLOAD_START]!;
  const { payload, headers } = splitContent(
    bytes.subarray(payloadStart, payloadStart + spans[BLOCK_FRAME.PAYLOAD_LENGTH]!),
  );
  const transactionId = transactionIdOf(bytes, spans, messageId);
  const isEncrypted = (block.flags & BLOCK_FLAG.ENCRYPTED) !== 0;
  const isMinted = spans[BLOCK_FRAME.TXN_LENGTH] === MINTED_TXN;
  const tail = readTail(state, row);
  return {
    messageId,
    transactionId,
    payload,
    headers,
    isEncrypted,
    isMinted,
    priority: tail[0] === PRIORITY_MARK ? tail[1]! : 0,
  };
}

/** Reads the error text of a row, and not its payload. */
export function readDeadLetterError(state: State, row: number): string {
  return readFailure(state, row).error;
}

/** The bytes of the priority, the error text and the pop mode details. */
function readTail({ deadLetters, payload }: State, row: number): Uint8Array {
  const recordStart = deadLetters.recordStart.get(row);
  return payload.payload({
    index: deadLetters.entryIndex.get(row),
    from: recordStart + deadLetters.blockSize.get(row),
    toExclusive: recordStart + deadLetters.recordSize.get(row),
  });
}

function readFailure(state: State, row: number): Failure {
  const tail = readTail(state, row);
  const mark = tail.indexOf(DETAILS_MARK);
  const { tenant } = state.queueOf(state.deadLetters.partitionRow.get(row))!;
  const start = tail[0] === PRIORITY_MARK ? PRIORITY_BYTES : 0;
  const error = splitStack(
    openError(state, tenant, text(tail, start, mark < 0 ? tail.length : mark)),
  );
  if (mark < 0) return { ...error, deliveries: undefined };
  const reader = new ByteReader(tail, mark + 1);
  const deliveries = {
    reason: reader.varint(),
    attempt: reader.varint(),
    firstUs: reader.varint(),
    lastUs: reader.varint(),
    worker: reader.varint(),
  };
  return { ...error, deliveries };
}

/** A transaction id to look for among dead letters. */
export interface SoughtId {
  /** Its hash under the cluster's key. */
  readonly words: Uint32Array;
  /** The transaction id as a message id, if it is a canonical UUID. */
  readonly messageId: Id128 | undefined;
}

/** Prepares a search for a transaction id. */
export function soughtId(hashKey: Uint32Array, transactionId: string): SoughtId {
  const bytes = encodeUtf8(transactionId);
  const words = new Uint32Array(ID_WORDS);
  hash128(hashKey, bytes, 0, bytes.length, words, 0);
  const uuid = parseUuid(transactionId);
  const isCanonical = uuid !== undefined && formatUuid(uuid) === transactionId;
  return { words, messageId: isCanonical ? uuid : undefined };
}

/**
 * Whether a row's message has the transaction id. It reads the payload only if the record is small
 * enough to be read in one piece, and charges the cycle for what it read.
 */
export function hasTransactionId(state: State, row: number, sought: SoughtId): boolean {
  const block = openRecord(state, row);
  state.openBlocks.charge(block.heldSize + RECORD_COST_BYTES);
  if (block.hasTransactionId(0)) return block.keyEquals(0, sought.words, 0);
  return sought.messageId !== undefined && idsEqual(block.messageId(0), sought.messageId);
}

/** Opens the block of a row. It has the offset and the time of the message, and not those of the dead letter. */
export function openRecord(state: State, row: number): BlockReader {
  const { deadLetters, payload } = state;
  const entryIndex = deadLetters.entryIndex.get(row);
  const blockStart = deadLetters.recordStart.get(row);
  const blockSize = deadLetters.blockSize.get(row);
  const block = new BlockReader(payload, { entryIndex, blockStart, blockSize });
  assert(block.count === 1, () => `dead letter ${row} is a block of ${block.count} messages`);
  return block;
}

/** The transaction id in a frame that was read alone: the message id where the client gave none. */
export function transactionIdOf(bytes: Uint8Array, spans: Uint32Array, messageId: Id128): string {
  const length = spans[BLOCK_FRAME.TXN_LENGTH]!;
  if (length === MINTED_TXN) return formatUuid(messageId);
  const start = spans[BLOCK_FRAME.TXN_START]!;
  return text(bytes, start, start + length);
}

function text(bytes: Uint8Array, from: number, toExclusive: number): string {
  const decoded = decodeUtf8(bytes, from, toExclusive);
  if (decoded === undefined) throw new CodecError('a dead letter is not UTF-8');
  return decoded;
}
