// Enforces `dlqRetentionSeconds`: the leader removes expired dead letters in bounded steps.

import { EFFECT } from '@queen-ts/protocol';
import type { Progress } from '../../state/background/work.ts';
import type { EngineFeature } from '../../state/feature.ts';
import type { PlanContext } from '../../state/plan-context.ts';

/** This feature only has background work. Its state is derived from the dead-letter table. */
export const DEAD_LETTER_RETENTION: EngineFeature = {
  commands: {},
  effects: {},
  checkpoint: () => [],
  dump: () => [],
  background: [
    {
      job: 'dead letter expiry',
      nextUs: ({ deadLetterExpiry }) =>
        deadLetterExpiry.due.size > 0 ? 0 : deadLetterExpiry.nextTimerUs(),
      planItem: removeExpired,
    },
  ],
  data: null,
};

/** Each removal schedules the next dead letter of its queue, so queues take turns. */
function removeExpired(context: PlanContext): Progress {
  const { state } = context;
  const { deadLetters, deadLetterExpiry: expiry } = state;
  if (expiry.due.size === 0) return 'idle';
  const row = expiry.due.shift();
  const deadLetter = deadLetters.number.get(row);
  if (deadLetters.numbers.get(deadLetter) !== row) return 'planned';
  const queue = state.queueOf(deadLetters.partitionRow.get(row));
  if (queue?.oldestDeadLetter !== row) return 'planned';
  // The option may have changed, or the clock may have been set back.
  if (expiry.expiresUs(queue) > state.nowUs) expiry.schedule(queue);
  else {
    context.emit({ kind: EFFECT.DEAD_LETTER_DELETE, deadLetter });
    expiry.removedCount += 1;
    if (expiry.expiresUs(queue) <= state.nowUs) expiry.due.push(queue.oldestDeadLetter);
  }
  return 'planned';
}
