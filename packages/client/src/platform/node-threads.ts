// Starts the threads of `queen.work()`. Their first lines are a text, so that no bundler has to keep a file for them.

import { availableParallelism } from 'node:os';
import type { Threads } from './platform.ts';

/** The global that a thread of tasks has. Every copy of the SDK sees it. */
const IN_THREAD = 'queen-ts.thread';

const NESTED =
  'work() with a module was called in a thread of tasks, which would start threads without end: move that call to another file than the tasks';

/** A thread waits while the main thread has yet to take this many of its writes. */
const WRITES_MAX = 256;

/** What a thread has written to one of its streams. */
interface Output {
  readonly stream?: 'stdout' | 'stderr';
  readonly chunk: string | Uint8Array;
  readonly encoding: BufferEncoding;
}

// Node's own streams hold further output until the thread's event loop turns, so an ended thread would lose it.
const BOOTSTRAP = `
const { parentPort, workerData: { url, writes } } = process.getBuiltinModule('node:worker_threads');
const { AsyncLocalStorage } = process.getBuiltinModule('node:async_hooks');
const serve = Symbol.for('queen-ts.serve');
const thread = (globalThis[Symbol.for('${IN_THREAD}')] = {});
for (const stream of ['stdout', 'stderr'])
  process[stream]._writev = (parts, done) => {
    for (const { chunk, encoding } of parts) {
      while (Atomics.load(writes, 0) >= ${WRITES_MAX}) Atomics.wait(writes, 0, ${WRITES_MAX});
      Atomics.add(writes, 0, 1);
      const own = typeof chunk === 'string' ? chunk : new Uint8Array(chunk);
      parentPort.postMessage({ stream, chunk: own, encoding });
    }
    done();
  };
import(url).then(async (exports) => {
  // A worker starts a moment after the call of work().
  await new Promise(setImmediate);
  if (thread.refusal) throw thread.refusal;
  const values = Object.values({ ...exports.default, ...exports }).flat();
  const tasks = [...new Set(values)].filter((it) => it?.[serve]);
  if (tasks.length === 0) throw new Error('it exports no task that has code');
  tasks[0][serve](parentPort, tasks, {
    scope: new AsyncLocalStorage(),
    defer: setImmediate,
    whenSettled: (callback) => queueMicrotask(() => process.nextTick(callback)),
  });
}).catch((error) => process.nextTick(() => { throw error; }));
`;

/** Node's worker threads. */
export const NODE_THREADS: Threads = {
  coreCount: () => availableParallelism(),
  start(url, onMessage, onEnd) {
    const outer = Reflect.get(globalThis, Symbol.for(IN_THREAD)) as { refusal?: Error } | undefined;
    if (outer !== undefined) throw (outer.refusal = new Error(NESTED));
    // Some runtimes that load this entry lack the module.
    const { Worker } = process.getBuiltinModule('node:worker_threads');
    const writes = new Int32Array(new SharedArrayBuffer(4));
    const thread = new Worker(BOOTSTRAP, { eval: true, workerData: { url, writes } });
    thread.on('error', onEnd).on('message', (message: Output) => {
      if (message.stream === undefined) return void onMessage(message);
      if (Atomics.sub(writes, 0, 1) === WRITES_MAX) Atomics.notify(writes, 0);
      process[message.stream].write(message.chunk, message.encoding);
    });
    return thread.on('exit', (code) => onEnd(`exit code ${code}`));
  },
};
