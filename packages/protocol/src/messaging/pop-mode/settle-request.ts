// Acks with receipts: one request may hold items of both kinds, and each kind has its command.

import { ACK_LEASE, ID_WORDS } from '../../commands/commands.ts';
import type { AckCommand } from '../../commands/commands.ts';
import { partitionColumn } from '../../commands/partition-id.ts';
import type { AckRequest } from '../ack/request.ts';
import type { SettleCommand } from './receipt-commands.ts';
import { RECEIPT } from './receipt.ts';

/** An item whose receipt is genuine. */
export interface OpenedItem {
  /** Position in the request. */
  readonly position: number;
  /** `RECEIPT.WIDTH` numbers. */
  readonly fields: readonly number[];
}

/** The items that have no receipt, as an ack of their own. */
export function ackOfItems(command: AckCommand, positions: readonly number[]): AckCommand {
  const words = (column: Uint32Array): Uint32Array => pickWords(column, positions);
  const { errors, delaysMs, acceptsLate } = command;
  return {
    kind: 'ack',
    group: command.group,
    itemCount: positions.length,
    partitions: partitionColumn(positions.map((position) => command.partitions[position]!)),
    leaseKinds: Uint8Array.from(
      positions,
      (position) => command.leaseKinds[position] ?? ACK_LEASE.NONE,
    ),
    leaseIds: words(command.leaseIds),
    txnHashes: words(command.txnHashes),
    txnUuids: words(command.txnUuids),
    statuses: Uint8Array.from(positions, (position) => command.statuses[position]!),
    errors: errors && positions.map((position) => errors[position] ?? null),
    ...(delaysMs && { delaysMs: Float64Array.from(positions, (position) => delaysMs[position]!) }),
    ...(command.reports && {
      reports: positions.map((position) => command.reports![position] ?? null),
    }),
    ...(acceptsLate && { acceptsLate }),
  };
}

/** The items that have a genuine receipt, as a command that settles them. */
export function settleOfItems(
  { command, receipts, namedGroup }: Pick<AckRequest, 'command' | 'receipts' | 'namedGroup'>,
  items: readonly OpenedItem[],
): SettleCommand {
  const positions = items.map(({ position }) => position);
  const { errors } = command;
  const queues = positions.map((position) => receipts?.get(position)?.queue ?? null);
  const fields = new Float64Array(items.length * RECEIPT.WIDTH);
  for (const [item, opened] of items.entries()) fields.set(opened.fields, item * RECEIPT.WIDTH);
  return {
    kind: 'settle',
    group: namedGroup,
    itemCount: items.length,
    receipts: fields,
    ...(command.reports && {
      reports: positions.map((position) => command.reports![position] ?? null),
    }),

    partitions: partitionColumn(positions.map((position) => command.partitions[position]!)),
    ...(queues.some((queue) => queue !== null) && { queues }),
    txnHashes: pickWords(command.txnHashes, positions),
    txnUuids: pickWords(command.txnUuids, positions),
    statuses: Uint8Array.from(positions, (position) => command.statuses[position]!),
    delaysMs: Float64Array.from(
      positions,
      (position) => receipts?.get(position)?.delayMs ?? command.delaysMs?.[position] ?? -1,
    ),
    errors: errors && positions.map((position) => errors[position] ?? null),
  };
}

function pickWords(column: Uint32Array, positions: readonly number[]): Uint32Array {
  const picked = new Uint32Array(positions.length * ID_WORDS);
  for (const [item, position] of positions.entries()) {
    const at = position * ID_WORDS;
    picked.set(column.subarray(at, at + ID_WORDS), item * ID_WORDS);
  }
  return picked;
}
