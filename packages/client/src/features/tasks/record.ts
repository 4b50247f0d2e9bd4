// What a history says about one step.

import type { Entry, StepFailure, StepKind } from './entries.ts';

/** A `cancel` entry. */
export interface Cancellation {
  readonly error: StepFailure;
  /** The steps that were waiting then, and the one that had completed last. */
  readonly rejected: readonly StepRecord[];
  readonly lastCompleted: StepRecord | undefined;
}

/** An event, and its position in the history. */
export interface Arrival {
  readonly position: number;
  readonly event: string;
  readonly data: unknown;
}

/** The state of one step, or of its undo. */
export class StepRecord {
  readonly name: string;
  readonly kind: StepKind | 'undo';
  /** `due`: the worker has to try it again. `undoing`: it has failed, and the code sees that after its undo. */
  state: 'due' | 'waiting' | 'undoing' | 'completed' | 'failed' = 'due';
  /** Where in the history it has begun. */
  position: number;
  /** Where it has ended. */
  endPosition = 0;
  /** Its place among the steps that have ended. */
  order = -1;
  attempts = 0;
  /** Those that count against its retries. */
  failures = 0;
  result: unknown;
  /** While it waits for a retry, that of the last attempt. */
  error: StepFailure | undefined;
  /** Set if that is what has failed it, or will fail it unless its child completes. */
  cancellation: Cancellation | undefined;
  /** The entry of its latest attempt, or its start. */
  entry: Entry;
  /** The entry that has ended it. */
  end: Entry | undefined;
  /** Whether it outlasts a cancellation. */
  isSpared = false;
  /** Whether its child has failed, and can be opened again. */
  isChildFailed = false;
  /** The hash under which a call is listed. */
  input: string | undefined;
  /** The event that has ended a wait. */
  taken: Arrival | undefined;
  undoState: 'owed' | 'done' | 'skipped' | undefined;
  /** The attempts at its undo. */
  undo: StepRecord | undefined;
  /** Whether a forced retry has removed it. */
  isDropped = false;

  constructor(entry: Entry, position: number) {
    this.name = entry.name!;
    this.kind = entry.of ?? (entry.kind === 'start' ? 'run' : (entry.kind as StepKind));
    this.entry = entry;
    this.position = position;
  }

  /** Whether the step may have an effect. */
  get isAction(): boolean {
    return this.kind === 'run' || this.kind === 'call';
  }
}

/** Inserts behind the items with the same rank. */
export function insertSorted<T>(list: T[], item: T, rankOf: (item: T) => number): void {
  const rank = rankOf(item);
  let from = 0;
  for (let to = list.length; from < to;) {
    const middle = (from + to) >> 1;
    if (rankOf(list[middle]!) <= rank) from = middle + 1;
    else to = middle;
  }
  if (from === list.length) list.push(item);
  else list.splice(from, 0, item);
}

/** Lists by key. No list stays empty, and most jobs need none. */
export class Lists<T> {
  #lists: Map<string, T[]> | undefined;

  get(key: string): readonly T[] {
    return this.#lists?.get(key) ?? [];
  }

  values(): T[] {
    return [...(this.#lists?.values() ?? [])].flat();
  }

  add(key: string, item: T, rankOf: (item: T) => number = () => 0): void {
    const list = (this.#lists ??= new Map()).get(key) as T[] | undefined;
    if (list === undefined) this.#lists.set(key, [item]);
    else insertSorted(list, item, rankOf);
  }

  remove(key: string, item: T): void {
    const list = this.#lists!.get(key)!;
    if (list.length === 1) this.#lists!.delete(key);
    else list.splice(list.indexOf(item), 1);
  }
}
