// Ephemeral queues, which live in the broker's memory. Their messages have no ids to deduplicate
// by, so a push whose outcome is unknown is reported and never repeated.

import type { Connection } from '../core/connection.ts';
import { invalidArgument, messageOf } from '../errors.ts';
import type { QueenError } from '../errors.ts';
import { aborted } from '../http/http-client.ts';
import type { Request } from '../http/http-client.ts';
import { api, queryString } from '../http/paths.ts';
import type { BodyOf, ResponseOf } from '../http/routes.ts';
import { sendPersistently } from '../http/send-persistently.ts';
import { identifier, knownKeys, listOf, nonEmpty } from '../input/arguments.ts';
import { otherKeys, refuseIgnored, wouldIgnore } from '../input/ignored-input.ts';
import { refuseExtra } from '../input/narrowing.ts';
import { readBufferOptions } from '../produce/buffers.ts';
import type { BufferOptions, BufferSettings, Dropped } from '../produce/buffers.ts';
import { refuseCondition } from '../produce/condition.ts';
import { encodePayload, ENVELOPE_ADVICE } from '../produce/items.ts';
import type { Producer } from '../produce/producer.ts';
import type { BufferedResult } from '../produce/push-types.ts';

/** The code of an error about an ephemeral queue that does not exist. */
export const EPHEMERAL_QUEUE_NOT_FOUND = 'ephemeral_queue_not_found';

const OPTION_NAMES = [
  'maxBytes',
  'maxLength',
  'policy',
  'ttlSeconds',
  'leaseSeconds',
  'retryLimit',
  'windowBuffer',
];

const PUSH_OPTIONS = ['partition', 'buffered', 'signal'];

const POP_OPTIONS = [
  'partition',
  'group',
  'batch',
  'wait',
  'timeout',
  'commitOnDelivery',
  'timeoutMillis',
  'autoAck',
  'signal',
];

/** Which nodes a call covers. */
interface Reach {
  /** Default: only the node that is asked. */
  readonly allNodes?: boolean | undefined;
}

/** The options of an ephemeral queue. One that is left out has its default. */
export type EphemeralOptions = NonNullable<BodyOf<'POST /api/v1/ephemeral/configure'>['options']>;

/** Options of an ephemeral push. */
export interface EphemeralPushOptions {
  readonly partition?: string | number | undefined;
  /** `intervalMillis` is another name for `timeMillis`. */
  readonly buffered?: boolean | (BufferOptions & { readonly intervalMillis?: number }) | undefined;
  /** Aborts the request. A buffered push looks at it only when it is called. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of an ephemeral pop. `timeoutMillis` and `autoAck` are other names for the two before them. */
export interface EphemeralPopOptions {
  readonly partition?: string | number | undefined;
  readonly group?: string | undefined;
  readonly batch?: number | undefined;
  readonly wait?: boolean | undefined;
  readonly timeout?: number | undefined;
  readonly commitOnDelivery?: boolean | undefined;
  readonly timeoutMillis?: number | undefined;
  readonly autoAck?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A message of an ephemeral queue. */
export interface EphemeralMessage<T = unknown> {
  id: string;
  partition: string;
  payload: T;
  attempts: number;
}

interface AckFields {
  readonly status?: 'completed' | 'failed' | 'retry' | boolean | undefined;
  readonly error?: unknown;
}

type EphemeralAckTarget = string | ({ readonly id: string } & AckFields);

interface Address {
  readonly queue: string;
  readonly partition: string | undefined;
}

interface Call {
  readonly count: number;
  readonly text: string;
  readonly payloads: readonly unknown[];
  admit(): void;
}

/**
 * Queues for messages that are worthless after a crash.
 *
 * @example
 * await queen.ephemeral.send('presence', { user: 'ada' }, { partition: 'room-7' });
 * const { messages } = await queen.ephemeral.pop('presence', { batch: 10, wait: true });
 * await queen.ephemeral.ack('presence', messages);
 */
export class Ephemeral {
  readonly #connection: Connection;
  readonly #producer: Producer;

  constructor(connection: Connection, producer: Producer) {
    this.#connection = connection;
    this.#producer = producer;
  }

  /** Declares a queue. */
  async configure(
    queue: string,
    options: EphemeralOptions = {},
  ): Promise<ResponseOf<'POST /api/v1/ephemeral/configure'>> {
    knownKeys('an ephemeral queue', options, OPTION_NAMES);
    return this.#connection.http.call('POST /api/v1/ephemeral/configure', {
      body: { queue, options },
    });
  }

  /** Pushes one message, whose payload is any JSON value. Ephemeral messages have no ids, headers or delays. */
  send(
    queue: string,
    payload: unknown,
    options?: EphemeralPushOptions & { readonly buffered?: false | undefined },
  ): Promise<{ pushed: number }>;
  send(queue: string, payload: unknown, options: EphemeralPushOptions): Promise<BufferedResult>;
  async send(
    queue: string,
    payload: unknown,
    options: EphemeralPushOptions = {},
  ): Promise<unknown> {
    knownKeys('ephemeral.send()', options, PUSH_OPTIONS);
    return this.push(queue, { data: payload }, options);
  }

  /** Pushes one message or a list. An object with `data` or `payload` is an envelope; any other value is the payload. */
  push(
    queue: string,
    messages: unknown,
    options?: EphemeralPushOptions & { readonly buffered?: false | undefined },
  ): Promise<{ pushed: number }>;
  push(queue: string, messages: unknown, options: EphemeralPushOptions): Promise<BufferedResult>;
  async push(
    queue: string,
    messages: unknown,
    options: EphemeralPushOptions = {},
  ): Promise<unknown> {
    refuseCondition(options, 'an ephemeral push');
    refuseIgnored('ephemeral.push()', options, PUSH_OPTIONS);
    const { buffered, signal } = options;
    const address = addressOf(queue, options.partition);
    const payloads = listOf(messages).map(payloadOf);
    const text = payloads.map((payload) => `{"payload":${encodePayload(payload)}}`).join(',');
    const count = payloads.length;
    if (count === 0) return buffered ? { buffered: true, count } : { pushed: 0 };
    if (!buffered) return this.#connection.http.send({ ...pushRequest(address, text), signal });
    if (signal?.aborted) throw aborted(signal);
    const { intervalMillis, ...rest } =
      buffered === true ? { intervalMillis: undefined } : buffered;
    const settings = readBufferOptions({ timeMillis: intervalMillis, ...rest });
    this.#producer.checkOpen();
    this.#producer.reserve(text.length);
    await new Promise<void>((admit) => {
      this.#producer.buffers.add<Call>(
        { count, text, payloads, admit },
        {
          key: bufferKey(address),
          settings,
          send: (...args) => this.#sendBuffered(address, ...args),
        },
      );
    });
    return { buffered: true, count };
  }

  /** Pops one message, or `batch` of them. */
  async pop<T = unknown>(
    queue: string,
    options: EphemeralPopOptions = {},
  ): Promise<{ queue: string; messages: EphemeralMessage<T>[] }> {
    refuseIgnored('ephemeral.pop()', options, POP_OPTIONS);
    const { group, batch, wait, signal } = options;
    const { http } = this.#connection;
    const wantedMs = options.timeout ?? options.timeoutMillis ?? 30_000;
    const timeout = wait ? http.longPolls.waitMs(wantedMs) : undefined;
    const commitOnDelivery = options.commitOnDelivery ?? options.autoAck;
    const address = addressOf(queue, options.partition);
    const body = await http.send<{ queue: string; messages: EphemeralMessage<T>[] } | undefined>({
      method: 'GET',
      path:
        api`/ephemeral/pop` +
        queryString({ ...address, group, batch, wait, timeout, commitOnDelivery }),
      repeat: commitOnDelivery ? 'unsafe' : 'safe',
      ...(timeout !== undefined && { waitMs: timeout, longPollMs: timeout }),
      signal,
    });
    return body ?? { queue, messages: [] };
  }

  /** Settles messages, given as ids or as objects with an `id`. The group must be that of the pop. */
  async ack(
    queue: string,
    targets: EphemeralAckTarget | readonly EphemeralAckTarget[],
    options: AckFields & { readonly group?: string | undefined } = {},
  ): Promise<{
    results: { id: string; outcome: 'acked' | 'redelivered' | 'stale' | 'unknown' }[];
  }> {
    refuseIgnored('ephemeral.ack()', options, ['group', 'status', 'error']);
    const acks = listOf(targets).map((target) => {
      const fields = typeof target === 'string' ? { id: target } : target;
      const {
        id,
        status = options.status ?? true,
        error = options.error,
      }: { id: string } & AckFields = fields;
      return {
        id: nonEmpty('the id of a message', id),
        status: typeof status === 'boolean' ? (status ? 'completed' : 'failed') : status,
        error: error === undefined ? undefined : messageOf(error),
      };
    });
    if (acks.length === 0) return { results: [] };
    return this.#connection.http.send({
      method: 'POST',
      path: api`/ephemeral/ack`,
      body: JSON.stringify({ queue, group: options.group, acks }),
      repeat: acks.every(({ status }) => status === 'completed') ? 'safe' : 'unsafe',
    });
  }

  /** Sends the buffers of a queue, or of one partition, and waits until they are empty. */
  async flush(
    queue: string,
    { partition }: { readonly partition?: string | number } = {},
  ): Promise<void> {
    const address = addressOf(queue, partition);
    const prefix = bufferKey({ queue, partition: '' });
    await this.#producer.buffers.flush((key) =>
      partition === undefined ? key.startsWith(prefix) : key === bufferKey(address),
    );
  }

  /** The ephemeral queues of the node that is asked, or of all. */
  async queues({ ownOptions, allNodes }: Reach & { readonly ownOptions?: boolean } = {}): Promise<
    ResponseOf<'GET /api/v1/ephemeral/queues'>
  > {
    return this.#connection.http.call('GET /api/v1/ephemeral/queues', {
      query: { ownOptions, allNodes },
    });
  }

  /** How much a queue holds on the node that is asked, or on all. */
  async depth(
    queue: string,
    { group, allNodes }: Reach & { readonly group?: string } = {},
  ): Promise<ResponseOf<'GET /api/v1/ephemeral/queues/:queue/depth'>> {
    return this.#connection.http.call('GET /api/v1/ephemeral/queues/:queue/depth', {
      params: { queue },
      query: { group, allNodes },
    });
  }

  /** Drops the messages that a queue has on the node that is asked, or on all. */
  async reset(
    queue: string,
    ...extra: [reach?: Reach]
  ): Promise<ResponseOf<'POST /api/v1/ephemeral/reset'>> {
    const [reach] = extra;
    const isReach = extra.length === 1 && Object.keys(reach ?? {}).join() === 'allNodes';
    if (!isReach)
      refuseExtra('ephemeral.reset()', extra, 'it acts on all partitions and groups of the queue');
    return this.#connection.http.call('POST /api/v1/ephemeral/reset', {
      query: { allNodes: reach?.allNodes },
      body: { queue },
      repeat: 'unsafe',
    });
  }

  /** Deletes a queue. */
  async delete(
    queue: string,
    ...extra: never[]
  ): Promise<ResponseOf<'DELETE /api/v1/ephemeral/queue/:queue'>> {
    refuseExtra('ephemeral.delete()', extra, 'it acts on all partitions and groups of the queue');
    return this.#connection.http.call('DELETE /api/v1/ephemeral/queue/:queue', {
      params: { queue },
    });
  }

  async #sendBuffered(
    address: Address,
    calls: Call[],
    settings: BufferSettings,
  ): Promise<Dropped[]> {
    try {
      const request = pushRequest(address, calls.map((call) => call.text).join(','));
      await sendPersistently(this.#connection.http, request, settings.retryDelayMillis);
      return [];
    } catch (error) {
      const { queue, partition = 'Default' } = address;
      const payloads = calls.flatMap((call) => call.payloads);
      const items = payloads.map((payload) => ({ queue, partition, payload, transactionId: '' }));
      return [this.#producer.reportDropped(items, error as QueenError)];
    } finally {
      for (const call of calls) this.#producer.release(call.text.length);
    }
  }
}

function addressOf(queue: string, partition: string | number | undefined): Address {
  return {
    queue: nonEmpty('the queue name', queue),
    partition: partition === undefined ? undefined : identifier('partition', partition),
  };
}

function bufferKey({ queue, partition = 'Default' }: Address): string {
  return `ephemeral:${JSON.stringify(queue)}:${partition}`;
}

function payloadOf(message: unknown): unknown {
  if (message === undefined) throw invalidArgument('an ephemeral message cannot be undefined');
  if (typeof message !== 'object' || message === null) return message;
  const key = 'data' in message ? 'data' : 'payload';
  if (!(key in message)) return message;
  refuseCondition(message, 'an ephemeral message');
  const keys = otherKeys(message, [key]);
  if (keys !== undefined) throw wouldIgnore('ephemeral.push()', keys, ENVELOPE_ADVICE);
  return (message as Record<string, unknown>)[key];
}

function pushRequest(address: Address, messagesText: string): Request {
  const body = `${JSON.stringify(address).slice(0, -1)},"messages":[${messagesText}]}`;
  const isExpected = (result: unknown): boolean => 'pushed' in Object(result);
  return { method: 'POST', path: api`/ephemeral/push`, body, repeat: 'unsafe', isExpected };
}
