// Tells the broker what a task asks of its queue.

import type { Connection } from '../../core/connection.ts';
import { messageOf, toQueenError } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import type { HttpClient } from '../../http/http-client.ts';
import { Persistence } from '../../http/persistence.ts';
import type { BodyOf, ResponseOf } from '../../http/routes.ts';
import { callScope } from '../../platform/isolation.ts';
import { sleep } from '../../platform/time.ts';
import { lookUpOptions } from '../../queue/queue-options.ts';
import type { Policy } from './definition.ts';

const ROUTE = 'PUT /api/v1/task-queues/:queue';

/** Between two tries to change the mode, and two checks of the queue. */
const PAUSE_MS = 30_000;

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

/** Keeps the queue of one task as its definition asks, for as long as a worker runs. */
export class QueueKeeper {
  readonly #connection: Connection;
  readonly policy: Policy;
  readonly #stopped: AbortSignal;
  /** Undefined if the caller may not configure it. */
  #queueId: string | undefined;
  #isSettled = true;
  #isRetrying = false;
  #checkAtMs = Infinity;
  #check: Promise<void> | undefined;

  constructor(connection: Connection, policy: Policy, stopped: AbortSignal) {
    this.#connection = connection;
    this.policy = policy;
    this.#stopped = stopped;
  }

  /** Applies the definition. It outlasts an outage, as polls do. */
  async adopt(): Promise<void> {
    const { http, log, settings } = this.#connection;
    const { queue } = this.policy;
    const persistence = new Persistence(http);
    while (!this.#stopped.aborted) {
      try {
        await this.#declare();
        if (this.#queueId !== undefined) return;
        const text = `this worker may not configure the queue "${queue}", so the options and the mode of that queue apply: start a worker with the role read-write once`;
        const isAdopted = (await lookUpOptions(http, queue))?.durableSteps;
        return log(isAdopted ? 'warn' : 'error', text, { queue });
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

  onDelivery(): void {
    if (this.#connection.http.now() >= this.#checkAtMs) void this.check();
  }

  /** After a deletion, a poll creates the queue again, without options. Never rejects. */
  async check(): Promise<void> {
    const { queue } = this.policy;
    if (this.#queueId === undefined || this.#stopped.aborted) return;
    this.#check ??= this.#declare()
      .catch((error: unknown) => {
        const text = `the queue of a task was not checked: ${messageOf(error)}`;
        this.#connection.log('warn', text, { queue });
      })
      .finally(() => (this.#check = undefined));
    await this.#check;
  }

  async #declare(): Promise<void> {
    const { http, log } = this.#connection;
    const policy = this.policy;
    const retryMode = !this.#isSettled;
    this.#checkAtMs = http.now() + PAUSE_MS;
    const found = await declare(http, policy, { queueId: this.#queueId, retryMode });
    if (found === undefined) return;
    if (found.problem) log(retryMode ? 'warn' : 'error', found.problem, { queue: policy.queue });
    this.#queueId = found.queueId;
    this.#isSettled = found.isSettled;
    if (!this.#isRetrying) void this.#settleMode();
  }

  async #settleMode(): Promise<void> {
    this.#isRetrying = true;
    while (!this.#isSettled && !this.#stopped.aborted) {
      await sleep(this.#connection.settings.timers, PAUSE_MS, this.#stopped);
      await this.check();
    }
    this.#isRetrying = false;
  }
}

/** Undefined if the caller may not. Null restores a default, so an option that a deploy removes also leaves the queue. */
async function declare(
  http: HttpClient,
  { queue, isOrdered: ordered, retries, backoffMs, deadlineMs, keepMs }: Policy,
  how: Omit<BodyOf<typeof ROUTE>, 'ordered'>,
): Promise<ResponseOf<typeof ROUTE> | undefined> {
  const options = {
    retryLimit: retries ?? null,
    backoffMs: backoffMs ?? null,
    backoffJitterPercent: backoffMs === undefined ? null : 0,
    jobDeadlineSeconds: secondsOf(deadlineMs),
    jobKeepSeconds: secondsOf(keepMs),
    ...(!how.ifMissing && { durableSteps: true }),
  };
  try {
    return await http.call(ROUTE, { params: { queue }, body: { ordered, options, ...how } });
  } catch (error) {
    if ((error as QueenError).status === 403) return undefined;
    throw error;
  }
}

function secondsOf(ms: number | undefined): number | null {
  return ms === undefined ? null : Math.ceil(ms / 1000);
}
