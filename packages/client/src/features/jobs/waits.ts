// Waits for the ends of any number of jobs with a few long polls. A poll returns when one of its jobs has ended,
// and its other jobs then join the next poll.

import type { Connection } from '../../core/connection.ts';
import { toQueenError } from '../../errors.ts';
import type { QueenError } from '../../errors.ts';
import type { Sending } from '../../http/http-client.ts';
import { Persistence } from '../../http/persistence.ts';
import type { BodyOf } from '../../http/routes.ts';
import { BusyMap } from '../../platform/busy-map.ts';
import { SYSTEM_TIMERS } from '../../platform/time.ts';
import { isOpen, jobNotFound } from './status.ts';
import type { JobStatus } from './status.ts';

/** The broker's limit for the jobs of one request. */
export const JOBS_MAX = 1000;

const POLL_MS = 30_000;

/** Polls beyond the fewest that could hold all jobs. They let a new wait begin without disturbing the others. */
const SPARE_POLLS = 2;

/** How long a poll may return by itself before it is cut, which costs its connection. */
const GRACE_MS = 50;

/** Each end pays for asking again about this many jobs. Further ones delay the next poll, which then brings more ends. */
const FREE_REPEATS = 64;
const REPEATS_PER_MS = 10;

/** While polls return with at least this many ends, the jobs are spread over all polls. Jobs mostly end in order, so fewer are asked for again. */
const BUSY_ENDS = 16;

/** The response to a read. */
export interface Found {
  readonly jobs: readonly JobStatus[];
  readonly missing: readonly string[];
}

/** One of the two is called, once. Neither may throw. */
export interface Waiter {
  readonly resolve: (status: JobStatus) => void;
  readonly reject: (error: QueenError) => void;
}

/** Resolves with undefined if a proxy has ended the poll. */
type Find = (
  body: BodyOf<'POST /api/v1/jobs/read'>,
  sending: Sending,
) => Promise<Found | undefined>;

interface Poll {
  /** Its jobs that someone still waits for. */
  readonly ids: Set<string>;
  readonly controller: AbortController;
}

interface Wait {
  readonly waiters: Set<Waiter>;
  poll: Poll | undefined;
  /** The waiters that came after the poll was sent. Its response may be older than their call. */
  late: Set<Waiter> | undefined;
}

/** The waits of one client. They outlast an outage. */
export class Waits {
  readonly #connection: Connection;
  readonly #find: Find;
  readonly #persistence: Persistence;
  readonly #waits = new BusyMap<string, Wait>();
  readonly #polls = new Set<Poll>();
  /** Jobs that are in no poll. */
  #unsent = new Set<string>();
  #isSendDue = false;
  #isBusy = false;
  #cancelMerge: (() => void) | undefined;

  constructor(connection: Connection, find: Find) {
    this.#connection = connection;
    this.#find = find;
    this.#persistence = new Persistence(connection.http);
  }

  /** Returns a function that gives the wait up. */
  add(id: string, waiter: Waiter): () => void {
    const wait = this.#waits.get(id) ?? { waiters: new Set(), poll: undefined, late: undefined };
    if (wait.waiters.size === 0) {
      this.#waits.set(id, wait);
      this.#unsent.add(id);
      this.#sendSoon();
    }
    wait.waiters.add(waiter);
    if (wait.poll !== undefined) (wait.late ??= new Set()).add(waiter);
    return () => {
      if (!wait.waiters.delete(waiter) || wait.waiters.size > 0) return;
      const { poll } = wait;
      this.#take(id);
      if (poll?.ids.size === 0) this.#after(GRACE_MS, () => this.#cut(poll));
    };
  }

  /** Forgets a job, and returns its waiters. */
  #take(id: string): Waiter[] {
    const wait = this.#waits.get(id)!;
    const waiters = [...wait.waiters];
    wait.waiters.clear();
    this.#waits.delete(id);
    (wait.poll?.ids ?? this.#unsent).delete(id);
    return waiters;
  }

  /** Takes the waiters for whom a poll's response counts. The job may have been retried before the others came. */
  #takeInformed(id: string): Waiter[] {
    const { waiters, late } = this.#waits.get(id)!;
    if (late === undefined) return this.#take(id);
    const informed = [...waiters].filter((waiter) => !late.has(waiter));
    if (informed.length === waiters.size) return this.#take(id);
    for (const waiter of informed) waiters.delete(waiter);
    return informed;
  }

  #sendSoon(): void {
    if (this.#isSendDue || this.#unsent.size === 0) return;
    this.#isSendDue = true;
    this.#connection.platform.defer(() => {
      this.#isSendDue = false;
      this.#send();
    });
  }

  #send(): void {
    const room = Math.ceil(this.#waits.size / JOBS_MAX) + SPARE_POLLS - this.#polls.size;
    if (room > 0) {
      const ids = [...this.#unsent];
      const share = Math.max(
        ids.length / room,
        this.#waits.size / (room + this.#polls.size),
        FREE_REPEATS,
      );
      const size = this.#isBusy ? Math.min(JOBS_MAX, Math.ceil(share)) : JOBS_MAX;
      for (let i = 0; i < room && ids.length > 0; i += 1) void this.#poll(ids.splice(0, size));
      this.#unsent = new Set(ids);
    }
    if (this.#unsent.size > 0) this.#cancelMerge ??= this.#after(GRACE_MS, () => this.#merge());
    else {
      this.#cancelMerge?.();
      this.#cancelMerge = undefined;
    }
  }

  /** Makes room for the unsent jobs by cutting the smallest polls. */
  #merge(): void {
    this.#isBusy = false;
    this.#cancelMerge = undefined;
    const polls = [...this.#polls].toSorted((a, b) => b.ids.size - a.ids.size);
    for (const poll of polls.slice(Math.ceil(this.#waits.size / JOBS_MAX))) this.#cut(poll);
    this.#sendSoon();
  }

  #cut(poll: Poll): void {
    if (this.#polls.has(poll)) poll.controller.abort();
    this.#end(poll);
  }

  #end(poll: Poll): void {
    this.#polls.delete(poll);
    for (const id of poll.ids) {
      this.#waits.get(id)!.poll = undefined;
      this.#unsent.add(id);
    }
    poll.ids.clear();
    this.#sendSoon();
  }

  /** Never rejects. */
  async #poll(ids: readonly string[]): Promise<void> {
    const { http } = this.#connection;
    const poll: Poll = { ids: new Set(ids), controller: new AbortController() };
    const { signal } = poll.controller;
    const timeout = http.longPolls.waitMs(POLL_MS);
    this.#polls.add(poll);
    for (const id of ids) {
      const wait = this.#waits.get(id)!;
      wait.poll = poll;
      wait.late = undefined;
    }
    try {
      const found = await this.#find(
        { ids, wait: true, timeout },
        { signal, waitMs: timeout, longPollMs: timeout },
      );
      this.#persistence.succeeded();
      if (found !== undefined) this.#settle(poll, found);
      const endCount = ids.length - poll.ids.size;
      this.#isBusy = endCount >= BUSY_ENDS;
      const pauseMs = Math.floor((poll.ids.size - endCount * FREE_REPEATS) / REPEATS_PER_MS);
      if (endCount > 0 && pauseMs > 0)
        await new Promise<void>((resolve) => this.#after(pauseMs, resolve));
    } catch (caught) {
      if (signal.aborted) return;
      const error = toQueenError(caught, 'internal');
      const pauseMs = this.#persistence.failed(error);
      if (pauseMs === undefined) for (const id of poll.ids) this.#fail(id, error);
      // If the client closes meanwhile, the next poll fails for good.
      else if (pauseMs > 0) await http.pause(pauseMs, signal).catch(() => undefined);
    }
    this.#end(poll);
  }

  #settle({ ids }: Poll, { jobs, missing }: Found): void {
    for (const job of jobs) {
      if (!ids.has(job.id) || isOpen(job.state)) continue;
      for (const waiter of this.#takeInformed(job.id)) waiter.resolve(job);
    }
    for (const id of missing) {
      if (!ids.has(id)) continue;
      for (const waiter of this.#takeInformed(id)) waiter.reject(jobNotFound(id));
    }
  }

  #fail(id: string, error: QueenError): void {
    for (const waiter of this.#take(id)) waiter.reject(error);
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
