// Checks whether a receipt still names a live delivery. The first failed check gives the code. The
// receiving node has already made the checks that need no state.

import { EXIT, ID_WORDS, RECEIPT, RECEIPT_CODE } from '@queen-ts/protocol';
import type { PartitionColumn, ReceiptCode } from '@queen-ts/protocol';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import { openBlock } from '../stored-blocks.ts';

/** The delivery that a receipt names. */
export interface NamedHandout {
  readonly code: ReceiptCode;
  readonly group: GroupState;
  /** 0 when the message is settled. */
  readonly row: number;
  /** How a settled message ended, if that is known. */
  readonly exit: number | undefined;
}

/** A receipt that names no valid delivery. */
export interface RefusedReceipt {
  readonly code: ReceiptCode;
  readonly row: 0;
  readonly exit?: undefined;
}

/** The receipts of a command, and the other fields of its items that must match them. */
export interface ReceiptItems {
  readonly receipts: Float64Array;
  readonly group?: string | undefined;
  readonly partitions?: PartitionColumn;
  readonly queues?: readonly (string | null)[];
  readonly txnHashes?: Uint32Array;
  readonly txnUuids?: Uint32Array;
}

/** Checks the receipt of an item. */
export function verifyReceipt(
  scope: Scope,
  items: ReceiptItems,
  item: number,
): NamedHandout | RefusedReceipt {
  const { state } = scope;
  const field = (column: number): number => items.receipts[item * RECEIPT.WIDTH + column]!;
  const partition = field(RECEIPT.PARTITION);
  const offset = field(RECEIPT.OFFSET);
  const known = state.groups.get(field(RECEIPT.GROUP));
  const group = known !== undefined && scope.has(known.queue) ? known : undefined;
  if (group !== undefined && items.group !== undefined && items.group !== group.name) {
    return refuse(RECEIPT_CODE.WRONG_GROUP);
  }
  const named = items.partitions?.[item] ?? 0;
  if (named !== 0 && named !== partition) return refuse(RECEIPT_CODE.MISMATCH);
  const partitionRow = scope.partitionRow(partition);
  if (partitionRow !== 0 && !namesMessage(state, items, item, { partitionRow, offset })) {
    return refuse(RECEIPT_CODE.MISMATCH);
  }
  const queue = scope.queueOf(partitionRow);
  if (queue === undefined) return refuse(RECEIPT_CODE.PARTITION_GONE);
  if ((items.queues?.[item] ?? queue.name) !== queue.name) return refuse(RECEIPT_CODE.MISMATCH);
  const cursorRow = group === undefined ? 0 : state.cursors.find(partitionRow, group.number);
  const isRevoked =
    group?.isPopMode !== true ||
    cursorRow === 0 ||
    group.consumption.epoch !== field(RECEIPT.EPOCH) ||
    state.handouts.turn(cursorRow) !== field(RECEIPT.TURN);
  if (isRevoked) return refuse(RECEIPT_CODE.REVOKED);
  const row = state.handouts.find(cursorRow, offset);
  const isStored = offset >= state.partitions.logStart.get(partitionRow);
  const exit = row === 0 ? exitOf(group, partition, offset) : undefined;
  if (exit === EXIT.RETENTION || (row !== 0 && !isStored)) {
    return { code: RECEIPT_CODE.MESSAGE_GONE, group, row, exit };
  }
  if (row === 0) return { code: RECEIPT_CODE.ALREADY_SETTLED, group, row, exit };
  return { code: liveCode(state, row, field), group, row, exit };
}

function refuse(code: ReceiptCode): RefusedReceipt {
  return { code, row: 0 };
}

/** The checks of a message that is not settled. */
function liveCode(state: State, row: number, field: (column: number) => number): ReceiptCode {
  const { handouts, nowUs } = state;
  if (handouts.attempt.get(row) !== field(RECEIPT.ATTEMPT)) return RECEIPT_CODE.STALE_ATTEMPT;
  if (handouts.generation.get(row) !== field(RECEIPT.GENERATION)) return RECEIPT_CODE.SUPERSEDED;
  if (!handouts.isClaimed(row)) return RECEIPT_CODE.ALREADY_RELEASED;
  return handouts.visibleUs.get(row) > nowUs ? RECEIPT_CODE.OK : RECEIPT_CODE.EXPIRED;
}

/** Whether an item gives no transaction id, or the message's. A removed message matches any id. */
function namesMessage(
  state: State,
  { txnHashes, txnUuids }: ReceiptItems,
  item: number,
  at: { readonly partitionRow: number; readonly offset: number },
): boolean {
  if (txnHashes === undefined || txnUuids === undefined) return true;
  const words = item * ID_WORDS;
  if (isZero(txnHashes, words) && isZero(txnUuids, words)) return true;
  const { partitions, blocks, dedup } = state;
  const { partitionRow, offset } = at;
  // The index confirms a client's id without a read from the log (ADR 0058).
  const found =
    dedup.count && dedup.findInTable(partitions.number.get(partitionRow), txnHashes, words, 0);
  if (found > 0 && dedup.candidate(found - 1) === offset) return true;
  const isStored =
    offset >= partitions.logStart.get(partitionRow) && offset < partitions.tail.get(partitionRow);
  const record = isStored ? blocks.firstAtOrAfter(partitionRow, offset) : undefined;
  if (record === undefined || record.baseOffset > offset) return true;
  const block = openBlock(state, record);
  const ordinal = offset - record.baseOffset;
  if (block.hasTransactionId(ordinal)) return block.keyEquals(ordinal, txnHashes, words);
  const id = state.words;
  block.writeMessageId(ordinal, id, 0);
  return id.every((word, i) => txnUuids[words + i] === word);
}

function isZero(words: Uint32Array, at: number): boolean {
  return (words[at]! | words[at + 1]! | words[at + 2]! | words[at + 3]!) === 0;
}

/** How a settled message ended, if it is among its group's most recent exits. */
function exitOf(group: GroupState, partition: number, offset: number): number | undefined {
  return group.exits.findLast(
    (range) => range.partition === partition && offset >= range.from && offset < range.toExclusive,
  )?.exit;
}
