// Connects timers to the engine.

import { assert } from '@queen-ts/base';
import type { EffectOf } from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import type { LiveRange } from '../../state/feature-types.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { State } from '../../state/state.ts';
import { removingRows } from '../../state/tenancy/remove-rows.ts';
import { splitTableKey } from '../../tables/table-keys.ts';
import { TIMER_FIRING } from './fire.ts';
import { planFireTimer } from './fire-now.ts';
import { planTimers, prepareTimers } from './plan.ts';
import { DELAYED_MESSAGES } from './remove-delayed.ts';
import { decodeRow, Timers } from './state.ts';
import type { TimerRow } from './state.ts';

/** Messages that are appended at a later time, unless they are cancelled. */
export const TIMERS: EngineFeature = {
  commands: { timers: planTimers, fireTimer: planFireTimer },
  riders: { timers: prepareTimers },
  effects: {
    timerPut: { apply: applyPut, livePayload: liveRecord },
    timerDelete: { apply: applyDelete, livePayload: null },
    timerRows: { apply: (state, { rows }) => state.feature(Timers).load(rows), livePayload: null },
  },
  checkpoint: (state) =>
    frozenRows(state.feature(Timers).table, (rows) => ({ kind: 'timerRows', rows })),
  dump: dumpTimers,
  digest: (state) => state.feature(Timers).table.count,
  background: TIMER_FIRING,
  createsQueues: true,
  data: {
    stateBytes: (state, tenant) => state.feature(Timers).usage.get(tenant)?.rowBytes,
    otherBytes: (state, tenant) => state.feature(Timers).usage.get(tenant)?.bytes,
    removeTenant: removingRows(Timers, (key) => ({ kind: 'timerDelete', key })),
    messages: DELAYED_MESSAGES,
    queueDeleted: null,
    partitionRemoved: null,
  },
};

function applyPut(state: State, effect: EffectOf<'timerPut'>): void {
  const old = state.feature(Timers).put(effect);
  if (old !== undefined && !isSameRecord(old, effect))
    state.releaseRecord(old.headSize + old.payloadSize);
}

function applyDelete(state: State, { key }: EffectOf<'timerDelete'>): void {
  const old = state.feature(Timers).delete(key);
  assert(old !== undefined, 'a timer that is not pending is removed');
  state.releaseRecord(old.headSize + old.payloadSize);
}

function liveRecord(state: State, effect: EffectOf<'timerPut'>, entryIndex: number): LiveRange[] {
  if (effect.entryIndex !== entryIndex) return [];
  const row = state.feature(Timers).get(effect.key);
  if (row === undefined || !isSameRecord(row, effect)) return [];
  return [{ from: row.recordStart, toExclusive: row.recordStart + row.headSize + row.payloadSize }];
}

function isSameRecord(left: TimerRow, right: TimerRow): boolean {
  return left.entryIndex === right.entryIndex && left.recordStart === right.recordStart;
}

function* dumpTimers(state: State): Generator<string> {
  const { table, usage } = state.feature(Timers);
  for (const row of table.rows()) {
    yield `timer ${JSON.stringify({ ...decodeRow(row), key: splitTableKey(row.key, 2) })}`;
  }
  const sums = [...usage].flatMap(([tenant, { queues }]) =>
    [...queues].map(
      ([name, { count, bytes, indexed }]) =>
        `timers of ${tenant} ${JSON.stringify([name, { count, bytes, indexed }])}`,
    ),
  );
  yield* sums.sort();
}
