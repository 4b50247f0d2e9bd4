// The broker of a worker: every call goes to the core thread.

import { assert } from '@queen-ts/base';
import type { Clock, SharedRing } from '@queen-ts/base';
import type { PopOptions, RequestOptions, WriteCommand } from '@queen-ts/cluster';
import { mintRequestId, shareCall } from '@queen-ts/cluster';
import {
  BrokerError,
  Calendar,
  prebuildPush,
  unpackPop,
  withItemResults,
} from '@queen-ts/protocol';
import type {
  Id128,
  KeyTable,
  Outcome,
  PayloadReader,
  PopCommand,
  PopOutcome,
  PushCommand,
  ReceiptKey,
} from '@queen-ts/protocol';
import type { HotBroker } from '../../edge.ts';
import { SystemRng } from '../../system/system.ts';
import type { Sender } from '../channel.ts';
import { ClaimedPayloads } from './claimed-payloads.ts';
import type { BrokerCall, BrokerReply, ClusterFacts } from './messages.ts';
import type { WatchSource } from '../../http/watch/source.ts';

const NO_PAYLOADS = new ClaimedPayloads();

/** The counterpart of `BrokerService`. */
export class RemoteBroker implements HotBroker {
  /** As the core thread sent them last. */
  facts: ClusterFacts;
  /** The clock of the deadlines. */
  readonly clock: Clock;
  readonly watches: WatchSource = {
    onChange: () => {},
    count: (key, change) => this.#core.send({ kind: 'countWatcher', key, change }),
    read: (requests, isOpening) => {
      const id = ++this.#lastId;
      this.#core.send({ kind: 'readPages', id, requests, isOpening });
      return this.#replyTo(id);
    },
  };
  readonly #core: Sender<BrokerCall>;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  readonly #payloads = new WeakMap<PopOutcome, PayloadReader>();
  readonly #calls: SharedRing;
  readonly #rng = new SystemRng();
  #calendar = Calendar.UNCORRECTED;
  #lastId = 0;
  #keyTable: KeyTable = { keys: [], blocks: [] };

  constructor(core: Sender<BrokerCall>, facts: ClusterFacts, calls: SharedRing, clock: Clock) {
    this.clock = clock;
    this.#calls = calls;
    this.#core = core;
    this.facts = facts;
  }

  get hashKey(): Uint32Array {
    return this.facts.hashKey;
  }

  get calendar(): Calendar {
    const { clockSteps } = this.facts;
    if (this.#calendar.steps !== clockSteps) this.#calendar = new Calendar(clockSteps);
    return this.#calendar;
  }

  get receiptKeys(): readonly ReceiptKey[] {
    return this.facts.receiptKeys;
  }

  submit(command: WriteCommand, options: RequestOptions): Promise<Outcome> {
    return command.kind === 'push' ? this.#push(command, options) : this.#send(command, options);
  }

  async pop(command: PopCommand, options: PopOptions): Promise<Outcome> {
    const { requestId, signal, wait } = options;
    const id = ++this.#lastId;
    const timeoutUs = this.#timeUntil(options.deadlineUs);
    this.#core.send({ kind: 'pop', id, timeoutUs, requestId, command, wait }, wait);
    // A claim may cross the cancellation. It then arrives as usual, and the route releases it.
    const cancel = (): void => this.#core.send({ kind: 'cancel', id });
    if (signal.aborted) cancel();
    else signal.addEventListener('abort', cancel, { once: true });
    try {
      return await this.#replyTo(id);
    } finally {
      signal.removeEventListener('abort', cancel);
    }
  }

  release(leaseId: Id128): void {
    this.#core.send({ kind: 'release', leaseId });
  }

  /** The keys that the leader has now. */
  readReceiptKeys(deadlineUs: number): Promise<readonly ReceiptKey[]> {
    const id = ++this.#lastId;
    this.#core.send({ kind: 'readReceiptKeys', id, timeoutUs: this.#timeUntil(deadlineUs) });
    return this.#replyTo(id);
  }

  /** A `KeySource`. */
  async readKeys(from: 'node' | 'leader'): Promise<KeyTable> {
    const id = ++this.#lastId;
    this.#core.send({ kind: 'readKeys', id, from });
    const text = await this.#replyTo<string | null>(id);
    if (text !== null) this.#keyTable = JSON.parse(text) as KeyTable;
    return this.#keyTable;
  }

  /** Always false: the core thread knows the queues' options, and encrypts what a worker submits. */
  encrypts(): boolean {
    return false;
  }

  payloadsOf(outcome: PopOutcome): PayloadReader {
    return this.#payloads.get(outcome) ?? NO_PAYLOADS;
  }

  /** Settles the call that `reply` belongs to. */
  receive(reply: BrokerReply): void {
    if (reply.kind === 'changed') {
      this.watches.onChange(reply.key);
      return;
    }
    const call = this.#pending.get(reply.id);
    assert(call !== undefined, 'a reply belongs to no call');
    this.#pending.delete(reply.id);
    if (reply.kind === 'error') {
      const { code, message, details, retryAfterSeconds } = reply.error;
      call.reject(
        new BrokerError(code, message, { retryAfterSeconds, ...(details && { details }) }),
      );
      return;
    }
    const { payloads } = reply;
    const value = unpackPop(reply.value);
    if (payloads !== undefined)
      this.#payloads.set(value as PopOutcome, new ClaimedPayloads(payloads));
    call.resolve(value);
  }

  async #push(given: PushCommand, options: RequestOptions): Promise<Outcome> {
    const outcome = await this.#sendPush(prebuildPush(given), options);
    return outcome.kind === 'push' ? withItemResults(outcome, given) : outcome;
  }

  /** On a follower it also encodes the call to the leader, so that the core thread only passes a reference on. */
  #sendPush(command: PushCommand, options: RequestOptions): Promise<Outcome> {
    if (!this.facts.isFollower) return this.#send(command, options);
    const requestId = options.requestId ?? mintRequestId(this.#rng);
    const shared = shareCall(command, requestId, this.#calls);
    if (shared === undefined) return this.#send(command, options);
    const id = ++this.#lastId;
    const timeoutUs = this.#timeUntil(options.deadlineUs);
    this.#core.send({ kind: 'submit', id, timeoutUs, requestId, ...shared });
    this.#calls.release(shared.encodedCall);
    return this.#replyTo(id);
  }

  #send(command: WriteCommand, { deadlineUs, requestId }: RequestOptions): Promise<Outcome> {
    const id = ++this.#lastId;
    this.#core.send({
      kind: 'submit',
      id,
      timeoutUs: this.#timeUntil(deadlineUs),
      requestId,
      command,
    });
    return this.#replyTo(id);
  }

  #replyTo<T>(id: number): Promise<T> {
    const call = Promise.withResolvers<unknown>();
    this.#pending.set(id, call);
    return call.promise as Promise<T>;
  }

  #timeUntil(deadlineUs: number): number {
    return deadlineUs - this.clock.monotonicUs();
  }
}
