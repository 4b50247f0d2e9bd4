// Gives each event to one wait that the code still listens to.
//
// `Promise.race` passes the same two callbacks to the `then` of all its members, so a callback that has been called
// shows that the others have lost. Such a wait keeps its outcome until the code listens again. If another wait needs
// its event first, it is given up, and the history puts the event back.

import { NonRetryableError } from '../../consume/failure.ts';
import type { StepRecord } from './history.ts';

/** What a wait needs of its step. */
interface WaitStep {
  readonly name: string;
  readonly record: StepRecord | undefined;
  readonly isGivenUp: boolean;
  readonly promise: StepPromise;
}

type Callback = ((value: never) => unknown) | null | undefined;

/** The callbacks of `Promise.race` and its like that the promise of a step has called. */
const SPENT = new WeakSet<object>();

/** Whether the `then` of a {@link StepPromise} is making its result. */
let isDeriving = false;

/** Whether the engine has made the callback to settle a promise. Only its first call then counts. */
function isResolver(callback: Callback): callback is (value: unknown) => void {
  return (
    typeof callback === 'function' &&
    callback.name === '' &&
    /\{\s*\[native code\]\s*\}$/.test(Function.prototype.toString.call(callback))
  );
}

/** The promise of a step, or one that was derived from it. `await` takes it as a plain promise. */
export class StepPromise extends Promise<unknown> {
  wait: Wait | undefined;
  /** Set once a step has failed: the code may come to its error later. */
  onRead: (() => void) | undefined;

  static {
    // `await` reads only this. `Promise.race` reads it, and then calls `then`.
    void Object.defineProperty(this.prototype, 'constructor', {
      get(this: StepPromise) {
        if (isDeriving) return StepPromise;
        this.wait?.listen();
        this.onRead?.();
        return Promise;
      },
    });
  }

  // oxlint-disable-next-line unicorn/no-thenable
  override then<A, B>(onResult?: Callback, onError?: Callback): Promise<A | B> {
    const isMember = isResolver(onResult) && isResolver(onError);
    this.onRead?.();
    this.wait?.listen(isMember ? { onResult, onError } : {});
    isDeriving = true;
    try {
      if (isMember)
        void super.then(
          () => SPENT.add(onResult),
          () => SPENT.add(onError),
        );
      return super.then(onResult as never, onError as never);
    } finally {
      isDeriving = false;
    }
  }

  /** Its callbacks would look like those of a race. */
  override finally(onEnd?: (() => void) | null): Promise<unknown> {
    return this.wait ? this.then().finally(onEnd) : super.finally(onEnd);
  }
}

interface Listener {
  readonly turn: number;
  /** Undefined for `await`, and for a callback of the code. */
  onResult?: (value: unknown) => void;
  onError?: (error: unknown) => void;
}

function isLive({ onResult, onError }: Listener): boolean {
  return onResult === undefined || !(SPENT.has(onResult) || SPENT.has(onError!));
}

type Outcome = { readonly result: unknown } | { readonly error: unknown };

/** One call of `waitForEvent()`. It takes a further step each time the code returns to it after it was given up. */
export class Wait {
  readonly event: string;
  readonly promise: Promise<unknown>;
  step: WaitStep | undefined;
  /** The earlier waits for its event that have given theirs to code which may have lost a race. */
  readonly suspects: string[] = [];
  readonly #waits: Waits;
  readonly #askAgain: () => void;
  #resolve!: (result: unknown) => void;
  #reject!: (error: unknown) => void;
  #listeners: Listener[] = [];
  /** The latest listener, while it may still turn out to be a race. */
  #unknown: Listener | undefined;
  #outcome: Outcome | undefined;
  /** The turn in which the code has got the outcome. */
  #givenTurn: number | undefined;

  constructor(waits: Waits, event: string, askAgain: () => void) {
    this.event = event;
    this.#waits = waits;
    this.#askAgain = askAgain;
    const promise = new StepPromise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    void promise.catch(() => {});
    promise.wait = this;
    this.promise = promise;
  }

  get isListenedTo(): boolean {
    return this.#listeners.some(isLive);
  }

  /** Whether it has lost every race that it was in, and nothing else listens. */
  get isLost(): boolean {
    return this.#listeners.length > 0 && !this.isListenedTo;
  }

  /** Whether it has all its listeners from before the latest step. They may have lost a race that does not show. */
  get isOvertaken(): boolean {
    const latest = this.#listeners.findLast(isLive);
    return latest !== undefined && latest.turn < this.#waits.askTurn;
  }

  get givenTurn(): number | undefined {
    return this.#givenTurn;
  }

  /** Without `callbacks`, a call with them may follow at once, and is the same listener. */
  listen(callbacks?: Omit<Listener, 'turn'>): void {
    if (this.#givenTurn !== undefined) return this.#waits.remove(this);
    const known = callbacks && this.#unknown;
    const listener = Object.assign(known ?? { turn: this.#waits.turn }, callbacks);
    this.#unknown = callbacks ? undefined : listener;
    if (known) return;
    this.#listeners = [...this.#listeners.filter(isLive), listener];
    // By then, an earlier member of its race that has settled already has won.
    void Promise.resolve().then(() => this.#give());
  }

  /** Takes the outcome of its step, or undefined if that was given up. */
  offer(outcome: Outcome | undefined): void {
    this.#outcome = outcome;
    if (outcome === undefined) {
      this.step = undefined;
      this.#waits.remove(this);
    }
    this.#give();
  }

  #give(): void {
    this.#unknown = undefined;
    const [outcome, live] = [this.#outcome, this.#listeners.filter(isLive)];
    if (this.#givenTurn !== undefined || live.length === 0) return;
    if (this.step === undefined) return this.#askAgain();
    if (outcome === undefined || this.step.isGivenUp) return;
    this.#givenTurn = this.#waits.turn;
    this.step.promise.onRead?.();
    if (this.isOvertaken && this.step.record!.taken !== undefined) this.#waits.doubt(this);
    else this.#waits.remove(this);
    // The reactions to the promise come too late: another member of a race could win before them.
    for (const { onResult, onError } of live) {
      const callback = 'result' in outcome ? onResult : onError;
      if (callback !== undefined) SPENT.add(callback);
      callback?.('result' in outcome ? outcome.result : outcome.error);
    }
    if ('result' in outcome) this.#resolve(outcome.result);
    else this.#reject(outcome.error);
  }
}

/** The error of a wait whose event an earlier one may take. */
export function hiddenRace(name: string, event: string, earlier: string): Error {
  return new NonRetryableError(
    `the step "${name}" waits for the event "${event}", which the earlier wait "${earlier}" may take although it has lost a race: use the option timeout in place of the race, or give Promise.race the steps themselves, with no then() or async function around a wait. Parallel branches need an event each`,
  );
}

/** The waits of a run whose outcome the code has not got, or may have dropped. */
export class Waits {
  /** It grows whenever the code has done all that it can. */
  turn = 0;
  /** The latest turn in which the code has asked for a step. */
  askTurn = 0;
  readonly #all = new Set<Wait>();
  readonly #doubtful: Wait[] = [];

  get count(): number {
    return this.#all.size;
  }

  /** The code asks for a step. If it has just got an event, it acts on that. */
  onAsk(): void {
    this.askTurn = this.turn;
    if (this.#doubtful.length === 0) return;
    for (const wait of this.#doubtful) if (wait.givenTurn === this.turn) this.remove(wait);
    this.#doubtful.length = 0;
  }

  /** Throws if an earlier wait may swallow its event. One that may have done so becomes its suspect. */
  add(wait: Wait, name: string): void {
    // One that was given up has been checked before.
    for (const earlier of wait.isListenedTo ? [] : this.#all) {
      if (earlier.event !== wait.event) continue;
      if (earlier.givenTurn !== undefined) {
        wait.suspects.push(earlier.step!.name);
        this.remove(earlier);
      } else if (earlier.isOvertaken) throw hiddenRace(name, wait.event, earlier.step!.name);
    }
    this.#all.add(wait);
  }

  /** Its event has gone to code that may have lost a race. */
  doubt(wait: Wait): void {
    this.#doubtful.push(wait);
  }

  remove(wait: Wait): void {
    this.#all.delete(wait);
  }

  /** The step of a wait that the code has yet to get the outcome of. */
  stepNamed(name: string): WaitStep | undefined {
    for (const { step, givenTurn } of this.#all)
      if (step!.name === name && givenTurn === undefined) return step;
    return undefined;
  }

  /** The lost waits that have or would take an event which another one needs, oldest first. */
  inTheWay(): WaitStep[] {
    const lost: Wait[] = [];
    const needed = new Set<string>();
    for (const wait of this.#all) {
      const { event, step, isLost, givenTurn } = wait;
      if (step === undefined || step.isGivenUp || givenTurn !== undefined) continue;
      const isWaiting = step.record?.end === undefined;
      if (!isLost && isWaiting) needed.add(event);
      else if (isLost && (isWaiting || step.record!.taken !== undefined)) lost.push(wait);
    }
    return lost.filter(({ event }) => needed.has(event)).map(({ step }) => step!);
  }
}
