// Decides which entries a history has room for. A full memory budget refuses none: their work is done.

import { JOB_LIMITS } from '@queen-ts/protocol';
import type { Refused, SentEntry } from '@queen-ts/protocol';
import { hasBooks } from '../../../migrations/job-books/index.ts';
import type { PlanContext } from '../../../state/plan-context.ts';
import { LEADER_LACKS_KEY } from '../../../state/sealed-text.ts';
import type { Job } from '../records/record.ts';
import { refuseMore } from '../records/room.ts';
import { lacksKeyFor } from '../records/secrets.ts';
import type { NewEntry } from './append.ts';
import { MARK, NO_BOOKS, NO_HISTORY, hasMark } from './history.ts';
import type { History } from './history.ts';

/** By what an entry is for: how many times the limits of entries and bytes it may use. */
const SHARE = {
  FORWARD: 1,
  FAILURE: 9 / 8,
  /** From here on, a full quota refuses none. */
  STUCK: 2,
  WINDING_UP: 3,
  /** There is one `abort`, and one `undo` for each that is owed. */
  OWED: Infinity,
} as const;

export function stepsIn(entries: readonly SentEntry[]): number {
  return entries.reduce((sum, { kind }) => sum + Number(kind === 'step' || kind === 'call'), 0);
}

/** Refuses a worker's write. Its entry with the smallest share decides. */
export function refuseSent(
  context: PlanContext,
  job: Job,
  entries: readonly SentEntry[],
): Refused | undefined {
  const history = job.history ?? NO_HISTORY;
  const { owed } = history.books ?? NO_BOOKS;
  const left = { undo: owed, abort: Number(!hasMark(history, MARK.ABORTED)) };
  let lateStarts = history.steps - owed;
  const shareOf = ({ kind, json, hasUndo, isSpared }: SentEntry): number => {
    if (kind === 'failure' || kind === 'final') return SHARE.FAILURE;
    if (json.length > JOB_LIMITS.resultBytes) return SHARE.FORWARD;
    if (kind === 'undo' || kind === 'abort') return left[kind]-- > 0 ? SHARE.OWED : SHARE.FORWARD;
    if (kind === 'blocked' || (kind === 'undoAttempt' && owed > 0)) return SHARE.STUCK;
    // The start of a step that is stored looks like that of a new one.
    const mayBeLate = kind === 'start' && hasUndo && !isSpared && lateStarts-- > 0;
    const cancels = kind === 'cancelCalls' && history.openChildren > 0;
    const isShort = json.length <= JOB_LIMITS.shortEntryBytes;
    return isShort && (mayBeLate || cancels) ? SHARE.WINDING_UP : SHARE.FORWARD;
  };
  const share = entries.reduce((least, it) => Math.min(least, shareOf(it)), SHARE.OWED);
  // A step that has started must have room for its result.
  const starts = share < SHARE.STUCK && entries.some(({ kind }) => kind === 'start');
  return refuseEntries(context, job, entries, { steps: stepsIn(entries) + Number(starts), share });
}

/** Refuses entries that are no events. */
export function refuseEntries(
  context: PlanContext,
  job: Job,
  entries: readonly NewEntry[],
  { steps = 0, share = SHARE.FORWARD }: { readonly steps?: number; readonly share?: number } = {},
): Refused | undefined {
  const history = job.history ?? NO_HISTORY;
  const size = sizeOf(entries);
  const { historySteps } = JOB_LIMITS;
  const limit =
    steps > 0 && history.steps + steps > historySteps
      ? `${historySteps} steps`
      : limitPassed(history, size, share);
  const cure = 'move a part of the work to child jobs';
  return (
    refuseSize(context, job, size) ??
    (limit ? full(`${limit}: ${cure}`) : undefined) ??
    (share < SHARE.STUCK ? refuseRoom(context, job, size) : undefined)
  );
}

/** Events have limits of their own, so that their senders cannot take the room of the steps. */
export function refuseEvent(context: PlanContext, job: Job, event: NewEntry): Refused | undefined {
  if (!hasBooks(context.state)) return refuseEntries(context, job, [event], { steps: 1 });
  const { events, eventBytes } = job.history?.books ?? NO_BOOKS;
  const { historyEvents, historyEventBytes } = JOB_LIMITS;
  const size = sizeOf([event]);
  const isFull = events >= historyEvents || eventBytes + size.bytes > historyEventBytes;
  return (
    refuseSize(context, job, size) ??
    (isFull
      ? full(
          `${historyEvents} events of ${historyEventBytes} bytes in all: send fewer or shorter ones`,
        )
      : refuseRoom(context, job, size))
  );
}

/** Whether the broker may add a short entry that a request can cause again and again. */
export function hasSpareRoom(history: History): boolean {
  return limitPassed(history, { count: 1, bytes: 0, largest: 0 }, SHARE.WINDING_UP) === undefined;
}

type Size = Readonly<Record<'count' | 'bytes' | 'largest', number>>;

function sizeOf(entries: readonly NewEntry[]): Size {
  let [bytes, largest] = [0, 0];
  for (const { json } of entries)
    [bytes, largest] = [bytes + json.length, Math.max(largest, json.length)];
  return { count: entries.length, bytes, largest };
}

function limitPassed(history: History, size: Size, share: number): string | undefined {
  const { events, eventBytes } = history.books ?? NO_BOOKS;
  const { historyEntries, historyBytes, historyBytesWithShort, shortEntryBytes } = JOB_LIMITS;
  const bytesMax = size.largest > shortEntryBytes ? historyBytes : historyBytesWithShort;
  if (history.length - events + size.count > historyEntries * share)
    return `${historyEntries} entries, with failed attempts and wake-ups`;
  return history.bytes - eventBytes + size.bytes > bytesMax * share
    ? `${bytesMax} bytes`
    : undefined;
}

function refuseSize(context: PlanContext, job: Job, { largest }: Size): Refused | undefined {
  const { entryBytesMax } = context.limits;
  if (lacksKeyFor(context.state, job)) return LEADER_LACKS_KEY;
  if (largest <= entryBytesMax) return undefined;
  const message = `a step or an event may have at most ${entryBytesMax} bytes as JSON, as a message may: send a reference to the data`;
  return { kind: 'refused', code: 'payload_too_large', message };
}

function refuseRoom(context: PlanContext, job: Job, size: Size): Refused | undefined {
  if (!context.isDiskFull || size.largest <= JOB_LIMITS.resultBytes)
    return refuseMore(context, job, size.bytes);
  const message = 'a disk is full, so only short steps and events are stored';
  return { kind: 'refused', code: 'storage_full', message };
}

function full(limit: string): Refused {
  const message = `the history of a job may have at most ${limit}`;
  return { kind: 'refused', code: 'history_full', message };
}
