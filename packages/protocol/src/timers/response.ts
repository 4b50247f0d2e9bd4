// The results of timer operations, as the timer routes and transactions show them.

import { formatTimestampUs, formatUuid, idPlus } from '@queen-ts/base';
import { TIMER_STATUS, timerTxn } from './feature.ts';
import type { TimersCommand, TimersOutcome } from './feature.ts';

/** What became of one operation. */
export interface TimerResult {
  readonly ok: boolean;
  readonly status: keyof typeof TIMER_STATUS;
  readonly queue: string;
  readonly timerKey: string;
  readonly txn: string | null;
  readonly messageId?: string;
  readonly deliverAt?: string;
}

/** One result per operation. */
export function timerResults(command: TimersCommand, outcome: TimersOutcome): TimerResult[] {
  return command.operations.map((_, position) => timerResult(command, outcome, position));
}

/** The result of the operation at `position`. */
export function timerResult(
  { operations }: TimersCommand,
  { nowUs, idBase, statuses, cancelledTxns }: TimersOutcome,
  position: number,
): TimerResult {
  const operation = operations[position]!;
  const { queue, timerKey } = operation;
  if (operation.op === 'schedule') {
    return {
      ok: true,
      status: statuses[position] === TIMER_STATUS.scheduled ? 'scheduled' : 'rescheduled',
      queue,
      timerKey,
      txn: timerTxn(operation, idBase, position),
      messageId: formatUuid(idPlus(idBase, position)),
      deliverAt: formatTimestampUs(nowUs + operation.delayUs),
    };
  }
  return statuses[position] === TIMER_STATUS.absent
    ? { ok: false, status: 'absent', queue, timerKey, txn: operation.txn ?? null }
    : { ok: true, status: 'cancelled', queue, timerKey, txn: cancelledTxns[position]! };
}
