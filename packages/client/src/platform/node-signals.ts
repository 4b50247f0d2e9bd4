// SIGINT and SIGTERM on Node. All clients share one listener. It ends the process only when the application does
// not listen itself; otherwise it stops the workers and leaves the end to the application.

import { messageOf } from '../errors.ts';
import { hasDenoListener } from './deno-signals.ts';
import type { Shutdown } from './platform.ts';
import { DELAY_MS_MAX } from './time.ts';

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** A signal this soon after the first is the same one: a terminal sends it to the process, and npm passes it on. */
const REPEAT_MS = 500;

/** What `close()` gets when the application has used up the close timeout. */
const LAST_CLOSE_MS = 1000;

const clients = new Set<Shutdown>();
let firstSignalAtMs: number | undefined;

/** The signals for which the application has called `Deno.addSignalListener`. */
const heardByDeno = new Set<NodeJS.Signals>();

/** Has a client shut down on a signal. Returns a function that undoes this. */
export function onShutdown(client: Shutdown): () => void {
  // In front, because a listener that was added with once() is gone after it has run.
  if (clients.size === 0) {
    for (const signal of SIGNALS) process.prependListener(signal, onSignal);
    // Deno runs earlier listeners before ours, and they may remove themselves.
    heardByDeno.clear();
    noteDenoListeners();
  }
  clients.add(client);
  return () => {
    if (!clients.delete(client) || clients.size > 0) return;
    for (const signal of SIGNALS) process.off(signal, onSignal);
  };
}

function onSignal(signal: NodeJS.Signals): void {
  const nowMs = performance.now();
  if (firstSignalAtMs !== undefined) {
    if (nowMs - firstSignalAtMs >= REPEAT_MS && !hasOtherListener(signal)) process.exit(1);
    return;
  }
  firstSignalAtMs = nowMs;
  noteDenoListeners();
  if (!hasOtherListener(signal)) return void closeAndExit();
  for (const client of clients) void client.stopWorkers();
  const waitMs = Math.max(...[...clients].map((client) => client.closeTimeoutMs));
  setTimeout(() => void closeAndExit(LAST_CLOSE_MS), Math.min(waitMs, DELAY_MS_MAX)).unref();
}

function noteDenoListeners(): void {
  for (const signal of SIGNALS) {
    if (process.listenerCount(signal) === 1 && hasDenoListener(signal, onSignal))
      heardByDeno.add(signal);
  }
}

/** The package `signal-exit`, which many libraries load, also acts only when nobody else listens. */
function hasOtherListener(signal: NodeJS.Signals): boolean {
  if (heardByDeno.has(signal)) return true;
  const emitters = [
    Reflect.get(globalThis, Symbol.for('signal-exit: emitter')),
    Reflect.get(process, '__signal_exit_emitter__'),
  ] as ({ readonly count?: number } | undefined)[];
  const passiveCount = emitters.reduce((sum, emitter) => sum + (emitter?.count ?? 0), 0);
  return process.listeners(signal).filter((it) => it !== onSignal).length > passiveCount;
}

async function closeAndExit(timeoutMs?: number): Promise<void> {
  const results = await Promise.allSettled(
    [...clients].map((client) => client.close(timeoutMs ?? client.closeTimeoutMs)),
  );
  const failures = results.filter((result) => result.status === 'rejected');
  for (const { reason } of failures) process.stderr.write(`queen: ${messageOf(reason)}\n`);
  process.exit(failures.length === 0 ? 0 : 1);
}
