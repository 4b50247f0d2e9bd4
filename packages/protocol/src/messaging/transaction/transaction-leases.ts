// Infers the lease of a transaction's acks that name none (wire contract §5.1). If `requiredLeases` and the acks
// together name exactly one lease, that lease applies.

import { formatUuid, parseUuid, readIdWords } from '@queen-ts/base';
import { ACK_LEASE, ID_WORDS } from '../../commands/commands.ts';
import type { AckCommand } from '../../commands/commands.ts';
import type { Id128 } from '../../commands/ids.ts';

/**
 * Fills in the leases of acks that name none.
 * @param required `requiredLeases` as it was sent.
 */
export function inferLeases(acks: readonly AckCommand[], required: readonly string[]): void {
  const named = new Set(required.filter((lease) => lease !== '').map(normalised));
  for (const ack of acks) collectLeases(ack, named);
  const [lease] = named;
  if (lease === undefined || named.size > 1) return;
  const id = leaseIdOf(lease);
  for (const { itemCount, leaseKinds, leaseIds } of acks) {
    for (let item = 0; item < itemCount; item += 1) {
      if (leaseKinds[item] !== ACK_LEASE.NONE) continue;
      leaseKinds[item] = ACK_LEASE.INFERRED;
      leaseIds.set(id, item * ID_WORDS);
    }
  }
}

/** The distinct entries of `required` that no ack names. */
export function unnamedLeases(acks: readonly AckCommand[], required: readonly string[]): string[] {
  // With a malformed lease, the transaction rolls back in any case.
  if (acks.some(({ leaseKinds }) => leaseKinds.includes(ACK_LEASE.MALFORMED))) return [];
  const named = new Set(['']);
  for (const ack of acks) collectLeases(ack, named);
  return [...new Set(required.map(normalised))].filter((lease) => !named.has(lease));
}

/** The id of a lease. A malformed one gives zeros, which match nothing. */
export function leaseIdOf(lease: string): Id128 {
  return parseUuid(lease) ?? [0, 0, 0, 0];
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
