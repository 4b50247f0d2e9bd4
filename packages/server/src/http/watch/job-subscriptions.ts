// The jobs that clients wait for on this node, by subscription (ADR 0099). None of it is replicated: a client whose
// subscription is gone is told so, and starts another with its open jobs.

import { WaitShares } from '@queen-ts/base';
import type { Caller, Clock, TokenHolder } from '@queen-ts/base';
import type { Broker } from '@queen-ts/cluster';
import { BrokerError } from '@queen-ts/protocol';
import { ClientPresence } from '../sockets/delivery.ts';

/** The jobs of all subscriptions of a node. */
export const SUBSCRIBED_JOBS_MAX = 256 * 1024;

/** A subscription itself counts as this many jobs. */
const OWN_WEIGHT = 4;

/** A subscription without a request may be dropped after this time. */
const IDLE_US = 10_000_000;

/** All subscriptions end after this time, so also those of a node that gets no further request. */
const LISTEN_US = 3_600_000_000;

/** By serial. Most jobs have one subscription. */
type Watchers = Map<number, JobSubscription | Set<JobSubscription>>;

/** Some open jobs of one client. */
export class JobSubscription {
  readonly key: string;
  readonly caller: Caller;
  readonly holder: TokenHolder | undefined;
  /** Ids to read, because their jobs may have ended. */
  due: string[] = [];
  /** Ids of records that have no serial until the leader has adopted them. */
  unadopted: string[] = [];
  isClosed = false;
  /** Why the node cannot wait for jobs. */
  error: Error | undefined;
  requestCount = 0;
  leftUs = 0;
  /** What it has taken of its caller's share. */
  charged = 0;
  readonly #ids = new Map<number, string>();
  readonly #watchers: Watchers;
  #parked: ClientPresence | undefined;

  constructor(key: string, { caller, holder }: Entering, watchers: Watchers) {
    this.key = key;
    this.caller = caller;
    this.holder = holder;
    this.#watchers = watchers;
  }

  get size(): number {
    return this.#ids.size + this.due.length + this.unadopted.length;
  }

  get isEmpty(): boolean {
    return this.size === 0;
  }

  /** Call it in the turn in which the job was found open. */
  watch(id: string, serial: number): void {
    if (this.isClosed) return;
    if (serial === 0) return void this.unadopted.push(id);
    this.#ids.set(serial, id);
    const others = this.#watchers.get(serial);
    if (others === undefined) this.#watchers.set(serial, this);
    else if (others instanceof Set) others.add(this);
    else if (others !== this) this.#watchers.set(serial, new Set([others, this]));
  }

  onEnded(serial: number): void {
    this.markDue(this.#ids.get(serial)!);
    this.#ids.delete(serial);
  }

  markDue(id: string): void {
    if (this.isClosed) return;
    this.due.push(id);
    this.wake();
  }

  wake(): void {
    this.#parked?.leave();
  }

  takeDue(countMax: number): string[] {
    return this.due.splice(0, countMax).concat(this.unadopted.splice(0));
  }

  /** Aborts `signal` when a job is due, the subscription closes, or another request parks. */
  park(signal: ClientPresence): ClientPresence {
    this.wake();
    return (this.#parked = signal);
  }

  /** False if another request has parked since. */
  unpark(signal: ClientPresence): boolean {
    if (this.#parked !== signal) return false;
    this.#parked = undefined;
    return true;
  }

  close(): void {
    this.isClosed = true;
    for (const serial of this.#ids.keys()) {
      const all = this.#watchers.get(serial);
      if (all instanceof Set) all.delete(this);
      if (!(all instanceof Set) || all.size === 0) this.#watchers.delete(serial);
    }
    this.#ids.clear();
    [this.due, this.unadopted] = [[], []];
    this.wake();
  }
}

/** A request that names a subscription, and adds `addedCount` jobs. */
interface Entering {
  readonly caller: Caller;
  readonly holder?: TokenHolder | undefined;
  /** The subject of its token. */
  readonly subject: string | null | undefined;
  readonly name: string;
  /** Whether it relies on the jobs of earlier requests. */
  readonly resumes: boolean;
  readonly addedCount: number;
}

/** The subscriptions of one node. A name belongs to its caller. */
export class JobSubscriptions {
  readonly #broker: Pick<Broker, 'waitForAppends'>;
  readonly #clock: Clock;
  readonly #shares: WaitShares;
  readonly #byKey = new Map<string, JobSubscription>();
  readonly #watchers: Watchers = new Map();
  #listening: ClientPresence | undefined;
  #sweptUs = 0;

  constructor(broker: Pick<Broker, 'waitForAppends'>, clock: Clock, jobsMax: number) {
    this.#broker = broker;
    this.#clock = clock;
    this.#shares = new WaitShares(jobsMax);
  }

  /** Undefined if the subscription to resume is gone. Otherwise {@link leave} must follow. Throws `overloaded`. */
  enter(entering: Entering): JobSubscription | undefined {
    const { caller, holder, subject, name, resumes, addedCount } = entering;
    this.#dropIdle();
    const key = JSON.stringify([caller, holder?.name, subject, name]);
    const found = this.#byKey.get(key);
    const known = found?.isClosed === false ? found : undefined;
    if (known === undefined && resumes) return undefined;
    if ((addedCount > 0 || !known) && !this.#shares.fits(caller, holder, OWN_WEIGHT + addedCount))
      throw new BrokerError(
        'overloaded',
        'too many jobs are awaited on this node; try again later',
      );
    const subscription = known ?? new JobSubscription(key, entering, this.#watchers);
    this.#byKey.set(key, subscription);
    this.#shares.take(caller, holder, OWN_WEIGHT + addedCount);
    subscription.requestCount += 1;
    if (this.#listening === undefined) this.#listen();
    return subscription;
  }

  /** Ends a request. */
  leave(subscription: JobSubscription, addedCount: number): void {
    this.#shares.giveBack(subscription.caller, subscription.holder, OWN_WEIGHT + addedCount);
    subscription.requestCount -= 1;
    subscription.leftUs = this.#clock.monotonicUs();
    if (subscription.isEmpty) subscription.wake();
    if (subscription.requestCount === 0 && subscription.isEmpty) this.#drop(subscription);
    else this.#charge(subscription, OWN_WEIGHT + subscription.size);
  }

  #charge(subscription: JobSubscription, weight: number): void {
    const { caller, holder } = subscription;
    this.#shares.giveBack(caller, holder, subscription.charged);
    this.#shares.take(caller, holder, (subscription.charged = weight));
  }

  #drop(subscription: JobSubscription): void {
    subscription.close();
    this.#charge(subscription, 0);
    if (this.#byKey.get(subscription.key) === subscription) this.#byKey.delete(subscription.key);
    if (this.#byKey.size > 0) return;
    this.#listening?.leave();
    this.#listening = undefined;
  }

  #dropIdle(): void {
    const nowUs = this.#clock.monotonicUs();
    if (nowUs < this.#sweptUs + IDLE_US / 4) return;
    this.#sweptUs = nowUs;
    for (const it of this.#byKey.values())
      if (it.requestCount === 0 && nowUs >= it.leftUs + IDLE_US) this.#drop(it);
  }

  /** The wait also ends when the node stops or replaces its state, after which ends could be missed. */
  #listen(): void {
    const signal = (this.#listening = new ClientPresence());
    const onEnded = (serial: number): void => {
      const all = this.#watchers.get(serial);
      if (all === undefined) return;
      this.#watchers.delete(serial);
      if (all instanceof Set) for (const it of all) it.onEnded(serial);
      else all.onEnded(serial);
    };
    const dropAll = (error?: Error): void => {
      if (signal.aborted) return;
      for (const it of this.#byKey.values()) {
        it.error = error;
        this.#drop(it);
      }
    };
    this.#broker
      .waitForAppends([{ jobs: [], onEnded }], { waitUs: LISTEN_US, signal })
      .then(() => dropAll(), dropAll);
  }
}
