// Tells the broker the definition of a task.

import type { Connection } from '../../core/connection.ts';
import { messageOf, toQueenError } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import type { HttpClient } from '../../http/http-client.ts';
import { Persistence } from '../../http/persistence.ts';
import type { BodyOf, ResponseOf } from '../../http/routes.ts';
import { callScope } from '../../platform/isolation.ts';
import { sleep } from '../../platform/time.ts';
import { secondsOf } from './definition.ts';
import type { Policy } from './definition.ts';

const ROUTE = 'PUT /api/v1/task-queues/:queue';

/** Between two checks of the definition, and two tries to change the mode. */
const PAUSE_MS = 60_000;

/** How long a caller trusts what it has been told of a task's workers. */
const TRUST_MS = 1000;

interface Asked {
  readonly scope: string;
  readonly atMs: number;
  readonly answer: Promise<boolean>;
}

const ASKED = new WeakMap<Policy, WeakMap<HttpClient, Asked>>();

/** For each client: true for the queues that it has seen to, and the requests that are under way. */
const PREPARED = new WeakMap<HttpClient, Map<string, true | Promise<void>>>();

/** Creates the queue if it is missing and the caller may. Undefined if this client has done so before. */
export function prepareQueue(http: HttpClient, policy: Policy): Promise<void> | undefined {
  let queues = PREPARED.get(http);
  if (queues === undefined) PREPARED.set(http, (queues = new Map()));
  if (queues.get(policy.queue) === true) return undefined;
  const key = policy.queue + callScope();
  if (!queues.has(key)) {
    const created = declare(http, policy, { ifMissing: true }).finally(() => queues.delete(key));
    queues.set(
      key,
      created.then(() => void queues.set(policy.queue, true)),
    );
  }
  return queues.get(key) as Promise<void>;
}

/** Whether the task's workers store what a schema has made of a result. True if the broker does not say. */
export function workersCheckResults(http: HttpClient, policy: Policy): Promise<boolean> {
  const scope = callScope();
  let byClient = ASKED.get(policy);
  if (byClient === undefined) ASKED.set(policy, (byClient = new WeakMap()));
  const last = byClient.get(http);
  if (last?.scope === scope && http.now() - last.atMs < TRUST_MS) return last.answer;
  const answer = declare(http, policy, { ifMissing: true }).then((it) => it?.checksResults ?? true);
  byClient.set(http, { scope, atMs: http.now(), answer });
  answer.catch(() => byClient.delete(http));
  return answer;
}

/** Keeps the definition of one task in the broker, for as long as a worker runs. */
export class QueueKeeper {
  readonly #connection: Connection;
  readonly #policy: Policy;
  readonly #stopped: AbortSignal;
  /** Undefined while the broker has not taken the definition. */
  #found: ResponseOf<typeof ROUTE> | undefined;

  constructor(connection: Connection, policy: Policy, stopped: AbortSignal) {
    this.#connection = connection;
    this.#policy = policy;
    this.#stopped = stopped;
  }

  /** Stores the definition. It outlasts an outage, as polls do. Rejects with `task_conflict`. */
  async adopt(): Promise<void> {
    const { http, log, settings } = this.#connection;
    const { queue } = this.#policy;
    const persistence = new Persistence(http);
    while (!this.#stopped.aborted) {
      try {
        await this.#declare();
        const text = `this worker may not define the task "${queue}", so the options and the mode of its queue apply: start a worker with the role read-write once`;
        if (this.#found === undefined) log('warn', text, { queue });
        return void this.#keep();
      } catch (error) {
        const pauseMs = persistence.failed(toQueenError(error, 'internal'));
        if (pauseMs === undefined || this.#stopped.aborted) throw error;
        if (pauseMs === 0) continue;
        const text = `the queue of a task was not configured, retrying: ${messageOf(error)}`;
        log(persistence.failureCount === 1 ? 'error' : 'warn', text, { queue });
        await sleep(settings.timers, pauseMs, this.#stopped);
      }
    }
  }

  /** The broker forgets the definition of a deleted queue unless a worker shows up, and a busy one may not poll. */
  async #keep(): Promise<void> {
    const { log, settings } = this.#connection;
    for (;;) {
      await sleep(settings.timers, PAUSE_MS, this.#stopped);
      if (this.#stopped.aborted) return;
      await this.#declare().catch((error: unknown) => {
        const text = `the definition of a task was not checked: ${messageOf(error)}`;
        if (!this.#stopped.aborted) log('warn', text, { queue: this.#policy.queue });
      });
    }
  }

  async #declare(): Promise<void> {
    const { http, log } = this.#connection;
    const { queueId, isSettled = true } = this.#found ?? {};
    const found = await declare(http, this.#policy, { queueId, retryMode: !isSettled });
    if (found?.problem)
      log(isSettled ? 'error' : 'warn', found.problem, { queue: this.#policy.queue });
    this.#found = found ?? this.#found;
  }
}

/** Undefined if the caller may not. Null stands for the default. */
async function declare(
  http: HttpClient,
  policy: Policy,
  how: Omit<BodyOf<typeof ROUTE>, 'ordered'>,
): Promise<ResponseOf<typeof ROUTE> | undefined> {
  const { queue, isOrdered: ordered, backoffMs, debounce, checksResults } = policy;
  const options = {
    retryLimit: policy.retries ?? null,
    backoffMs: backoffMs ?? null,
    backoffJitterPercent: backoffMs === undefined ? null : 0,
    jobDeadlineSeconds: secondsOf(policy.deadlineMs) ?? null,
    jobKeepSeconds: secondsOf(policy.keepMs) ?? null,
    ...(!how.ifMissing && { durableSteps: true }),
  };
  const body = { ordered, debounce, checksResults, options, ...how };
  try {
    return await http.call(ROUTE, { params: { queue }, body });
  } catch (error) {
    if ((error as QueenError).status === 403) return undefined;
    throw error;
  }
}
