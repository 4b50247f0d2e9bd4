// Matches the steps that a task's code asks for with its history. It decides which step starts, which one the code
// sees next, and which one a cancellation rejects. It has no clock and no I/O.

import { chainOf } from '../../consume/failure.ts';
import { History, insertSorted } from './history.ts';
import type {
  Cancellation,
  Draft,
  Entry,
  HistoryListener,
  StepFailure,
  StepKind,
  StepRecord,
} from './history.ts';
import { StepPromise, Waits } from './waits.ts';
import type { Wait } from './waits.ts';

/**
 * A step has failed for good, or its job was cancelled. It has the `name`, `message` and `code` of the original error,
 * in the first run and in every replay.
 *
 * @example
 * catch (error) {
 *   if (error instanceof StepError && error.code === 'job_cancelled') await step.run('refund', refund);
 *   throw error;
 * }
 */
export class StepError extends Error {
  /** `job_cancelled` or `job_deadline` after a cancellation. */
  readonly code: string | number | undefined;
  /** The name of the step. Undefined in the reason of a signal. */
  readonly step: string | undefined;

  constructor({ name, message, code, stack }: StepFailure, step?: string) {
    super(message);
    this.name = name;
    this.code = code;
    this.step = step;
    if (stack !== undefined) this.stack = stack;
  }
}

/** A step that the code has asked for. */
export class Step {
  readonly name: string;
  readonly kind: StepKind;
  /** Begins an attempt, which leads to {@link Replay.write}. */
  readonly start: (step: Step) => void;
  readonly isCancellable: boolean;
  readonly promise: StepPromise;
  resolve!: (result: unknown) => void;
  reject!: (error: unknown) => void;
  /** It stands between the step of a wait and the code. */
  wait: Wait | undefined;
  record: StepRecord | undefined;
  /** It fails the step, unless an attempt that is running succeeds. */
  cancellation: Cancellation | undefined;
  /** The entry that waits to be stored, and its JSON. */
  draft: Draft | undefined;
  text = '';

  constructor(name: string, kind: StepKind, start: Step['start'], isCancellable: boolean) {
    this.isCancellable = isCancellable;
    this.name = name;
    this.kind = kind;
    this.start = start;
    this.promise = new StepPromise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  get isGivenUp(): boolean {
    return (this.draft?.givenUp ?? this.record?.entry.givenUp) === true;
  }
}

/** What a step is asked for with, beside its kind and name. */
export interface Asked {
  readonly start: Step['start'];
  readonly isCancellable?: boolean | undefined;
  readonly wait?: Wait;
}

function orderOf({ record }: Step): number {
  return record!.order;
}

/** A loop that tries a step again after each failure must not outlast a cancellation. */
function callsForCompensation({ record, isCancellable }: Step): boolean {
  return isCancellable && record!.error !== undefined && record!.cancellation === undefined;
}

/** One run of a task's code. */
export class Replay implements HistoryListener {
  readonly history: History = new History(this);
  readonly waits: Waits = new Waits();
  /** Whether other code has put back an event that this run has got. */
  isStale = false;
  /** The steps that have to be started, and those that have a draft. */
  readonly due = new Set<Step>();
  readonly drafted = new Set<Step>();
  /** The steps whose outcome the code has not got, by name. */
  readonly open = new Map<string, Step>();
  /** Those of them that have ended, in the order of the history. */
  readonly #ended: Step[] = [];
  /** For every name so far: the highest count that it has got. */
  readonly #counts = new Map<string, number>();
  /** The steps whose outcome the code has got since it last asked for one. */
  #latest: Step[] = [];
  /** A step that had failed before, and whose promise the code has come to since then. */
  #revisited: Step | undefined;
  /** The cancellation that the code has reacted to. Further steps compensate, and are not rejected. */
  #answered: Cancellation | undefined;
  /** Whether the code is reacting to the failure of a step that was no compensation. */
  #isCompensating = false;
  readonly #withheld: string | undefined;

  /** @param withheld the name of a step whose outcome the code never gets. */
  constructor(withheld?: string) {
    this.#withheld = withheld;
  }

  /** Whether the code has asked for no step since it last got an outcome. */
  get isSilent(): boolean {
    return this.#latest.length > 0;
  }

  /** Throws if the history has a step of another kind under this name, or if an event could get lost. */
  ask(kind: StepKind, given: string, asked: Asked): Step {
    const { start, wait } = asked;
    if (this.#revisited !== undefined) this.#latest.push(this.#revisited);
    this.#revisited = undefined;
    if (this.#latest.length > 0) {
      // A rejection may have gone to the loser of a race, so it counts only if this step directly follows it.
      this.#answered = this.#latest.at(-1)!.record!.cancellation ?? this.#answered;
      this.#isCompensating = this.#latest.some(callsForCompensation);
      this.#latest = [];
    }
    const { isCancellable = !(this.#isCompensating && (kind === 'run' || kind === 'call')) } =
      asked;
    const step = new Step(this.#uniqueName(given), kind, start, isCancellable);
    const record = this.history.steps.get(step.name);
    this.open.set(step.name, step);
    if (record !== undefined && record.kind !== kind)
      throw new Error(
        `the step "${step.name}" is stored as a ${record.kind}, and is now a ${kind}: give the new step another name`,
      );
    if (!wait?.isListenedTo) this.waits.onAsk();
    if (wait !== undefined) {
      this.waits.add(wait, step.name);
      step.wait = wait;
      wait.step = step;
    }
    const { cancellation } = this.history;
    if (cancellation !== undefined && isCancellable && this.#rejects(cancellation, kind))
      step.cancellation = cancellation;
    if (record === undefined) this.due.add(step);
    else this.onStep(record);
    return step;
  }

  /** Takes a step from {@link due}, and starts or rejects it. */
  start(step: Step): void {
    this.due.delete(step);
    if (step.cancellation === undefined) step.start(step);
    else this.#reject(step);
  }

  /** Queues the entry of an attempt. */
  write(step: Step, draft: Draft, text: string = JSON.stringify(draft)): void {
    if (step.record?.end !== undefined) return;
    step.draft = draft;
    step.text = text;
    this.drafted.add(step);
    const isSuccess = draft.kind === 'run' && draft.error === undefined;
    if (step.cancellation !== undefined && !isSuccess && !draft.cancelled) this.#reject(step);
  }

  /** Queues a failure that no retry follows. */
  fail(step: Step, error: StepFailure, more?: Partial<Draft>): void {
    const { name, kind } = step;
    this.write(step, { kind: 'run', name, error, ...(kind !== 'run' && { of: kind }), ...more });
  }

  /** Queues the entries that give up lost waits. They go first, so that events keep their order. */
  giveUpLostWaits(): void {
    // An earlier run may have returned to such a wait.
    if (this.waits.count < 2 || this.canDeliver) return;
    const lost = this.waits.inTheWay() as Step[];
    if (lost.length === 0) return;
    const all = [...lost, ...this.drafted];
    for (const step of lost) {
      const { name, wait } = step;
      step.draft = { kind: 'run', name, of: 'wait', event: wait!.event, givenUp: true };
      step.text = JSON.stringify(step.draft);
      this.due.delete(step);
    }
    this.drafted.clear();
    for (const step of all) this.drafted.add(step);
  }

  /** Whether {@link deliver} has a step. */
  get canDeliver(): boolean {
    return this.#ended.length > 0;
  }

  /**
   * Gives the code the outcome that was stored first, among the steps that it has asked for. The code must have
   * reacted to the previous one, so that a race has the same winner in every run.
   */
  deliver(): StepRecord {
    const step = this.#ended.shift()!;
    const record = step.record!;
    this.open.delete(step.name);
    this.#revisited = undefined;
    if (record.entry.givenUp) step.wait!.offer(undefined);
    else if (record.error === undefined) step.resolve(record.result);
    else {
      // The code may await this step later, or never.
      step.promise.catch(() => {});
      step.promise.onRead = () => (this.#revisited = step);
      step.reject(new StepError(record.error, step.name));
    }
    if (!record.entry.givenUp) this.#latest.push(step);
    return record;
  }

  /** Whether a draft only makes its step wait. */
  isWait({ kind, delayMs, event }: Draft): boolean {
    if (kind === 'wait') return delayMs !== 0 && !this.history.hasEvent(event!);
    return kind === 'call' || (delayMs ?? 0) > 0;
  }

  /**
   * What to send for the code's result. The broker completes a cancelled job that has one, so a job whose steps have all
   * run always has one, and a job that was interrupted has none.
   */
  reported(result: unknown): unknown {
    const { steps, cancellation } = this.history;
    if (steps.size === 0) return cancellation === undefined ? result : undefined;
    const isInterrupted =
      ((this.#revisited ?? this.#latest.at(-1))?.record!.cancellation ?? this.#answered) !==
      undefined;
    return isInterrupted ? undefined : (result ?? null);
  }

  /** What an error that has ended the code says about the steps. */
  blame(error: unknown): {
    isCancellation: boolean;
    isOfStep: boolean;
    failure: Draft | undefined;
  } {
    const { steps, cancellation } = this.history;
    const causes = chainOf(error).filter((it) => it instanceof StepError);
    const records = causes.flatMap(({ step }) => steps.get(step ?? '') ?? []);
    const blamed = records.filter((it) => it.cancellation === undefined);
    const latest = new Set([...this.#latest, ...this.#ended].map(({ record }) => record!));
    const failed = [...latest].filter((it) => it.error && it.cancellation === undefined);
    const names = [...new Set([...blamed, ...failed])].map(({ name }) => name);
    const final = blamed.some((it) => !latest.has(it));
    const isAborted = cancellation !== undefined && (causes.length > 0 || steps.size === 0);
    return {
      isCancellation: blamed.length === 0 && (isAborted || records.length > 0),
      isOfStep: blamed.length > 0,
      failure: names.length > 0 ? { kind: 'failure', steps: names, final } : undefined,
    };
  }

  /** Adds the drafts that the broker has stored as they were sent. */
  confirm(drafts: readonly Draft[], clockMs: number): void {
    for (const draft of drafts) {
      const dueMs = draft.delayMs === undefined ? undefined : clockMs + draft.delayMs;
      this.history.add(Object.assign(draft, { clockMs, dueMs }) as Entry);
    }
  }

  onStep(record: StepRecord): void {
    const { name, entry } = record;
    const step = this.open.get(name) ?? (entry.givenUp && (this.waits.stepNamed(name) as Step));
    if (step === undefined && entry.givenUp && this.#counts.has(name)) this.isStale = true;
    if (step?.kind !== record.kind) return;
    step.record = record;
    if (!step.draft?.givenUp || (record.end !== undefined && record.taken === undefined)) {
      step.draft = undefined;
      this.drafted.delete(step);
    }
    if (entry.givenUp) {
      // It may have ended before, with an event.
      if (this.#ended.includes(step)) this.#ended.splice(this.#ended.indexOf(step), 1);
      this.open.set(name, step);
    }
    if (record.state === 'due') this.due.add(step);
    else this.due.delete(step);
    if (record.end !== undefined && name !== this.#withheld)
      insertSorted(this.#ended, step, orderOf);
  }

  onCancel(cancellation: Cancellation): void {
    for (const step of this.open.values()) {
      if (!step.isCancellable) continue;
      const { draft } = step;
      step.cancellation = cancellation;
      if (draft !== undefined && (draft.kind !== 'run' || draft.delayMs !== undefined))
        this.#reject(step);
    }
  }

  /** A step that a deploy has added before stored ones must run, or the code could not undo those. */
  #rejects(cancellation: Cancellation, kind: StepKind): boolean {
    if (cancellation === this.#answered) return false;
    const { lastCompleted, rejected } = cancellation;
    const isAhead = (record: StepRecord | undefined): boolean =>
      record !== undefined && !this.#counts.has(record.name);
    return (
      kind === 'sleep' || kind === 'wait' || !isAhead(lastCompleted) || !rejected.some(isAhead)
    );
  }

  #reject(step: Step): void {
    this.fail(step, step.cancellation!.error, { cancelled: true });
  }

  #uniqueName(given: string): string {
    let count = this.#counts.get(given) ?? 0;
    let name: string;
    do name = (count += 1) === 1 ? given : `${given}#${count}`;
    while (this.#counts.has(name));
    if (count > 1) this.#counts.set(name, 1);
    this.#counts.set(given, count);
    return name;
  }
}
