// Some runtimes open only a few connections at once, and queue further requests. If long polls took them all, acks,
// renewals and pushes would wait until one ends. So only some polls wait at the broker, and the others ask repeatedly.

import type { Settings } from '../core/options.ts';
import { ISOLATES_REQUESTS } from '../platform/isolation.ts';
import { backoffMs, SYSTEM_TIMERS } from '../platform/time.ts';

/** A browser's limit for one host over HTTP/1.1, and that of Cloudflare Workers for one incoming request. */
const WEB_CONNECTIONS = 6;

/** Bun's limit for `fetch`. Its `node:http` has none. */
const BUN_CONNECTIONS = 256;

/** Connections that are left to requests which do not wait. */
const SPARE_CONNECTIONS = 2;

const PAUSES = { baseMs: 100, capMs: 1000 };

/** A connection that a long poll or a stream holds. */
interface Hold {
  /** In workerd a poll never settles if its request ends first. */
  readonly endsAtMs: number;
}

/** The runtime's limit is shared by all clients. */
const RUNTIME_HOLDS = new Set<Hold>();

/** The fields of a request that matter here. */
interface Poll {
  readonly method: string;
  readonly path: string;
  readonly body?: string | Uint8Array | undefined;
  readonly longPollMs?: number;
  readonly needsConnection?: boolean;
  /** Only pops of durable queues have it. */
  readonly lostCount?: unknown;
  readonly signal?: AbortSignal | undefined;
}

interface Sender<Request> {
  send(request: Request): Promise<unknown>;
  pause(delayMs: number, signal: AbortSignal | undefined): Promise<void>;
}

/** Decides which long polls of a client may hold a connection. */
export class ConnectionLimit {
  readonly #holdsMax: number;
  readonly #holds: Set<Hold>;
  readonly #countsOnlyPops: boolean;

  private constructor(connectionsMax: number, isDefault: boolean) {
    this.#holdsMax = connectionsMax - SPARE_CONNECTIONS;
    this.#holds = isDefault && !ISOLATES_REQUESTS ? RUNTIME_HOLDS : new Set();
    // The calls of a shared client belong to requests with a limit each. Workers have a client of their own.
    this.#countsOnlyPops = isDefault && ISOLATES_REQUESTS;
  }

  /** Undefined if there is no limit. */
  static of({ maxConnections, fetch }: Settings): ConnectionLimit | undefined {
    const connectionsMax = maxConnections ?? runtimeLimit(fetch !== undefined);
    if (connectionsMax === Infinity) return undefined;
    return new ConnectionLimit(connectionsMax, maxConnections === null);
  }

  /** Counts a stream, which cannot do without its connection. Returns a function that ends this. */
  holdStream(): () => void {
    // A stream in workerd counts only until its head has arrived.
    return ISOLATES_REQUESTS ? () => {} : this.#hold(Infinity);
  }

  /** Sends a long poll. A pop takes as long as it would have, and other polls may return early without news. */
  async poll<Request extends Poll>(request: Request, sender: Sender<Request>): Promise<unknown> {
    if (this.#countsOnlyPops && request.lostCount === undefined) return sender.send(request);
    const endMs = SYSTEM_TIMERS.now() + request.longPollMs!;
    for (let count = 1; ; count += 1) {
      const leftMs = Math.max(1, Math.ceil(endMs - SYSTEM_TIMERS.now()));
      if (this.#hasRoom() || request.needsConnection === true) {
        const release = this.#hold(endMs);
        return sender.send(count === 1 ? request : withWait(request, leftMs)).finally(release);
      }
      const body = await sender.send(withWait(request, 1));
      if (hasNews(body) || SYSTEM_TIMERS.now() >= endMs) return body;
      const isPop = request.method === 'GET';
      const pauseMs = isPop ? backoffMs(count, PAUSES) : PAUSES.capMs / 2;
      await sender.pause(Math.min(pauseMs, leftMs), request.signal);
      if (!isPop) return body;
    }
  }

  #hasRoom(): boolean {
    const nowMs = SYSTEM_TIMERS.now();
    for (const hold of this.#holds) if (hold.endsAtMs < nowMs) this.#holds.delete(hold);
    return this.#holds.size < this.#holdsMax;
  }

  #hold(endsAtMs: number): () => void {
    const hold = { endsAtMs };
    this.#holds.add(hold);
    return () => void this.#holds.delete(hold);
  }
}

function runtimeLimit(usesFetch: boolean): number {
  if ('Bun' in globalThis) return usesFetch ? BUN_CONNECTIONS : Infinity;
  // Test environments give Node a `document`, and Deno's workers have a `WorkerGlobalScope`.
  const { process } = globalThis as { process?: { versions?: { node?: string } } };
  const isBrowser =
    ('document' in globalThis || 'WorkerGlobalScope' in globalThis) && !process?.versions?.node;
  return isBrowser || ISOLATES_REQUESTS ? WEB_CONNECTIONS : Infinity;
}

/** Pops have their wait in the query, the feed and reads of jobs in the body. */
function withWait<Request extends Poll>(request: Request, waitMs: number): Request {
  const { path, body } = request;
  if (typeof body !== 'string')
    return {
      ...request,
      path: path.replace(/(?<=[?&]timeout=)[^&]*/, String(waitMs)),
      longPollMs: waitMs,
    };
  const fields = JSON.parse(body) as object;
  const name = 'maxWaitMs' in fields ? 'maxWaitMs' : 'timeout';
  return { ...request, body: JSON.stringify({ ...fields, [name]: waitMs }), longPollMs: waitMs };
}

interface PollBody {
  readonly caughtUp?: boolean;
  readonly messages?: readonly unknown[];
  readonly entries?: readonly unknown[];
  readonly jobs?: readonly unknown[];
  readonly missing?: readonly unknown[];
}

function hasNews(body: unknown): boolean {
  if (body === undefined) return false;
  const { messages, entries, jobs, missing, caughtUp } = body as PollBody;
  if (caughtUp === false) return true;
  return (messages ?? entries ?? jobs)?.length !== 0 || (missing?.length ?? 0) > 0;
}
