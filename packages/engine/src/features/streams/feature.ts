// Streams as an engine feature.

import { dueRows } from '../../state/background/due-rows.ts';
import { chargeWork, WORK } from '../../state/work.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { planClaimStream } from './claim.ts';
import { planStreamCycle } from './cycle.ts';
import { deleteStreamsOf, planDeleteStream, planRegisterStream, sweepMarker } from './registry.ts';
import { Streams } from './state.ts';

/** Queries, their state, and cycles. */
export const STREAMS: EngineFeature = {
  commands: {
    registerStream: planRegisterStream,
    deleteStream: planDeleteStream,
    claimStream: planClaimStream,
    streamCycle: planStreamCycle,
  },
  effects: {
    streamQuery: {
      apply: (state, effect) => state.feature(Streams).setQuery(effect),
      livePayload: null,
    },
    streamState: {
      apply: (state, effect) => state.feature(Streams).write(effect),
      livePayload: null,
    },
    streamSwept: {
      apply: (state, { key }) => void state.feature(Streams).table.delete(key),
      livePayload: null,
    },
    streamRows: {
      apply: (state, { rows }) => state.feature(Streams).load(rows),
      livePayload: null,
    },
  },
  keepsPartition: (state, partition) => state.feature(Streams).hasState(partition),
  checkpoint: (state) =>
    frozenRows(state.feature(Streams).table, (rows) => ({ kind: 'streamRows', rows })),
  *dump(state) {
    const { bytesByTenant } = state.feature(Streams).usage;
    yield* Array.from(bytesByTenant, (sum) => `streaming bytes of ${sum.join(': ')}`).toSorted();
    for (const { key, value } of state.feature(Streams).table.rows()) {
      yield `stream ${key.join()} ${value.join()}`;
    }
  },
  digest: (state) => state.feature(Streams).table.usedBytes,
  background: [
    dueRows({
      job: 'stream state expiry',
      table: (state) => state.feature(Streams).table,
      turns: null,
      plan(context, { key }) {
        const rows = sweepMarker(context, key, context.limits.stepRowsMax);
        chargeWork(context.state, rows * WORK.ROW);
        return rows === context.limits.stepRowsMax ? 'paused' : 'planned';
      },
    }),
  ],
  data: {
    stateBytes: (state, tenant) => state.feature(Streams).bytesOf(tenant),
    otherBytes: null,
    removeTenant: deleteStreamsOf,
    messages: null,
    queueDeleted: null,
    partitionRemoved: (state, partition) => state.feature(Streams).dropPartition(partition),
  },
};
