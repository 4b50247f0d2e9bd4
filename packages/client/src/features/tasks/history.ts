// Folds the entries of a job's history into its steps. It is pure: the same entries always end the same steps in the same order.

import { STACK_MARK } from '../../consume/failure.ts';
import { eventsOf } from './entries.ts';
import type { Entry, StepFailure } from './entries.ts';
import { insertSorted, Lists, StepRecord } from './record.ts';
import type { Arrival, Cancellation } from './record.ts';

/** A worker sends it to a job that it has suspended, if the code goes on by itself. Its data is a time in milliseconds. */
export const WAKE_EVENT = 'queen:wake';

const LINGER_MS_MAX = 60_000;

/** No cancellable step starts at one of these sizes. The broker has a reserve beyond them. */
export const HISTORY_MAX = { steps: 10_000, entries: 100_000, bytes: 64 * 1024 * 1024 } as const;

const REPEAT = /^(.+)#\d+$/s;
const ERROR_TEXT = /^([\w$.]+)(?: \[([^\]\n]+)\])?: /;

/** Is told of each change, while the entry is added. */
export interface HistoryListener {
  /** An entry of a worker has changed the step or the undo, or time, an event, a child or a cancellation. */
  onStep(record: StepRecord): void;
  onCancel(cancellation: Cancellation): void;
  /** The step may have been a compensation. */
  onGuard(record: StepRecord): void;
  onDrop(record: StepRecord): void;
}

/** The steps of one job. */
export class History {
  length = 0;
  /** In the order of their first entries. */
  readonly steps = new Map<string, StepRecord>();
  /** The steps whose undo is owed, oldest first. */
  readonly owed: StepRecord[] = [];
  /** The calls by the hash of their input. */
  readonly callsByInput = new Lists<StepRecord>();
  /** The calls whose children are open, by the child's id. */
  readonly openCalls = new Lists<StepRecord>();
  /** How many of those have a child that this job owns. */
  childCount = 0;
  /** Whether the broker has been asked to cancel all of those. */
  areCallsCancelled = false;
  /** A job has at most one, which outlasts a retry. */
  cancellation: Cancellation | undefined;
  /** From this entry on, the job only undoes its steps. */
  abort: Entry | undefined;
  /** The code has hung after the step that this entry names. */
  interrupt: Entry | undefined;
  input: Entry | undefined;
  /** The latest entry of a worker, if it has blocked the job. */
  blocked: Entry | undefined;
  /** How often the job has been blocked in a row. */
  blockedCount = 0;
  /** The `last` of the latest `failure`. */
  lastBeforeThrow: string | undefined;
  /** It grows with each entry that changes what the code has already seen. */
  revision = 0;
  /** Whether the latest entry has ended a step. */
  hasJustEnded = false;
  /** The data of a {@link WAKE_EVENT} that no step has followed. */
  lingerMs = 0;
  endCount = 0;
  readonly #listener: HistoryListener | undefined;
  readonly #used = { steps: 0, entries: 0, bytes: 0 };
  #lastCompleted: StepRecord | undefined;
  /** The run or call that has begun last. */
  #lastAction: StepRecord | undefined;
  /** The waits that have taken an event since the latest step. */
  #untouched: StepRecord[] = [];
  #oldRepeats: Set<string> | undefined;
  #failedSteps: string[] | undefined;
  #rounds: Map<string, number> | undefined;
  /** The waiting steps that have a due time, earliest first. */
  readonly #timed: StepRecord[] = [];
  /** Waiting steps by the names of their events, and the events that none has taken. */
  readonly #waits = new Lists<StepRecord>();
  readonly #events = new Lists<Arrival>();

  constructor(listener?: HistoryListener) {
    this.#listener = listener;
  }

  /** When the next wait ends by itself, on the broker's clock. */
  get dueMs(): number | undefined {
    return this.#timed[0]?.entry.dueMs;
  }

  get isFull(): boolean {
    const { steps, entries, bytes } = this.#used;
    return (
      steps >= HISTORY_MAX.steps || entries >= HISTORY_MAX.entries || bytes >= HISTORY_MAX.bytes
    );
  }

  /** Whether a wait for this event would end at once. */
  hasEvent(name: string): boolean {
    return this.#events.get(name).length > 0;
  }

  /** The waits that will take the next such event, or have taken one that no step has followed. */
  holdersOf(event: string): StepRecord[] {
    return [
      ...this.#waits.get(event),
      ...this.#untouched.filter((it) => it.taken?.event === event),
    ];
  }

  /** Whether release 0.7.0 has stored a repeat of this name, which it did without a check. */
  hasOldRepeat(name: string): boolean {
    return this.#oldRepeats?.has(name) === true;
  }

  /** Whether a run or call has begun after the end of this step. Without a name, whether any has. */
  hasActionAfter(name: string | undefined): boolean {
    return (this.#lastAction?.position ?? 0) > (this.steps.get(name ?? '')?.endPosition ?? 0);
  }

  /** The code has thrown. Release 0.7.0 has not stored after which step. */
  assumeThrow(): void {
    if (this.lastBeforeThrow === undefined) this.#guard(this.#lastAction);
  }

  /** How often the step has been undone or dropped, or has lost its child. Each round has its own idempotency key. */
  roundOf(name: string): number {
    return this.#rounds?.get(name) ?? 0;
  }

  /** Takes the next entry. One of an unknown kind only lets time pass. */
  add(entry: Entry, bytes = 0): void {
    const { endCount } = this;
    this.length += 1;
    if (entry.kind !== 'event') {
      this.#used.entries += 1;
      this.#used.bytes += bytes;
    }
    this.#expire(entry);
    this.#apply(entry);
    this.#expire(entry);
    this.hasJustEnded = this.endCount > endCount;
  }

  #apply(entry: Entry): void {
    switch (entry.kind) {
      case 'run':
      case 'sleep':
      case 'wait':
      case 'call':
        return entry.givenUp ? this.#giveUp(entry) : this.#step(entry);
      case 'start':
        return this.#start(entry);
      case 'undo':
        return this.#undo(entry);
      case 'event':
        return this.#event(entry);
      case 'child':
        return this.#child(entry);
      case 'cancel':
        return this.#cancel(entry);
      case 'failure':
        return this.#failure(entry);
      case 'retry':
        return this.#retry(entry);
      case 'blocked':
        return this.#block(entry);
      case 'abort':
        this.abort ??= entry;
        break;
      case 'cancelCalls':
        this.areCallsCancelled = true;
        break;
      case 'interrupt':
        this.interrupt = entry;
        this.revision += 1;
        break;
      case 'input':
        this.input ??= entry;
        break;
      case 'timer':
    }
  }

  #expire(entry: Entry): void {
    while (this.#timed.length > 0 && this.dueMs! <= entry.clockMs) {
      const record = this.#timed[0]!;
      if (record.kind === 'sleep' || record.kind === 'wait') this.#end(record, entry, undefined);
      else {
        this.#stopWaiting(record);
        this.#listener?.onStep(record);
      }
    }
  }

  /** The record of a step that a worker writes to. */
  #recordOf(entry: Entry): StepRecord {
    let record = this.steps.get(entry.name!);
    if (record === undefined) {
      this.steps.set(entry.name!, (record = new StepRecord(entry, this.length)));
      if (record.isAction) this.#lastAction = record;
      const base = record.kind === 'run' && !entry.checked && REPEAT.exec(record.name)?.[1];
      if (base) (this.#oldRepeats ??= new Set()).add(base);
    }
    if (this.#untouched.length > 0) this.#untouched = [];
    this.lingerMs = this.blockedCount = 0;
    this.#failedSteps = this.blocked = undefined;
    if (entry.cancellable === false && !record.isSpared) {
      record.isSpared = true;
      if (!entry.undo) this.#guard(record);
    }
    return record;
  }

  #start(entry: Entry): void {
    const record = this.#recordOf(entry);
    if (record.undoState === 'done') record.position = this.length;
    if (entry.undo) this.#owe(record);
    this.#listener?.onStep(record);
  }

  #step(entry: Entry): void {
    const record = this.#recordOf(entry);
    const { kind, input } = entry;
    if (kind !== 'run' || entry.dueMs === undefined) this.#used.steps += 1;
    if (input !== undefined && input !== record.input)
      this.callsByInput.add((record.input = input), record);
    if (entry.cancelled) record.cancellation = this.cancellation;
    if (kind === 'call') this.areCallsCancelled = false;
    this.#attempt(record, entry);
  }

  #undo(entry: Entry): void {
    const step = this.owed.findLast(({ name }) => name === entry.name);
    if (step === undefined) return;
    this.blocked = undefined;
    this.#attempt((step.undo ??= new StepRecord(entry, this.length)), entry);
    if (step.undo.state !== 'completed') return;
    this.owed.splice(this.owed.lastIndexOf(step), 1);
    step.undoState = entry.skipped ? 'skipped' : 'done';
    if (step.isDropped) return;
    this.#nextRound(step);
    if (step.state === 'undoing') this.#end(step, step.entry, undefined, step.error);
    else if (step.end === undefined) {
      this.#stopWaiting(step);
      this.#listener?.onStep(step);
    }
  }

  #attempt(record: StepRecord, entry: Entry): void {
    const { kind } = entry;
    this.#stopWaiting(record);
    record.entry = entry;
    record.attempts += 1;
    const error = (entry.error ?? undefined) as StepFailure | undefined;
    if (kind === 'run' || kind === 'undo' ? entry.dueMs === undefined : error !== undefined)
      return this.#end(record, entry, entry.result, error);
    const early = kind === 'wait' ? this.#oldestOf(eventsOf(entry)) : undefined;
    if (early !== undefined) {
      this.#events.remove(early.event, early);
      return this.#take(record, entry, early);
    }
    record.state = 'waiting';
    record.error = error;
    if (error !== undefined && !entry.postponed) record.failures += 1;
    if (kind === 'wait') for (const event of eventsOf(entry)) this.#waits.add(event, record);
    if (kind === 'call') this.openCalls.add(entry.job!, record);
    if (kind === 'call' && !entry.shared) this.childCount += 1;
    if (entry.dueMs !== undefined) insertSorted(this.#timed, record, dueMsOf);
    this.#listener?.onStep(record);
  }

  #owe(record: StepRecord): void {
    if (record.undoState === 'owed') return;
    record.undoState = 'owed';
    record.undo = undefined;
    insertSorted(this.owed, record, positionOf);
  }

  /** A step with an undo is no compensation. */
  #guard(record: StepRecord | undefined): void {
    if (record?.isAction && record.undoState === undefined && !record.entry.undo)
      this.#listener?.onGuard(record);
  }

  #nextRound({ name }: StepRecord): void {
    (this.#rounds ??= new Map()).set(name, this.roundOf(name) + 1);
  }

  #oldestOf(events: readonly string[]): Arrival | undefined {
    const firsts = events.flatMap((it) => this.#events.get(it)[0] ?? []);
    return firsts.toSorted((a, b) => a.position - b.position)[0];
  }

  #event(entry: Entry): void {
    const { event, data = null } = entry;
    if (event === WAKE_EVENT) this.lingerMs = Math.min(Number(data), LINGER_MS_MAX);
    else this.#offer(entry, { position: this.length, event: event!, data });
  }

  #offer(entry: Entry, arrival: Arrival): void {
    const record = this.#waits.get(arrival.event)[0];
    if (record === undefined) this.#events.add(arrival.event, arrival, positionOf);
    else this.#take(record, entry, arrival);
  }

  #take(record: StepRecord, entry: Entry, arrival: Arrival): void {
    record.taken = arrival;
    this.#untouched.push(record);
    this.#end(record, entry, arrival.data);
  }

  /** It ends the wait, also for a second time, unless a timeout or a cancellation was faster. */
  #giveUp(entry: Entry): void {
    const record = this.#recordOf(entry);
    const { taken, end } = record;
    if (end !== undefined && taken === undefined) return;
    this.#stopWaiting(record);
    this.revision += 1;
    record.entry = entry;
    record.taken = undefined;
    this.#end(record, entry, undefined);
    if (taken !== undefined) this.#offer(entry, taken);
  }

  #child(entry: Entry): void {
    const error = entry.state === 'completed' ? undefined : failureOfChild(entry);
    for (const record of this.openCalls.get(entry.job!).slice()) {
      record.isChildFailed = entry.state === 'failed' && !entry.final;
      // The code has ended, so it has not seen this failure.
      if (entry.state === 'failed') this.#failedSteps?.push(record.name);
      if (error === undefined) record.cancellation = undefined;
      if ((error === undefined || entry.completed) && record.entry.undo) this.#owe(record);
      this.#end(record, entry, entry.result, record.cancellation?.error ?? error);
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
      const { kind, input, shared } = record.entry;
      record.cancellation = cancellation;
      // Release 0.7.0 has stored no input, and its code has gone on without the child's end.
      if (kind !== 'call' || input === undefined || shared)
        this.#end(record, entry, undefined, error);
    }
    this.#listener?.onCancel(cancellation);
  }

  #failure({ steps, final, last }: Entry): void {
    this.#failedSteps = final ? undefined : steps?.slice();
    this.lastBeforeThrow = last;
    if (last !== undefined) this.#guard(this.steps.get(last));
  }

  /** An undo that has failed for good gets one more attempt whenever its job is tried again. */
  #block(entry: Entry): void {
    this.blocked = entry;
    this.blockedCount += 1;
    for (const { undo } of this.owed) if (undo?.state === 'failed') undo.state = 'due';
  }

  #retry(entry: Entry): void {
    for (const name of this.#failedSteps ?? []) {
      const record = this.steps.get(name);
      if (record?.end === undefined || name === this.interrupt?.name) continue;
      if (record.entry.kind === 'call' && !record.isChildFailed) this.#nextRound(record);
      Object.assign(record, { state: 'due', failures: 0 });
      record.end = record.result = record.taken = undefined;
    }
    if (this.blocked === undefined) this.assumeThrow();
    else if (entry.force)
      for (const name of this.blocked.steps!) this.#drop(entry, this.steps.get(name));
    if (this.#failedSteps !== undefined) this.interrupt = undefined;
    this.#failedSteps = undefined;
    this.blockedCount = 0;
    this.revision += 1;
  }

  #drop(entry: Entry, record: StepRecord | undefined): void {
    if (record === undefined) return;
    this.#stopWaiting(record);
    this.#nextRound(record);
    this.steps.delete(record.name);
    record.isDropped = true;
    this.#listener?.onDrop(record);
    if (record === this.#lastAction) this.#lastAction = undefined;
    if (!this.#untouched.includes(record)) return;
    this.#untouched.splice(this.#untouched.indexOf(record), 1);
    this.#offer(entry, record.taken!);
  }

  #end(record: StepRecord, entry: Entry, result: unknown, error?: StepFailure): void {
    this.#stopWaiting(record);
    record.result = result;
    record.error = error;
    if (error !== undefined && record.undoState === 'owed' && record.cancellation === undefined)
      record.state = 'undoing';
    else {
      record.state = error === undefined ? 'completed' : 'failed';
      record.end = entry;
      record.endPosition = this.length;
      record.order = this.endCount++;
      if (error === undefined && record.kind !== 'undo') this.#lastCompleted = record;
    }
    this.#listener?.onStep(record);
  }

  #stopWaiting(record: StepRecord): void {
    if (record.state !== 'waiting') return;
    const { entry } = record;
    record.state = 'due';
    if (entry.dueMs !== undefined) this.#timed.splice(this.#timed.indexOf(record), 1);
    if (entry.kind === 'wait') for (const it of eventsOf(entry)) this.#waits.remove(it, record);
    if (entry.kind === 'call') this.openCalls.remove(entry.job!, record);
    if (entry.kind === 'call' && !entry.shared) this.childCount -= 1;
  }
}

function dueMsOf({ entry }: StepRecord): number {
  return entry.dueMs!;
}

function positionOf({ position }: { readonly position: number }): number {
  return position;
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
