// Converts a Node stream into a web stream, for the body of a response.

import type { Readable } from 'node:stream';

/** Replaces `Readable.toWeb`, which throws an uncaught error if it is cancelled while buffered data is about to flow. */
export function webStreamOf(source: Readable): ReadableStream<Uint8Array> {
  const chunks: AsyncIterator<Uint8Array, undefined> = source[Symbol.asyncIterator]();
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await chunks.next();
      if (done === true) controller.close();
      else controller.enqueue(value);
    },
    cancel: () => void source.destroy(),
  });
}
