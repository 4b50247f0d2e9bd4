// Connects schedules to the engine.

import { assert } from '@queen-ts/base';
import type { EffectOf } from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { State } from '../../state/state.ts';
import { removingRows } from '../../state/tenancy/remove-rows.ts';
import { splitTableKey } from '../../tables/table-keys.ts';
import { SCHEDULE_FIRING } from './fire.ts';
import { planSchedule } from './plan.ts';
import { decodeSchedule, Schedules } from './state.ts';

/** Messages that are appended again and again, by a cron expression or at an interval. */
export const SCHEDULES: EngineFeature = {
  commands: { schedule: planSchedule },
  effects: {
    scheduleSet: {
      apply: (state, { key, row: value }) =>
        state.feature(Schedules).put(key, decodeSchedule({ value })),
      livePayload: null,
    },
    schedulePut: {
      apply(state, effect) {
        const schedules = state.feature(Schedules);
        const { manualRuns, lastManualMs } = schedules.get(effect.key) ?? {};
        schedules.put(effect.key, { ...effect, manualRuns, lastManualMs });
      },
      livePayload: null,
    },
    scheduleProgress: { apply: applyProgress, livePayload: null },
    scheduleOverlap: { apply: applyProgress, livePayload: null },
    scheduleManualRuns: { apply: applyProgress, livePayload: null },
    scheduleDelete: {
      apply: (state, { key }) => state.feature(Schedules).delete(key),
      livePayload: null,
    },
    schedulesAligned: {
      apply: (state, effect) => void (state.feature(Schedules).aligned = effect),
      livePayload: null,
    },
    scheduleRows: {
      apply: (state, { rows }) => state.feature(Schedules).load(rows),
      livePayload: null,
    },
  },
  checkpoint(state) {
    const { table, aligned } = state.feature(Schedules);
    const head = aligned.stepUs === 0 ? [] : [aligned];
    return frozenRows(table, (rows) => ({ kind: 'scheduleRows', rows }), head);
  },
  dump: dumpSchedules,
  digest: (state) => state.feature(Schedules).table.usedBytes,
  background: SCHEDULE_FIRING,
  createsQueues: true,
  data: {
    stateBytes: (state, tenant) => state.feature(Schedules).usage.get(tenant)?.bytes,
    otherBytes: null,
    removeTenant: removingRows(Schedules, (key) => ({ kind: 'scheduleDelete', key })),
    messages: null,
    queueDeleted: null,
    partitionRemoved: null,
  },
};

function applyProgress(
  state: State,
  { key, ...change }: EffectOf<'scheduleProgress' | 'scheduleOverlap' | 'scheduleManualRuns'>,
): void {
  const schedules = state.feature(Schedules);
  const row = schedules.get(key);
  assert(row !== undefined, 'a schedule that does not exist makes progress');
  schedules.put(key, { ...row, ...change });
}

function* dumpSchedules(state: State): Generator<string> {
  const { table, usage, counts, aligned } = state.feature(Schedules);
  for (const row of table.rows()) {
    yield `schedule ${toJson({ key: splitTableKey(row.key, 1), ...decodeSchedule(row) })}`;
  }
  yield* [...usage].map((entry) => `schedules of ${toJson(entry)}`).sort();
  if (table.count > 0) yield `schedules ${toJson(counts)}`;
  if (aligned.stepUs > 0) yield `schedules aligned to ${toJson([aligned.stepUs, aligned.after])}`;
}

function toJson(value: unknown): string {
  return JSON.stringify(value, (_name, it: unknown) => (it instanceof Uint8Array ? it.join() : it));
}
