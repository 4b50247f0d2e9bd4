// A job's history as people read it.

import { History, WAKE_EVENT } from './history.ts';
import type { Entry, StepFailure, StepKind, StepRecord } from './history.ts';

/** A step, an event, a cancellation or a `retry()`. Times are by the broker's clock. */
export interface HistoryItem {
  /** A repeated name of a step has its count, as in `page#2`. A cancellation has its code. */
  readonly name: string;
  readonly kind: StepKind | 'event' | 'cancel' | 'retry';
  /** A `run` is listed once its first attempt has ended, and is `waiting` until its last one has. */
  readonly state: 'waiting' | 'completed' | 'failed';
  readonly startedAt: string;
  readonly finishedAt?: string;
  /** When a sleep, a timeout or the wait for a retry ends. */
  readonly dueAt?: string;
  readonly attempts: number;
  /** For an event, its data. A wait that has timed out, or was given up after a race, has none. */
  readonly result?: unknown;
  /** Of a step that waits for a retry, that of its last attempt. */
  readonly error?: StepFailure;
  /** The name of the event that a `wait` is for. */
  readonly event?: string;
  /** The id of the child of a `call`. */
  readonly job?: string;
}

/** The items in the order of their first entries. */
export function timelineOf(entries: readonly Entry[]): HistoryItem[] {
  const history = new History();
  const firsts = entries.filter((entry) => {
    const count = history.steps.size;
    history.add(entry);
    if (entry.kind === 'event') return entry.event !== WAKE_EVENT;
    return history.steps.size > count || entry.kind === 'cancel' || entry.kind === 'retry';
  });
  return firsts.map((first) => {
    const { kind, name, event, code, data, at } = first;
    const item =
      kind === 'event' || kind === 'cancel' || kind === 'retry'
        ? {
            name: event ?? code ?? kind,
            kind,
            state: 'completed',
            startedAt: at,
            finishedAt: at,
            attempts: 1,
            result: data,
          }
        : itemOf(history.steps.get(name!)!, first);
    const members = Object.entries(item).filter(([, value]) => value !== undefined);
    return Object.fromEntries(members) as unknown as HistoryItem;
  });
}

function itemOf(record: StepRecord, first: Entry): object {
  const { name, kind, state, attempts, result, error, entry, end } = record;
  const isTimed = state === 'waiting' && entry.dueMs !== undefined;
  return {
    name,
    kind,
    state: state === 'due' ? 'waiting' : state,
    startedAt: shifted(first, -(first.durationMs ?? 0)),
    finishedAt: end?.at,
    dueAt: isTimed ? shifted(entry, entry.dueMs! - entry.clockMs) : undefined,
    attempts,
    result,
    error,
    event: entry.event,
    job: entry.job,
  };
}

function shifted({ at }: Entry, ms: number): string | undefined {
  return ms ? new Date(Date.parse(at!) + ms).toJSON() : at;
}
