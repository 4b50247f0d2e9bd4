// Plans the record batches of Kafka producers. Each one is a push to one lane that is stored whole or not at all, and
// an idempotent producer's sequence numbers are written in the same entry.

import { assert } from '@queen-ts/base';
import { PUSH_GROUP } from '@queen-ts/protocol';
import type {
  BatchResult,
  ErrorCode,
  OutcomeFor,
  ProduceBatch,
  ProduceCommand,
  PushCommand,
  Refused,
} from '@queen-ts/protocol';
import { hasRoomForAll } from '../../messaging/push/partition-room.ts';
import { refusePaused } from '../../messaging/push/paused.ts';
import { checkPush, demandOf, planAdmittedPush } from '../../messaging/push/push.ts';
import { missingKey, refuseUnsealed, sealingOf } from '../../messaging/push/sealing.ts';
import { addCosts, admitCost, NO_COST, pushCost } from '../../state/cost.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { STEP_WORK } from '../../state/work.ts';
import type { Cost } from '../../state/work.ts';
import { BatchTransactions, stageBatch } from '../kafka-transactions/batches.ts';
import type { PlannedTransaction } from '../kafka-transactions/planned-transaction.ts';
import { keepProducer, makeRoom, mayHaveExpired, roomFor } from './lifetime.ts';
import { judgeSequence, SEQUENCES_BYTES, withBatch } from './sequences.ts';
import { laneKey, producerKey, Producers } from './state.ts';

/** A command takes a further batch only while all of them stay within this size and {@link STEP_WORK}. */
const STEP_BYTES = 16 * 1024 * 1024;

const PRODUCERS_FULL = {
  code: 'state_full',
  message:
    'too many idempotent producers were active in the last 15 minutes: reuse producers, or raise QUEEN_STATE_MAX_BYTES',
} as const;

/** A batch for a lane that exists. */
interface Append {
  readonly queue: QueueState;
  readonly lane: number;
  readonly push: PushCommand;
  readonly cost: Cost;
}

/** Plans the batches in order, until the step is full or the tenant's rate is used up. */
export function planProduce(
  context: PlanContext,
  { batches }: ProduceCommand,
): OutcomeFor<'produce'> | Refused {
  const { state } = context;
  let refusal = refusePaused(context);
  for (const { push } of batches) refusal ??= refuseUnsealed(context, push);
  if (refusal !== undefined) return refusal;
  makeRoom(context, batches.filter(({ producer }) => producer !== undefined).length);
  const results: BatchResult[] = [];
  const transactions = new BatchTransactions(context);
  let total = NO_COST;
  for (const batch of batches) {
    const append = appendOf(context, batch);
    const isFirst = total === NO_COST;
    if (append !== undefined) total = addCosts(total, append.cost);
    if (!isFirst && (total.work > STEP_WORK || total.bytes > STEP_BYTES)) break;
    const result =
      append === undefined ? failed('unknownLane') : decide(context, append, batch, transactions);
    if (result.refusal?.code === 'rate_limited') break;
    results.push(result);
  }
  transactions.save();
  const dateMs = Math.floor(state.calendar.dateUs(state.nowUs) / 1000);
  return { kind: 'produce', results, throttleMs: context.quotas.rateWaitMs(context), dateMs };
}

function appendOf(context: PlanContext, { push: items, lane }: ProduceBatch): Append | undefined {
  const queue = context.scope.queueNamed(items.queues[0]!);
  if (queue === undefined || lane >= queue.laneCount) return undefined;
  const lanes = context.slab.words(items.groupColumns.length / PUSH_GROUP.WIDTH).fill(lane);
  const push = { ...items, lanes };
  return { queue, lane, push, cost: pushCost(context, push) };
}

function decide(
  context: PlanContext,
  append: Append,
  { producer }: ProduceBatch,
  transactions: BatchTransactions,
): BatchResult {
  if (producer === undefined) return store(context, append);
  const { transactionalId: id } = producer;
  const transaction = id === undefined ? undefined : transactions.find(id, producer);
  if (typeof transaction === 'string') return failed(transaction);
  const { state, scope } = context;
  const { queue, lane, push } = append;
  const { table } = state.feature(Producers);
  const ownKey = producerKey(scope.tenant, producer.id);
  const key = laneKey(scope.tenant, producer.id, queue.name, lane);
  const own = table.get(ownKey);
  const row = table.get(key)?.value;
  const batch = { ...producer, count: push.itemCount, queue: queue.number };
  const verdict = judgeSequence(row, batch, mayHaveExpired(own));
  if (typeof verdict === 'number') {
    return succeeded('duplicate', verdict, state.lanes.start(queue, lane), 0);
  }
  if (verdict !== 'next') return failed(verdict);
  if (row === undefined) {
    const growthBytes = table.growthOf(key, SEQUENCES_BYTES) + table.growthOf(ownKey, 1);
    if (growthBytes > roomFor(context)) return failed('refused', PRODUCERS_FULL);
  }
  const result = store(context, append, transaction);
  if (result.verdict !== 'stored') return result;
  // The rows that were read are views of the table, so the new value is made before the table changes.
  const value = withBatch(row, batch, result.baseOffset, context.slab.bytes(SEQUENCES_BYTES));
  keepProducer(context, ownKey, own);
  context.emit({ kind: 'producerRowPut', key, value, expiresUs: undefined });
  return result;
}

function store(
  context: PlanContext,
  append: Append,
  transaction?: PlannedTransaction,
): BatchResult {
  const { state } = context;
  const { queue, lane, push } = append;
  const refusal = refusalOf(context, append, transaction !== undefined);
  if (refusal !== undefined) return failed('refused', refusal);
  if (transaction !== undefined) {
    const staged = stageBatch(transaction, append);
    if (typeof staged !== 'number') return failed('refused', staged);
    return succeeded('stored', staged, state.lanes.start(queue, lane), 0);
  }
  const baseOffset = state.lanes.end(queue, lane);
  const { nextPartition } = state;
  const { errors } = planAdmittedPush(context, push);
  assert(errors === undefined, 'a record batch was stored in part');
  const newPartitions = state.nextPartition - nextPartition;
  return succeeded('stored', baseOffset, state.lanes.start(queue, lane), newPartitions);
}

/** Everything that could refuse the push, or a single partition of it. Staging checks the partition limit itself. */
function refusalOf(
  context: PlanContext,
  { queue, push, cost }: Append,
  isStaged: boolean,
): BatchResult['refusal'] {
  const refusal =
    missingKey(queue, sealingOf(push, 0)) ??
    admitCost(context, cost) ??
    context.quotas.refusePush(context, push, demandOf);
  const mayFailInPart =
    queue.isReader ||
    context.spent.partition ||
    (!isStaged && !hasRoomForAll(context, push)) ||
    cost.bytes > context.limits.entryBytesMax;
  if (refusal !== undefined || !mayFailInPart) return refusal;
  const problem = checkPush(context, push, {
    allowsDuplicates: true,
    ignoresPartitionLimit: isStaged,
  });
  return problem && { code: problem.reason as ErrorCode, message: problem.message };
}

function succeeded(
  verdict: 'stored' | 'duplicate',
  baseOffset: number,
  startOffset: number,
  newPartitions: number,
): BatchResult {
  return { verdict, baseOffset, startOffset, newPartitions, refusal: undefined };
}

function failed(verdict: BatchResult['verdict'], cause?: BatchResult['refusal']): BatchResult {
  const refusal = cause && { code: cause.code, message: cause.message };
  return { verdict, baseOffset: -1, startOffset: -1, newPartitions: 0, refusal };
}
