// Plans what a worker adds to the history of the job that it holds, and the job's suspension.

import { encodeUtf8 } from '@queen-ts/base';
import { bytesOfWrite } from '@queen-ts/protocol';
import type {
  CommandOf,
  HistoryWrite,
  HistoryWritten,
  OutcomeFor,
  Refused,
  SentEntry,
} from '@queen-ts/protocol';
import { forgetExpiries } from '../../../messaging/pop/expiries.ts';
import { refuseCost } from '../../../state/cost.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { WORK } from '../../../state/work.ts';
import { cutEpochOf } from '../../site/generations.ts';
import { NOT_HELD, jobToChange, markOf } from '../change.ts';
import { raise } from '../lifecycle/raise.ts';
import { appendSteps } from '../ranges/steps.ts';
import { deliveryOf, giveBack } from '../suspension/delivery.ts';
import type { Delivery } from '../suspension/delivery.ts';
import { retainedRow } from '../places.ts';
import { isDurable } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { fitError } from '../records/room.ts';
import { cancelChildren } from '../records/side-rows.ts';
import { Jobs } from '../records/state.ts';
import { ENTRY_BYTES, appended, clockMsOf } from './append.ts';
import type { NewEntry } from './append.ts';
import { MARK, NO_BOOKS, NO_HISTORY, hasMark, withBooks } from './history.ts';
import type { History } from './history.ts';
import { refuseSent, stepsIn } from './limits.ts';

const TIMER = { json: encodeUtf8('{"kind":"timer"}') };

/** The most that the effects of a write take beside its entries and its record, and how often they count that. */
const WRITE_BYTES = 1024;
const RECORD_COPIES = 4;

const ABORTED: Refused = {
  kind: 'refused',
  code: 'bad_request',
  message: 'the history of this job has an "abort", so it takes no further step: run its undos',
};

const SEND_AGAIN: Refused = {
  kind: 'refused',
  code: 'overloaded',
  message: 'the earlier items of this request have filled its log entry: send this one again',
};

/** A write that may be stored. */
export interface Admitted extends Delivery {
  readonly job: Job;
}

/** Plans the writes of `POST /jobs/steps` that call no children. */
export function planWrites(
  context: PlanContext,
  { writes }: CommandOf<'jobHistories'>,
): OutcomeFor<'jobHistories'> {
  const startBytes = context.entryBytes;
  const positions = { stored: [] as number[], suspended: [] as number[], behind: [] as number[] };
  const refused: OutcomeFor<'jobHistories'>['refused'][number][] = [];
  const lengths = writes.map((write, position) => {
    const admitted = admitWrite(context, write, context.entryBytes - startBytes);
    const result = 'job' in admitted ? storeWrite(context, write, admitted) : admitted;
    if ('status' in result) positions[result.status].push(position);
    else refused.push({ position, code: result.code, error: result.message });
    return 'status' in result ? result.length : 0;
  });
  const { suspended, behind } = positions;
  const clockMs = clockMsOf(context.state);
  return { kind: 'jobHistories', clockMs, lengths, suspended, behind, refused };
}

/**
 * Decides a write, or gives the result of one that stores nothing.
 * @param usedBytes what its command has written before.
 */
export function admitWrite(
  context: PlanContext,
  write: HistoryWrite,
  usedBytes = 0,
): Admitted | HistoryWritten | Refused {
  const { from, entries } = write;
  const job = jobToChange(context, write.id, 'consume');
  if ('kind' in job) return job;
  const { length, written } = job.history ?? NO_HISTORY;
  const clockMs = clockMsOf(context.state);
  // The repeat of a suspension whose response was lost.
  if (write.suspends && job.state === 'waiting' && isDurable(job) && job.acker === markOf(write))
    return job.acker === undefined ? NOT_HELD : { status: 'suspended', length, clockMs };
  const delivery = deliveryOf(context, write, job);
  if (delivery === undefined) return NOT_HELD;
  if (write.epoch !== undefined && write.epoch !== cutEpochOf(context.state))
    return { status: 'behind', length, clockMs };
  if (from > length) {
    const message = `from is ${from}, but the history has ${length} entries: read it again`;
    return { kind: 'refused', code: 'bad_request', message };
  }
  if (from < written) return { status: 'behind', length, clockMs };
  const { rows } = context.state.feature(Jobs);
  const recordBytes = RECORD_COPIES * rows.sizeOf(rows.rowOf(job.serial));
  const bytes = bytesOfWrite(write) + entries.length * ENTRY_BYTES + recordBytes + WRITE_BYTES;
  const cost = (total: number): Refused | undefined =>
    refuseCost(context, { bytes: total, work: entries.length * WORK.MESSAGE });
  return (
    refuseAborted(job, entries) ??
    refuseSent(context, job, entries) ??
    cost(bytes) ??
    (cost(usedBytes + bytes) && SEND_AGAIN) ?? { job, ...delivery }
  );
}

function refuseAborted(job: Job, entries: readonly SentEntry[]): Refused | undefined {
  let isAborted = hasMark(job.history, MARK.ABORTED);
  for (const { kind, hasUndo } of entries) {
    const goesForward =
      kind === 'start' ? !hasUndo : kind === 'step' || kind === 'attempt' || kind === 'call';
    if (isAborted && goesForward) return ABORTED;
    isAborted ||= kind === 'abort';
  }
  return undefined;
}

/** What the calls of a write have come to. */
interface Called {
  /** How many children they have linked, and how many of those with an undo. */
  readonly openChildren?: number;
  readonly undoCalls?: number;
  /** The entries of the children that were refused. */
  readonly ends?: readonly NewEntry[];
}

export function storeWrite(
  context: PlanContext,
  write: HistoryWrite,
  admitted: Admitted,
  { openChildren = 0, undoCalls = 0, ends = [] }: Called = {},
): HistoryWritten {
  const { from, entries } = write;
  const { job, group, place } = admitted;
  const old = job.history ?? NO_HISTORY;
  const clockMs = clockMsOf(context.state);
  const wakeMs = entries.reduce(
    (earliest, { delayMs = Infinity }) => Math.min(earliest, clockMs + delayMs),
    write.dueMs ?? Infinity,
  );
  const hasNews = old.length + ends.length > from;
  const suspends = write.suspends && !hasNews && wakeMs > clockMs;
  // Any later entry shows that a wait has ended. The entry that starts the wait does not.
  const isTimerDue =
    entries.some(({ delayMs }) => delayMs === 0) ||
    (entries.length === 0 && !hasNews && wakeMs <= clockMs);
  const added = isTimerDue ? [...entries, ...ends, TIMER] : [...entries, ...ends];
  if (added.length === 0 && !suspends) return { status: 'stored', length: old.length, clockMs };
  const longer = appended(context, job, added, { steps: stepsIn(entries), isRunning: !suspends });
  const history = booked(longer, entries, undoCalls);
  const last = entries.at(-1);
  const written = {
    group: group.name,
    isCompensated: last?.kind === 'final' || hasMark(history, MARK.ABORTED),
    history: {
      ...history,
      written: entries.length > 0 ? old.length + entries.length : old.written,
      openChildren: old.openChildren + openChildren,
      wakeMs: suspends ? (wakeMs < Infinity ? wakeMs : 0) : old.wakeMs,
    },
  };
  if (written.history.openChildren > 0 && entries.some(cancelsCalls)) cancelChildren(context, job);
  if (suspends) {
    const error = last?.kind === 'blocked' ? fitError(context, job, last.error!) : undefined;
    raise(context, job, { kind: 'suspended', ...written, acker: markOf(write), error });
  } else if (!appendSteps(context, job, written))
    raise(context, job, { kind: 'stepped', ...written });
  if (suspends) giveBack(context, admitted);
  else if (job.attempts > 1 && stepsIn(entries) > 0)
    forgetExpiries(context, { group, row: retainedRow(context.state, place) }, place.offset);
  return { status: suspends ? 'suspended' : 'stored', length: history.length, clockMs };
}

function cancelsCalls({ kind }: SentEntry): boolean {
  return kind === 'abort' || kind === 'cancelCalls';
}

/** The history with the books that follow from a write. */
function booked(history: History, entries: readonly SentEntry[], newUndoCalls: number): History {
  let { owed, undoCalls, marks } = history.books ?? NO_BOOKS;
  undoCalls += newUndoCalls;
  marks &= ~(MARK.BLOCKED | MARK.UNSEEN);
  for (const { kind, hasUndo, isSkipped, error } of entries) {
    if (kind === 'start' && hasUndo) owed += 1;
    if (kind === 'undo') owed = Math.max(0, owed - 1);
    if (isSkipped) marks |= MARK.SKIPPED;
    if (kind === 'blocked') marks |= MARK.BLOCKED;
    if (kind === 'abort' && !(marks & MARK.ABORTED))
      marks |= MARK.ABORTED | (error === undefined ? 0 : MARK.FAILING);
  }
  const isUnused = history.books === undefined && owed + undoCalls + marks === 0;
  return isUnused ? history : withBooks(history, { owed, undoCalls, marks });
}
