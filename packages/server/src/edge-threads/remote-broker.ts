// The Broker of a worker: every call goes to the core thread. It has what push, pop, ack and transaction
// need; routes that read the state run on the core thread.

import { assert, InvariantError } from '@queen-ts/base';
import type {
  Broker,
  PopOptions,
  ReadOptions,
  RequestOptions,
  WriteCommand,
} from '@queen-ts/cluster';
import { readReceiptKeys } from '@queen-ts/engine';
import type { EngineView, Read } from '@queen-ts/engine';
import { BrokerError } from '@queen-ts/protocol';
import type {
  Id128,
  Outcome,
  PayloadReader,
  PopCommand,
  PopOutcome,
  ReceiptKey,
} from '@queen-ts/protocol';
import type { Sender } from './channel.ts';
import { ClaimedPayloads } from './claimed-payloads.ts';
import { THREAD_ORIGIN_US } from './messages.ts';
import type { BrokerCall, BrokerReply, ClusterFacts } from './messages.ts';

const NO_PAYLOADS = new ClaimedPayloads([]);

/** Throws: a route that runs in workers has used `what`. */
export function coreOnly(what: string): never {
  throw new InvariantError(`${what} is available only on the core thread`);
}

/** The counterpart of `BrokerService`. */
export class RemoteBroker implements Broker {
  /** As the core thread sent them last. */
  facts: ClusterFacts;
  readonly #core: Sender<BrokerCall>;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  readonly #payloads = new WeakMap<PopOutcome, PayloadReader>();
  #lastId = 0;

  constructor(core: Sender<BrokerCall>, facts: ClusterFacts) {
    this.#core = core;
    this.facts = facts;
  }

  get hashKey(): Uint32Array {
    return this.facts.hashKey;
  }

  get receiptKeys(): readonly ReceiptKey[] {
    return this.facts.receiptKeys;
  }

  submit(command: WriteCommand, options: RequestOptions): Promise<Outcome> {
    const id = ++this.#lastId;
    const deadlineUs = options.deadlineUs + THREAD_ORIGIN_US;
    this.#core.send({ kind: 'submit', id, deadlineUs, requestId: options.requestId, command });
    return this.#replyTo(id);
  }

  async pop(command: PopCommand, options: PopOptions): Promise<Outcome> {
    const { requestId, signal, wait } = options;
    const id = ++this.#lastId;
    const deadlineUs = options.deadlineUs + THREAD_ORIGIN_US;
    this.#core.send({ kind: 'pop', id, deadlineUs, requestId, command, wait }, wait);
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

  /** A function cannot be sent to another thread, so only the read of the receipt keys is known. */
  read<T>(read: (view: EngineView) => Read<T>, { deadlineUs }: ReadOptions): Promise<T> {
    if ((read as unknown) !== readReceiptKeys) coreOnly('reading the state');
    const id = ++this.#lastId;
    this.#core.send({ kind: 'readReceiptKeys', id, deadlineUs: deadlineUs + THREAD_ORIGIN_US });
    return this.#replyTo(id);
  }

  /** Always false: the core thread knows the queues' options, and encrypts what a worker submits. */
  encrypts(): boolean {
    return false;
  }

  payloadsOf(outcome: PopOutcome): PayloadReader {
    return this.#payloads.get(outcome) ?? NO_PAYLOADS;
  }

  get payloads(): never {
    return coreOnly('the log');
  }

  waitForAppends(): never {
    return coreOnly('waiting for appends');
  }

  status(): never {
    return coreOnly('the status');
  }

  stop(): never {
    return coreOnly('stopping the broker');
  }

  /** Settles the call that `reply` belongs to. */
  receive(reply: BrokerReply): void {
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
    const { value, payloads } = reply;
    if (payloads !== undefined)
      this.#payloads.set(value as PopOutcome, new ClaimedPayloads(payloads));
    call.resolve(value);
  }

  #replyTo<T>(id: number): Promise<T> {
    const call = Promise.withResolvers<unknown>();
    this.#pending.set(id, call);
    return call.promise as Promise<T>;
  }
}
