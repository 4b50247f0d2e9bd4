// Delivery notes as an engine feature: their effects, checkpoint and expiry.

import { decodeUtf8 } from '@queen-ts/base';
import { byTenant, dueRows } from '../../state/background/due-rows.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { removingRows } from '../../state/tenancy/remove-rows.ts';
import { DeliveryNotes } from './state.ts';

/** Expired notes wait this long, so that their removals share an entry. */
const SWEEP_DELAY_US = 60_000_000;

/** The last errors of ordered groups, and the names of workers. */
export const DELIVERY_NOTES: EngineFeature = {
  commands: {},
  effects: {
    notePut: {
      apply: (state, { key, value, expiresUs }) =>
        state.feature(DeliveryNotes).put({ key, value, deadlineUs: expiresUs }),
      livePayload: null,
    },
    noteRemove: {
      apply: (state, { key }) => state.feature(DeliveryNotes).remove(key),
      livePayload: null,
    },
    noteRows: {
      apply: (state, { rows }) => state.feature(DeliveryNotes).load(rows),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(state.feature(DeliveryNotes).table, (rows) => ({ kind: 'noteRows', rows })),
  *dump(state) {
    for (const { key, value, deadlineUs } of state.feature(DeliveryNotes).table.rows()) {
      yield `note ${JSON.stringify(decodeUtf8(key, 0, key.length))} ${value.join()} ${deadlineUs}`;
    }
  },
  digest: (state) => state.feature(DeliveryNotes).table.usedBytes,
  background: [
    dueRows({
      job: 'delivery note expiry',
      table: (state) => state.feature(DeliveryNotes).table,
      turns: byTenant,
      delayUs: SWEEP_DELAY_US,
      plan: (context, { key }) => context.emit({ kind: 'noteRemove', key }),
    }),
  ],
  data: {
    stateBytes: null,
    otherBytes: (state, tenant) => state.feature(DeliveryNotes).bytesOf(tenant),
    removeTenant: removingRows(DeliveryNotes, (key) => ({ kind: 'noteRemove', key })),
    messages: null,
    queueDeleted: null,
    partitionRemoved: null,
  },
};
