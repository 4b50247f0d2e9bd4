// Timers: messages that the broker appends to a queue later, unless they are cancelled.

import type { FiredTimer, PendingTimer, TimerPage, TimerResult } from '../admin/responses.ts';
import type { ClientParts } from '../core/client-parts.ts';
import { withTraceContext } from '../core/telemetry.ts';
import type { Telemetry } from '../core/telemetry.ts';
import { invalidArgument } from '../errors.ts';
import type { BodyOf, ResponseOf } from '../http/routes.ts';
import { identifier, knownKeys, nonEmpty, durationMs } from '../input/arguments.ts';
import { payloadParser } from '../input/exact-json.ts';
import { readHeaders } from '../input/headers.ts';
import type { MessageHeaders } from '../input/headers.ts';
import { cannotNarrow, refuseExtra } from '../input/narrowing.ts';
import { readPriority } from '../input/priority.ts';
import { mintId } from '../platform/ids.ts';
import { encodePayload } from '../produce/items.ts';
import type { PushEnvelope } from '../produce/push-types.ts';

/** Arguments of one `String.fromCharCode` call; engines limit their number. */
const CHUNK_SIZE = 8192;

const BY_KEY = 'a key names one timer in its queue, so use timer(queue).key(key).cancel()';

/** A timer with its payload: as the broker shows it in base64, and parsed in `data`. */
export type PeekedTimer<T = unknown> =
  | { readonly found: false }
  | (PendingTimer & { readonly found: true; readonly payload: string; readonly data: T });

/** Which timers to list. `limit` defaults to 100 and is at most 1000. */
export interface TimerListOptions {
  readonly after?: string | null | undefined;
  readonly limit?: number | undefined;
  readonly prefix?: string | undefined;
}

/** What {@link TimerBuilder} and {@link TransactionTimer} share. Setters throw `invalid_argument`. */
class TimerFields<T> {
  protected readonly queue: string;
  readonly #telemetry: Telemetry | undefined;
  #key: string | undefined;
  #partition: string | undefined;
  #delayMs: number | undefined;
  #payload: string | undefined;
  #headers: MessageHeaders | undefined;
  #txn: string | undefined;
  #priority: number | undefined;

  constructor(parts: ClientParts, queue: string) {
    this.queue = nonEmpty('the queue name', queue);
    this.#telemetry = parts.connection.telemetry;
  }

  /** Names the timer in its queue. Scheduling a key again replaces its timer. */
  key(timerKey: string | number): this {
    this.#key = identifier('the timer key', timerKey);
    return this;
  }

  partition(name: string | number): this {
    this.#partition = identifier('partition', name);
    return this;
  }

  /** From now, as in `'250ms'`, `'15m'` or `'1d12h'`. */
  delay(duration: string): this {
    return this.delayMs(durationMs('delay', duration));
  }

  /** From now. With 0 or less the timer fires at once. */
  delayMs(ms: number): this {
    if (!Number.isFinite(ms)) throw invalidArgument(`delayMs must be a number, not ${String(ms)}`);
    this.#delayMs = ms;
    return this;
  }

  /** A JSON value, or the bytes of its text. Throws `invalid_payload` for anything else. */
  payload(value: T | Uint8Array): this {
    const isBytes = value instanceof Uint8Array;
    this.#payload = toBase64(isBytes ? value : new TextEncoder().encode(encodePayload(value)));
    return this;
  }

  headers(headers: PushEnvelope['headers']): this {
    this.#headers = readHeaders(headers);
    return this;
  }

  /** The priority of the message, from 0 (the default) to 9. */
  priority(priority: number | undefined): this {
    this.#priority = readPriority(priority);
    return this;
  }

  /** The transaction id of the message. Default: a new one for each `schedule()`. */
  txn(id: string | number): this {
    this.#txn = identifier('txn', id);
    return this;
  }

  protected get partitionName(): string | undefined {
    return this.#partition;
  }

  protected get address(): { queue: string; timerKey: string; txn: string | undefined } {
    if (this.#key === undefined) throw invalidArgument('the timer has no key: call key() first');
    return { queue: this.queue, timerKey: this.#key, txn: this.#txn };
  }

  protected scheduleOperation(): object {
    const { queue, timerKey, txn = mintId() } = this.address;
    const [delayMs, payload, partition] = [this.#delayMs, this.#payload, this.#partition];
    if (delayMs === undefined) throw invalidArgument('the timer has no delay: call delay() first');
    if (payload === undefined)
      throw invalidArgument('the timer has no payload: call payload() first');
    const headers = this.#headers;
    const operation = {
      op: 'schedule',
      queue,
      timerKey,
      partition,
      delayMs,
      txn,
      payload,
      headers,
      priority: this.#priority,
    };
    return withTraceContext(operation, this.#telemetry?.activeHeaders());
  }
}

/** The timers of one queue, and after `key()` one of them. */
export class TimerBuilder<T = unknown> extends TimerFields<T> {
  readonly #parts: ClientParts;

  constructor(parts: ClientParts, queue: string) {
    super(parts, queue);
    this.#parts = parts;
  }

  /** Creates the timer, or replaces the one with its key. Needs a key, a delay and a payload. */
  async schedule(): Promise<TimerResult> {
    return this.#write(this.scheduleOperation());
  }

  /** Removes the timer. With the status `cancelled` it never fires. */
  async cancel(...extra: never[]): Promise<TimerResult> {
    refuseExtra('cancel()', extra, BY_KEY);
    const { queue, timerKey, txn } = this.address;
    const partition = this.partitionName;
    if (partition !== undefined) {
      const timer = await this.#read();
      if (timer.found && timer.partition !== partition) {
        throw invalidArgument(
          `cancel() changed nothing: the timer is for the partition "${timer.partition}", not "${partition}"`,
        );
      }
    }
    // No URL path can hold these two keys.
    if (timerKey === '.' || timerKey === '..')
      return this.#write({ op: 'cancel', ...this.address });
    return this.#parts.connection.http.call('DELETE /api/v1/timers/:queue/:timerKey', {
      params: { queue, timerKey },
      query: { txn },
    });
  }

  /** Appends the timer's message now, and removes the timer. */
  async fire(): Promise<FiredTimer> {
    const { queue, timerKey } = this.address;
    return this.#parts.connection.http.call('POST /api/v1/timers/fire', {
      body: { queue, timerKey },
    });
  }

  /** Reads the timer with its payload. */
  async peek(): Promise<PeekedTimer<T>> {
    const timer = await this.#read();
    if (!timer.found) return timer;
    const bytes = Uint8Array.from(atob(timer.payload), (character) => character.charCodeAt(0));
    const parse = payloadParser(this.#parts.connection.settings.parseJson);
    return { ...timer, data: parse(new TextDecoder().decode(bytes)) as T };
  }

  /** Lists the queue's pending timers by key, without their payloads. */
  async list(options: TimerListOptions = {}): Promise<TimerPage> {
    knownKeys('list()', options, ['after', 'limit', 'prefix']);
    return this.#parts.connection.http.call('GET /api/v1/timers/:queue', {
      params: { queue: this.queue },
      query: options,
    }) as Promise<TimerPage>;
  }

  /** Counts the queue's pending timers, or those whose key starts with `prefix`. */
  async count(prefix?: string): Promise<number> {
    const counted = await this.#parts.connection.http.call('GET /api/v1/timers/:queue', {
      params: { queue: this.queue },
      query: { mode: 'count', prefix },
    });
    return (counted as { count: number }).count;
  }

  #read(): Promise<ResponseOf<'GET /api/v1/timers/:queue/:timerKey'>> {
    const { queue, timerKey } = this.address;
    return this.#parts.connection.http.call('GET /api/v1/timers/:queue/:timerKey', {
      params: { queue, timerKey },
    });
  }

  /** Always has an idempotency key. Deduplication would not keep a retry from undoing a later cancel. */
  async #write(operation: object): Promise<TimerResult> {
    const { http } = this.#parts.connection;
    const body = { operations: [operation] } as BodyOf<'POST /api/v1/timers'>;
    return (await http.call('POST /api/v1/timers', { body })).results[0]!;
  }
}

/** One timer as a step of a transaction. `schedule()` and `cancel()` return the transaction. */
export class TransactionTimer<T, Owner> extends TimerFields<T> {
  readonly #add: (operation: object) => Owner;

  constructor(parts: ClientParts, queue: string, add: (operation: object) => Owner) {
    super(parts, queue);
    this.#add = add;
  }

  /** Creates the timer, or replaces the one with its key. The delay counts from the commit. */
  schedule(): Owner {
    return this.#add(this.scheduleOperation());
  }

  /** Removes the timer. One that is absent does not roll the transaction back. */
  cancel(...extra: never[]): Owner {
    refuseExtra('cancel()', extra, BY_KEY);
    if (this.partitionName !== undefined)
      throw cannotNarrow('cancel() in a transaction', 'partition', BY_KEY);
    return this.#add({ op: 'cancel', ...this.address });
  }
}

function toBase64(bytes: Uint8Array): string {
  let binary = '';
  for (let at = 0; at < bytes.length; at += CHUNK_SIZE) {
    binary += String.fromCharCode(...bytes.subarray(at, at + CHUNK_SIZE));
  }
  return btoa(binary);
}
