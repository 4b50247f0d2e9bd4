// The broker as one tenant, or one token with grants, sees it: every command carries the caller's access
// to the leader, and every read gets a view that is limited to it.

import type {
  Broker,
  BrokerStatus,
  PopOptions,
  ReadOptions,
  RequestOptions,
  WaitMark,
  WaitOptions,
  WriteCommand,
} from '@queen-ts/cluster';
import type { EngineView, Read, TopicView } from '@queen-ts/engine';
import type {
  Access,
  Calendar,
  Id128,
  Outcome,
  PayloadReader,
  PopCommand,
  PopOutcome,
  ReceiptKey,
} from '@queen-ts/protocol';
import type { HotBroker } from '../../edge.ts';
import type { ClientSession } from '../../http/request/principal.ts';
import { ClientPresence } from '../../http/sockets/delivery.ts';

/** A {@link HotBroker} limited to one {@link Access}. */
export class ScopedHotBroker implements HotBroker {
  readonly #broker: HotBroker;
  readonly #access: Access;
  readonly #session: ClientSession | undefined;

  constructor(broker: HotBroker, access: Access, session?: ClientSession) {
    this.#session = session;
    this.#broker = broker;
    this.#access = access;
  }

  submit(command: WriteCommand, options: RequestOptions): Promise<Outcome> {
    return this.#broker.submit({ ...command, access: this.#access }, options);
  }

  pop(command: PopCommand, options: PopOptions): Promise<Outcome> {
    const scoped = { ...command, access: this.#access };
    if (this.#session === undefined || !options.wait) return this.#broker.pop(scoped, options);
    // A claim that crossed the refusal is delivered: with `autoAck` it could not be given back.
    return this.whileValid(
      options,
      (own) => this.#broker.pop(scoped, own),
      (outcome) => outcome.kind === 'pop' && outcome.claims.length > 0,
    );
  }

  /** A long poll that ends with the refusal of its credential as soon as that is no longer good. */
  protected async whileValid<O extends Pick<WaitOptions, 'signal'>, T>(
    options: O,
    wait: (options: O) => Promise<T>,
    isKept: (outcome: T) => boolean,
  ): Promise<T> {
    const session = this.#session;
    if (session === undefined) return wait(options);
    const signal = new ClientPresence();
    const leave = (): void => signal.leave();
    let refusal: Error | undefined;
    const release = session.hold((error) => {
      refusal = error;
      leave();
    });
    if (options.signal.aborted) leave();
    else options.signal.addEventListener('abort', leave, { once: true });
    try {
      const outcome = await wait({ ...options, signal });
      if (refusal === undefined || isKept(outcome)) return outcome;
    } catch (error) {
      if (refusal === undefined) throw error;
    } finally {
      release();
      options.signal.removeEventListener('abort', leave);
    }
    throw refusal;
  }

  encrypts(queue: string): boolean {
    return this.#broker.encrypts(queue, this.#access.tenant);
  }

  // The arguments of the remaining members come from scoped outcomes, never from a request.

  release(leaseId: Id128): void {
    this.#broker.release(leaseId);
  }

  payloadsOf(outcome: PopOutcome): PayloadReader {
    return this.#broker.payloadsOf(outcome);
  }

  get calendar(): Calendar {
    return this.#broker.calendar;
  }

  get receiptKeys(): readonly ReceiptKey[] {
    return this.#broker.receiptKeys;
  }

  get hashKey(): Uint32Array {
    return this.#broker.hashKey;
  }
}

/** A {@link Broker} limited to one {@link Access}. */
export class ScopedBroker extends ScopedHotBroker implements Broker {
  readonly #broker: Broker;
  readonly #access: Access;
  readonly #holder: WaitOptions['holder'];

  constructor(broker: Broker, access: Access, session?: ClientSession) {
    super(broker, access, session);
    this.#holder = session?.holder;
    this.#broker = broker;
    this.#access = access;
  }

  read<T>(read: (view: EngineView) => Read<T>, options: ReadOptions): Promise<T> {
    return this.#broker.read((view) => read(view.as(this.#access)), options);
  }

  topic(name: string): TopicView | undefined {
    return this.#broker.topic(name, this.#access.tenant);
  }

  // The arguments of the remaining members come from scoped reads, never from a request.

  waitForAppends(marks: readonly WaitMark[], options: WaitOptions): Promise<boolean> {
    const wait = (own: WaitOptions): Promise<boolean> =>
      this.#broker.waitForAppends(marks, { ...own, holder: this.#holder });
    return marks.some((mark) => 'jobs' in mark)
      ? this.whileValid(options, wait, () => false)
      : wait(options);
  }

  diskBytesOf(queue: number, retainedBytes: number): number | undefined {
    return this.#broker.diskBytesOf?.(queue, retainedBytes);
  }

  get payloads(): PayloadReader {
    return this.#broker.payloads;
  }

  status(): BrokerStatus {
    return this.#broker.status();
  }

  stop(): Promise<void> {
    return this.#broker.stop();
  }
}
