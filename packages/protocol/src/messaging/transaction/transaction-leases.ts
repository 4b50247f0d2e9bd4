// Infers the lease of a transaction's acks that name none (wire contract §5.1). If `requiredLeases` and the acks
// together name exactly one lease, that lease applies.

import { formatUuid, parseUuid, readIdWords } from '@queen-ts/base';
import { ACK_LEASE, ID_WORDS } from '../../commands/commands.ts';
import type { AckCommand } from '../../commands/commands.ts';

const NO_LEASE = [0, 0, 0, 0];

/**
 * Fills in the leases of acks that name none; one that is not a lease id becomes zeros, which match nothing.
 * @param required `requiredLeases` as it was sent.
 */
export function inferLeases(acks: readonly AckCommand[], required: readonly string[]): void {
  const named = new Set(required.filter((lease) => lease !== '').map(normalised));
  for (const ack of acks) collectLeases(ack, named);
  const [lease] = named;
  if (lease === undefined || named.size > 1) return;
  const id = parseUuid(lease) ?? NO_LEASE;
  for (const { itemCount, leaseKinds, leaseIds } of acks) {
    for (let item = 0; item < itemCount; item += 1) {
      if (leaseKinds[item] !== ACK_LEASE.NONE) continue;
      leaseKinds[item] = ACK_LEASE.INFERRED;
      leaseIds.set(id, item * ID_WORDS);
    }
  }
}

/**
 * The position of the first of `required` that no ack names or will infer, so that it checks nothing; -1 without one.
 * @param receiptCount how many of the acks' items have a receipt of their own.
 */
export function unusedLease(
  acks: readonly AckCommand[],
  required: readonly string[],
  receiptCount: number,
): number {
  const named = new Set<string>();
  let bareCount = -receiptCount;
  for (const ack of acks) {
    // The transaction rolls back in any case.
    if (ack.leaseKinds.includes(ACK_LEASE.MALFORMED)) return -1;
    collectLeases(ack, named);
    for (const kind of ack.leaseKinds) if (kind === ACK_LEASE.NONE) bareCount += 1;
  }
  const isOther = (lease: string): boolean => lease !== '' && !named.has(normalised(lease));
  const first = required.findIndex(isOther);
  if (first < 0 || bareCount === 0 || named.size > 0) return first;
  named.add(normalised(required[first]!));
  return required.some(isOther) ? first : -1;
}

function collectLeases({ itemCount, leaseKinds, leaseIds }: AckCommand, named: Set<string>): void {
  for (let item = 0; item < itemCount; item += 1) {
    if (leaseKinds[item] === ACK_LEASE.NAMED) {
      named.add(formatUuid(readIdWords(leaseIds, item * ID_WORDS)));
    }
    // A malformed id counts as a distinct lease, so that it is not mistaken for a valid one.
    if (leaseKinds[item] === ACK_LEASE.MALFORMED) named.add(`malformed ${item}`);
  }
}

function normalised(lease: string): string {
  const id = parseUuid(lease);
  return id === undefined ? lease : formatUuid(id);
}
