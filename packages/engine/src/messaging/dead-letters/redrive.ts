// One step of a redrive or of a purge by filter. The receiving node has searched; the leader acts on the
// dead letters that still exist.

import { EFFECT } from '@queen-ts/protocol';
import type { CommandOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { COST_BYTES_PER_WORK, STEP_WORK } from '../../state/work.ts';
import { deadLetterRow } from './id.ts';
import { planReplayDeadLetter } from './replay.ts';

/** Rows that a step of a redrive changes at most, beyond those of its first dead letter. */
const REDRIVE_ROWS_MAX = 2048;

/**
 * Replays dead letters in order. A refusal ends the step. It is returned only if the step did
 * nothing else; otherwise the next step begins with that dead letter.
 */
export function planRedrive(
  context: PlanContext,
  command: CommandOf<'redrive'>,
): OutcomeFor<'redrive'> | Refused {
  const { state } = context;
  const groupCount = context.scope.queueNamed(command.queue)?.groups.length ?? 0;
  const counts = { kind: 'redrive' as const, moved: 0, duplicates: 0 };
  const costEnd = state.openBlocks.costBytes + STEP_WORK * COST_BYTES_PER_WORK;
  let rowsLeft = REDRIVE_ROWS_MAX;
  for (const replay of command.replays) {
    const row = deadLetterRow(state, replay.id);
    if (row === 0) continue;
    const rest = { ...command.searched, after: state.deadLetters.number.get(row) - 1 };
    if (rowsLeft <= 0 || state.openBlocks.costBytes >= costEnd) return { ...counts, rest };
    rowsLeft -= replay.onlyFailedGroup === false ? 1 : Math.max(1, groupCount);
    const outcome = planReplayDeadLetter(context, replay);
    const error = outcome.kind === 'refused' ? outcome : outcome.push?.errors?.get(0);
    if (error !== undefined) {
      const isFirst = counts.moved + counts.duplicates === 0;
      return isFirst ? { ...error, kind: 'refused' } : { ...counts, rest };
    }
    if (outcome.kind === 'refused' || outcome.result === 'gone') continue;
    counts[outcome.result === 'moved' ? 'moved' : 'duplicates'] += 1;
  }
  return { ...counts, rest: command.rest };
}

/** Deletes the dead letters that still exist. */
export function planDiscard(
  context: PlanContext,
  { ids, rest }: CommandOf<'discard'>,
): OutcomeFor<'discard'> {
  const { state, scope } = context;
  const { deadLetters } = state;
  let deleted = 0;
  for (const id of ids) {
    const row = deadLetterRow(state, id);
    if (row === 0 || scope.queueOf(deadLetters.partitionRow.get(row)) === undefined) continue;
    context.emit({ kind: EFFECT.DEAD_LETTER_DELETE, deadLetter: deadLetters.number.get(row) });
    deleted += 1;
  }
  return { kind: 'discard', deleted, rest };
}
