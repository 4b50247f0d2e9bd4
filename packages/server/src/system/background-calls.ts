// Counts the calls that requests wait for outside this thread, such as WebCrypto's and zlib's. They take real time, so
// the test broker holds its clock until they have ended.

const running = new Set<Promise<unknown>>();

/** Awaits a call that ends without help from the broker's clock. */
export async function inBackground<T>(call: Promise<T>): Promise<T> {
  running.add(call);
  try {
    return await call;
  } finally {
    running.delete(call);
  }
}

/** Waits for the calls that run now. Resolves with whether there were any. */
export async function awaitBackgroundCalls(): Promise<boolean> {
  return (await Promise.allSettled(running)).length > 0;
}
