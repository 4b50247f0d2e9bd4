// Waits for the ends of jobs through a subscription on one node. Each id is sent once, and a long poll returns the
// jobs that have ended. After any doubt whether a response was lost, the open jobs start a subscription with a new name.

import type { Connection } from '../../core/connection.ts';
import { toQueenError } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import type { Sending } from '../../http/http-client.ts';
import { Persistence } from '../../http/persistence.ts';
import type { BodyOf } from '../../http/routes.ts';
import { BusyMap } from '../../platform/busy-map.ts';
import { mintId } from '../../platform/ids.ts';
import { SYSTEM_TIMERS } from '../../platform/time.ts';
import { jobNotFound, JOBS_MAX } from './status.ts';
import type { Found, JobEnd } from './status.ts';

const POLL_MS = 30_000;

/** One request waits at the node, and a second one with further ids takes its place. */
const REQUESTS_MAX = 2;

/** After a response with this many ends the next one is near, and new ids wait a moment for it. */
const BUSY_ENDS = 16;
const BUSY_WAIT_MS = 5;

/** How long a poll that nobody needs may return by itself before it is cut, which costs its connection. */
const GRACE_MS = 50;

/** Behind a load balancer any request may miss the subscription. Then ids are sent again at most at this rate. */
const REPEATS_PER_MS = 100;

/** One of the two is called, once. Neither may throw. */
export interface Waiter {
  resolve(end: JobEnd): void;
  reject(error: QueenError): void;
}

/** Resolves with undefined if a proxy has ended the poll. */
export type Poll = (
  body: BodyOf<'POST /api/v1/jobs/read'>,
  sending: Sending,
) => Promise<Found | undefined>;

interface Wait {
  readonly waiter: Waiter;
  /** The number of the first request that began after the wait. An earlier one may have an end from before a retry. */
  readonly since: number;
  /** Another wait for the same job. */
  next: Wait | undefined;
}

/** What a client knows of one subscription on a node. */
class Session {
  readonly name = mintId();
  readonly controller = new AbortController();
  /** Requests so far, and those in flight. */
  sentCount = 0;
  requestCount = 0;
  /** Its first request was repeated, so several nodes may know its name. */
  isInDoubt = false;
  /** Ids that were sent, and given up before their end. */
  abandonedCount = 0;
}

/** The waits for up to {@link JOBS_MAX} jobs. They outlast an outage. */
export class Subscription {
  readonly #connection: Connection;
  readonly #poll: Poll;
  readonly #persistence: Persistence;
  readonly #waits = new BusyMap<string, Wait>();
  #session = new Session();
  #unsent: string[] = [];
  /** Whether `#unsent` may have ids twice, or ids that nobody waits for any more. */
  #isUntidy = false;
  #nextRequest = 0;
  #isSendDue = false;
  #isPaused = false;
  #isBusy = false;
  #cancelBusyWait: (() => void) | undefined;

  constructor(connection: Connection, poll: Poll) {
    this.#connection = connection;
    this.#poll = poll;
    this.#persistence = new Persistence(connection.http);
  }

  hasRoomFor(id: string): boolean {
    return this.#waits.size < JOBS_MAX || this.#waits.has(id);
  }

  add(id: string, waiter: Waiter): void {
    const next = this.#waits.get(id);
    this.#waits.set(id, { waiter, since: this.#nextRequest, next });
    if (next !== undefined) return;
    // While a request is stuck, waits that are given up must not pile up here.
    if (this.#unsent.push(id) > 2 * JOBS_MAX) this.#tidy();
    this.#sendSoon();
  }

  /** Gives a wait up. The node keeps its job until that ends, or until the session does. */
  remove(id: string, waiter: Waiter): void {
    if (this.#take(id, (it) => it.waiter === waiter) === undefined || this.#waits.has(id)) return;
    this.#isUntidy = true;
    if (++this.#session.abandonedCount > JOBS_MAX) this.#restart(this.#session);
    else if (this.#waits.size === 0) this.#sendSoon();
  }

  /** Removes the waits for a job that `matches`, and returns them as a list. */
  #take(id: string, matches: (wait: Wait) => boolean): Wait | undefined {
    let taken: Wait | undefined;
    let kept: Wait | undefined;
    for (let wait = this.#waits.get(id), next; wait !== undefined; wait = next) {
      ({ next } = wait);
      if (matches(wait)) [wait.next, taken] = [taken, wait];
      else [wait.next, kept] = [kept, wait];
    }
    if (kept === undefined) this.#waits.delete(id);
    else this.#waits.set(id, kept);
    return taken;
  }

  #tidy(): void {
    this.#unsent = [...new Set(this.#unsent)].filter((id) => this.#waits.has(id));
  }

  /** Ends `session` and its requests, unless it has ended. */
  #restart(session: Session): void {
    if (session !== this.#session) return;
    this.#session = new Session();
    this.#unsent = [...this.#waits.keys()];
    this.#isUntidy = true;
    if (session.requestCount > 0) session.controller.abort();
    this.#sendSoon();
  }

  #sendSoon(): void {
    if (this.#isSendDue) return;
    this.#isSendDue = true;
    this.#connection.platform.defer(() => {
      this.#isSendDue = false;
      this.#send();
    });
  }

  #send(): void {
    const session = this.#session;
    const { requestCount } = session;
    if (this.#waits.size === 0) {
      this.#unsent = [];
      if (requestCount > 0)
        this.#after(GRACE_MS, () => this.#waits.size === 0 && this.#restart(session));
      return;
    }
    if (this.#isUntidy) this.#tidy();
    if (this.#isPaused || (requestCount > 0 && this.#unsent.length === 0)) return;
    if (session.isInDoubt) return this.#restart(session);
    if (requestCount >= REQUESTS_MAX) return;
    if (requestCount > 0 && this.#isBusy) {
      this.#cancelBusyWait ??= this.#after(BUSY_WAIT_MS, () => {
        this.#cancelBusyWait = undefined;
        this.#isBusy = false;
        this.#send();
      });
      return;
    }
    this.#cancelBusyWait?.();
    this.#cancelBusyWait = undefined;
    const ids = this.#unsent;
    this.#unsent = [];
    this.#isUntidy = false;
    // The node has dropped a subscription without jobs.
    if (requestCount === 0 && ids.length === this.#waits.size) this.#session = new Session();
    void this.#request(this.#session, ids);
  }

  /** Never rejects. */
  async #request(session: Session, ids: string[]): Promise<void> {
    const { http } = this.#connection;
    const number = this.#nextRequest++;
    const timeout = http.longPolls.waitMs(POLL_MS);
    const resume = session.sentCount++ > 0;
    let pauseMs = 0;
    session.requestCount += 1;
    try {
      const found = await this.#poll(
        { subscription: session.name, resume, ids, wait: true, timeout },
        {
          signal: session.controller.signal,
          waitMs: timeout,
          longPollMs: timeout,
          stickyKey: session.name,
          // Only a request that names all open jobs may be repeated, since the lost response may have had any end.
          onFailedAttempt: () => {
            session.isInDoubt = true;
            if (session.sentCount > 1) this.#restart(session);
          },
        },
      );
      this.#persistence.succeeded();
      if (found !== undefined) this.#settle(found, number);
      if (found?.unknownSubscription) pauseMs = Math.floor(this.#waits.size / REPEATS_PER_MS);
      session.isInDoubt ||= found === undefined || found.unknownSubscription === true;
    } catch (caught) {
      if (session !== this.#session) return;
      const error = toQueenError(caught, 'internal');
      const asked = this.#persistence.failed(error);
      if (asked === undefined) this.#failAll(error);
      pauseMs = asked ?? 0;
      session.isInDoubt = true;
    }
    session.requestCount -= 1;
    if (session.isInDoubt) this.#restart(session);
    if (pauseMs > 0) await this.#pause(pauseMs);
    this.#sendSoon();
  }

  async #pause(delayMs: number): Promise<void> {
    this.#isPaused = true;
    // If the client closes meanwhile, the next request fails for good.
    await (this.#persistence.failureCount > 0
      ? this.#connection.http.pause(delayMs).catch(() => undefined)
      : new Promise<void>((resolve) => this.#after(delayMs, resolve)));
    this.#isPaused = false;
  }

  #settle({ results = [], jobs, missing }: Found, number: number): void {
    const isInformed = (wait: Wait): boolean => wait.since <= number;
    const tell = (id: string, end: JobEnd | undefined): void => {
      let wait = this.#waits.get(id);
      if (wait !== undefined && wait.next === undefined && isInformed(wait)) this.#waits.delete(id);
      else {
        wait = this.#take(id, isInformed);
        // The node has forgotten the job, which a later wait may still need.
        this.#unsent.push(id);
        this.#isUntidy = true;
      }
      for (; wait !== undefined; wait = wait.next)
        if (end === undefined) wait.waiter.reject(jobNotFound(id));
        else wait.waiter.resolve(end);
    };
    for (const pair of results) tell(pair[0] as string, { state: 'completed', result: pair[1] });
    for (const job of jobs) tell(job.id, job);
    for (const id of missing) tell(id, undefined);
    this.#isBusy = results.length + jobs.length >= BUSY_ENDS;
  }

  #failAll(error: QueenError): void {
    for (const id of Array.from(this.#waits.keys()))
      for (let wait = this.#take(id, () => true); wait !== undefined; wait = wait.next)
        wait.waiter.reject(error);
  }

  /** Uses the client's clock or real time, whichever is first, so that a test gets its results without advancing its clock. */
  #after(delayMs: number, callback: () => void): () => void {
    const cancel = (): void => cancels.forEach((it) => it());
    const cancels = Array.from(
      new Set([this.#connection.settings.timers, SYSTEM_TIMERS]),
      (timers) =>
        timers.schedule(delayMs, () => {
          cancel();
          callback();
        }),
    );
    return cancel;
  }
}
