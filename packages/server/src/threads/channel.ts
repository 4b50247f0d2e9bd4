// One end of the link between the core thread and a worker. Messages keep their order, and those of one
// turn of the event loop travel as one batch. What is in flight is bounded by the budgets of its requests.

import type { Transferable } from 'node:worker_threads';
import { BatchReader, BatchWriter } from './batch-codec.ts';
import type { Batch } from './batch-codec.ts';
import type { Rings } from './rings.ts';

/** A batch of this size leaves at once: its slowest request keeps all of it in memory. */
const BATCH_BYTES_MAX = 256 * 1024;

/** A `Worker`, or its `parentPort`. */
interface Port {
  postMessage(batch: Batch, transfer: Transferable[]): void;
  on(event: 'message', listener: (batch: Batch) => void): unknown;
}

/** The sending side of a {@link Channel}. */
export interface Sender<Message> {
  /**
   * Typed arrays in `message` must not change afterwards.
   * @param isLongLived true if the receiver may keep them for long.
   */
  send(message: Message, isLongLived?: boolean): void;
}

/** How a channel is driven. */
export interface ChannelOptions<In> {
  readonly receive: (message: In) => void;
  /** Runs `flush` once the messages of this turn have been added. */
  readonly defer: (flush: () => void) => void;
  /** Bytes in these cross by reference. Both ends must have them. */
  readonly rings?: Rings | undefined;
  /** See `Sharing.borrows`. */
  readonly borrows?: boolean;
}

/** Sends `Out` and receives `In`. */
export class Channel<Out, In> implements Sender<Out> {
  readonly #port: Port;
  readonly #defer: ChannelOptions<In>['defer'];
  readonly #writer: BatchWriter;
  #isFlushDeferred = false;
  #isClosed = false;

  constructor(port: Port, { receive, defer, rings, borrows = false }: ChannelOptions<In>) {
    this.#port = port;
    this.#defer = defer;
    const sharing = { rings: rings ? [rings.entries, rings.calls] : [], borrows };
    this.#writer = new BatchWriter(sharing);
    const reader = new BatchReader(sharing);
    port.on('message', (batch) => reader.read(batch, receive as (value: unknown) => void));
  }

  send(message: Out, isLongLived = false): void {
    if (this.#isClosed) return;
    this.#writer.add(message, isLongLived);
    if (this.#writer.columnBytes >= BATCH_BYTES_MAX) this.flush();
    else if (!this.#isFlushDeferred) {
      this.#isFlushDeferred = true;
      this.#defer(() => {
        this.#isFlushDeferred = false;
        this.flush();
      });
    }
  }

  /** Drops later messages, whose references to shared bytes no receiver would release. */
  close(): void {
    this.#isClosed = true;
  }

  /** Sends what has been added, now. */
  flush(): void {
    if (this.#writer.isEmpty) return;
    const batch = this.#writer.finish();
    this.#port.postMessage(batch, [batch[0]]);
  }
}
