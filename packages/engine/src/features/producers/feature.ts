// Kafka producers as an engine feature: their commands, effects, checkpoint and expiry.

import { decodeUtf8 } from '@queen-ts/base';
import { byTenant, dueRows } from '../../state/background/due-rows.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { deleteProducersOf, planInitProducer, REMOVED_MAX, removeProducer } from './lifetime.ts';
import { planProduce } from './produce.ts';
import { Producers } from './state.ts';

/** Expired producers wait this long, so that their removals share an entry. */
const SWEEP_DELAY_US = 60_000_000;

/** Record batches, producer ids and sequence numbers. */
export const PRODUCERS: EngineFeature = {
  commands: { produce: planProduce, initProducer: planInitProducer },
  effects: {
    producerIdTaken: {
      apply(state, { id }) {
        state.feature(Producers).lastId = id;
      },
      livePayload: null,
    },
    producerRowPut: {
      apply: (state, { key, value, expiresUs = Infinity }) =>
        state.feature(Producers).put({ key, value, deadlineUs: expiresUs }),
      livePayload: null,
    },
    producerRowRemove: {
      apply: (state, { key }) => state.feature(Producers).remove(key),
      livePayload: null,
    },
    producerRows: {
      apply: (state, { rows }) => state.feature(Producers).load(rows),
      livePayload: null,
    },
  },
  checkpoint(state) {
    const { table, lastId } = state.feature(Producers);
    const head = lastId === 0 ? [] : [{ kind: 'producerIdTaken', id: lastId } as const];
    return frozenRows(table, (rows) => ({ kind: 'producerRows', rows }), head);
  },
  *dump(state) {
    const { table, lastId } = state.feature(Producers);
    if (lastId !== 0) yield `last producer ${lastId}`;
    for (const { key, value, deadlineUs } of table.rows()) {
      yield `producer ${JSON.stringify(decodeUtf8(key, 0, key.length))} ${value.join()} ${deadlineUs}`;
    }
  },
  digest: (state) => state.feature(Producers).table.usedBytes,
  background: [
    dueRows({
      job: 'producer expiry',
      table: (state) => state.feature(Producers).table,
      turns: byTenant,
      delayUs: SWEEP_DELAY_US,
      plan: (context, row) => (removeProducer(context, row) > REMOVED_MAX ? 'paused' : 'planned'),
    }),
  ],
  data: {
    stateBytes: null,
    otherBytes: (state, tenant) => state.feature(Producers).bytesOf(tenant),
    removeTenant: deleteProducersOf,
    messages: null,
    queueDeleted: null,
    partitionRemoved: null,
  },
};
