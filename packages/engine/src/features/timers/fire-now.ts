// Fires one timer before it is due, at an operator's request.

import type { CommandOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import { refusePaused } from '../../messaging/push/paused.ts';
import { refuseAnotherQueue } from '../../messaging/queues/create.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { slabKey } from '../../tables/table-keys.ts';
import { StateSwitches } from '../state-switches/feature.ts';
import { appendMessage } from './fire.ts';
import { readRecord } from './record.ts';
import { Timers } from './state.ts';

/** Appends the message and removes the timer in one entry. A timer that cannot fire stays as it is. */
export function planFireTimer(
  context: PlanContext,
  { queue, timerKey }: CommandOf<'fireTimer'>,
): OutcomeFor<'fireTimer'> | Refused {
  const { state, scope, slab } = context;
  const key = slabKey(slab, scope.tenant, [queue, timerKey]);
  const row = state.feature(Timers).get(key);
  if (row === undefined) return { kind: 'fireTimer', txn: undefined };
  const refusal =
    refusePaused(context) ?? refuseSwitchedOff(context) ?? refuseAnotherQueue(context, queue);
  if (refusal !== undefined) return refusal;
  const record = readRecord(state, row);
  state.openBlocks.charge(row.headSize + row.payloadSize);
  const { fires } = state.feature(Timers);
  const duplicatesBefore = fires.duplicate;
  const error = appendMessage(context, { queue, key }, () => record);
  if (error !== undefined) {
    const message = `the queue did not accept the message (${error}); the timer is still pending`;
    return { kind: 'refused', code: 'bad_request', message };
  }
  context.emit({ kind: 'timerDelete', key });
  context.mention(queue, record.partition);
  const isDuplicate = fires.duplicate > duplicatesBefore;
  return { kind: 'fireTimer', txn: record.txn, ...(isDuplicate && { duplicate: true }) };
}

function refuseSwitchedOff({ state }: PlanContext): Refused | undefined {
  if (state.feature(StateSwitches).timersFire) return undefined;
  const message = 'an operator has switched off the firing of timers: try again later';
  return { kind: 'refused', code: 'timers_disabled', message };
}
