// Runs the broker calls of one worker on the core thread. When the worker dies, its pops end as if their
// clients had left.

import { unreachable } from '@queen-ts/base';
import type { SharedRing } from '@queen-ts/base';
import type { RequestOptions, WriteCommand } from '@queen-ts/cluster';
import { BrokerError, dropClaims, packPop } from '@queen-ts/protocol';
import type { KeyTable, Outcome } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { ClientPresence } from '../../http/sockets/delivery.ts';
import { NewestKeys } from '../../security/receipts/newest-keys.ts';
import { ScopedBroker } from '../../api/tenancy/scoped-broker.ts';
import type { JoinedBytes } from '../batch-codec.ts';
import type { Sender } from '../channel.ts';
import { readClaimed } from './claimed-payloads.ts';
import type { BrokerCall, BrokerReply, CallError } from './messages.ts';
import { submitWithLinks } from '../../api/transaction/links.ts';
import type { WatchSource } from '../../http/watch/source.ts';

/** The counterpart of `RemoteBroker`. */
export class BrokerService {
  readonly #edge: Edge;
  readonly #worker: Sender<BrokerReply<JoinedBytes>>;
  readonly #pops = new Map<number, ClientPresence>();
  readonly #newestKeys: NewestKeys;
  readonly #calls: SharedRing;
  #watches: WatchSource | undefined;
  /** The one that the worker has. */
  #keyTable: KeyTable | undefined;

  constructor(edge: Edge, worker: Sender<BrokerReply<JoinedBytes>>, calls: SharedRing) {
    this.#calls = calls;
    this.#edge = edge;
    this.#worker = worker;
    this.#newestKeys = new NewestKeys(edge.broker, edge.clock);
  }

  receive(call: BrokerCall): void {
    const { broker } = this.#edge;
    switch (call.kind) {
      case 'submit':
        return this.#reply(call.id, this.#submitCall(call));
      case 'pop':
        return void this.#pop(call);
      case 'cancel':
        return this.#pops.get(call.id)?.leave();
      case 'release':
        return broker.release(call.leaseId);
      case 'readReceiptKeys':
        return this.#reply(call.id, this.#newestKeys.read(this.#optionsOf(call).deadlineUs));
      case 'readKeys':
        return this.#reply(call.id, this.#readKeys(call.from));
      case 'readPages':
        return this.#reply(call.id, this.#watchSource().read(call.requests, call.isOpening));
      case 'countWatcher':
        return this.#watchSource().count(call.key, call.change);
      default:
        return unreachable(call);
    }
  }

  /** The worker has exited. */
  close(): void {
    for (const client of this.#pops.values()) client.leave();
    if (this.#watches !== undefined) this.#edge.watched.disconnect(this.#watches);
  }

  async #readKeys(from: 'node' | 'leader'): Promise<string | null> {
    const { keys } = this.#edge.accessControl.authenticator!.clients;
    await keys.refresh(from);
    if (keys.table === this.#keyTable) return null;
    this.#keyTable = keys.table;
    return JSON.stringify(keys.table);
  }

  #watchSource(): WatchSource {
    if (this.#watches === undefined) {
      this.#watches = this.#edge.watched.connect();
      this.#watches.onChange = (key) => this.#worker.send({ kind: 'changed', key });
    }
    return this.#watches;
  }

  #optionsOf(call: Extract<BrokerCall, { timeoutUs: number }>): RequestOptions {
    const deadlineUs = this.#edge.clock.monotonicUs() + call.timeoutUs;
    return { deadlineUs, requestId: call.requestId };
  }

  #submitCall(call: Extract<BrokerCall, { kind: 'submit' }>): Promise<Outcome> {
    const { command, encodedCall } = call;
    const options = this.#optionsOf(call);
    if (encodedCall === undefined) return this.#submit(command, options);
    this.#calls.retain(encodedCall);
    return this.#submit(command, { ...options, encodedCall }).finally(() =>
      this.#calls.release(encodedCall),
    );
  }

  async #submit(command: WriteCommand, options: RequestOptions): Promise<Outcome> {
    const { broker, encryption } = this.#edge;
    if (command.kind !== 'push' && command.kind !== 'transaction' && command.kind !== 'jobs') {
      return broker.submit(command, options);
    }
    if (command.kind === 'transaction' && command.push?.links !== undefined) {
      return submitWithLinks(this.#edge, command, options);
    }
    const { access } = command;
    if (access === undefined) return encryption.submit(command, options);
    const scoped = encryption.scopedTo(new ScopedBroker(broker, access), access.tenant);
    return scoped.submit(command, options);
  }

  #reply(id: number, result: Promise<unknown>): void {
    result
      .then((value) => this.#worker.send({ kind: 'result', id, value }))
      .catch((error: Error) => this.#fail(id, error));
  }

  async #pop(call: Extract<BrokerCall, { kind: 'pop' }>): Promise<void> {
    const { id, command, wait } = call;
    const { deadlineUs, requestId } = this.#optionsOf(call);
    const signal = new ClientPresence();
    this.#pops.set(id, signal);
    try {
      const outcome = await this.#edge.broker.pop(command, { deadlineUs, requestId, wait, signal });
      await this.#deliver(id, outcome, signal);
    } catch (error) {
      this.#fail(id, error as Error);
    } finally {
      this.#pops.delete(id);
    }
  }

  /** Sends the outcome of a pop with its payloads, or releases its claim and rejects. */
  async #deliver(id: number, value: Outcome, client: ClientPresence): Promise<void> {
    if (value.kind !== 'pop' || value.claims.length === 0) {
      return this.#worker.send({ kind: 'result', id, value });
    }
    const { broker, counters } = this.#edge;
    try {
      const read = readClaimed(value, broker.payloadsOf(value));
      const payloads = read instanceof Promise ? await read : read;
      if (client.aborted && !value.autoAck) {
        counters.popUndelivered += 1;
        throw new BrokerError('timeout', 'the client disconnected before the pop completed');
      }
      const packed = packPop(value);
      this.#worker.send({ kind: 'result', id, value: packed, payloads });
      if (packed !== value) dropClaims(value);
    } catch (error) {
      if (!value.autoAck) broker.release(value.leaseId);
      throw error;
    }
  }

  #fail(id: number, error: Error): void {
    this.#worker.send({ kind: 'error', id, error: this.#describe(error) });
  }

  #describe(error: Error): CallError {
    if (error instanceof BrokerError) {
      const { code, message, details, retryAfterSeconds } = error;
      return { code, message, details, retryAfterSeconds };
    }
    this.#edge.onInternalError({ site: 'request', work: 'call of a worker thread', error });
    return { code: 'internal', message: 'internal error' };
  }
}
