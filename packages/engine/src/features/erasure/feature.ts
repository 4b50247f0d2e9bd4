// The erasure of entities as an engine feature.

import { ErasureMarks } from '../../state/erasure-marks.ts';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import { removingRows } from '../../state/tenancy/remove-rows.ts';
import { MARK_EXPIRY } from './marks.ts';
import { planErase } from './plan.ts';
import { ErasedSubjects, eraseDueResults } from './results.ts';

/** The command, and the marks that it leaves in topics. */
export const ERASURE: EngineFeature = {
  commands: { erase: planErase },
  effects: {
    erasureMarkPut: {
      apply(state, { key, value, checkUs }) {
        state.feature(ErasureMarks).table.set(key, value, checkUs);
        state.releases += 1;
      },
      livePayload: null,
    },
    erasureMarkRemove: {
      apply: (state, { key }) => void state.feature(ErasureMarks).table.delete(key),
      livePayload: null,
    },
    resultsErased: {
      apply: (state, subject) => void state.feature(ErasedSubjects).due.push(subject),
      livePayload: null,
    },
    erasureMarkRows: {
      apply: (state, { rows }) => state.feature(ErasureMarks).table.load(rows),
      livePayload: null,
    },
  },
  entryEnded: eraseDueResults,
  checkpoint: (state) =>
    frozenRows(state.feature(ErasureMarks).table, (rows) => ({ kind: 'erasureMarkRows', rows })),
  *dump(state) {
    for (const { key, value, deadlineUs } of state.feature(ErasureMarks).table.rows()) {
      yield `erasure mark ${key.join()} ${value.join()} ${deadlineUs}`;
    }
  },
  digest: (state) => state.feature(ErasureMarks).table.usedBytes,
  background: [MARK_EXPIRY],
  data: {
    stateBytes: null,
    otherBytes: null,
    removeTenant: removingRows(ErasureMarks, (key) => ({ kind: 'erasureMarkRemove', key })),
    messages: null,
    queueDeleted: null,
    partitionRemoved: null,
  },
};
