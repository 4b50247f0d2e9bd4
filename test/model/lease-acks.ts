// Sends some of a sequence's acks by lease (wire contract §3.5). The model knows only acks of single messages, so
// both forms must leave the same rows.

import { deepStrictEqual } from 'node:assert/strict';
import { formatUuid } from '@queen-ts/base';
import { ACK_STATUS, EXCEPTION_STATUS, partitionColumn } from '@queen-ts/protocol';
import type { AckLeasesCommand, LeaseException, OutcomeOf } from '@queen-ts/protocol';
import type { PlainAck, PlainAckItem } from './plain-commands.ts';
import { findPartition } from './state.ts';
import type { ModelQueues } from './state.ts';
import { isLive } from './visibility.ts';

/**
 * Returns the ack by lease that says the same as `ack`, for every other lease. It exists if the items name the
 * first unsettled messages that one lease delivered in each of their partitions, once and in order.
 */
export function asLeaseAck(
  queues: ModelQueues,
  ack: PlainAck,
  nowUs: number,
): AckLeasesCommand | undefined {
  const leaseId = ack.items[0]?.lease;
  if (!Array.isArray(leaseId) || leaseId[3] % 2 === 0) return undefined;
  const acceptsLate = ack.acceptsLate === true;
  const byPartition = Map.groupBy(ack.items, ({ partition }) => partition);
  const except: LeaseException[] = [];
  for (const [number, items] of byPartition) {
    const partition = findPartition(queues, number)?.partition;
    const cursor = partition?.cursors.get(ack.group);
    if (partition === undefined || cursor?.lease?.id !== formatUuid(leaseId)) return undefined;
    if (!(acceptsLate || isLive(cursor, nowUs))) return undefined;
    const from = cursor.lease.isConflated ? cursor.lease.toExclusive - 1 : cursor.next;
    const leased = partition.messages.slice(from, cursor.lease.toExclusive);
    const isPrefix = items.every(
      ({ lease, txn, status }, i) =>
        lease === leaseId &&
        status !== ACK_STATUS.UNKNOWN &&
        txn === (leased[i]?.txn ?? leased[i]?.id),
    );
    if (!isPrefix) return undefined;
    except.push(...items.flatMap((item, i) => exceptionsOf(item, from + i)));
    if (items.length === leased.length) continue;
    const rest = { partition: number, offset: from + items.length };
    except.push({
      ...rest,
      status: EXCEPTION_STATUS.pending,
      error: undefined,
      delayMs: undefined,
    });
  }
  const only = partitionColumn([...byPartition.keys()]);
  return { kind: 'ackLeases', leases: [{ leaseId, only, except }], acceptsLate };
}

/** Throws unless every exception took effect, and every other partition was completed. */
export function compareLeaseAck(
  { leases }: AckLeasesCommand,
  outcome: OutcomeOf<'ackLeases'>,
): void {
  const expected = leases.map(({ only, except }) => ({
    completed: only!.length - new Set(except.map(({ partition }) => partition)).size,
    rejected: [],
  }));
  deepStrictEqual(outcome.leases, expected, 'results of the leases');
}

function exceptionsOf(
  { partition, status, error, delayMs }: PlainAckItem,
  offset: number,
): LeaseException[] {
  if (status === ACK_STATUS.COMPLETED || status === ACK_STATUS.UNKNOWN) return [];
  return [{ partition, status, offset, error: error ?? undefined, delayMs }];
}
