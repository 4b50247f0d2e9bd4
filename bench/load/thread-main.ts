// The entry point of a worker thread or a child process that runs its share of a load.

import { parentPort } from 'node:worker_threads';
import { trustAuthority } from '../http/trust.ts';
import { clock } from './message.ts';
import type { LoadOptions } from './options.ts';
import { Traffic } from './traffic.ts';

/** The one argument, as JSON. */
export interface Share {
  readonly load: LoadOptions;
  readonly queue: string;
  readonly thread: number;
  readonly clock: typeof clock;
}

/** The methods of {@link Traffic} that the parent calls. */
export type Method = 'produce' | 'stopProducers' | 'consume' | 'drain' | 'sample';

/** The result of a call, and the CPU time of the whole process so far. */
export interface Reply {
  readonly method: Method;
  readonly result: unknown;
  readonly cpuUs: number;
}

const share = JSON.parse(process.argv[2]!) as Share;
clock.originUs = share.clock.originUs;
if (parentPort === null) {
  if (share.load.ca !== undefined) trustAuthority(share.load.ca);
  // The load must not outlive a parent that was killed.
  process.on('disconnect', () => process.exit());
}
const traffic = new Traffic(share.load, share.queue, share.thread);
if (parentPort === null) process.on('message', (method: Method) => void serve(method));
else parentPort.on('message', (method: Method) => void serve(method));

async function serve(method: Method): Promise<void> {
  const result = await traffic[method]();
  const { user, system } = process.cpuUsage();
  const reply: Reply = { method, result, cpuUs: user + system };
  if (parentPort === null) process.send!(reply);
  else parentPort.postMessage(reply);
}
