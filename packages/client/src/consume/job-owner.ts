// What every kind of worker does for the messages of one subscription: it makes jobs of them, renews their
// leases, sends their acks, and decides how long failing polls are repeated.

import type { Connection } from '../core/connection.ts';
import { messageOf } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import type { Jobs } from '../features/jobs/jobs.ts';
import { Persistence } from '../http/persistence.ts';
import { mintId } from '../platform/ids.ts';
import { PlacedSet } from '../platform/placed-set.ts';
import type { Acks } from './acks.ts';
import { claimsOf } from './claims.ts';
import type { Claim, Claims } from './claims.ts';
import { Listeners } from './events.ts';
import { GroupPauses } from './group-pauses.ts';
import type { Handler, WorkerSettings } from './handler.ts';
import { Job } from './job.ts';
import type { JobHost } from './job.ts';
import { LastTries } from './last-try.ts';
import { LeaseAcks } from './lease-acks.ts';
import { MessageAcks } from './message-acks.ts';
import type { ConsumedMessage, Message } from './message.ts';
import { Renewals } from './renewal.ts';
import { RetryWaits } from './retry-waits.ts';
import { traceMethod } from './trace.ts';
import { TURN_MS } from './turns.ts';

/** Pause after an empty pop that did not wait. */
export const EMPTY_PAUSE_MS = 100;

/** What a worker needs of its client. */
export interface WorkerServices {
  readonly connection: Connection;
  readonly acks: Acks;
  readonly claims: Claims;
  readonly jobRoutes: Jobs;
}

/** A subclass decides when to poll, and when each job runs. */
export abstract class JobOwner implements JobHost {
  readonly connection: Connection;
  readonly acks: Acks;
  readonly claims: Claims;
  readonly jobRoutes: Jobs;
  readonly settings: WorkerSettings;
  readonly handler: Handler<never>;
  readonly listeners: Listeners;
  readonly lastTries: LastTries;
  readonly retryWaits: RetryWaits;
  readonly pauses: GroupPauses;
  readonly messageAcks: MessageAcks = new MessageAcks(this);
  readonly leaseAcks: LeaseAcks = new LeaseAcks(this);
  isStopping = false;
  /** Jobs from their delivery until their acks are confirmed. */
  protected readonly jobs = new PlacedSet<Job>();
  protected readonly persistence: Persistence;
  /** False in pop mode, and before the first delivery. */
  protected isOrdered = false;
  /** Jobs whose handlers run on after their cancellation, or wait for a queued job of this worker. They take no slot. */
  protected overrunCount = 0;
  readonly #trace: ConsumedMessage['trace'];
  #renewals: Renewals | undefined;
  #hasWarned = false;

  constructor(
    { connection, acks, claims, jobRoutes }: WorkerServices,
    settings: WorkerSettings,
    handler: Handler<never>,
    listeners = new Listeners(connection.log),
  ) {
    this.connection = connection;
    this.acks = acks;
    this.claims = claims;
    this.jobRoutes = jobRoutes;
    this.settings = settings;
    this.handler = handler;
    this.listeners = listeners;
    this.lastTries = new LastTries(connection.http, settings);
    this.retryWaits = new RetryWaits(connection, settings);
    this.pauses = new GroupPauses(connection, settings);
    this.persistence = new Persistence(connection.http);
    this.#trace = traceMethod(connection);
  }

  /** Whether it gets enough messages for binary responses to pay off. */
  abstract get isBusy(): boolean;

  abstract onAcksDue(): void;

  abstract onConfirmed(job: Job): void;

  /** Whether it has a job that can be expected to end. */
  get isWorking(): boolean {
    return this.jobs.size > this.overrunCount;
  }

  consumes(queue: string): boolean {
    return queue === this.settings.queue;
  }

  countOverrun(change: 1 | -1): void {
    this.overrunCount += change;
    // It makes the worker look for free slots.
    this.onAcksDue();
  }

  lengthenLease(leaseMs: number): void {
    const { settings } = this;
    const leaseSeconds = Math.ceil(leaseMs / 1000);
    if (leaseSeconds <= (settings.leaseSeconds ?? 0) && settings.invisibleMs === undefined) return;
    Object.assign(settings, { leaseSeconds, invisibleMs: undefined });
    const message =
      'a lease was lost because the event loop was blocked or the process was paused: ' +
      `this worker now asks for leases of ${leaseSeconds} s`;
    this.connection.log('error', message, { queue: settings.queue });
  }

  onUnsettled(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const message =
      'onSuccess() and onError() turn automatic acks off, and a message was not acked, so it will be ' +
      "delivered again: call queen.ack() for every message, or use on('completed') and on('failed') to watch";
    this.connection.log('error', message, { queue: this.settings.queue });
  }

  /** Gives up on all jobs: aborts their signals and stops renewing. */
  abandonJobs(reason: QueenError): void {
    for (const claim of [...this.jobs].flatMap((job) => job.claims)) {
      claim.lose(reason);
      this.claims.end(claim);
    }
  }

  /** Makes jobs of the messages of a pop that asked for `asked`, and starts to renew them. */
  protected jobsOf(
    messages: readonly Message[],
    asked: WorkerSettings,
    prefetchedAtMs?: number,
  ): Job[] {
    if (messages.length === 0) return [];
    const { settings } = this;
    for (const message of messages) (message as ConsumedMessage).trace = this.#trace;
    this.isOrdered = messages[0]!.receipt === undefined;
    const claims = claimsOf(messages);
    for (const claim of claims) this.claims.register(claim);
    // Slices, as in `claimsOf`.
    const groups = settings.each
      ? claims.map((_, i) => claims.slice(i, i + 1))
      : byPartition(claims);
    const takesTurns = settings.each && settings.batch === undefined;
    const arrivedAtMs = this.connection.settings.timers.now();
    const turnEndMs = takesTurns ? arrivedAtMs + TURN_MS : undefined;
    const times = { arrivedAtMs, prefetchedAtMs, turnEndMs };
    const jobs = groups.map((group) => new Job(this, group, times));
    for (const job of jobs) this.jobs.add(job);
    this.#renewals ??= new Renewals(this, settings, {
      isEnabled: settings.renewLease ?? true,
      intervalMs: settings.renewLeaseMillis,
    });
    this.#renewals.keep(claims, asked);
    return jobs;
  }

  /** Logs one error for each outage, because nobody else would learn that the worker gets nothing. */
  protected logPollFailure(error: QueenError): void {
    const level = this.persistence.failureCount === 1 ? 'error' : 'warn';
    const { queue } = this.settings;
    this.connection.log(level, `polling failed, retrying: ${messageOf(error)}`, { queue });
  }
}

/** The name of a worker that the application has not named. */
export function newWorkerId({ platform: { processName } }: Connection): string {
  return processName === undefined ? mintId() : `${processName()}:${mintId().slice(-12)}`;
}

function byPartition(claims: readonly Claim[]): Claim[][] {
  const groups = new Map<string, Claim[]>();
  for (const [i, claim] of claims.entries()) {
    const { partitionId } = claim.messages[0]!;
    const group = groups.get(partitionId);
    if (group === undefined) groups.set(partitionId, claims.slice(i, i + 1));
    else group.push(claim);
  }
  return [...groups.values()];
}
