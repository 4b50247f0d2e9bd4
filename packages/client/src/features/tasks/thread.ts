// The side of a thread that runs tasks, and the messages between it and the main thread.
// Each task carries `serve`, so a thread uses the copy of the SDK that the module has imported.

import {
  ackOf,
  describeError,
  GIVE_BACK,
  NonRetryableError,
  PauseGroupError,
  PauseKeyError,
  pauseOf,
  RetryLaterError,
} from '../../consume/failure.ts';
import { QueenError } from '../../errors.ts';
import { parseExact } from '../../input/exact-json.ts';
import type { Platform, StepSupport } from '../../platform/platform.ts';
import { SUSPENDED } from '../jobs/attempt.ts';
import { memberOf } from '../jobs/values.ts';
import { findDefinition } from './definition.ts';
import type { Definition, Policy } from './definition.ts';
import type { Crash, DeliveredJob, Exchanged, Port } from './port.ts';
import { Runs } from './runs.ts';
import { failureOf } from './step-error.ts';

/** The key under which a task has {@link serve}. */
export const SERVE: unique symbol = Symbol.for('queen-ts.serve');

/** An error as plain data, with the ack and the pause that it asks for. */
export type SentError = ReturnType<typeof packError>;

/** The methods of a port that a thread calls, and waits for. */
export type Call = 'exchange' | 'prepare' | 'report';

/** What the main thread sends. */
export type ToThread =
  | {
      type: 'deliver';
      job: DeliveredJob;
      wallMs: number;
      isTraced: boolean;
      crash: Crash<SentError> | undefined;
    }
  | { type: 'reply'; id: number; isStopping: boolean; value?: unknown; error?: SentError }
  | { type: 'tick'; leaseMs: number }
  | { type: 'abort'; error: SentError };

/** What a thread sends. `close` ends the `limit` or the `span` with its id. A result and a progress are JSON. */
export type FromThread =
  | { type: 'loaded'; policies: Policy[] }
  | { type: 'call'; id: number; method: Call; args: unknown[] }
  | { type: 'limit'; id: number; ms: number }
  | { type: 'begin'; step: string; isCancellable: boolean; timeoutMs: number | undefined }
  | { type: 'end' | 'deliver'; step: string }
  | { type: 'leaveBehind' }
  | { type: 'span'; id: number; step: string; attempt: number }
  | { type: 'close'; id: number; error?: SentError }
  | { type: 'progress'; json: string }
  | { type: 'wake'; job: string; lingerMs: number }
  | { type: 'done'; isSuspended?: true; json?: string | undefined; error?: SentError };

interface Parent {
  postMessage(message: FromThread): void;
  on(event: 'message', listener: (message: ToThread) => void): unknown;
}

export function packError(error: unknown) {
  const failure = { ...failureOf(error), message: describeError(error), cause: undefined };
  return { failure, ...ackOf(error), pause: pauseOf(error), isGiveBack: error === GIVE_BACK };
}

export function unpackError({ failure, status, delayMs, pause, isGiveBack }: SentError): Error {
  if (isGiveBack) return GIVE_BACK;
  const Later = pause && (pause.scope === 'key' ? PauseKeyError : PauseGroupError);
  if (status === 'retry') return Object.assign(new (Later ?? RetryLaterError)(delayMs!), failure);
  if (status === 'dlq') return Object.assign(new NonRetryableError(), failure);
  return Object.assign(
    failure.name === 'QueenError' ? new QueenError('', '') : new Error(),
    failure,
  );
}

type Support = Omit<StepSupport, 'isScopeAsync'> & Pick<Platform, 'defer'>;

/** Runs the deliveries that the main thread sends, one at a time. */
export function serve(parent: Parent, tasks: readonly unknown[], support: Support): void {
  const definitions = tasks.map((it) => findDefinition(it)!);
  const server = new Server(parent, definitions, support);
  parent.on('message', (message) => server.receive(message));
  parent.postMessage({ type: 'loaded', policies: definitions.map(({ policy }) => policy) });
}

class Server {
  readonly #send: Parent['postMessage'];
  readonly #support: Support;
  readonly #runs: Runs;
  readonly #replies = new Map<number, PromiseWithResolvers<unknown>>();
  #port: (Port & { isStopping: boolean }) | undefined;
  #lastId = 0;
  #wallOffsetMs = 0;
  #leaseMs = Infinity;

  constructor(parent: Parent, definitions: readonly Definition[], support: Support) {
    this.#send = parent.postMessage.bind(parent);
    this.#support = support;
    this.#runs = new Runs(definitions, {
      ...support,
      isScopeAsync: true,
      parse: parseExact,
      wallNow: () => Date.now() + this.#wallOffsetMs,
      // The main thread's clock decides about timeouts, so this one only measures.
      limits: { now: () => performance.now(), schedule: (ms) => this.#limit(ms) },
      wake: (job, lingerMs) => this.#send({ type: 'wake', job, lingerMs }),
    });
  }

  receive(message: ToThread): void {
    if (message.type === 'deliver') {
      this.#wallOffsetMs = message.wallMs - Date.now();
      this.#deliver(message).then(this.#send, (error: unknown) =>
        this.#send({ type: 'done', error: packError(error) }),
      );
    } else if (message.type === 'reply') {
      const reply = this.#replies.get(message.id)!;
      this.#replies.delete(message.id);
      this.#port!.isStopping = message.isStopping;
      if (message.error === undefined) reply.resolve(message.value);
      else reply.reject(unpackError(message.error));
    } else if (message.type === 'tick') {
      this.#leaseMs = message.leaseMs;
      this.#port?.listener?.onTick();
    } else this.#port?.listener?.onAbort(unpackError(message.error));
  }

  async #deliver({ job, isTraced, crash }: ToThread & { type: 'deliver' }): Promise<FromThread> {
    const send = this.#send;
    this.#port = {
      job,
      isStopping: false,
      listener: undefined,
      crash: crash && { ...crash, error: unpackError(crash.error) },
      supervisor: {
        begin: (step, isCancellable, timeoutMs) =>
          send({ type: 'begin', step, isCancellable, timeoutMs }),
        end: (step) => send({ type: 'end', step }),
        deliver: (step) => send({ type: 'deliver', step }),
        leaveBehind: () => send({ type: 'leaveBehind' }),
      },
      leaseMs: () => this.#leaseMs,
      trace: isTraced ? this.#trace.bind(this) : undefined,
      exchange: (request) => this.#call<Exchanged>('exchange', request),
      prepare: (policy) => this.#call('prepare', policy),
      report: (step, error) => this.#call('report', step, packError(error)),
      progress: (value) => {
        this.#send({ type: 'progress', json: jsonOf('progress', value) });
        // It lets the messages of the main thread in, which may abort the signal.
        return new Promise((resolve) => this.#support.defer(resolve));
      },
    };
    const result = await this.#runs.deliver(this.#port);
    if (result === SUSPENDED) return { type: 'done', isSuspended: true };
    try {
      return { type: 'done', json: result === undefined ? undefined : jsonOf('result', result) };
    } catch (cause) {
      throw new NonRetryableError("the job's result cannot be stored", { cause });
    }
  }

  #call<T>(method: Call, ...args: unknown[]): Promise<T> {
    const id = (this.#lastId += 1);
    const reply = Promise.withResolvers<unknown>();
    this.#replies.set(id, reply);
    this.#send({ type: 'call', id, method, args });
    return reply.promise as Promise<T>;
  }

  #limit(ms: number): () => void {
    const id = (this.#lastId += 1);
    this.#send({ type: 'limit', id, ms });
    return () => this.#send({ type: 'close', id });
  }

  async #trace(step: string, attempt: number, call: () => unknown): Promise<unknown> {
    const id = (this.#lastId += 1);
    this.#send({ type: 'span', id, step, attempt });
    try {
      const result = await call();
      this.#send({ type: 'close', id });
      return result;
    } catch (error) {
      this.#send({ type: 'close', id, error: packError(error) });
      throw error;
    }
  }
}

function jsonOf(name: 'result' | 'progress', value: unknown): string {
  return memberOf(name, value).slice(`,"${name}":`.length);
}
