// A job's history as people read it.

import type { Entry, StepFailure, StepKind } from './entries.ts';
import { History, WAKE_EVENT } from './history.ts';
import type { StepRecord } from './record.ts';

/** A step, an undo, an event, a cancellation or a `retry()`. Times are by the broker's clock. */
export interface HistoryItem {
  /** A repeated name of a step has its count, as in `page#2`. An undo has the name of its step. A cancellation has its code. */
  readonly name: string;
  readonly kind: StepKind | 'undo' | 'event' | 'cancel' | 'retry';
  /** A `run` is listed once its first attempt has ended, or its start is stored. It is `waiting` until its last one has. */
  readonly state: 'waiting' | 'completed' | 'failed';
  readonly startedAt: string;
  readonly finishedAt?: string;
  /** When a sleep, a timeout or the wait for a retry ends. */
  readonly dueAt?: string;
  readonly attempts: number;
  /** For an event, its data. A wait that has timed out has none. */
  readonly result?: unknown;
  /** Of a step that waits for a retry, that of its last attempt. */
  readonly error?: StepFailure;
  /** Of a step with an undo. `owed` runs unless the job completes. `skipped` was left out by a forced retry. */
  readonly undo?: 'owed' | 'done' | 'skipped';
  /** The name of the event that a `wait` has got. Until then, those that it is for, with commas between them. */
  readonly event?: string;
  /** The id of the child of a `call`. */
  readonly job?: string;
}

/** The items in the order of their first entries. */
export function timelineOf(entries: readonly Entry[]): HistoryItem[] {
  const history = new History();
  const firsts = new Map<StepRecord | Entry, Entry>();
  for (const entry of entries) {
    const { kind, name, event } = entry;
    const undone = kind === 'undo' ? history.owed.findLast((it) => it.name === name) : undefined;
    history.add(entry);
    const isOwn =
      kind === 'cancel' || kind === 'retry' || (kind === 'event' && event !== WAKE_EVENT);
    const key = isOwn ? entry : kind === 'undo' ? undone?.undo : history.steps.get(name!);
    if (key !== undefined && !entry.skipped && !firsts.has(key)) firsts.set(key, entry);
  }
  return Array.from(firsts, ([key, first]) => {
    const { kind, event, code, data, at } = first;
    const item =
      key === first
        ? {
            name: event ?? code ?? kind,
            kind,
            state: 'completed',
            startedAt: at,
            finishedAt: at,
            attempts: 1,
            result: data,
          }
        : itemOf(key as StepRecord, first);
    const members = Object.entries(item).filter(([, value]) => value !== undefined);
    return Object.fromEntries(members) as unknown as HistoryItem;
  });
}

function itemOf(record: StepRecord, first: Entry): object {
  const { name, kind, state, attempts, result, error, entry, end, undoState, taken } = record;
  const isTimed = state === 'waiting' && entry.dueMs !== undefined;
  return {
    name,
    kind,
    state: state === 'due' ? 'waiting' : state === 'undoing' ? 'failed' : state,
    startedAt: shifted(first, -(first.durationMs ?? 0)),
    finishedAt: end?.at,
    dueAt: isTimed ? shifted(entry, entry.dueMs! - entry.clockMs) : undefined,
    attempts,
    result,
    error,
    undo: undoState,
    event: taken?.event ?? entry.event ?? entry.events?.join(', '),
    job: entry.job,
  };
}

function shifted({ at }: Entry, ms: number): string | undefined {
  return ms ? new Date(Date.parse(at!) + ms).toJSON() : at;
}
