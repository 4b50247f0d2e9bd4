// The receipts of a transaction. Clients put them either into the acks or into `requiredLeases`. The planner matches
// the latter to acks, because only it knows the mode of each group.

import type { AckCommand, TransactionCommand } from '../../commands/commands.ts';
import { ACK_ERROR } from '../../commands/outcomes.ts';
import type { AckOutcome, RolledBack, TransactionOutcome } from '../../commands/outcomes.ts';
import { QUEUE_MODE_GROUP } from '../../limits.ts';
import type { SentReceipt } from '../ack/ack-items.ts';
import { RECEIPT_CODE, receiptCodeText } from '../pop-mode/receipt-codes.ts';
import { SETTLED_AS } from '../pop-mode/receipt-outcomes.ts';
import { ackOfItems, settleOfItems } from '../pop-mode/settle-request.ts';
import { inferLeases } from './transaction-leases.ts';

/** Receipts of a transaction, as they were sent. */
export interface SentReceipts {
  /** By ack of the command, then by item. */
  readonly acks: readonly (ReadonlyMap<number, SentReceipt> | undefined)[];
  /** The receipts in `requiredLeases`. The next field has its other entries. */
  readonly required: readonly string[];
  readonly leases: readonly string[];
}

/** Fields of a genuine receipt by its token; undefined for all others. */
export type OpenedTokens = (token: string) => readonly number[] | undefined;

/** A transaction whose acks with a receipt are apart from the others. */
export interface SplitTransaction {
  readonly kind: 'split';
  readonly command: TransactionCommand;
  /** Puts the verdicts of a committed one back into the order of the request. */
  readonly join: (outcome: TransactionOutcome) => TransactionOutcome;
}

/** Positions of one ack's items. */
interface Sorted {
  readonly others: number[];
  readonly shared: { readonly position: number; readonly fields: readonly number[] }[];
}

/** All tokens of a transaction. */
export function tokensOf({ acks, required }: SentReceipts): string[] {
  const sent = acks.flatMap((receipts) => [...(receipts?.values() ?? [])]);
  return [...required, ...sent.map(({ token }) => token ?? '')];
}

/** Sorts the acks. A receipt that is not genuine rolls the transaction back. */
export function splitTransaction(
  command: TransactionCommand,
  receipts: SentReceipts,
  open: OpenedTokens,
): SplitTransaction | RolledBack {
  const rollback = (code: number): RolledBack => {
    const { transactionId } = command;
    const message = receiptCodeText(code);
    return { kind: 'rolledBack', transactionId, reason: 'rejected_ack', message };
  };
  const sorted: Sorted[] = [];
  for (const [source, ack] of command.acks.entries()) {
    const sortedAck = sortItems(ack, receipts.acks[source], open);
    if (typeof sortedAck === 'number') return rollback(sortedAck);
    sorted.push(sortedAck);
  }
  const required = receipts.required.map((token) => open(token));
  if (required.includes(undefined)) return rollback(RECEIPT_CODE.INVALID);
  const settles = sorted.map(({ shared }, source) => {
    const ack = command.acks[source]!;
    const namedGroup = ack.group === QUEUE_MODE_GROUP ? undefined : ack.group;
    return settleOfItems({ command: ack, receipts: receipts.acks[source], namedGroup }, shared);
  });
  const acks = sorted.map(({ others }, source) => ackOfItems(command.acks[source]!, others));
  inferLeases(acks, receipts.leases);
  return {
    kind: 'split',
    command: {
      ...command,
      acks,
      settles,
      requiredReceipts: Float64Array.from(required.flatMap((fields) => fields!)),
    },
    join: (outcome) => ({
      ...outcome,
      acks: sorted.map((ack, source) => joinAck(command.acks[source]!, ack, outcome, source)),
    }),
  };
}

/** Says which items have a receipt, or the code of the first one that is not genuine. */
function sortItems(
  { itemCount }: AckCommand,
  sent: ReadonlyMap<number, SentReceipt> | undefined,
  open: OpenedTokens,
): Sorted | number {
  const sorted: Sorted = { others: [], shared: [] };
  for (let position = 0; position < itemCount; position += 1) {
    const receipt = sent?.get(position);
    if (receipt === undefined) {
      sorted.others.push(position);
      continue;
    }
    const fields = receipt.token === undefined ? undefined : open(receipt.token);
    if (receipt.isMismatch) return RECEIPT_CODE.MISMATCH;
    if (fields === undefined) return RECEIPT_CODE.INVALID;
    sorted.shared.push({ position, fields });
  }
  return sorted;
}

/** Every item of a committed transaction succeeded, so only the flags for dead letters and released leases need merging. */
function joinAck(
  { itemCount, statuses }: AckCommand,
  { others, shared }: Sorted,
  { acks, settles }: TransactionOutcome,
  source: number,
): AckOutcome {
  const deadLettered = new Uint8Array(itemCount);
  const leaseReleased = new Uint8Array(itemCount);
  for (const [item, position] of others.entries()) {
    deadLettered[position] = acks[source]!.deadLettered[item]!;
    leaseReleased[position] = acks[source]!.leaseReleased[item]!;
  }
  for (const [item, { position }] of shared.entries()) {
    const isFiled = settles?.[source]?.results[item] === SETTLED_AS.DEAD_LETTERED;
    deadLettered[position] = isFiled ? 1 : 0;
    leaseReleased[position] = 1;
  }
  return {
    kind: 'ack',
    errors: new Uint8Array(itemCount).fill(ACK_ERROR.NONE),
    leaseReleased,
    deadLettered,
    noops: new Uint8Array(itemCount),
    statuses: statuses.slice() as ArrayLike<number> as AckOutcome['statuses'],
  };
}
