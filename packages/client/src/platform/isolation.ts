// In workerd, timers and fetches belong to the incoming request that started them, and end with it. So a call must
// never wait for the work of another request. Only calls of one turn of the event loop are known to share a request.

import type { ContextSource } from './call-context.ts';
import { WEB_PLATFORM } from './platform.ts';

/** Whether the runtime is workerd, which runs Cloudflare Workers. */
export const ISOLATES_REQUESTS: boolean =
  (globalThis as { navigator?: { userAgent?: string } }).navigator?.userAgent ===
  'Cloudflare-Workers';

let turnCount = 0;
let turn: string | undefined;

/** Calls may wait for each other only if they have the same scope. It is empty outside workerd and the contexts of `contexts`. */
export function callScope(contexts?: ContextSource): string {
  const context = contexts?.()?.id ?? '';
  if (!ISOLATES_REQUESTS) return context;
  if (turn === undefined) WEB_PLATFORM.defer(() => (turn = undefined));
  return (turn ??= `:${(turnCount += 1)}`) + context;
}

/** Joins entries into requests. */
export interface Sender<Entry> {
  add(entry: Entry): void;
  /** Resolves when every entry has its result. */
  drain(): Promise<void>;
}

/** One sender for each {@link callScope}, and for each context of `contexts`. */
export function scopedSender<Entry>(
  create: () => Sender<Entry>,
  contexts?: ContextSource,
): Sender<Entry> {
  if (!ISOLATES_REQUESTS && contexts?.() === undefined) return create();
  const senders = new Map<string, Sender<Entry>>();
  return {
    add(entry) {
      const scope = callScope(contexts);
      const sender = senders.get(scope) ?? create();
      sender.add(entry);
      if (!senders.has(scope)) void sender.drain().then(() => senders.delete(scope));
      senders.set(scope, sender);
    },
    async drain() {
      for (const sender of senders.values()) await sender.drain();
    },
  };
}
