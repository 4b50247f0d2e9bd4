// Transactions: acks and pushes that take effect together or not at all.

import { identifier, listOf, nonEmpty } from './arguments.ts';
import { ackItem, groupName } from './consume/acks.ts';
import type { AckItem } from './consume/acks.ts';
import type { AckOptions, AckStatus, AckTarget } from './consume/message.ts';
import { invalidArgument, QueenError, toQueenError } from './errors.ts';
import { api } from './http/paths.ts';
import { mintId } from './ids.ts';
import { encodeItem, encodePayload, readItem, validatePayloads } from './produce/items.ts';
import type { PushItem } from './produce/push-types.ts';
import type { ClientParts } from './queue-builder.ts';
import type { StandardSchema } from './schema.ts';
import { withTraceContext } from './telemetry.ts';
import { TransactionTimer } from './timer.ts';
import type { TimerResult } from './timer.ts';

/** A committed transaction. `results` has one element per ack and per pushed message. */
export interface TransactionResult {
  readonly transactionId: string;
  readonly success: true;
  readonly results: (
    | { index: number; type: 'ack' | 'push'; transactionId: string }
    | (TimerResult & { index: number; opIndex: number; type: 'timer' })
  )[];
}

/** The queue of a push in a transaction. */
export interface TransactionQueue<T> {
  partition(name: string | number): this;
  push(items: PushItem<T> | readonly PushItem<T>[]): Transaction;
}

type RiderName = 'kv' | 'timers' | 'positions';

interface RolledBack {
  readonly success: false;
  readonly reason: string;
  readonly error: string;
}

/** Collects steps. Nothing is sent before {@link Transaction.commit}. */
export class Transaction {
  readonly #parts: ClientParts;
  readonly #key = mintId();
  readonly #acks: AckItem[] = [];
  /** Each gives its JSON at the commit, when receipts are final. */
  readonly #operations: (() => string)[] = [];
  readonly #riders = new Map<RiderName, string[]>();
  readonly #validations: (() => Promise<void> | undefined)[] = [];

  constructor(parts: ClientParts) {
    this.#parts = parts;
  }

  /** Settles messages. The transaction commits only while their leases hold. */
  ack(
    messages: AckTarget | readonly AckTarget[],
    status: AckStatus | boolean = 'completed',
    options: AckOptions & { readonly consumerGroup?: string | undefined } = {},
  ): this {
    for (const message of listOf(messages)) {
      const item = ackItem(message, status, options);
      const consumerGroup = groupName(
        options.consumerGroup ?? options.group ?? message.consumerGroup,
      );
      this.#acks.push(item);
      this.#operations.push(() => JSON.stringify({ type: 'ack', ...item, consumerGroup }));
    }
    return this;
  }

  /** Begins a push. With a `schema`, an invalid payload makes `commit()` reject and send nothing. */
  queue<T = unknown>(
    name: string,
    { schema }: { readonly schema?: StandardSchema<T, unknown> } = {},
  ): TransactionQueue<T> {
    const queue = nonEmpty('the queue name', name);
    let partition: string | undefined;
    const step: TransactionQueue<T> = {
      partition(value) {
        partition = identifier('partition', value);
        return step;
      },
      push: (input) => {
        const items = listOf(input).map((item) => readItem(item, { queue, partition }));
        const payloads = items.map((item) => encodePayload(item.payload));
        const context = this.#parts.connection.telemetry?.activeHeaders();
        const texts = items.map((item, i) => {
          const trace = item.traceId ? `,"traceId":${JSON.stringify(item.traceId)}` : '';
          return encodeItem(withTraceContext(item, context), payloads[i]!, trace);
        });
        if (schema !== undefined) this.#validations.push(() => validatePayloads(schema, payloads));
        if (texts.length > 0)
          this.#operations.push(() => `{"type":"push","items":[${texts.join(',')}]}`);
        return this;
      },
    };
    return step;
  }

  /** Begins to schedule or cancel a timer of a queue. */
  timer<T = unknown>(queue: string): TransactionTimer<T, this> {
    return new TransactionTimer(this.#parts, queue, (it) => this.addRider('timers', it));
  }

  /** Adds one element of `kv`, `timers` or `positions`, in the form that the HTTP API takes. */
  addRider(rider: RiderName, operation: object): this {
    const texts = this.#riders.get(rider) ?? [];
    texts.push(JSON.stringify(operation));
    this.#riders.set(rider, texts);
    return this;
  }

  /**
   * Sends the transaction. A rollback rejects, with the broker's reason as `code`. After an error
   * whose outcome is not known it is safe to call `commit()` again.
   */
  async commit(): Promise<TransactionResult> {
    if (this.#operations.length + this.#riders.size === 0)
      throw invalidArgument('the transaction has no steps');
    const send = (): Promise<TransactionResult> => this.#send();
    return this.#parts.consumers.claims.settle(this.#acks, send, () => true);
  }

  async #send(): Promise<TransactionResult> {
    try {
      for (const validate of this.#validations) await validate();
    } catch (error) {
      throw toQueenError(error, 'invalid_payload');
    }
    const operations = this.#operations.map((encode) => encode()).join(',');
    const leases = [...new Set(this.#acks.flatMap((item) => item.leaseId ?? []))];
    const riders = Array.from(this.#riders, ([name, texts]) => `,"${name}":[${texts.join(',')}]`);
    const body = await this.#parts.connection.http.send<TransactionResult | RolledBack>({
      method: 'POST',
      path: api`/transaction`,
      body: `{"operations":[${operations}],"requiredLeases":${JSON.stringify(leases)}${riders.join('')}}`,
      repeat: 'keyed',
      key: this.#key,
    });
    if (body.success) return body;
    const { reason, error } = body;
    throw new QueenError(reason, `the transaction was rolled back: ${error}`, {
      status: 200,
      reason,
      body,
    });
  }
}
