// Dispatches each effect to the function that applies it. The leader calls it while planning and
// replicas while applying; nothing else changes the replicated state.

import { asAppends, EFFECT } from '@queen-ts/protocol';
import type { Effect } from '@queen-ts/protocol';
import type { State } from '../state/state.ts';
import { applyDeadLetterDelete, applyDeadLetterPut } from './dead-letters/apply.ts';
import { applyGenesis } from './genesis.ts';
import { applyGroupDelete, applyGroupPut } from './groups/apply.ts';
import { applyCursorDelete, applyCursorPut } from './groups/apply-cursor.ts';
import { applyCursorsComplete, applyCursorsLease } from './groups/apply-cursor-batch.ts';
import { applyPartitionDelete, applyPartitionPut } from './partitions/apply.ts';
import {
  applyHandoutPut,
  applyHandoutReset,
  applyHandoutSettle,
} from './pop-mode/apply-handout.ts';
import { applyGroupMode, applyReceiptKeys } from './pop-mode/apply-mode.ts';
import { applyAppends } from './push/apply.ts';
import { applyQueueDelete, applyQueuePut } from './queues/apply.ts';
import { applyLogStart } from './retention/apply.ts';

/** Applies one effect. Throws InvariantError when it does not fit the state. */
export function applyEffect(state: State, effect: Effect): void {
  switch (effect.kind) {
    case EFFECT.GENESIS:
      return applyGenesis(state, effect);
    case EFFECT.QUEUE_PUT:
      return applyQueuePut(state, effect);
    case EFFECT.QUEUE_DELETE:
      return applyQueueDelete(state, effect);
    case EFFECT.PARTITION_PUT:
      return applyPartitionPut(state, effect);
    case EFFECT.PARTITION_DELETE:
      return applyPartitionDelete(state, effect);
    case EFFECT.APPEND:
      return applyAppends(state, asAppends(effect));
    case EFFECT.APPENDS:
      return applyAppends(state, effect);
    case EFFECT.LOG_START:
      return applyLogStart(state, effect);
    case EFFECT.GROUP_PUT:
      return applyGroupPut(state, effect);
    case EFFECT.GROUP_DELETE:
      return applyGroupDelete(state, effect);
    case EFFECT.CURSOR_PUT:
      return applyCursorPut(state, effect);
    case EFFECT.CURSORS_LEASE:
      return applyCursorsLease(state, effect);
    case EFFECT.CURSORS_COMPLETE:
      return applyCursorsComplete(state, effect);
    case EFFECT.CURSOR_DELETE:
      return applyCursorDelete(state, effect);
    case EFFECT.DEAD_LETTER_PUT:
      return applyDeadLetterPut(state, effect);
    case EFFECT.DEAD_LETTER_DELETE:
      return applyDeadLetterDelete(state, effect);
    case EFFECT.RECEIPT_KEYS:
      return applyReceiptKeys(state, effect);
    case EFFECT.GROUP_MODE:
      return applyGroupMode(state, effect);
    case EFFECT.HANDOUT_PUT:
      return applyHandoutPut(state, effect);
    case EFFECT.HANDOUT_SETTLE:
      return applyHandoutSettle(state, effect);
    case EFFECT.HANDOUT_RESET:
      return applyHandoutReset(state, effect);
    default:
      return state.features.apply(state, effect);
  }
}
