// Matches the steps that a task's code asks for with its history. It decides which step starts, which one the code
// sees next, and which one a cancellation rejects. It has no clock and no I/O.

import { eventsOf } from './entries.ts';
import type { Draft, StepFailure, StepKind } from './entries.ts';
import { History, HISTORY_MAX } from './history.ts';
import type { HistoryListener } from './history.ts';
import { Names } from './names.ts';
import { Reactions } from './reactions.ts';
import { insertSorted, StepRecord } from './record.ts';
import type { Cancellation } from './record.ts';
import { StepError } from './step-error.ts';
import { mismatch, Step } from './step.ts';
import type { Asked, Block } from './step.ts';
import { Undos } from './undos.ts';
import { Waits } from './waits.ts';

const FULL: StepFailure = {
  name: 'StepError',
  code: 'history_full',
  message: `the history of a job may have at most ${HISTORY_MAX.steps} steps, ${HISTORY_MAX.entries} entries and ${HISTORY_MAX.bytes} bytes: move a part of the work to child jobs`,
};

/** Code that asks for so many steps ignores their refusals. */
const ASKS_MAX = 10 * HISTORY_MAX.steps;

/** One run of a task's code. */
export class Replay implements HistoryListener {
  readonly history: History = new History(this);
  readonly names: Names = new Names(this.history);
  readonly undos: Undos = new Undos(this.history);
  readonly waits: Waits = new Waits();
  readonly reactions: Reactions = new Reactions();
  /** The steps that have to be started, and those that have a draft. */
  readonly due = new Set<Step>();
  readonly drafted = new Set<Step>();
  /** The steps whose outcome the code has not got, by name. */
  readonly open = new Map<string, Step>();
  /** Those of them that have ended, in the order of the history. */
  readonly ended: Step[] = [];
  /** The calls that have no name yet, since their inputs differ from the stored ones. */
  unnamed: Step[] = [];
  /** The stored steps that may have been compensations, and that the code has not reached. No step starts before it has. */
  readonly guards = new Set<StepRecord>();
  block: Block | undefined;
  /** The runs and calls that the code has asked for last, and has got last. */
  lastAction: Step | undefined;
  lastDelivered: string | undefined;
  deliveredCount = 0;
  /** How many steps the code had asked for when {@link unnamed} was last looked at. */
  #namedCount = 0;
  /** The failures that the code gets, although the history does not have them. */
  #unstored: Map<string, StepRecord> | undefined;

  /** Throws if the code cannot be stopped in another way. */
  ask(kind: StepKind, given: string, asked: Asked): Step {
    if (this.names.count >= ASKS_MAX) throw new StepError(FULL);
    const isCompensating = this.reactions.onAsk() && (kind === 'run' || kind === 'call');
    const step = new Step(given, kind, asked, asked.isCancellable ?? !isCompensating);
    step.askedAfter = this.deliveredCount;
    const block = this.names.use(step, this.open);
    this.waits.onAsk(step);
    if (this.names.assign(step, false)) this.#open(step, block);
    else this.unnamed.push(step);
    return step;
  }

  /** The code has done all that it can. */
  onSettled(): void {
    this.waits.turn += 1;
    if (this.unnamed.length === 0 || this.#namedCount === this.names.count + this.unnamed.length)
      return;
    this.unnamed = this.unnamed.filter((step) => {
      const isNamed = this.names.assign(step, true);
      if (isNamed) this.#open(step, undefined);
      return !isNamed;
    });
    this.#namedCount = this.names.count + this.unnamed.length;
  }

  /** Whether the code waits for a step. */
  get isWaiting(): boolean {
    return this.open.size + this.unnamed.length > 0;
  }

  /** Whether all that it waits for is up to the broker. */
  get isIdle(): boolean {
    const hasWork = this.due.size + this.unnamed.length > 0 || this.undos.isDue;
    return this.open.size > 0 && !hasWork && (this.block ?? this.history.abort) === undefined;
  }

  /** The outcome that the code gets for a name. */
  recordOf(name: string): StepRecord | undefined {
    return this.#unstored?.get(name) ?? this.history.steps.get(name);
  }

  /** Whether a step of {@link due} may be started, or at least be rejected. */
  mayStart(step: Step): boolean {
    if (!this.mayStartAny) return false;
    return step.cancellation !== undefined || (this.guards.size === 0 && !this.rivalOf(step));
  }

  get mayStartAny(): boolean {
    const { abort, cancellation } = this.history;
    return (
      (abort ?? this.block) === undefined && (this.guards.size === 0 || cancellation !== undefined)
    );
  }

  /** A stored step that the code has not reached: a wait that holds an event of this one, or an open call that this one may compensate. */
  rivalOf({ asked, isCancellable }: Step): StepRecord | undefined {
    const { history } = this;
    const rivals = isCancellable
      ? asked.events?.flatMap((it) => history.holdersOf(it))
      : history.openCalls.values();
    return rivals?.find(({ name, entry }) => !this.names.has(name) && !entry.shared);
  }

  /** Takes a step from {@link due}, and starts or rejects it. */
  start(step: Step): void {
    const { name, record, refusal, isCancellable } = step;
    this.due.delete(step);
    if (step.cancellation !== undefined) this.#reject(step);
    else if (refusal !== undefined) this.fail(step, refused(step, refusal));
    else if (record !== undefined && isCancellable && this.history.isFull) this.fail(step, FULL);
    else if (step.needsStart)
      this.write(step, {
        kind: 'start',
        name,
        ...(step.asked.undo && { undo: true }),
        ...(!isCancellable && { cancellable: false }),
        ...(name !== step.given && { checked: true }),
      });
    else step.asked.start(step);
  }

  /** Queues the entry of an attempt. */
  write(step: Step, draft: Draft, text: string = JSON.stringify(draft)): void {
    if (step.record?.end !== undefined && step.kind !== 'undo') return;
    step.draft = draft;
    step.text = text;
    this.drafted.add(step);
    const isSuccess = draft.kind === 'run' && draft.error === undefined;
    if (step.cancellation !== undefined && !isSuccess && !draft.cancelled) this.#reject(step);
  }

  /** Queues a failure that no retry follows. */
  fail(step: Step, error: StepFailure, more?: Partial<Draft>): void {
    const { name, kind, record } = step;
    const isUnstarted = step.asked.undo !== undefined && record === undefined;
    this.write(step, {
      kind: kind === 'undo' ? kind : 'run',
      name,
      error,
      ...(kind !== 'run' && kind !== 'undo' && { of: kind }),
      ...(name !== step.given && { checked: true }),
      ...(isUnstarted && { unstarted: true }),
      ...more,
    });
  }

  /** Whether {@link deliver} has a step. After an abort, the code goes on only to reach its undos. */
  get canDeliver(): boolean {
    if (this.ended.length === 0) return false;
    if (this.history.abort !== undefined) return this.undos.unreached !== undefined;
    return this.block === undefined;
  }

  /**
   * Gives the code the outcome that was stored first, among the steps that it has asked for. The code must have
   * reacted to the previous one, so that a race has the same winner in every run.
   */
  deliver(): StepRecord {
    const step = this.ended.shift()!;
    if (step.mixup !== undefined && step.record!.error === undefined)
      this.#replace(step, refused(step, step.mixup), undefined, step.record!.order);
    const record = step.record!;
    this.open.delete(step.name);
    this.lastDelivered = step.name;
    this.deliveredCount += 1;
    this.reactions.onDeliver(step);
    this.waits.onDeliver(step);
    if (record.error === undefined) step.resolve(record.result);
    else {
      // The code may await this step later, or never.
      step.promise.catch(() => {});
      step.promise.onRead = () => this.reactions.onRead(step);
      step.reject(new StepError(record.error, step.name));
    }
    return record;
  }

  /** Whether a draft only makes its step wait. */
  isWait(draft: Draft): boolean {
    const { kind, delayMs } = draft;
    if (kind !== 'wait') return kind === 'call' || (delayMs ?? 0) > 0;
    return delayMs !== 0 && !eventsOf(draft).some((it) => this.history.hasEvent(it));
  }

  onStep(record: StepRecord): void {
    const step = record.kind === 'undo' ? this.undos.onStored(record) : this.open.get(record.name);
    if (step?.kind !== record.kind) return;
    if (step.kind !== 'undo' && this.#unstored?.has(record.name)) return;
    step.record = record;
    step.draft = undefined;
    this.drafted.delete(step);
    if (step.kind === 'undo') return;
    if (record.state === 'due') this.due.add(step);
    else this.due.delete(step);
    if (record.state === 'undoing') this.undos.onFailed(record);
    if (record.end !== undefined) insertSorted(this.ended, step, orderOf);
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

  onGuard(record: StepRecord): void {
    if (!this.names.has(record.name)) this.guards.add(record);
  }

  onDrop(record: StepRecord): void {
    this.guards.delete(record);
  }

  /** Rejects a step that ignores its cancellation. */
  leaveBehind(step: Step): void {
    if (step.cancellation !== undefined) this.#reject(step);
  }

  #open(step: Step, ambiguity: Block | undefined): void {
    const { history } = this;
    const { cancellation, interrupt } = history;
    const { name, kind, isCancellable } = step;
    const record = history.steps.get(name);
    const block = ambiguity ?? (record && mismatchOf(step, record));
    this.open.set(name, step);
    if (block !== undefined) {
      if (cancellation !== undefined) this.#failUnstored(step, cancellation.error, cancellation);
      else if (history.abort === undefined) this.block ??= block;
      return;
    }
    if (step.asked.undo !== undefined) this.undos.add(step);
    if (kind === 'run' || kind === 'call') this.lastAction = step;
    if (cancellation !== undefined && isCancellable && this.#rejects(cancellation, kind))
      step.cancellation = cancellation;
    if (record === undefined) {
      // After a hang, only a compensation runs.
      if (interrupt !== undefined && cancellation === undefined && isCancellable)
        return this.#failUnstored(step, interrupt.error as StepFailure, undefined);
      const isFull = history.isFull || this.names.count > HISTORY_MAX.steps;
      if (!isFull || !isCancellable) this.due.add(step);
      else
        this.#failUnstored(step, (step.cancellation ?? { error: FULL }).error, step.cancellation);
      return;
    }
    this.guards.delete(record);
    if (record.entry.givenUp) return this.waits.forget(step);
    if (name === interrupt?.name) {
      const error = interrupt.error as StepFailure;
      const cause = error.code === cancellation?.error.code ? cancellation : undefined;
      return this.#failUnstored(step, error, cause, record.order);
    }
    this.onStep(record);
    // A deploy has changed the events of a wait.
    const isListening = record.state === 'waiting' && kind === 'wait';
    if (isListening && String(eventsOf(record.entry)) !== String(step.asked.events))
      this.due.add(step);
  }

  #failUnstored(
    step: Step,
    error: StepFailure,
    cancellation: Cancellation | undefined,
    order = this.history.endCount - 0.5,
  ): void {
    this.#replace(step, error, cancellation, order);
    insertSorted(this.ended, step, orderOf);
  }

  #replace(
    step: Step,
    error: StepFailure,
    cancellation: Cancellation | undefined,
    order: number,
  ): void {
    const end = { kind: step.kind, name: step.name, clockMs: 0 };
    const failed = { state: 'failed', error, cancellation, order, end };
    step.record = Object.assign(new StepRecord(end, this.history.length), failed);
    (this.#unstored ??= new Map()).set(step.name, step.record);
  }

  /** A step that a deploy has added before stored ones must run, or the code could not undo those. */
  #rejects(cancellation: Cancellation, kind: Step['kind']): boolean {
    if (cancellation === this.reactions.answered) return false;
    const { lastCompleted, rejected } = cancellation;
    const isAhead = (record: StepRecord | undefined): boolean =>
      record !== undefined && !this.names.has(record.name);
    return (
      kind === 'sleep' || kind === 'wait' || !isAhead(lastCompleted) || !rejected.some(isAhead)
    );
  }

  #reject(step: Step): void {
    this.fail(step, step.cancellation!.error, { cancelled: true });
  }
}

function refused({ given }: Step, cause: string): StepFailure {
  const message = `the step "${given}" is refused: ${cause}`;
  return { name: 'NonRetryableError', message, code: 'step_refused' };
}

function orderOf({ record }: Step): number {
  return record!.order;
}

function mismatchOf({ name, kind, asked }: Step, record: StepRecord): Block | undefined {
  const cure = 'roll back, and give the new step another name';
  if (record.kind !== kind)
    return mismatch(
      name,
      `the step "${name}" is stored as a ${record.kind}, and is now a ${kind}: ${cure}`,
    );
  const event = record.taken?.event;
  if (event === undefined || asked.events!.includes(event)) return undefined;
  return mismatch(
    name,
    `the step "${name}" has got the event "${event}", for which it no longer waits: ${cure}`,
  );
}
