// Folds the entries of a job's history into its steps. It is pure: the same entries always end the same steps in the same order.

import { STACK_MARK } from '../../consume/failure.ts';

/** A worker sends it to a job that it has suspended, if the code goes on by itself. Its data is a time in milliseconds. */
export const WAKE_EVENT = 'queen:wake';

/** Any producer can send that event. */
const LINGER_MS_MAX = 60_000;

const ERROR_TEXT = /^([\w$.]+)(?: \[([^\]\n]+)\])?: /;

export type StepKind = 'run' | 'call' | 'sleep' | 'wait';

/** Why a step has failed. */
export interface StepFailure {
  readonly name: string;
  readonly message: string;
  readonly code?: string | number | undefined;
  readonly stack?: string | undefined;
}

/** An entry as a worker sends it. */
export interface Draft {
  readonly kind: StepKind | 'failure' | 'event' | 'child' | 'timer' | 'cancel' | 'retry';
  readonly name?: string;
  readonly result?: unknown;
  /** A text only from a child. */
  readonly error?: StepFailure | string;
  readonly delayMs?: number | undefined;
  readonly durationMs?: number;
  readonly event?: string;
  /** A step of any kind that fails in the worker is stored as a `run`, with its kind here. */
  readonly of?: StepKind;
  /** The error is the job's cancellation. */
  readonly cancelled?: true;
  /** The step's retry outlasts a cancellation. */
  readonly cancellable?: false;
  /** The error has asked for a later attempt, so it uses up no retry. */
  readonly postponed?: true;
  /** The wait takes no event, and puts back the one that it has. */
  readonly givenUp?: true;
  readonly steps?: readonly string[];
  readonly final?: boolean;
}

/** An entry as it is read. */
export interface Entry extends Draft {
  readonly clockMs: number;
  readonly at?: string;
  readonly dueMs?: number | undefined;
  readonly job?: string;
  readonly data?: unknown;
  readonly state?: string;
  readonly code?: string;
}

/** A `cancel` entry. */
export interface Cancellation {
  readonly error: StepFailure;
  /** The steps that were waiting then, and the one that had completed last. */
  readonly rejected: readonly StepRecord[];
  readonly lastCompleted: StepRecord | undefined;
}

/** An event, and its position in the history. */
interface Arrival {
  readonly position: number;
  readonly data: unknown;
}

/** What the history says about one step. */
export class StepRecord {
  readonly name: string;
  readonly kind: StepKind;
  /** `due`: the worker has to try it again. */
  state: 'due' | 'waiting' | 'completed' | 'failed' = 'due';
  /** Its place among the steps that have ended. */
  order = -1;
  attempts = 0;
  /** Those that count against its retries. */
  failures = 0;
  result: unknown;
  /** While it waits for a retry, that of the last attempt. */
  error: StepFailure | undefined;
  /** Set if that is what has failed it. */
  cancellation: Cancellation | undefined;
  /** Its latest entry of a worker. */
  entry: Entry;
  /** The entry that has ended it. */
  end: Entry | undefined;
  /** Whether its child has ended as `failed`, so that it can be opened again. */
  isChildFailed = false;
  /** The event that has ended a wait. */
  taken: Arrival | undefined;

  constructor(entry: Entry) {
    this.name = entry.name!;
    this.kind = entry.of ?? (entry.kind as StepKind);
    this.entry = entry;
  }
}

/** Is told of each change, while the entry is added. */
export interface HistoryListener {
  /** An entry of a worker has changed the step, or time, an event, a child or a cancellation. */
  onStep(record: StepRecord): void;
  onCancel(cancellation: Cancellation): void;
}

/** The steps of one job. */
export class History {
  length = 0;
  /** In the order of their first entries. */
  readonly steps = new Map<string, StepRecord>();
  /** A job has at most one, which outlasts a retry. */
  cancellation: Cancellation | undefined;
  retryCount = 0;
  /** Whether the latest entry has ended a step. */
  hasJustEnded = false;
  /** The data of a {@link WAKE_EVENT} that no step has followed. */
  lingerMs = 0;
  readonly #listener: HistoryListener | undefined;
  #endCount = 0;
  #lastCompleted: StepRecord | undefined;
  #failedSteps: string[] | undefined;
  /** The waiting steps that have a due time, earliest first. */
  readonly #timed: StepRecord[] = [];
  /** Waiting steps by the name of their event or the id of their child, and the events that none has taken. */
  #waits: Map<string, StepRecord[]> | undefined;
  #calls: Map<string, StepRecord[]> | undefined;
  #events: Map<string, Arrival[]> | undefined;

  constructor(listener?: HistoryListener) {
    this.#listener = listener;
  }

  /** When the next wait ends by itself, on the broker's clock. */
  get dueMs(): number | undefined {
    return this.#timed[0]?.entry.dueMs;
  }

  /** Whether a wait for this event would end at once. */
  hasEvent(name: string): boolean {
    return this.#events?.has(name) === true;
  }

  /** Takes the next entry. One of an unknown kind only lets time pass. */
  add(entry: Entry): void {
    const { kind } = entry;
    const endCount = this.#endCount;
    this.length += 1;
    this.#expire(entry);
    if (entry.givenUp) this.#giveUp(entry);
    else if (kind === 'run' || kind === 'sleep' || kind === 'wait' || kind === 'call')
      this.#step(entry);
    else if (kind === 'event') this.#event(entry);
    else if (kind === 'child') this.#child(entry);
    else if (kind === 'cancel') this.#cancel(entry);
    else if (kind === 'failure') this.#failedSteps = entry.final ? undefined : entry.steps?.slice();
    else if (kind === 'retry') this.#retry();
    this.#expire(entry);
    this.hasJustEnded = this.#endCount > endCount;
  }

  #expire(entry: Entry): void {
    while (this.#timed.length > 0 && this.dueMs! <= entry.clockMs) {
      const record = this.#timed[0]!;
      if (record.kind !== 'run') this.#end(record, entry, undefined);
      else {
        this.#stopWaiting(record);
        this.#listener?.onStep(record);
      }
    }
  }

  #step(entry: Entry): void {
    let record = this.steps.get(entry.name!);
    if (record === undefined) this.steps.set(entry.name!, (record = new StepRecord(entry)));
    this.#stopWaiting(record);
    this.lingerMs = 0;
    this.#failedSteps = undefined;
    record.entry = entry;
    record.attempts += 1;
    const error = (entry.error ?? undefined) as StepFailure | undefined;
    if (entry.cancelled) record.cancellation = this.cancellation;
    if (entry.kind === 'run' ? entry.dueMs === undefined : error !== undefined)
      return this.#end(record, entry, entry.result, error);
    const early = entry.kind === 'wait' ? take(this.#events, entry.event!) : undefined;
    if (early !== undefined) return this.#take(record, entry, early);
    record.state = 'waiting';
    record.error = error;
    if (error !== undefined && !entry.postponed) record.failures += 1;
    if (entry.kind === 'wait') put((this.#waits ??= new Map()), entry.event!, record);
    if (entry.kind === 'call') put((this.#calls ??= new Map()), entry.job!, record);
    if (entry.dueMs !== undefined) insertSorted(this.#timed, record, dueMsOf);
    this.#listener?.onStep(record);
  }

  #event(entry: Entry): void {
    if (entry.event === WAKE_EVENT) this.lingerMs = Math.min(Number(entry.data), LINGER_MS_MAX);
    else this.#offer(entry, { position: this.length, data: entry.data ?? null });
  }

  #offer(entry: Entry, arrival: Arrival): void {
    const record = this.#waits?.get(entry.event!)?.[0];
    const kept = this.#events?.get(entry.event!);
    if (record !== undefined) this.#take(record, entry, arrival);
    else if (kept !== undefined) insertSorted(kept, arrival, ({ position }) => position);
    else (this.#events ??= new Map()).set(entry.event!, [arrival]);
  }

  #take(record: StepRecord, entry: Entry, arrival: Arrival): void {
    record.taken = arrival;
    this.#end(record, entry, arrival.data);
  }

  /** It ends the wait, also for a second time, unless a timeout or a cancellation was faster. */
  #giveUp(entry: Entry): void {
    let record = this.steps.get(entry.name!);
    if (record === undefined) this.steps.set(entry.name!, (record = new StepRecord(entry)));
    const { taken, end } = record;
    if (end !== undefined && taken === undefined) return this.#listener?.onStep(record);
    this.#stopWaiting(record);
    record.entry = entry;
    record.taken = undefined;
    this.#end(record, entry, undefined);
    if (taken !== undefined) this.#offer(entry, taken);
  }

  #child(entry: Entry): void {
    const error = entry.state === 'completed' ? undefined : failureOfChild(entry);
    for (const record of this.#calls?.get(entry.job!)?.slice() ?? []) {
      record.isChildFailed = entry.state === 'failed';
      // The code has ended, so it has not seen this failure.
      if (record.isChildFailed) this.#failedSteps?.push(record.name);
      this.#end(record, entry, entry.result, error);
    }
  }

  #cancel(entry: Entry): void {
    const { code } = entry;
    const message =
      code === 'job_deadline' ? 'the job has passed its deadline' : 'the job was cancelled';
    const error = { name: 'StepError', message, code };
    const rejected = [...this.steps.values()].filter(
      (it) => it.state === 'waiting' && it.entry.cancellable !== false,
    );
    const cancellation = { error, rejected, lastCompleted: this.#lastCompleted };
    this.cancellation = cancellation;
    for (const record of rejected) {
      record.cancellation = cancellation;
      this.#end(record, entry, undefined, error);
    }
    this.#listener?.onCancel(cancellation);
  }

  #retry(): void {
    for (const name of this.#failedSteps ?? []) {
      const record = this.steps.get(name);
      if (record === undefined || record.state === 'waiting') continue;
      Object.assign(record, { state: 'due', failures: 0 });
      record.end = record.result = record.taken = undefined;
    }
    this.#failedSteps = undefined;
    this.retryCount += 1;
  }

  #end(record: StepRecord, entry: Entry, result: unknown, error?: StepFailure): void {
    this.#stopWaiting(record);
    record.state = error === undefined ? 'completed' : 'failed';
    record.result = result;
    record.error = error;
    record.end = entry;
    record.order = this.#endCount++;
    if (error === undefined) this.#lastCompleted = record;
    this.#listener?.onStep(record);
  }

  #stopWaiting(record: StepRecord): void {
    if (record.state !== 'waiting') return;
    const { kind, dueMs, event, job } = record.entry;
    record.state = 'due';
    if (dueMs !== undefined) this.#timed.splice(this.#timed.indexOf(record), 1);
    if (kind === 'wait') take(this.#waits, event!, record);
    if (kind === 'call') take(this.#calls, job!, record);
  }
}

function dueMsOf({ entry }: StepRecord): number {
  return entry.dueMs!;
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

function put<T>(lists: Map<string, T[]>, key: string, item: T): void {
  if (lists.get(key)?.push(item) === undefined) lists.set(key, [item]);
}

/** Removes an item, by default the oldest. No list stays empty. */
function take<T>(lists: Map<string, T[]> | undefined, key: string, item?: T): T | undefined {
  const list = lists?.get(key);
  if (list?.length === 1) lists!.delete(key);
  return list?.splice(item === undefined ? 0 : list.indexOf(item), 1)[0];
}

/** A failed job's error starts with `Name: ` or `Name [code]: `, if a worker of tasks has written it. */
function failureOfChild({ job, state, error = '' }: Entry): StepFailure {
  const [text = '', stack] = (error as string).split(STACK_MARK);
  const match = state === 'failed' ? ERROR_TEXT.exec(text) : null;
  if (match !== null)
    return { name: match[1]!, message: text.slice(match[0].length), code: match[2], stack };
  const message = `the child ${job} has ended as ${state}${text && `: ${text}`}`;
  return { name: 'StepError', message, code: `child_${state}`, stack };
}
