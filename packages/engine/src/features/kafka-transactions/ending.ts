// Ends transactions. The result is replicated with the first step, so any leader can plan the others.

import { byTenant, dueRows } from '../../state/background/due-rows.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { COST_BYTES_PER_WORK, STEP_WORK } from '../../state/work.ts';
import type { Row } from '../../tables/page.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { planInitProducer } from '../producers/lifetime.ts';
import { releaseBatch } from './batches.ts';
import { releaseOffset } from './offsets.ts';
import { findTransaction } from './planned-transaction.ts';
import type { PlannedTransaction, Producer } from './planned-transaction.ts';
import { decodeRow, encodeRow, isOfKind, KafkaTransactions, ROW } from './state.ts';
import type { RowOf } from './state.ts';

/** An unused transactional id is removed after this time, as in Kafka. */
const IDLE_US = 7 * 24 * 3600 * 1_000_000;

/** The pause of a commit that cannot append, as on a full disk. */
const RETRY_US = 1_000_000;

/** Epochs have 15 bits, and clients take the highest for exhausted. */
const EPOCH_MAX = 32_766;

const STEP_COST_BYTES = STEP_WORK * COST_BYTES_PER_WORK;

/** Offsets come last, so a consumer that has them finds all records of their transaction. */
const STAGED = [
  [ROW.BATCH, releaseBatch],
  [ROW.OFFSET, releaseOffset],
] as const;

/** Decides the result of a transaction, and plans the first step. Most need no other. */
export function endTransaction(
  transaction: PlannedTransaction,
  changes: Partial<RowOf<'t'>> & { readonly state: 'committing' | 'aborting' },
): void {
  transaction.row = { ...transaction.row, ...changes, number: transaction.row.number + 1 };
  planStep(transaction);
}

/** The producer that fences `current`. */
export function nextProducer(context: PlanContext, current: Producer | undefined): Producer {
  return current !== undefined && current.epoch < EPOCH_MAX
    ? { id: current.id, epoch: current.epoch + 1 }
    : { id: planInitProducer(context).producerId, epoch: 0 };
}

/** Aborts transactions that timed out, continues those that are ending, and removes unused ids. */
export const TRANSACTION_UPKEEP = dueRows({
  job: 'Kafka transactions',
  table: (state) => state.feature(KafkaTransactions).table,
  turns: byTenant,
  plan: (context, { key }) => advanceAt(context, key),
});

/** Drops a bounded part of a tenant's transactions. True when nothing is left. */
export function deleteTransactionsOf(context: PlanContext, tenant: string): boolean {
  const { table, rowBytes } = context.state.feature(KafkaTransactions);
  const prefix = tableKey(tenant, ROW.TRANSACTION, '');
  const { openBlocks } = context.state;
  const costEnd = openBlocks.costBytes + STEP_COST_BYTES / 8;
  while (openBlocks.costBytes < costEnd) {
    const [row] = table.rows({ prefix });
    if (row === undefined) break;
    advanceAt(context, row.key);
  }
  return !rowBytes.has(tenant);
}

/**
 * Aborts the open transactions, whose latest batches may be lost, and gives every id an epoch that no producer has.
 * It emits nothing: only for a checkpoint that replaces the log, and for applying a promotion.
 */
export function fenceTransactions({ state }: Pick<PlanContext, 'state'>): void {
  const transactions = state.feature(KafkaTransactions);
  const fenced: Row[] = [];
  for (const { key, value, deadlineUs } of transactions.table.rows()) {
    if (!isOfKind(key, ROW.TRANSACTION)) continue;
    const old = decodeRow<'t'>(value);
    const row = {
      ...old,
      producer: { ...old.producer, epoch: EPOCH_MAX + 1 },
      previous: undefined,
    };
    const isOpen = row.state === 'open' || row.state === 'oversized';
    if (isOpen) row.state = 'aborting';
    fenced.push({
      key: key.slice(),
      value: encodeRow(row),
      deadlineUs: isOpen ? state.nowUs : deadlineUs,
    });
  }
  for (const row of fenced) transactions.put(row);
}

function advanceAt(context: PlanContext, key: Uint8Array): void {
  const [tenant, , id] = splitTableKey(key, 2);
  context.within({ access: { tenant } }, () => advance(findTransaction(context, id!)!));
}

function advance(transaction: PlannedTransaction): void {
  if (transaction.isEnding) return planStep(transaction);
  if (!transaction.isOpen) return transaction.remove(transaction.key(ROW.TRANSACTION));
  // Without a new epoch, the producer could commit the rest of its records as another transaction.
  const previous = transaction.row.producer;
  const producer = nextProducer(transaction.context, previous);
  endTransaction(transaction, { state: 'aborting', producer, previous });
}

function planStep(transaction: PlannedTransaction): void {
  const { openBlocks, nowUs } = transaction.context.state;
  const costEnd = openBlocks.costBytes + STEP_COST_BYTES;
  for (const [kind, release] of STAGED) {
    const prefix = transaction.key(kind, '');
    for (;;) {
      const [row] = transaction.table.rows({ prefix });
      if (row === undefined) break;
      if (openBlocks.costBytes >= costEnd) return transaction.save({}, nowUs + 1);
      if (!release(transaction, row)) return transaction.save({}, nowUs + RETRY_US);
    }
  }
  const state = transaction.row.state === 'committing' ? 'committed' : 'aborted';
  transaction.save({ state, batchCount: 0, reservedBytes: 0, member: undefined }, nowUs + IDLE_US);
}
