// Gives messaging's hooks to the files of this folder.

import type { AckCommand, BlockSpan, Refused, SettleCommand } from '@queen-ts/protocol';
import { BatchLimits } from '../../../messaging/pop/batch-limits.ts';
import type {
  AckReports,
  AckedBatch,
  CursorMove,
  CursorNotes,
  DeliveryKind,
  GroupAt,
  GroupMessage,
  HandoutVerdict,
  JobHooks,
  JobMarks,
  JobReplay,
  MessageFate,
  MoveCursor,
  MovedRange,
  NamedBatch,
  OnCopied,
  QueueChange,
  ReplayedLetter,
} from '../../../state/job-hooks.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { GroupState, QueueState } from '../../../state/queue-state.ts';
import { GuardedMessages } from '../../../state/skips/guarded.ts';
import type { State } from '../../../state/state.ts';
import { dropProvisionalCursor, isProvisional } from '../cancellation/provisional-cursors.ts';
import { delayedOffsetOf } from '../cancellation/retry-delays.ts';
import { fittingEnd, placeAt, unsteppedEnd } from '../places.ts';
import { Jobs } from '../records/state.ts';
import { moveWaiting } from '../suspension/move-waiting.ts';
import { completeLease, followLateAck, settleBatch, settleHandout } from './acks.ts';
import { marksOf, startJobs } from './deliveries.ts';
import { failJob, fateOf } from './failures.ts';
import { followMove, followQueueChange } from './moves.ts';
import { refuseReports } from './refuse-reports.ts';
import { prepareReplay } from './replays.ts';
import { followRoute } from './routes.ts';

export class JobTracker implements JobHooks {
  readonly #context: PlanContext;
  readonly #state: State;

  constructor(context: PlanContext) {
    this.#context = context;
    this.#state = context.state;
  }

  moved(row: number, group: GroupState | undefined, ranges: readonly MovedRange[]): void {
    followMove(this.#context, row, group, ranges);
  }

  queueChanged(queue: QueueState, change: QueueChange): void {
    followQueueChange(this.#context, queue, change);
  }

  fittingEnd(at: GroupAt, from: number, toExclusive: number, room: { bytes: number }): number {
    return fittingEnd(this.#state, at.row, [from, toExclusive], room);
  }

  unsteppedEnd(at: GroupAt, from: number, toExclusive: number, countMax: number): number {
    return unsteppedEnd(this.#state, at, [from, toExclusive], countMax);
  }

  allowsBatch(at: GroupAt): boolean {
    const state = this.#state;
    const { cancellingCount, places } = state.feature(Jobs);
    return (
      !isProvisional(state, at) &&
      !state.feature(BatchLimits).has(at) &&
      !state.skips.hasHeld(at.row) &&
      state.feature(GuardedMessages).next(at) === Infinity &&
      // The completion of such a job may cancel it.
      (cancellingCount === 0 || !places.steppedFrom(placeAt(state, at.row, 0)))
    );
  }

  delivered(at: GroupAt, spans: readonly BlockSpan[], delivery: DeliveryKind): JobMarks {
    return delivery === 'repeat'
      ? marksOf(this.#state, at, spans)
      : startJobs(this.#context, at, spans, delivery === 'autoAck');
  }

  refuseReports(commands: readonly (AckCommand | SettleCommand)[]): Refused | undefined {
    return refuseReports(this.#context, commands);
  }

  settling<T extends CursorMove>(batch: AckedBatch, move: MoveCursor<T>): T {
    return settleBatch(this.#context, batch, move);
  }

  completingLease(cursorRow: number, named?: NamedBatch): void {
    completeLease(this.#context, cursorRow, named);
  }

  settlingHandout(row: number, command: AckReports, item: number): HandoutVerdict {
    return settleHandout(this.#context, row, command, item);
  }

  ackedLate(command: AckCommand, item: number, offset: number | undefined): string | undefined {
    return followLateAck(this.#context, command, item, offset);
  }

  ending(message: GroupMessage, error: string): MessageFate {
    return fateOf(this.#context, message, error);
  }

  gaveUp(message: GroupMessage, error: string, letter: number): void {
    failJob(this.#context, message, error, letter);
  }

  replaying(letter: ReplayedLetter, id: string | undefined): JobReplay | undefined {
    return prepareReplay(this.#context, letter, id);
  }

  routed(
    reader: QueueState,
    partition: number,
    offset: number,
    isCopied: boolean,
  ): OnCopied | undefined {
    return followRoute(this.#context, reader, { partition, offset }, isCopied);
  }

  notesOf(at: GroupAt): CursorNotes {
    const state = this.#state;
    return { isProvisional: isProvisional(state, at), delayedOffset: delayedOffsetOf(state, at) };
  }

  dropProvisionalCursor(group: GroupState): boolean {
    return dropProvisionalCursor(this.#context, group);
  }

  moveWaiting(row: number): boolean {
    return moveWaiting(this.#context, row);
  }
}
