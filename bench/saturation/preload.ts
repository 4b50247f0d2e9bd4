// Runs first on every thread of a broker, and puts the stand-ins in place.

import { isMainThread, threadName, workerData } from 'node:worker_threads';
import { openChannel, serveCalls, standIns } from './control.ts';

const { clients, core, log, store, peers, incarnation } = standIns();

/** Awaiting it keeps the thread's own entry point from running. */
const NEVER = new Promise(() => {});

if (isMainThread) {
  const channel = openChannel();
  channel.onmessage = ({ data }) => process.send!(data);
  process.on('message', (call) => channel.postMessage(call));
  if (core) {
    await (await import('./core.ts')).playCore(core, incarnation);
    await NEVER;
  }
  (await import('./checkpoints.ts')).serveCheckpoints();
} else if (threadName === 'edge' && clients && (workerData as { thread: number }).thread === 2) {
  await import('./clients.ts');
  await NEVER;
} else if (threadName === 'peer' && peers) {
  (await import('./peers.ts')).playPeers(peers, incarnation);
  await NEVER;
} else if (threadName === 'log' && log) {
  (await import('./storage.ts')).serveEmptyLog();
  await NEVER;
} else if (threadName === 'store' && store === 'empty') {
  (await import('./storage.ts')).serveEmptyStore();
  await NEVER;
} else if (threadName === 'store' && store === 'held') {
  await new Promise<void>((resolve) => serveCalls({ release: () => (resolve(), 0) }));
}
