// The push side of a client: validates and encodes calls, bounds their memory, and hands them to
// the pipeline or to a buffer, in the order of the calls.

import { EncodedItem } from '../binary/push-body.ts';
import type { Connection } from '../core/connection.ts';
import { withTraceContext } from '../core/telemetry.ts';
import { invalidArgument, messageOf, QueenError, toQueenError } from '../errors.ts';
import { Batcher } from '../http/batcher.ts';
import { clientClosed } from '../http/http-client.ts';
import type { StandardSchema } from '../input/schema.ts';
import { Buffers } from './buffers.ts';
import type { BufferedCall, BufferSettings, Dropped } from './buffers.ts';
import { encodedSize, encodePayload, isConditional, validatePayloads } from './items.ts';
import type { Item } from './items.ts';
import { KeyPolicy } from './key-policy.ts';
import { PushPipeline } from './pipeline.ts';
import { PushCall, pushedItems, refusalOf } from './push-call.ts';
import type { PushEntry } from './push-call.ts';
import { sendPush } from './push-request.ts';
import type { PushedItem, PushResult } from './push-types.ts';
import { callScope, scopedSender } from '../platform/isolation.ts';
import type { Sender } from '../platform/isolation.ts';

/** How one call is pushed. */
export interface PushSettings {
  readonly queue: string;
  readonly schema: StandardSchema | undefined;
  readonly buffer: BufferSettings | undefined;
}

interface BufferedPush extends BufferedCall {
  readonly call: PushCall;
}

/** Sends the pushes of one client. */
export class Producer {
  readonly buffers: Buffers;
  readonly keys: KeyPolicy;
  readonly #connection: Connection;
  readonly #pipeline: Sender<PushEntry>;
  /** For calls with only delayed items, so that a broker that cannot delay fails no other call. */
  readonly #delayedPipeline: Sender<PushEntry>;
  /** By queue: the last call that waits for an asynchronous validator, or behind one. */
  readonly #validating = new Map<string, Promise<void>>();
  #pendingBytes = 0;
  #isClosed = false;

  constructor(connection: Connection) {
    this.#connection = connection;
    this.buffers = new Buffers(connection.settings);
    this.keys = new KeyPolicy(connection);
    const send = (entries: readonly PushEntry[]): Promise<unknown> => this.#send(entries);
    const { platform, settings } = connection;
    this.#pipeline = scopedSender(
      () => new PushPipeline(platform, send, settings.maxPushesInFlight),
    );
    this.#delayedPipeline = scopedSender(() => new PushPipeline(platform, send, 1));
  }

  /** Starts a push. Every failure goes to the promise of the call. */
  push(items: readonly Item[], settings: PushSettings): PushCall {
    const span = this.#connection.telemetry?.startSend(settings.queue, items.length);
    const call = new PushCall(items, span);
    call.context = this.#connection.callContext();
    try {
      call.encoded = items.map(
        (item) =>
          new EncodedItem(withTraceContext(item, span?.headers), encodePayload(item.payload)),
      );
      for (const { item, payload } of call.encoded) {
        call.size += encodedSize(item, payload);
        call.isConditional ||= isConditional(item);
      }
      if (call.isConditional && settings.buffer !== undefined) {
        throw invalidArgument(
          'a buffered push cannot report a conflict: use expectedOffset without buffer()',
        );
      }
      this.checkOpen();
      const validation =
        settings.schema &&
        validatePayloads(
          settings.schema,
          call.encoded.map(({ payload }) => payload),
          this.#connection.settings,
        );
      const earlier =
        this.#validating.size > 0 ? this.#validating.get(settings.queue + callScope()) : undefined;
      if (validation === undefined && earlier === undefined) this.#enqueue(call, settings);
      else this.#enqueueAfter([earlier, validation], call, settings);
    } catch (error) {
      call.reject(toQueenError(error, 'invalid_payload'));
    }
    return call;
  }

  /** Sends one buffer, or all, including calls that are still being validated. */
  async flush(queue?: string): Promise<void> {
    if (this.#validating.size > 0) await Promise.all(this.#validating.values());
    await this.buffers.flush((key) => queue === undefined || key === bufferKey(queue));
  }

  /** Refuses further pushes and waits for the others. Rejects if buffered messages were dropped. */
  async close(): Promise<void> {
    this.#isClosed = true;
    try {
      await this.flush();
    } finally {
      await Promise.all([this.#pipeline.drain(), this.#delayedPipeline.drain()]);
    }
  }

  /** After the connection has closed: waits until what was buffered has been reported as dropped. */
  async abandon(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled([this.buffers.flush()]);
  }

  /** Throws `closed` once the client accepts no more pushes. */
  checkOpen(): void {
    if (this.#isClosed) throw clientClosed();
  }

  /** Counts a call against `maxPendingBytes`, or throws `backpressure`. */
  reserve(size: number): void {
    const { maxPendingBytes } = this.#connection.settings;
    if (this.#pendingBytes > 0 && this.#pendingBytes + size > maxPendingBytes) {
      const message =
        `unconfirmed pushes exceed maxPendingBytes (${maxPendingBytes}): ` +
        'await earlier pushes before starting more';
      throw new QueenError('backpressure', message, { retryable: true });
    }
    this.#pendingBytes += size;
  }

  /** Undoes {@link reserve}. */
  release(size: number): void {
    this.#pendingBytes -= size;
  }

  /** Reports buffered messages that were given up, since their callers have already moved on. */
  reportDropped(items: PushedItem[], error: QueenError): Dropped {
    const { settings, log } = this.#connection;
    const fields = { queue: items[0]?.queue, count: items.length, code: error.code };
    const report = (cause: unknown): void =>
      log('error', `buffered messages were dropped: ${messageOf(cause)}`, fields);
    if (settings.onBufferError === null) report(error);
    else (async () => settings.onBufferError?.(items, error))().catch(report);
    return { count: items.length, error };
  }

  #enqueueAfter(
    waits: readonly (Promise<void> | undefined)[],
    call: PushCall,
    settings: PushSettings,
  ): void {
    const key = settings.queue + callScope();
    const last = Promise.allSettled(waits.filter((wait) => wait !== undefined)).then((results) => {
      if (this.#validating.get(key) === last) this.#validating.delete(key);
      try {
        for (const result of results) if (result.status === 'rejected') throw result.reason;
        this.#enqueue(call, settings);
      } catch (error) {
        call.reject(toQueenError(error, 'invalid_payload'));
      }
    });
    this.#validating.set(key, last);
  }

  #enqueue(call: PushCall, { queue, buffer }: PushSettings): void {
    if (call.count === 0) return buffer ? call.resolveBuffered() : call.resolve([], 0);
    const { size, count } = call;
    this.reserve(size);
    if (buffer !== undefined) {
      const send = (calls: BufferedPush[], settings: BufferSettings) =>
        this.#sendBuffered(calls, settings);
      const buffered = { call, count, admit: () => call.resolveBuffered() };
      return this.buffers.add(buffered, { key: bufferKey(queue), settings: buffer, send });
    }
    call.reservation = this;
    (call.items.every(isDelayed) ? this.#delayedPipeline : this.#pipeline).add(call);
  }

  /** A buffer has a sender of its own, so that its endless retries hold up no other push. */
  async #sendBuffered(calls: BufferedPush[], settings: BufferSettings): Promise<Dropped[]> {
    const dropped: Dropped[] = [];
    const batcher = new Batcher<PushResult, PushEntry>(this.#connection.platform, (entries) =>
      this.#send(entries, settings.retryDelayMillis),
    );
    for (const { call } of calls) {
      const { size, count, items, encoded, context } = call;
      const resolve = (all: readonly PushResult[], from: number): void => {
        const results = all.slice(from, from + count);
        const error = refusalOf(items, results);
        if (error === undefined) return;
        const refused = pushedItems(items, results).filter((it) => it.result?.status === 'error');
        dropped.push(this.reportDropped(refused, error));
      };
      const reject = (error: QueenError): void =>
        void dropped.push(this.reportDropped(pushedItems(items), error));
      batcher.add({ size, count, encoded, context, isConditional: false, resolve, reject });
    }
    await batcher.drain();
    for (const { call } of calls) this.release(call.size);
    return dropped;
  }

  #send(entries: readonly PushEntry[], retryMs?: number): Promise<unknown> {
    return sendPush({ connection: this.#connection, keys: this.keys }, entries, retryMs);
  }
}

function isDelayed({ delay }: Item): boolean {
  return delay !== undefined;
}

function bufferKey(queue: string): string {
  return `durable:${queue}`;
}
