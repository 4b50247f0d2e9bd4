// Starts the threads of `queen.work()`. Their first lines are a text, so that no bundler has to keep a file for them.

import { availableParallelism } from 'node:os';
import type { Threads } from './platform.ts';

/** The global that a thread of tasks has. Every copy of the SDK sees it. */
const IN_THREAD = 'queen-ts.thread';

const NESTED =
  'work() with a module was called in a thread of tasks, which would start threads without end: move that call to another file than the tasks';

const BOOTSTRAP = `
const { parentPort, workerData: url } = process.getBuiltinModule('node:worker_threads');
const { AsyncLocalStorage } = process.getBuiltinModule('node:async_hooks');
const serve = Symbol.for('queen-ts.serve');
const thread = (globalThis[Symbol.for('${IN_THREAD}')] = {});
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
    const thread = new Worker(BOOTSTRAP, { eval: true, workerData: url });
    thread.on('message', onMessage).on('error', onEnd);
    return thread.on('exit', (code) => onEnd(`exit code ${code}`));
  },
};
