// What the tests of the SDK's jobs share.

import { intercepted, scene } from './on-test-broker.ts';

export const times = <T>(count: number, make: (n: number) => T): T[] =>
  Array.from({ length: count }, (_, n) => make(n));

/** The result of a job, or the code of its error. */
export const endOf = (job, options?) => job.result(options).catch(({ code }) => code);

export const untilAborted = (signal: AbortSignal) =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

/** A client that records the paths of its requests. */
export function counted(parts) {
  const paths: string[] = [];
  const client = intercepted(parts, (path, forward) => {
    paths.push(path);
    return forward();
  });
  return { client, count: (part: string) => paths.filter((path) => path.includes(part)).length };
}

/** A scene whose group is in this mode. */
export async function start(mode: 'ordered' | 'pop', config = {}) {
  const parts = await scene(0, config);
  if (mode === 'pop') await parts.queue().setMode(mode, { retryLimit: 1, backoffMs: [0] });
  const pending = async () => (await parts.queen.admin.getQueueDepth('q', 'g')).pending;
  return { ...parts, pending };
}
