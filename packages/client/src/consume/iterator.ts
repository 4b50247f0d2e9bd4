// `for await` over a queue: a worker with one slot whose handler is the body of the caller's loop.

import { invalidArgument } from '../errors.ts';
import type { Consumers } from './consumers.ts';
import type { ConsumeOptions, HandlerContext, WorkerSettings } from './handler.ts';
import { GIVE_BACK } from './failure.ts';
import type { AckResult, AckStatus, ConsumedMessage } from './message.ts';

/** A message of `messages()`. It is completed when the loop asks for the next one. */
export interface IteratedMessage<T = unknown> extends ConsumedMessage<T> {
  /** Aborts when the lease is lost. */
  readonly signal: AbortSignal;
  /** Settles the message now. Default: `completed`. */
  ack(status?: AckStatus | boolean, error?: unknown): Promise<AckResult>;
  /** Fails the message: it is delivered again, or becomes a dead letter. */
  nack(error?: unknown): Promise<AckResult>;
}

/** The messages of a queue. Ending the loop, or disposing of it, stops its worker. */
export type MessageIterator<T> = AsyncGenerator<IteratedMessage<T>, void, undefined> &
  AsyncDisposable;

interface Offer {
  readonly message: IteratedMessage;
  complete(): void;
  giveBack(): void;
}

/** Nothing is popped before the first `next()`. */
export function iterateMessages(
  consumers: Consumers,
  settings: WorkerSettings,
  options: ConsumeOptions,
): MessageIterator<unknown> {
  if ((settings.concurrency ?? 1) > 1) {
    throw invalidArgument('a loop handles one message at a time: use consume() for concurrency');
  }
  if (settings.handlerTimeoutMs !== undefined) {
    throw invalidArgument('the body of a loop cannot be timed out: use consume() with timeout()');
  }
  const single = { ...settings, each: true, concurrency: 1 };
  let stop: (() => Promise<void>) | undefined;
  const generator = generate(consumers, single, options, (close) => (stop = close));
  const finish = generator.return.bind(generator);
  // A generator queues return() behind a next() that is waiting, so the worker is stopped first.
  generator.return = (value) => {
    void stop?.();
    return finish(value);
  };
  const dispose = async (): Promise<void> => {
    await generator.return();
  };
  return Object.assign(generator, { [Symbol.asyncDispose]: dispose });
}

async function* generate(
  consumers: Consumers,
  settings: WorkerSettings,
  options: ConsumeOptions,
  onStart: (close: () => Promise<void>) => void,
): AsyncGenerator<IteratedMessage, void, undefined> {
  const state: { offer?: Offer | undefined; isEnded?: true; wake?: () => void } = {};
  const handler = (message: ConsumedMessage, context: HandlerContext): Promise<void> =>
    new Promise((complete, reject) => {
      const giveBack = (): void => reject(GIVE_BACK);
      state.offer = { message: withMethods(consumers, message, context), complete, giveBack };
      state.wake?.();
    });
  const consumer = consumers.consume(settings, handler, options);
  const onEnd = (): void => {
    state.isEnded = true;
    state.wake?.();
  };
  consumer.then(onEnd, onEnd);
  onStart(() => consumer.close());
  try {
    while (!state.isEnded) {
      const { offer } = state;
      if (offer === undefined) {
        await new Promise<void>((resolve) => (state.wake = resolve));
        continue;
      }
      yield offer.message;
      state.offer = undefined;
      offer.complete();
    }
    await consumer;
  } finally {
    // A `break` and an exception look the same from here, so the message cannot count as done.
    const closed = consumer.close();
    state.offer?.giveBack();
    await closed;
  }
}

function withMethods(
  consumers: Consumers,
  message: ConsumedMessage,
  context: HandlerContext,
): IteratedMessage {
  const ack: IteratedMessage['ack'] = async (status = true, error) =>
    (await consumers.ack([message], status, { error }))[0]!;
  return Object.defineProperties(message, {
    signal: { get: () => context.signal },
    ack: { value: ack },
    nack: { value: (error?: unknown) => ack('failed', error) },
  }) as IteratedMessage;
}
