// Pairs a transaction's acks that carry no receipt with the receipts in its `requiredLeases`. Each
// ack for a pop mode group is matched by the message and the group that it names. A required receipt
// fences the transaction even if no ack uses it.

import {
  ACK_LEASE,
  ID_WORDS,
  QUEUE_MODE_GROUP,
  RECEIPT,
  RECEIPT_CODE,
  settleOfItems,
} from '@queen-ts/protocol';
import type { AckCommand, SettleCommand, TransactionCommand } from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import type { AckTarget } from '../ack/ack-work.ts';
import { openBlock } from '../stored-blocks.ts';
import { verifyReceipt } from './verify.ts';

/** Items of one ack that are settled by required receipts. */
export interface PairedItems {
  /** Positions in the ack. */
  readonly items: readonly number[];
  /** The same items with their receipts. */
  readonly settle: SettleCommand;
}

/** The required receipts of one transaction. */
export class RequiredReceipts {
  readonly #scope: Scope;
  /**
   * Receipts by message and group, and by message alone if no ack names the group. A message may
   * have several: from other groups, earlier deliveries or before a renewal. A stale one is ignored
   * if another is valid.
   */
  readonly #known = new Map<string, Float64Array>();

  constructor(scope: Scope, { acks, settles = [], requiredReceipts }: TransactionCommand) {
    this.#scope = scope;
    if (requiredReceipts === undefined || requiredReceipts.length === 0) return;
    const named = namedBy(acks);
    const sent = new Set(settles.flatMap(({ receipts }) => receiptsOf(receipts).map(addressOf)));
    for (const receipt of receiptsOf(requiredReceipts)) {
      this.#add(receipt, (key) => named.has(key) || sent.has(addressOf(receipt)));
    }
  }

  /**
   * Pairs the items of a target that have a receipt here; undefined when none has. An ack that
   * names no group may use any group's receipt, unless another ack names that group.
   */
  pair(command: AckCommand, { partition, items }: AckTarget): PairedItems | undefined {
    if (this.#known.size === 0) return undefined;
    const queue = this.#scope.queueOf(this.#scope.partitionRow(partition));
    const isUnnamed = command.group === QUEUE_MODE_GROUP;
    if (!isUnnamed && queue?.groupByName(command.group)?.isPopMode !== true) return undefined;
    const paired = items.flatMap((position) => {
      const fields = this.#receiptOf(command, position);
      return fields === undefined ? [] : [{ position, fields: [...fields] }];
    });
    if (paired.length === 0) return undefined;
    const namedGroup = isUnnamed ? undefined : command.group;
    return {
      items: paired.map(({ position }) => position),
      settle: settleOfItems({ command, receipts: undefined, namedGroup }, paired),
    };
  }

  /** @param isClaimed whether another ack names the message and the group. */
  #add(receipt: Float64Array, isClaimed: (key: string) => boolean): void {
    const { state } = this.#scope;
    const partition = receipt[RECEIPT.PARTITION]!;
    if (this.#scope.partitionRow(partition) === 0) return;
    const id = messageIdOf(state, partition, receipt[RECEIPT.OFFSET]!);
    if (id === undefined) return;
    const message = `${partition} ${id}`;
    const key = `${message} ${state.groups.get(receipt[RECEIPT.GROUP]!)?.name}`;
    const isHeld = verifyReceipt(this.#scope, { receipts: receipt }, 0).code === RECEIPT_CODE.OK;
    for (const it of isClaimed(key) ? [key] : [key, message]) {
      if (isHeld || !this.#known.has(it)) this.#known.set(it, receipt);
    }
  }

  #receiptOf(command: AckCommand, item: number): Float64Array | undefined {
    if (!isWithoutOwn(command, item)) return undefined;
    const messages = messagesOf(command, item);
    // Another group's receipt matches too, so that the ack is refused for naming the wrong group.
    const keys = [...messages.map((message) => `${message} ${command.group}`), ...messages];
    const key = keys.find((it) => this.#known.has(it));
    return key === undefined ? undefined : this.#known.get(key);
  }
}

/**
 * The code of a message that the transaction requires and no longer holds; undefined if it holds them all. Of several
 * receipts for one message and group, one must be valid. Those in the acks have been verified already.
 */
export function lostReceiptCode(
  scope: Scope,
  { settles = [], requiredReceipts }: TransactionCommand,
): number | undefined {
  if (requiredReceipts === undefined) return undefined;
  const held = new Set(settles.flatMap(({ receipts }) => receiptsOf(receipts).map(addressOf)));
  const checked = receiptsOf(requiredReceipts).map((receipts) => ({
    address: addressOf(receipts),
    code: verifyReceipt(scope, { receipts }, 0).code,
  }));
  for (const { address, code } of checked) if (code === RECEIPT_CODE.OK) held.add(address);
  return checked.find(({ address }) => !held.has(address))?.code;
}

function receiptsOf(columns: Float64Array): Float64Array[] {
  return Array.from({ length: columns.length / RECEIPT.WIDTH }, (_, i) =>
    columns.subarray(i * RECEIPT.WIDTH, (i + 1) * RECEIPT.WIDTH),
  );
}

/** The message and the group of a receipt. */
function addressOf(receipt: Float64Array): string {
  return [RECEIPT.PARTITION, RECEIPT.OFFSET, RECEIPT.GROUP].map((it) => receipt[it]).join();
}

/** The messages and groups of all acks that name a group and no lease. */
function namedBy(acks: readonly AckCommand[]): ReadonlySet<string> {
  const named = new Set<string>();
  for (const command of acks) {
    if (command.group === QUEUE_MODE_GROUP) continue;
    for (let item = 0; item < command.itemCount; item += 1) {
      if (!isWithoutOwn(command, item)) continue;
      for (const message of messagesOf(command, item)) named.add(`${message} ${command.group}`);
    }
  }
  return named;
}

function isWithoutOwn({ leaseKinds }: AckCommand, item: number): boolean {
  return leaseKinds[item] === ACK_LEASE.NONE || leaseKinds[item] === ACK_LEASE.INFERRED;
}

/**
 * The two keys that an item may match: a message with that transaction id, or with that message id.
 */
function messagesOf({ partitions, txnHashes, txnUuids }: AckCommand, item: number): string[] {
  return [txnHashes, txnUuids].map((column) => {
    const id = column.subarray(item * ID_WORDS, (item + 1) * ID_WORDS).join();
    return `${partitions[item]} ${id}`;
  });
}

/** Words of a stored message's transaction id: its hash, or the message id where the client gave none. */
function messageIdOf(state: State, partition: number, offset: number): string | undefined {
  const { partitions, blocks } = state;
  const row = partitions.numbers.get(partition);
  const isStored =
    row !== 0 && offset >= partitions.logStart.get(row) && offset < partitions.tail.get(row);
  const record = isStored ? blocks.firstAtOrAfter(row, offset) : undefined;
  if (record === undefined || record.baseOffset > offset) return undefined;
  const block = openBlock(state, record);
  const words = state.words;
  const ordinal = offset - record.baseOffset;
  if (block.hasTransactionId(ordinal)) block.writeKey(ordinal, words, 0);
  else block.writeMessageId(ordinal, words, 0);
  return words.join();
}
