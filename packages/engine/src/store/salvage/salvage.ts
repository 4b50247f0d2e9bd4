// Finds what a state has lost with damaged segments, and changes the state so that nothing waits for it (docs/internals/salvage.md).

import { FAMILY } from '@queen-ts/base';
import type { Remains } from '@queen-ts/base';
import { EFFECT } from '@queen-ts/protocol';
import type { Effect, PayloadReader } from '@queen-ts/protocol';
import {
  batchOf,
  decodeRow as decodeStaged,
  encodeRow,
  KafkaTransactions,
  laneKey,
} from '../../features/kafka-transactions/state.ts';
import { addressOf } from '../../features/timers/key.ts';
import { decodeRow, Timers } from '../../features/timers/state.ts';
import { applyEffect } from '../../messaging/apply-effect.ts';
import type { State } from '../../state/state.ts';
import { splitTableKey } from '../../tables/table-keys.ts';
import { LaneSalvage } from './lanes.ts';
import { salvagePartition } from './partitions.ts';
import { Survey } from './survey.ts';
import { lostJobData } from './jobs.ts';

/** It can be repeated on its own result. Not replicated: only for a checkpoint that replaces the log. */
export function salvageState(
  state: State,
  remains: Remains,
  log: PayloadReader,
): Pick<Survey, 'losses' | 'placeholders'> {
  const survey = new Survey(state, remains, log);
  for (const queue of state.queues.values()) {
    if (queue.isDeleted || survey.damageOf(queue.number, 0, Infinity) === undefined) continue;
    for (let ordinal = 0; ordinal < queue.partitions.end; ordinal += 1) {
      const row = queue.partitions.row(ordinal);
      if (row !== 0) salvagePartition(survey, queue, row);
    }
    for (const row of state.lanes.rowsOf(queue.number)) new LaneSalvage(survey, queue, row).run();
  }
  const removals = [
    ...lostDeadLetters(survey),
    ...lostTimers(survey),
    ...lostBatches(survey),
    ...lostJobData(survey),
  ];
  for (const effect of removals) applyEffect(state, effect);
  return survey;
}

function* lostDeadLetters(survey: Survey): Generator<Effect> {
  const { deadLetters: letters, partitions } = survey.state;
  for (let row = 1; row <= letters.lastRow; row += 1) {
    const deadLetter = letters.number.get(row);
    if (deadLetter === 0 || letters.numbers.get(deadLetter) !== row) continue;
    const partitionRow = letters.partitionRow.get(row);
    const queue = survey.state.queueOf(partitionRow);
    const address = {
      entryIndex: letters.entryIndex.get(row),
      blockStart: letters.recordStart.get(row),
      blockSize: letters.recordSize.get(row),
    };
    if (queue === undefined || !survey.isLost(FAMILY.DEAD_LETTERS, address)) continue;
    survey.note({
      kind: 'deadLetter',
      tenant: queue.tenant,
      queue: queue.name,
      name: partitions.names.nameText(partitionRow),
      offset: letters.offset.get(row),
      count: 1,
    });
    yield { kind: EFFECT.DEAD_LETTER_DELETE, deadLetter };
  }
}

function* lostTimers(survey: Survey): Generator<Effect> {
  for (const row of survey.state.feature(Timers).table.rows()) {
    const { key, entryIndex, recordStart: blockStart, headSize, payloadSize } = decodeRow(row);
    if (
      !survey.isLost(FAMILY.TIMERS, { entryIndex, blockStart, blockSize: headSize + payloadSize })
    )
      continue;
    const { tenant, queue, timerKey: name } = addressOf(key);
    survey.note({ kind: 'timer', tenant, queue, name, offset: null, count: 1 });
    yield { kind: 'timerDelete', key };
  }
}

/** The row that sums up a transaction's batches for a lane goes with the last of them, so it must name one that is kept. */
function* lostBatches(survey: Survey): Generator<Effect> {
  const { table } = survey.state.feature(KafkaTransactions);
  const lastKept = new Map<string, number>();
  for (const row of table.rows()) {
    const batch = batchOf(row);
    if (batch === undefined) continue;
    const { entryIndex, recordStart: blockStart, recordSize: blockSize } = batch;
    const [tenant, , name = ''] = splitTableKey(row.key, 3);
    const key = laneKey(tenant, batch.queue, batch.lane, name);
    if (!survey.isLost(FAMILY.TIMERS, { entryIndex, blockStart, blockSize })) {
      lastKept.set(key.join(), batch.number);
      continue;
    }
    const queue = survey.state.queues.get(batch.queue)?.name ?? null;
    survey.note({ kind: 'transactionBatch', tenant, queue, name, offset: null, count: 1 });
    yield { kind: 'kafkaTransactionRemove', key: row.key.slice() };
    const [sum, lastBatch] = [decodeStaged<'l'>(table.get(key)!.value), lastKept.get(key.join())];
    if (sum.lastBatch !== batch.number) continue;
    yield lastBatch === undefined
      ? { kind: 'kafkaTransactionRemove', key }
      : {
          kind: 'kafkaTransactionPut',
          key,
          value: encodeRow({ ...sum, lastBatch }),
          deadlineUs: undefined,
        };
  }
}
