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
  const { errors, reports } = command;
  const positions = items.map(({ position }) => position);
  const fields = new Float64Array(items.length * RECEIPT.WIDTH);
  const statuses = new Uint8Array(items.length);
  const delaysMs = new Float64Array(items.length);
  let queues: (string | null)[] | undefined;
  for (let item = 0; item < items.length; item += 1) {
    const { position, fields: own } = items[item]!;
    const sent = receipts?.get(position);
    for (let i = 0; i < RECEIPT.WIDTH; i += 1) fields[item * RECEIPT.WIDTH + i] = own[i]!;
    statuses[item] = command.statuses[position]!;
    delaysMs[item] = sent?.delayMs ?? command.delaysMs?.[position] ?? -1;
    if (typeof sent?.queue === 'string') (queues ??= positions.map(() => null))[item] = sent.queue;
  }
  return {
    kind: 'settle',
    group: namedGroup,
    itemCount: items.length,
    receipts: fields,
    ...(reports && { reports: positions.map((position) => reports[position] ?? null) }),
    partitions: partitionColumn(positions.map((position) => command.partitions[position]!)),
    ...(queues && { queues }),
    txnHashes: pickWords(command.txnHashes, positions),
    txnUuids: pickWords(command.txnUuids, positions),
    statuses,
    delaysMs,
    errors: errors && positions.map((position) => errors[position] ?? null),
  };
}

function pickWords(column: Uint32Array, positions: readonly number[]): Uint32Array {
  const picked = new Uint32Array(positions.length * ID_WORDS);
  for (let item = 0; item < positions.length; item += 1) {
    const at = positions[item]! * ID_WORDS;
    for (let i = 0; i < ID_WORDS; i += 1) picked[item * ID_WORDS + i] = column[at + i]!;
  }
  return picked;
}
