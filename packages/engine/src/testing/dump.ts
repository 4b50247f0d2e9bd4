// Every logical row of an engine as sorted lines of text, by names and wire numbers, so that two
// replicas can be compared and a difference can be read. Derived state (rings, timers) is left out.

import { assert, formatUuid } from '@queen-ts/base';
import { DEFAULT_TENANT } from '@queen-ts/protocol';
import type { Engine } from '../engine.ts';
import { configBytesOf } from '../messaging/lanes/apply.ts';
import { IN_ORDER } from '../state/queue-state.ts';
import type { GroupState, QueueState } from '../state/queue-state.ts';
import type { State } from '../state/state.ts';
import { namedBytes, OBJECT_BYTES } from '../state/tenancy/object-bytes.ts';
import { assertPools } from './pools.ts';

/** Lists all rows: queues, groups, partitions, blocks, cursors, dead letters, counters. */
export function dump(engine: Engine): string[] {
  const { state } = engine;
  assertStoredBytes(state);
  assertLeasedMessages(state);
  assertPools(state);
  return [
    `next queue ${state.nextQueue} group ${state.nextGroup} partition ${state.nextPartition} dead letter ${state.nextDeadLetter}`,
    `requests ${state.mintedRequests.count} and ${state.clientRequests.count}`,
    `receipt keys ${state.receiptKeys.map(({ id, secret, retiredUs }) => [id, secret.join(), retiredUs].join()).join(' ')}`,
    ...state.features.dump(state),
    `identity ${JSON.stringify(state.identity?.clusterId)} ${state.identity?.hashKey.join()}`,
    ...dumpQueues(state),
    ...dumpPartitions(state),
    ...dumpDeadLetters(state),
  ];
}

function objectBytesOf(state: State, queue: QueueState): number {
  const { key, groups, partitions, routing } = queue;
  let bytes = namedBytes('QUEUE', key) + (routing?.route?.sizeBytes ?? 0);
  bytes += state.lanes.rowsOf(queue.number).length * OBJECT_BYTES.LANE;
  bytes += configBytesOf(queue.topicConfigs);
  if (state.flow.queuePauses.has(queue)) bytes += OBJECT_BYTES.FLOW_CONTROL;
  for (const group of groups) {
    bytes += namedBytes('GROUP', group.name);
    if (state.flow.groups.has(group)) bytes += OBJECT_BYTES.FLOW_CONTROL;
    bytes += group.cursors * OBJECT_BYTES.CURSOR + group.handouts * OBJECT_BYTES.HANDOUT;
  }
  for (let ordinal = 0; ordinal < partitions.end; ordinal += 1) {
    const row = partitions.row(ordinal);
    if (row !== 0) bytes += OBJECT_BYTES.PARTITION + state.partitions.names.nameLength(row);
  }
  return bytes;
}

/** What the lanes of a queue retain beyond the size of its partitions. */
function laneExcessOf({ lanes }: State, { number, retainedBytes }: QueueState): number {
  const bytes = lanes.rowsOf(number).reduce((sum, row) => sum + lanes.retainedBytes(row), 0);
  return Math.max(0, bytes - retainedBytes);
}

/** The running total of each tenant equals the sum of its rows. */
function assertStoredBytes(state: State): void {
  const { partitions, deadLetters, tenants } = state;
  const sums = new Map<string | undefined, number>();
  const add = (partitionRow: number, bytes: number): void => {
    const tenant = state.queueOf(partitionRow)?.tenant;
    sums.set(tenant, (sums.get(tenant) ?? 0) + bytes);
  };
  partitions.numbers.forEach((_, row) => add(row, partitions.retainedBytes.get(row)));
  deadLetters.numbers.forEach((_, row) =>
    add(deadLetters.partitionRow.get(row), deadLetters.recordSize.get(row)),
  );
  for (const tenant of tenants.names()) {
    const total = tenants.storedBytesOf(tenant);
    let sum = sums.get(tenant) ?? 0;
    for (const queue of tenants.queuesOf(tenant).values()) {
      sum += objectBytesOf(state, queue) + laneExcessOf(state, queue);
    }
    assert(total === sum, () => `tenant ${tenant} counts ${total} bytes and stores ${sum}`);
  }
}

/** The count that `maxInFlight` is checked against equals the sum over the group's cursors. */
function assertLeasedMessages({ groups, cursors, handouts, leaseEnds }: State): void {
  const { deliveries } = cursors;
  for (const { number, queue, leasedMessages } of groups.values()) {
    let sum = 0;
    for (let ordinal = 0; ordinal < queue.partitions.end; ordinal += 1) {
      const row = queue.partitions.row(ordinal);
      const cursorRow = row === 0 ? 0 : cursors.find(row, number);
      if (cursorRow === 0) continue;
      sum += handouts.leased(cursorRow);
      if (leaseEnds.has(deliveries.lease.get(cursorRow))) sum += deliveries.batchSize(cursorRow);
    }
    assert(
      leasedMessages === sum,
      () => `group ${number} counts ${leasedMessages} of ${sum} leased`,
    );
  }
}

function dumpQueues(state: State): string[] {
  const lines: string[] = [];
  for (const queue of [...state.queues.values()].sort((a, b) => a.number - b.number)) {
    const what = queue.isDeleted ? 'deleted queue' : 'queue';
    if (queue.tenant !== DEFAULT_TENANT)
      lines.push(`tenant ${queue.tenant} of queue ${queue.number}`);
    lines.push(
      `${what} ${queue.number} ${queue.name} ${formatUuid(queue.id)} created ${queue.createdUs} ` +
        `partitions ${queue.partitions.count} messages ${queue.retainedMessages} blocks ${queue.retainedBlocks} ` +
        `bytes ${queue.retainedBytes} dead ${queue.deadLetters} ${JSON.stringify(queue.options)}`,
    );
    for (const group of queue.groups) {
      lines.push(
        `group ${group.number} ${queue.name}/${group.name} registered ${group.isRegistered} at ${group.registeredUs} ` +
          `mode ${group.mode} from ${group.fromUs} conflation ${group.conflation} cursors ${group.cursors}`,
        ...dumpMode(group),
      );
    }
  }
  return lines;
}

function dumpMode(group: GroupState): string[] {
  if (group.consumption === IN_ORDER) return [];
  return [
    `  consumes ${JSON.stringify(group.consumption)} hand-outs ${group.handouts} ` +
      `exits ${JSON.stringify(group.exits)}`,
  ];
}

function dumpPartitions(state: State): string[] {
  const { partitions } = state;
  const lines: string[] = [];
  partitions.numbers.forEach((number, row) => {
    lines.push(
      `partition ${number} of queue ${partitions.queue.get(row)} ${partitions.names.nameText(row)} ` +
        `[${partitions.logStart.get(row)}, ${partitions.tail.get(row)}) bytes ${partitions.retainedBytes.get(row)} ` +
        `created ${partitions.createdUs.get(row)} append ${partitions.lastAppendUs.get(row)} active ${partitions.activeUs.get(row)}`,
      ...dumpBlocks(state, row),
      ...dumpCursors(state, row),
    );
  });
  return lines;
}

function dumpBlocks(state: State, row: number): string[] {
  const { blocks } = state;
  const lines: string[] = [];
  for (let block = blocks.oldest(row); block !== undefined; block = blocks.next(row, block)) {
    const { baseOffset, count, createdUs, entryIndex, blockStart, blockSize } = block;
    lines.push(
      `  block [${baseOffset}, ${baseOffset + count}) at ${createdUs} ` +
        `in ${entryIndex}:${blockStart}+${blockSize}`,
    );
  }
  return lines;
}

function dumpCursors(state: State, row: number): string[] {
  const { cursors, partitions } = state;
  const queue = state.queues.get(partitions.queue.get(row));
  const lines: string[] = [];
  for (const group of queue?.groups ?? []) {
    const cursor = cursors.find(row, group.number);
    if (cursor === 0) continue;
    lines.push(
      `  cursor ${group.name} next ${cursors.next.get(cursor)} retries ${cursors.deliveries.retryCount.get(cursor)} ` +
        `lease ${formatUuid(cursors.leaseId(cursor))} [${cursors.deliveries.leaseFrom.get(cursor)}, ${cursors.deliveries.leaseToExclusive.get(cursor)}) ` +
        `until ${cursors.deliveries.leaseExpiresUs.get(cursor)} attempt ${cursors.deliveries.attemptCount.get(cursor)} at ${cursors.deliveries.attemptFrom.get(cursor)} ` +
        `settled ${formatUuid(cursors.settledLeaseId(cursor))} [${cursors.settledFrom.get(cursor)}, ${cursors.settledToExclusive.get(cursor)})`,
      ...dumpHandouts(state, cursor),
    );
    const { leasedUs, worker } = cursors.deliveries;
    if (leasedUs.get(cursor) > 0) {
      lines.push(`    leased at ${leasedUs.get(cursor)} by ${worker.get(cursor)}`);
    }
    const retries = cursors.retries.get(cursor);
    if (retries !== undefined) lines.push(`    retries ${JSON.stringify(retries)}`);
  }
  return lines;
}

function dumpHandouts({ handouts, cursors }: State, cursor: number): string[] {
  const turn = handouts.turn(cursor);
  const fresh = handouts.fresh(cursor, cursors.next.get(cursor));
  if (turn === 0 && handouts.open(cursor) === 0) return [];
  const lines = [`    turn ${turn} fresh ${fresh} open ${handouts.open(cursor)}`];
  for (let row = handouts.first(cursor); row !== 0; row = handouts.next(row)) {
    lines.push(`    hand-out ${handouts.offset.get(row)} ${JSON.stringify(handouts.fields(row))}`);
  }
  return lines;
}

function dumpDeadLetters(state: State): string[] {
  const { deadLetters, partitions } = state;
  const lines: string[] = [];
  deadLetters.numbers.forEach((number, row) => {
    lines.push(
      `dead letter ${number} of partition ${partitions.number.get(deadLetters.partitionRow.get(row))} ` +
        `group ${deadLetters.group.get(row)} offset ${deadLetters.offset.get(row)} retries ${deadLetters.retryCount.get(row)} ` +
        `at ${deadLetters.failedUs.get(row)} in ${deadLetters.entryIndex.get(row)}:${deadLetters.recordStart.get(row)}` +
        `+${deadLetters.blockSize.get(row)}/${deadLetters.recordSize.get(row)}`,
    );
  });
  return lines;
}
