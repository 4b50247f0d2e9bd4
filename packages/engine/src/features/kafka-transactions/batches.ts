// Stages the record batches of an open transaction in the log, and later appends or drops them.

import { assert } from '@queen-ts/base';
import {
  BLOCK_HEADER_SIZE,
  KAFKA_TRANSACTION_LIMITS,
  NO_LANE,
  PUSH_GROUP,
  readStagedBatch,
  SEALING,
  writeStagedBatch,
} from '@queen-ts/protocol';
import type { BatchResult, PushCommand, Refused } from '@queen-ts/protocol';
import { newPartitionsOf } from '../../messaging/push/partition-room.ts';
import { checkPush, planUnchargedPush } from '../../messaging/push/push.ts';
import { sealingOf } from '../../messaging/push/sealing.ts';
import { MESSAGE_BYTES, pushCost } from '../../state/cost.ts';
import { PARTITIONS_FULL } from '../../state/numbers.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { OBJECT_BYTES } from '../../state/tenancy/object-bytes.ts';
import { chargeWork, WORK } from '../../state/work.ts';
import type { Row } from '../../tables/page.ts';
import { beyondLimit } from '../kafka-groups/planned-group.ts';
import { keyPart } from '../kafka-groups/state.ts';
import { refuseOverShare } from '../quotas/state-growth.ts';
import { findTransaction } from './planned-transaction.ts';
import type { PlannedTransaction, Producer } from './planned-transaction.ts';
import {
  decodeRow,
  encodeRow,
  KafkaTransactions,
  laneKey,
  rangeOf,
  recordCountOf,
  ROW,
  transactionGrowth,
} from './state.ts';
import type { RowOf } from './state.ts';

/** More than the two rows of a batch take without their keys. */
const ROWS_BYTES = 160;

/** Counts the copy into the entry so that a step appends about 8 MiB at most. */
const APPENDED_BYTE_WORK = 8 * WORK.BYTE;

/** The share of the free partitions that staged records may reserve without a look-up of their keys. */
const UNEXAMINED_SHARE = 1 / 64;

/** The transactions of one command's batches. The row of each is read and written once. */
export class BatchTransactions {
  readonly #context: PlanContext;
  readonly #byId = new Map<string, PlannedTransaction>();

  constructor(context: PlanContext) {
    this.#context = context;
  }

  /** The open transaction that a producer's batch belongs to, or why there is none. */
  find(id: string, producer: Producer): PlannedTransaction | BatchResult['verdict'] {
    const transaction = this.#byId.get(id) ?? findTransaction(this.#context, id);
    if (transaction?.row.producer.id !== producer.id) return 'unknownProducer';
    if (transaction.row.producer.epoch !== producer.epoch) return 'fenced';
    if (!transaction.isOpen) return 'noTransaction';
    this.#byId.set(id, transaction);
    return transaction;
  }

  /** Call it after the last batch. */
  save(): void {
    for (const transaction of this.#byId.values()) transaction.save({});
  }
}

/** Stages an admitted batch. Returns the offset that it will get unless others append to the lane before the commit. */
export function stageBatch(
  transaction: PlannedTransaction,
  {
    queue,
    lane,
    push,
  }: { readonly queue: QueueState; readonly lane: number; readonly push: PushCommand },
): number | Refused {
  const { context, table, row } = transaction;
  const { state, payload } = context;
  const key = transaction.key(ROW.BATCH, keyPart(row.batchCount));
  const reservedBytes = reservedBytesOf(push);
  const refusal =
    refuseOversized(transaction, reservedBytes) ??
    refuseOverShare(context, transactionGrowth(context.scope, 2 * key.length + ROWS_BYTES, true));
  if (refusal !== undefined) return refusal;
  const sumKey = laneKey(queue.tenant, queue.number, lane, transaction.id);
  const newNames = namesToReserve(context, sumKey, push);
  if (newNames && newNames.length > context.partitionRoom) return PARTITIONS_FULL;
  const recordStart = payload.length;
  // If the topic begins to encrypt before the commit, this batch stays plain, as older messages do.
  writeStagedBatch(
    payload,
    push,
    sealingOf(push, 0) === SEALING.SEALED ? SEALING.SEALED : SEALING.WAIVED,
  );
  const place = {
    entryIndex: state.entryIndex,
    recordStart,
    recordSize: payload.length - recordStart,
  };
  const value = encodeRow({
    kind: 'b',
    number: row.batchCount,
    queue: queue.number,
    lane,
    reservedBytes,
    ...place,
  });
  context.emit({ kind: 'kafkaBatchStaged', key, value });
  const countBefore = recordCountOf(table.get(sumKey));
  const recordCount = countBefore + push.itemCount;
  transaction.put(sumKey, encodeRow({ kind: 'l', recordCount, lastBatch: row.batchCount }));
  if (newNames)
    state.feature(KafkaTransactions).reservations.narrow(sumKey, push.itemCount, newNames);
  transaction.row = {
    ...row,
    batchCount: row.batchCount + 1,
    reservedBytes: row.reservedBytes + reservedBytes,
  };
  context.quotas.chargeMessages(context, push.itemCount);
  return state.lanes.end(queue, lane) + countBefore;
}

/** The further partitions that a batch needs. Undefined far from the limit, where each record reserves one. */
function namesToReserve(
  context: PlanContext,
  sumKey: Uint8Array,
  push: PushCommand,
): string[] | undefined {
  const { state, partitionRoom } = context;
  if (state.reservedPartitions + push.itemCount <= partitionRoom * UNEXAMINED_SHARE)
    return undefined;
  const names = newPartitionsOf(context, push).map((it) => it.partition);
  return state.feature(KafkaTransactions).reservations.unreserved(sumKey, names);
}

/** Removes a staged batch, and appends it if the transaction commits. False if that has to wait. */
export function releaseBatch(transaction: PlannedTransaction, row: Row): boolean {
  const { context, table, id } = transaction;
  const [key, batch] = [row.key.slice(), decodeRow<'b'>(row.value)];
  if (transaction.row.state === 'committing' && !append(context, batch)) return false;
  transaction.remove(key);
  const sumKey = laneKey(context.scope.tenant, batch.queue, batch.lane, id);
  const { lastBatch } = decodeRow<'l'>(table.get(sumKey)!.value);
  if (lastBatch === batch.number) transaction.remove(sumKey);
  return true;
}

/** The batch was admitted when it was staged, so no quota applies. That of a deleted topic is dropped. */
function append(context: PlanContext, batch: RowOf<'b'>): boolean {
  const { state, limits } = context;
  const queue = state.queues.get(batch.queue);
  if (queue === undefined || queue.isDeleted) return true;
  if (context.isDiskFull || state.maintenance.pushPaused) return false;
  const bytes = state.payload.payload({ index: batch.entryIndex, ...rangeOf(batch) });
  const lane = batch.lane < queue.laneCount ? batch.lane : NO_LANE;
  const staged = readStagedBatch(bytes, { topic: queue.name, lane }, context.slab);
  // The topic may have begun to read other queues since then.
  const push = queue.isReader ? { ...staged, madeBy: 'engine' as const } : staged;
  // A token with other grants than the producer's may be the one that ends the transaction.
  return context.within({ access: { tenant: queue.tenant } }, () => {
    const cost = pushCost(context, push);
    chargeWork(state, WORK.LOG_READ + cost.work + bytes.length * APPENDED_BYTE_WORK);
    const mayFail = context.spent.partition || cost.bytes > limits.entryBytesMax;
    const rules = { allowsDuplicates: true, ignoresPartitionLimit: true };
    if (mayFail && checkPush(context, push, rules)) return false;
    const { errors } = planUnchargedPush(context, push, rules);
    assert(errors === undefined, 'a staged batch was appended in part');
    return true;
  });
}

/** The size of the messages and their blocks, if every key is new. */
function reservedBytesOf({
  body,
  text,
  itemCount,
  groupColumns,
  producerSub,
}: PushCommand): number {
  const keyBytes = BLOCK_HEADER_SIZE + OBJECT_BYTES.PARTITION + (producerSub?.length ?? 0);
  const keyCount = groupColumns.length / PUSH_GROUP.WIDTH;
  return body.length + 2 * text.length + itemCount * MESSAGE_BYTES + keyCount * keyBytes;
}

/** The transaction stays open until its producer aborts it. Otherwise its later batches could begin another. */
function refuseOversized(transaction: PlannedTransaction, addedBytes: number): Refused | undefined {
  const max =
    transaction.context.limits.kafkaTransactionBytesMax ?? KAFKA_TRANSACTION_LIMITS.bytesMax;
  if (transaction.row.state === 'open') {
    if (transaction.row.reservedBytes + addedBytes <= max) return undefined;
    transaction.save({ state: 'oversized' });
  }
  return beyondLimit(
    `the transaction exceeds the limit of ${max} bytes, and none of it will be stored: abort it, and commit more often`,
  );
}
