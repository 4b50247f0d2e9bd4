// Connects Kafka transactions to the engine (ADR 0074).

import { decodeUtf8 } from '@queen-ts/base';
import type { EffectOf } from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import type { LiveRange } from '../../state/feature-types.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { State } from '../../state/state.ts';
import { deleteTransactionsOf, TRANSACTION_UPKEEP } from './ending.ts';
import { planKafkaTransaction } from './plan.ts';
import { batchOf, KafkaTransactions, rangeOf } from './state.ts';

/** Transactional ids, and the batches and offsets of their open transactions. */
export const KAFKA_TRANSACTIONS: EngineFeature = {
  commands: { kafkaTransaction: planKafkaTransaction },
  effects: {
    kafkaTransactionPut: {
      apply: (state, { key, value, deadlineUs = Infinity }) =>
        state.feature(KafkaTransactions).put({ key, value, deadlineUs }),
      livePayload: null,
    },
    kafkaBatchStaged: {
      apply: (state, { key, value }) =>
        state.feature(KafkaTransactions).put({ key, value, deadlineUs: Infinity }),
      livePayload: liveBatch,
    },
    kafkaTransactionRemove: {
      apply: (state, { key }) => state.feature(KafkaTransactions).remove(key),
      livePayload: null,
    },
    kafkaTransactionRows: {
      apply: (state, { rows }) => state.feature(KafkaTransactions).load(rows),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(state.feature(KafkaTransactions).table, (rows) => ({
      kind: 'kafkaTransactionRows',
      rows,
    })),
  *dump(state) {
    const { table, rowBytes, reservedBytes } = state.feature(KafkaTransactions);
    for (const { key, value, deadlineUs } of table.rows()) {
      const name = JSON.stringify(decodeUtf8(key, 0, key.length));
      yield `kafka transaction ${name} ${value.join()} ${deadlineUs}`;
    }
    yield* Array.from(rowBytes, ([tenant, bytes]) => {
      return `kafka transactions of ${tenant}: ${bytes} bytes reserve ${reservedBytes.get(tenant) ?? 0}`;
    }).sort();
  },
  digest: (state) => state.feature(KafkaTransactions).table.usedBytes,
  background: [TRANSACTION_UPKEEP],
  // What is staged for a deleted topic goes when its transaction ends.
  data: {
    stateBytes: (state, tenant) => state.feature(KafkaTransactions).rowBytes.get(tenant),
    otherBytes: (state, tenant) => state.feature(KafkaTransactions).reservedBytes.get(tenant),
    removeTenant: deleteTransactionsOf,
    messages: null,
    queueDeleted: null,
    partitionRemoved,
  },
};

/** A commit appends nothing to a deleted topic, so the room of its partitions is free at once. */
function partitionRemoved(state: State, partition: number): void {
  const queue = state.queueOf(state.partitions.numbers.get(partition));
  if (queue !== undefined && queue.laneCount > 0)
    state.feature(KafkaTransactions).reservations.noteRemoval();
}

/** The next transaction of an id uses the same keys, so the addresses are compared. */
function liveBatch(
  state: State,
  effect: EffectOf<'kafkaBatchStaged'>,
  entryIndex: number,
): LiveRange[] {
  const batch = batchOf(state.feature(KafkaTransactions).table.get(effect.key));
  const isSame =
    batch?.entryIndex === entryIndex && batch.recordStart === batchOf(effect)!.recordStart;
  return isSame ? [rangeOf(batch)] : [];
}
