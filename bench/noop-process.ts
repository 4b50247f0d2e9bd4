// The yardstick of `noop-server.ts` in a process of its own.

import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { BROKER_NODE_FLAGS } from './launcher.ts';
import { beforeFoldersGo } from './temporary-folder.ts';

const START_MS_MAX = 20_000;

/** It keeps no buffers alive, so with a node's limit V8 would collect all the time, and flatter the node. */
const NODE_FLAGS = [...BROKER_NODE_FLAGS, '--heap-growing-percent=200'];

/** Starts it; whoever does ends it. */
export async function startNoop(): Promise<{ readonly child: ChildProcess; readonly url: string }> {
  const module = new URL('noop-server.ts', import.meta.url).pathname;
  const child = spawn(process.execPath, [...NODE_FLAGS, '--conditions=source', module], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  beforeFoldersGo(() => void child.kill('SIGKILL'));
  child.stdout.setEncoding('utf8');
  const signal = AbortSignal.timeout(START_MS_MAX);
  const [text] = (await once(child.stdout, 'data', { signal })) as [string];
  return { child, url: text.trim() };
}
