// The transaction coordinator: it gives out epochs, fences old producers, and begins and ends transactions.

import { isGranted } from '@queen-ts/protocol';
import type {
  KafkaTransactionClaim,
  KafkaTransactionCommand,
  KafkaTransactionError,
  KafkaTransactionOutcome,
  Refused,
} from '@queen-ts/protocol';
import { refusePaused } from '../../messaging/push/paused.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { isGroupName } from '../kafka-groups/stored-group.ts';
import { refuseOverBudget } from '../quotas/state-growth.ts';
import { endTransaction, nextProducer } from './ending.ts';
import { stageOffsets } from './offsets.ts';
import { findTransaction, PlannedTransaction } from './planned-transaction.ts';
import { transactionGrowth } from './state.ts';
import type { Producer } from './planned-transaction.ts';

type Result = KafkaTransactionError | KafkaTransactionOutcome | Refused;

const SUCCESS: KafkaTransactionOutcome = {
  kind: 'kafkaTransaction',
  error: 'NONE',
  itemErrors: [],
  producerId: -1,
  producerEpoch: -1,
};

const NEW_ROW = {
  kind: 't',
  previous: undefined,
  state: 'aborted',
  number: 0,
  batchCount: 0,
  reservedBytes: 0,
  member: undefined,
} as const;

/** More than the row of an id takes without the id. */
const ROW_BYTES = 256;

/** Plans one operation. Each may be repeated. */
export function planKafkaTransaction(
  context: PlanContext,
  command: KafkaTransactionCommand,
): KafkaTransactionOutcome | Refused {
  const result = planOperation(context, command);
  return typeof result === 'string' ? { ...SUCCESS, error: result } : result;
}

function planOperation(context: PlanContext, command: KafkaTransactionCommand): Result {
  const { transactionalId: id } = command;
  if (!isGroupName(id)) return 'INVALID_REQUEST';
  if (!isGranted(context.scope.grants, id)) return 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED';
  const transaction = findTransaction(context, id);
  if (command.op === 'init') {
    const { timeoutMs } = command;
    if (timeoutMs < 1) return 'INVALID_TRANSACTION_TIMEOUT';
    return transaction
      ? raiseEpoch(transaction, command, timeoutMs)
      : create(context, id, timeoutMs);
  }
  if (transaction?.row.producer.id !== command.producerId) return 'INVALID_PRODUCER_ID_MAPPING';
  if (transaction.row.producer.epoch !== command.producerEpoch) return 'PRODUCER_FENCED';
  if (command.op === 'begin') return begin(transaction);
  // Either the request belongs to an earlier transaction, or its node lags and the client will send it again.
  if (transaction.isOpen && command.number !== transaction.row.number)
    return 'COORDINATOR_NOT_AVAILABLE';
  if (command.op !== 'offsets')
    return command.op === 'commit' ? commit(transaction) : abort(transaction);
  if (!transaction.isOpen) return 'INVALID_TXN_STATE';
  const staged = stageOffsets(transaction, command);
  return Array.isArray(staged) ? { ...SUCCESS, itemErrors: staged } : staged;
}

function create(context: PlanContext, id: string, timeoutMs: number): Result {
  const refusal = refuseOverBudget(
    context,
    transactionGrowth(context.scope, ROW_BYTES + 3 * id.length, false),
  );
  if (refusal !== undefined) return refusal;
  const row = { ...NEW_ROW, producer: nextProducer(context, undefined), timeoutMs };
  const transaction = new PlannedTransaction(context, id, row, 0);
  endTransaction(transaction, { state: 'aborting' });
  return initialized(transaction);
}

/** A new producer fences the old one. One that names its epoch only recovers from an error or a timeout. */
function raiseEpoch(
  transaction: PlannedTransaction,
  claim: KafkaTransactionClaim,
  timeoutMs: number,
): Result {
  const { context, row } = transaction;
  const isClaimed = (it: Producer | undefined): boolean =>
    it?.id === claim.producerId && it.epoch === claim.producerEpoch;
  if (isClaimed(row.previous)) return initialized(transaction);
  const previous = isClaimed(row.producer) ? row.producer : undefined;
  if (claim.producerId >= 0 && previous === undefined) return 'PRODUCER_FENCED';
  if (row.state === 'committing') return 'CONCURRENT_TRANSACTIONS';
  const producer = nextProducer(context, row.producer);
  endTransaction(transaction, { state: 'aborting', producer, previous, timeoutMs });
  return initialized(transaction);
}

function initialized({ row: { producer } }: PlannedTransaction): Result {
  return { ...SUCCESS, producerId: producer.id, producerEpoch: producer.epoch };
}

function begin(transaction: PlannedTransaction): Result {
  if (transaction.isEnding) return 'CONCURRENT_TRANSACTIONS';
  const timeoutUs = transaction.context.state.nowUs + transaction.row.timeoutMs * 1000;
  if (!transaction.isOpen) transaction.save({ state: 'open', previous: undefined }, timeoutUs);
  return 'NONE';
}

/** Succeeds only when every record can be read. */
function commit(transaction: PlannedTransaction): Result {
  if (transaction.row.state === 'open') {
    const refusal = refusePaused(transaction.context);
    if (refusal !== undefined) return refusal;
    endTransaction(transaction, { state: 'committing' });
  }
  if (transaction.row.state === 'committing') return 'CONCURRENT_TRANSACTIONS';
  return transaction.row.state === 'committed' ? 'NONE' : 'INVALID_TXN_STATE';
}

function abort(transaction: PlannedTransaction): Result {
  if (transaction.isOpen) endTransaction(transaction, { state: 'aborting' });
  const { state } = transaction.row;
  return state === 'aborting' || state === 'aborted' ? 'NONE' : 'INVALID_TXN_STATE';
}
