// Runs a task's code for one job: starts its steps, stores them, hands it their outcomes, and does what ending.ts decides.
// A run may last for several deliveries. Between them it is only memory.

import {
  GIVE_BACK,
  NonRetryableError,
  RetryLaterError,
  taskFailure,
} from '../../consume/failure.ts';
import { handlerTimeout, UNWIND_MS } from '../../consume/handler-context.ts';
import type { AttemptListener } from '../../consume/handler-context.ts';
import { messageOf } from '../../errors.ts';
import { SUSPENDED, TICK_MS } from '../jobs/attempt.ts';
import { StepAttempt } from './attempt.ts';
import type { StepHost } from './attempt.ts';
import { Context } from './context.ts';
import type { Definition } from './definition.ts';
import { afterHang, jobEnded, nextAction } from './ending.ts';
import type { Action, Outcome } from './ending.ts';
import type { Draft, StepKind } from './entries.ts';
import { check, copyOf, noteOf, withChanges } from './stored-input.ts';
import type { InputNote } from './stored-input.ts';
import { Journal } from './journal.ts';
import type { Writing } from './journal.ts';
import type { DeliveredJob, Exchanged, Port, Refusal, Runtime } from './port.ts';
import type { Cancellation } from './record.ts';
import { Replay } from './replay.ts';
import { StepError } from './step-error.ts';
import { mismatch } from './step.ts';
import type { Asked, Block, Step } from './step.ts';
import { nestedStep } from './steps.ts';

/** Bounds of the entries of one request. A longer entry is sent alone. */
const ENTRIES_MAX = 1000;
const LENGTH_MAX = 512 * 1024;

/** A job whose code may be busy with something other than steps is looked at once more after this time. */
const RECHECK_MS = 60_000;

/** A blocked job is tried again after {@link RECHECK_MS}, and then after twice as long each time. */
const BLOCKED_MS_MAX = 3_600_000;

/** What a delivery resolves with if the run in memory does not fit the history any more. */
export const STALE = Symbol('stale');

/** Why the code may not go on. It does not see that, except in its signals. */
interface Halt {
  readonly error: unknown;
  /** Whether the code is no longer waited for. */
  isOver: boolean;
  /** Set if the code hangs or has crashed outside its steps: the step whose outcome it has got last. */
  readonly hang?: { readonly after: string | undefined } | undefined;
}

/** One call of a task's code. */
export class Run implements StepHost, AttemptListener {
  readonly id: string;
  readonly idempotencyKey: string;
  readonly definition: Definition;
  readonly runtime: Runtime;
  readonly replay: Replay = new Replay();
  readonly journal: Journal = new Journal(this.replay.history);
  readonly inside: symbol = Symbol('inside');
  /** Undefined between deliveries. */
  port: Port | undefined;
  attempt = 1;
  readonly #running = new Set<StepAttempt>();
  readonly #advance = this.#onSettled.bind(this);
  #delivery: PromiseWithResolvers<unknown> | undefined;
  #controller: AbortController | undefined;
  #hasBegun = false;
  /** It is stored with the first step. */
  #inputNote: InputNote | undefined;
  #outcome: Outcome | undefined;
  #halt: Halt | undefined;
  /** While the history is loaded or the job may be suspended, no step starts or ends. */
  #request: 'plain' | 'exclusive' | undefined;
  /** The code has blocked the process, so the lease may have ended. */
  #doubt: Promise<void> | undefined;
  #isSettling = false;
  /** Whether the code has just been called or has got an outcome, and has not done all that it can. */
  #isCodesTurn = false;
  /** It is halved after each refusal, until the step that causes it is sent alone. */
  #entriesMax = ENTRIES_MAX;
  /** Whether the code has asked for a step or has ended since the latest request to suspend. */
  #hasMoved = false;
  #mayWake = false;
  #deliveredAtMs = 0;
  #tickCount = 0;
  /** The ticks since the code of a cancelled job has last gone on. */
  #stalledTicks = 0;
  #cancelLimit: (() => void) | undefined;

  constructor({ id, idempotencyKey = id }: DeliveredJob, definition: Definition, runtime: Runtime) {
    this.id = id;
    this.idempotencyKey = idempotencyKey;
    this.definition = definition;
    this.runtime = runtime;
  }

  get signal(): AbortSignal {
    return (this.#controller ??= new AbortController()).signal;
  }

  get clockMs(): number {
    return this.journal.clockMs;
  }

  /** Settles like a job's handler, or resolves with {@link SUSPENDED} or {@link STALE}. */
  deliver(port: Port): Promise<unknown> {
    const { promise } = (this.#delivery = Promise.withResolvers());
    this.port = port;
    this.attempt = port.job.attempt;
    this.#tickCount = this.#stalledTicks = 0;
    this.#mayWake = false;
    this.#deliveredAtMs = this.runtime.limits.now();
    port.listener = this;
    if (this.#hasBegun || port.job.hasHistory) void this.#load(port);
    else void this.#call(port.job.input);
    return promise;
  }

  ask(kind: StepKind, name: string, asked: Asked): Step | undefined {
    const { isScopeAsync } = this.runtime;
    if (!isScopeAsync && !this.#isCodesTurn && this.#running.size > 0) throw nestedStep();
    if (this.#outcome !== undefined) return undefined;
    this.#hasMoved = true;
    this.#settle();
    if (this.port !== undefined && this.port.job.key === undefined) {
      const text = `the step "${name}" needs a job, and this is a plain message: send it with queen.submit()`;
      this.#stop(new NonRetryableError(text));
      this.#halt!.isOver = true;
      return undefined;
    }
    try {
      const step = this.replay.ask(kind, name, asked);
      // Without an asynchronous scope, only its own turn tells a step's function from the code.
      if (isScopeAsync && this.replay.due.has(step)) this.#start(step);
      return step;
    } catch (error) {
      this.#outcome = { error: new NonRetryableError(messageOf(error), { cause: error }) };
      return undefined;
    }
  }

  begin(attempt: StepAttempt): void {
    this.#endLimit();
    this.#running.add(attempt);
  }

  end(attempt: StepAttempt): void {
    this.#running.delete(attempt);
    this.#settle();
  }

  /** Only a request tells of a cancellation, an event or the time. */
  onTick(): void {
    const { history, open } = this.replay;
    this.#tickCount += 1;
    if (history.cancellation && ++this.#stalledTicks * TICK_MS >= this.port!.leaseMs())
      this.#leaveBehind(history.cancellation);
    if (this.#request !== undefined || this.#halt !== undefined) return;
    if (this.#tickCount % 2 === 0 || open.size > this.#running.size) void this.#send();
  }

  onAbort(reason: Error): void {
    this.journal.isLost = true;
    this.#stop(GIVE_BACK, reason);
  }

  async #load(port: Port): Promise<void> {
    const { history } = this.replay;
    const { length, revision } = history;
    const response = await this.#exchange({ drafts: [], texts: [], suspend: false }, 'exclusive');
    this.#endRequest();
    if (response === undefined || response.status === 'refused' || this.#halt !== undefined) {
      this.#halt!.isOver = true;
    } else if (port.crash?.hang !== undefined) {
      this.#halt = { error: port.crash.error, isOver: true, hang: port.crash.hang };
    } else if (!this.#hasBegun) {
      if (port.job.attempt > 1) history.assumeThrow();
      // A first step may have been cut off, and must be compensated. Code that takes only its input has none.
      const isCutOff = history.cancellation !== undefined && history.steps.size === 0;
      if (isCutOff) this.#onCancel(history.cancellation);
      if (isCutOff && this.definition.run!.length === 1) this.#outcome = { result: undefined };
      else void this.#call(port.job.input);
    } else if (response.length < length || history.revision > revision) {
      this.#detach().resolve(STALE);
    }
  }

  async #call(given: unknown): Promise<void> {
    const { input, output, run } = this.definition;
    const { history } = this.replay;
    this.#hasBegun = true;
    this.#startLimit();
    const context = new Context(this);
    try {
      const changes = history.input?.changes;
      const parsed = changes
        ? withChanges(given, changes)
        : input
          ? await this.#check(given)
          : given;
      this.#isCodesTurn = true;
      const result = await run!(parsed, context);
      this.#outcome ??= { result: output ? await check('result', output, result) : result };
      if (this.#running.size > 0) this.#callOff(jobEnded());
    } catch (error) {
      this.#outcome ??= { error };
    }
    this.#hasMoved = true;
    this.#endLimit();
    this.#proceed();
  }

  /** Once a job has steps, only its code may end it. */
  async #check(given: unknown): Promise<unknown> {
    const { replay } = this;
    try {
      // A validator may change what it gets.
      const parsed = await check('input', this.definition.input!, copyOf(given));
      if (replay.history.input !== undefined) return parsed;
      // The first run gets what a replay will, also in the order of keys.
      const { changes } = (this.#inputNote = noteOf(given, parsed)).draft;
      return changes ? withChanges(given, changes) : parsed;
    } catch (error) {
      if (replay.history.steps.size > 0 && error instanceof NonRetryableError)
        replay.block = mismatch(undefined, `${error.message}: deploy a schema that accepts it`);
      throw error;
    }
  }

  #start(step: Step): void {
    if (this.port === undefined || this.#request === 'exclusive' || this.#halt) return;
    if (!this.replay.mayStart(step) || this.#inputNote?.isUrgent) return;
    if (step.kind !== 'run' || this.#mayRun()) this.replay.start(step);
  }

  /** Whether a function may start now. */
  #mayRun(): boolean {
    if (this.port!.isStopping || this.#doubt !== undefined) return false;
    this.#doubt = this.port!.confirm?.()?.then(() => {
      this.#doubt = undefined;
      this.#settle();
    });
    return this.#doubt === undefined;
  }

  /** Goes on once the code has done all that it can do now. */
  #settle(): void {
    if (this.#isSettling) return;
    this.#isSettling = true;
    this.runtime.whenSettled(this.#advance);
  }

  #onSettled(): void {
    const { replay } = this;
    this.#isSettling = this.#isCodesTurn = false;
    replay.onSettled();
    const isLive = this.port !== undefined && this.#request !== 'exclusive';
    if (isLive && (this.#outcome ?? this.#halt) === undefined) {
      const runningCount = this.#running.size;
      if (replay.mayStartAny) for (const step of replay.due) this.#start(step);
      this.#undoFailed();
      if (!this.runtime.isScopeAsync && this.#running.size > runningCount) return this.#settle();
      if (replay.canDeliver) {
        this.#startLimit();
        this.#stalledTicks = 0;
        this.#isCodesTurn = true;
        const { name, cancellation } = replay.deliver();
        this.port!.supervisor?.deliver(name);
        if (cancellation !== undefined) this.#abort(new StepError(cancellation.error));
        return this.#settle();
      }
      if (replay.isWaiting) this.#endLimit();
    }
    this.#proceed();
  }

  /** A step that has failed for good is undone before the code sees its error. */
  #undoFailed(): void {
    const { replay } = this;
    const { undos, history } = replay;
    const { failed } = undos;
    if (failed === undefined || (undos.current ?? history.abort) !== undefined) return;
    replay.block ??= undos.blockOf(failed);
    if (replay.block === undefined && undos.isDue && this.#mayRun()) undos.start(failed);
  }

  /** Sends what is due, or ends the delivery. */
  #proceed(): void {
    const { replay, port } = this;
    if (port === undefined) return this.#wake();
    if (this.#request !== undefined) return;
    const halt = this.#halt;
    const isEnding = (this.#outcome ?? halt) !== undefined;
    if (isEnding)
      for (const step of replay.drafted) if (!isResult(step.draft!)) replay.drafted.delete(step);
    const isNoteDue = !isEnding && this.#inputNote?.isUrgent === true && replay.due.size > 0;
    if (replay.drafted.size > 0 || isNoteDue) return void this.#send();
    if (this.#running.size > 0 || this.#doubt !== undefined) return;
    if (halt !== undefined) {
      if (this.#outcome !== undefined || halt.isOver || replay.isWaiting) this.#finishHalted(halt);
      return;
    }
    if (this.#isSettling && !isEnding) return;
    const action = nextAction(replay, this.#outcome, port.job);
    if (action?.kind === 'block' && !isEnding && this.#isLingering) return;
    if (action !== undefined) void this.#act(action);
    else if (replay.history.abort !== undefined) return;
    else if (replay.due.size > 0 || replay.undos.isDue) this.#detach().reject(GIVE_BACK);
    else if (this.#isIdle) void this.#send();
  }

  #finishHalted({ error, hang }: Halt): void {
    const { replay } = this;
    const { isLastAttempt } = this.port!.job;
    // After a lost lease, the broker may still accept the result.
    const action =
      error === GIVE_BACK && this.#outcome
        ? nextAction(replay, this.#outcome, this.port!.job)
        : undefined;
    if (action?.kind === 'complete') void this.#act(action);
    else if (hang !== undefined && (isLastAttempt || replay.history.cancellation !== undefined))
      void this.#act(afterHang(replay, error, hang.after));
    else this.#detach().reject(taskFailure(error));
  }

  async #act(action: Action): Promise<void> {
    const halt = this.#halt;
    switch (action.kind) {
      case 'complete':
        return this.#detach().resolve(action.result);
      case 'suspend':
        return this.#send(true);
      case 'undo':
        if (this.#mayRun()) this.replay.undos.start(action.record);
        else if (this.#doubt === undefined) this.#detach().reject(GIVE_BACK);
        return;
      case 'block':
        return this.#block(action.block);
      case 'write': {
        const response = await this.#write(action.drafts);
        if (response?.status === 'refused')
          this.#stop(new RetryLaterError(RECHECK_MS, response.message));
        // Code that hangs is of no further use, and its job goes on in another delivery.
        if (halt !== undefined && response?.status !== 'behind')
          return this.#detach().reject(GIVE_BACK);
        return this.#endRequest();
      }
      case 'fail': {
        const { error, isFinal, failure } = action;
        if (failure !== undefined) while ((await this.#write([failure]))?.status === 'behind');
        const later = this.#halt === halt ? undefined : this.#halt;
        this.#detach().reject(later ? taskFailure(later.error) : taskFailure(error, isFinal));
      }
    }
  }

  async #block(block: Block): Promise<void> {
    const { replay } = this;
    const delayMs = Math.min(RECHECK_MS * 2 ** replay.history.blockedCount, BLOCKED_MS_MAX);
    // Code that is still busy may yet reach the stored steps. If it goes on, it wakes its job.
    const mayGoOn = (this.#outcome ?? this.#halt ?? replay.block) === undefined;
    replay.block = block;
    this.#hasMoved = false;
    const response = await this.#write([{ kind: 'blocked', ...block, delayMs }], true);
    if (response?.status === 'suspended') {
      await this.port!.report(undefined, new StepError(block.error));
      this.#mayWake = mayGoOn;
      this.#detach().resolve(SUSPENDED);
      this.#wake();
    } else if (response?.status === 'refused')
      this.#detach().reject(new RetryLaterError(delayMs, block.error.message));
    else this.#detach().reject(response ? GIVE_BACK : taskFailure(this.#halt!.error));
  }

  /** Whether an earlier delivery has shown that the code needs more time for something other than steps. */
  get #isLingering(): boolean {
    return this.#tickCount * TICK_MS < this.replay.history.lingerMs;
  }

  /** Whether the code waits for nothing but the broker, as far as can be seen. */
  get #isIdle(): boolean {
    const { replay } = this;
    const isBusy = this.#running.size > 0 || this.#isSettling || this.#isLingering;
    return replay.isIdle && !isBusy && (this.#outcome ?? this.#halt) === undefined;
  }

  async #send(suspends = this.#isIdle): Promise<void> {
    const { replay } = this;
    const { history, drafted } = replay;
    const { cancellation } = history;
    const steps: Step[] = [];
    let [suspend, length] = [suspends, 0];
    for (const step of drafted) {
      length += step.text.length;
      if (steps.length === this.#entriesMax || (length > LENGTH_MAX && steps.length > 0)) break;
      steps.push(step);
      suspend &&= replay.isWait(step.draft!);
    }
    suspend &&= steps.length === drafted.size;
    if (suspend) this.#hasMoved = false;
    const note = steps.length > 0 || replay.due.size > 0 ? this.#inputNote : undefined;
    const sent = note === undefined ? steps : [note, ...steps];
    let { dueMs } = history;
    // The other steps may have lost a race, and then nothing would wake the job if this process ended.
    if (suspend && !this.#outcome && replay.reactions.latest.length > 0 && history.hasJustEnded)
      dueMs = Math.min(dueMs ?? Infinity, this.clockMs + RECHECK_MS);
    const writing = { drafts: sent.map((it) => it.draft!), texts: sent.map((it) => it.text) };
    const response = await this.#exchange(
      { ...writing, dueMs, suspend },
      suspend ? 'exclusive' : 'plain',
    );
    this.#endRequest();
    if (history.input !== undefined) this.#inputNote = undefined;
    if (response?.status === 'suspended') {
      this.#mayWake = true;
      return this.#detach().resolve(SUSPENDED);
    }
    if (response?.status === 'refused') this.#onRefused(steps, response);
    if (history.cancellation !== cancellation) this.#onCancel(history.cancellation);
  }

  #write(drafts: readonly Draft[], suspend = false): Promise<Exchanged | undefined> {
    const texts = drafts.map((it) => JSON.stringify(it));
    return this.#exchange({ drafts, texts, suspend }, 'exclusive');
  }

  /** Undefined if the run has halted. The caller ends the request. */
  async #exchange(writing: Writing, kind: 'plain' | 'exclusive'): Promise<Exchanged | undefined> {
    this.#request = kind;
    try {
      return await this.journal.exchange(this.port!, writing);
    } catch (error) {
      this.#stop(error);
      // Results are worth another request if only a child or a wait may have been refused.
      if (writing.drafts.every((it) => isResult(it) || it.kind === 'input'))
        this.replay.drafted.clear();
      return undefined;
    }
  }

  #endRequest(): void {
    this.#request = undefined;
    this.#settle();
  }

  #onRefused(steps: readonly Step[], { code, message: cause }: Refusal): void {
    this.#entriesMax = steps.length > 1 ? steps.length >> 1 : ENTRIES_MAX;
    if (steps.length > 1) return;
    const step = steps[0];
    if (step === undefined || step.kind === 'undo') {
      this.replay.drafted.clear();
      return this.#stop(new RetryLaterError(RECHECK_MS, cause));
    }
    const what = step.kind === 'call' ? 'input' : 'result';
    const message =
      code === 'payload_too_large'
        ? `the ${what} of the step "${step.name}" is too large: use a reference to the data`
        : `the step "${step.name}" is refused: ${cause.replace(/^children\[0\]: /, '')}`;
    if (step.draft?.error === undefined)
      return this.replay.fail(step, { name: 'StepError', message, code });
    this.replay.drafted.delete(step);
    this.#outcome = { error: Object.assign(new NonRetryableError(message), { code }) };
  }

  #onCancel(cancellation: Cancellation | undefined): void {
    if (cancellation === undefined) return;
    const reason = new StepError(cancellation.error);
    for (const it of this.#running) if (StepAttempt.stepOf(it).isCancellable) it.abort(reason);
    this.#abort(reason);
  }

  /** The job goes on without the steps, or the code, that have ignored its cancellation for a lease time. */
  #leaveBehind({ error }: Cancellation): void {
    const { replay } = this;
    const ignoring = [...this.#running].filter((it) => StepAttempt.stepOf(it).cancellation);
    const isHanging = this.#running.size === 0 && !replay.isWaiting && !this.#outcome;
    if (ignoring.length === 0 && !isHanging) return;
    this.#stalledTicks = 0;
    this.port!.supervisor?.leaveBehind();
    for (const attempt of ignoring) {
      StepAttempt.leaveBehind(attempt);
      replay.leaveBehind(StepAttempt.stepOf(attempt));
      this.end(attempt);
    }
    if (isHanging) {
      const hang = { after: replay.lastDelivered };
      this.#halt ??= { error: new StepError(error), isOver: true, hang };
      this.#settle();
    }
  }

  /** No further step starts. Those that are running are asked to end, and their results are still stored. */
  #stop(error: unknown, reason = error as Error, hang?: Halt['hang']): void {
    this.#halt ??= { error, isOver: false, hang };
    this.#callOff(reason, true);
    this.#abort(reason);
    this.#settle();
  }

  #callOff(reason: Error, withUndo = false): void {
    for (const it of this.#running)
      if (withUndo || StepAttempt.stepOf(it).kind !== 'undo') StepAttempt.callOff(it, reason);
  }

  #abort(reason: Error): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }

  #detach(): PromiseWithResolvers<unknown> {
    const delivery = this.#delivery!;
    this.#endLimit();
    this.port!.listener = undefined;
    this.port = this.#delivery = undefined;
    return delivery;
  }

  /** The code of a suspended job has gone on, so it was waiting for something other than its steps. */
  #wake(): void {
    if (!this.#mayWake || !this.#hasMoved) return;
    this.#mayWake = false;
    const tookMs = this.runtime.limits.now() - this.#deliveredAtMs;
    this.runtime.wake(this.id, Math.ceil(2 * tookMs) + TICK_MS);
  }

  /** Limits the time until the code asks for a step, or ends. */
  #startLimit(): void {
    const { timeoutMs } = this.definition.policy;
    if (timeoutMs === undefined) return;
    const { limits } = this.runtime;
    this.#endLimit();
    this.#cancelLimit = limits.schedule(timeoutMs, () => {
      this.#cancelLimit = limits.schedule(UNWIND_MS, () => {
        this.#halt!.isOver = true;
        this.#settle();
      });
      const error = handlerTimeout(timeoutMs);
      this.#stop(error, error, { after: this.replay.lastDelivered });
    });
  }

  #endLimit(): void {
    this.#cancelLimit?.();
    this.#cancelLimit = undefined;
  }
}

/** Whether the work of an entry is done, so that it must be stored even if the run ends. */
function isResult({ kind }: Draft): boolean {
  return kind === 'run' || kind === 'undo';
}
