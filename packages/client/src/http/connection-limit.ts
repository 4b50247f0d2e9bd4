// Some runtimes open only a few connections at once, and queue further requests. If long polls took them all, acks,
// renewals and pushes would wait until one ends. So only some polls and watches wait at the broker, and the others ask repeatedly.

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

/** The pause of a reader that has no connection of its own. */
export const ASK_AGAIN_MS = 500;

/** A connection that a long poll or a stream holds. */
interface Hold {
  /** In workerd a poll never settles if its request ends first. */
  readonly endsAtMs: number;
}

type Release = () => void;

const NO_HOLD: Release = () => {};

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
  /** Whether other tabs and web workers draw on the same connections. */
  readonly #isShared: boolean;

  private constructor(connectionsMax: number, isDefault: boolean) {
    this.#holdsMax = connectionsMax - SPARE_CONNECTIONS;
    this.#holds = isDefault && !ISOLATES_REQUESTS ? RUNTIME_HOLDS : new Set();
    // The calls of a shared client belong to requests with a limit each. Workers have a client of their own.
    this.#countsOnlyPops = isDefault && ISOLATES_REQUESTS;
    this.#isShared = isDefault && !ISOLATES_REQUESTS && connectionsMax === WEB_CONNECTIONS;
  }

  /** Undefined if there is no limit. */
  static of({ maxConnections, fetch }: Settings): ConnectionLimit | undefined {
    const connectionsMax = maxConnections ?? runtimeLimit(fetch !== undefined);
    if (connectionsMax === Infinity) return undefined;
    return new ConnectionLimit(connectionsMax, maxConnections === null);
  }

  /** Takes a connection for a stream. Resolves with undefined if none is free and the stream can do without. */
  async holdStream(needsConnection: boolean): Promise<Release | undefined> {
    // A stream in workerd counts only until its head has arrived.
    return ISOLATES_REQUESTS ? NO_HOLD : this.#hold(Infinity, needsConnection);
  }

  /** Sends a long poll. A pop takes as long as it would have, and other polls may return early without news. */
  async poll<Request extends Poll>(request: Request, sender: Sender<Request>): Promise<unknown> {
    if (this.#countsOnlyPops && request.lostCount === undefined) return sender.send(request);
    const endMs = SYSTEM_TIMERS.now() + request.longPollMs!;
    for (let count = 1; ; count += 1) {
      const leftMs = Math.max(1, Math.ceil(endMs - SYSTEM_TIMERS.now()));
      const release = await this.#hold(endMs, request.needsConnection === true);
      if (release !== undefined)
        return sender.send(count === 1 ? request : withWait(request, leftMs)).finally(release);
      const body = await sender.send(withWait(request, 1));
      if (hasNews(body) || SYSTEM_TIMERS.now() >= endMs) return body;
      const isPop = request.method === 'GET';
      const pauseMs = isPop ? backoffMs(count, PAUSES) : ASK_AGAIN_MS;
      await sender.pause(Math.min(pauseMs, leftMs), request.signal);
      if (!isPop) return body;
    }
  }

  #hasRoom(): boolean {
    const nowMs = SYSTEM_TIMERS.now();
    for (const hold of this.#holds) if (hold.endsAtMs < nowMs) this.#holds.delete(hold);
    return this.#holds.size < this.#holdsMax;
  }

  async #hold(endsAtMs: number, isForced: boolean): Promise<Release | undefined> {
    if (!this.#hasRoom() && !isForced) return undefined;
    const hold = { endsAtMs };
    this.#holds.add(hold);
    const unlock = this.#isShared ? await lockOneOf(this.#holdsMax) : NO_HOLD;
    const release = (): void => {
      this.#holds.delete(hold);
      unlock?.();
    };
    if (unlock !== undefined || isForced) return release;
    release();
    return undefined;
  }
}

interface WebLocks {
  request(name: string, options: object, use: (lock: unknown) => unknown): Promise<unknown>;
}

/** Takes one of the Web Locks that stand for the connections of an origin's tabs. A tab that closes frees its own. */
async function lockOneOf(count: number): Promise<Release | undefined> {
  const locks = (globalThis as { navigator?: { locks?: WebLocks } }).navigator?.locks;
  if (locks === undefined) return NO_HOLD;
  for (let i = 0; i < count; i += 1) {
    const unlock = await new Promise<Release | undefined>((resolve) => {
      const use = (lock: unknown): unknown =>
        lock ? new Promise<void>((end) => resolve(end)) : resolve(undefined);
      // A page that may not use storage gets no locks.
      locks
        .request(`queen-ts:connection:${i}`, { ifAvailable: true }, use)
        .catch(() => resolve(NO_HOLD));
    });
    if (unlock !== undefined) return unlock;
  }
  return undefined;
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
  readonly results?: readonly unknown[];
  readonly unknownSubscription?: boolean;
}

function hasNews(body: unknown): boolean {
  if (body === undefined) return false;
  const { messages, entries, jobs, missing, caughtUp, results, unknownSubscription } =
    body as PollBody;
  if (caughtUp === false || unknownSubscription || results?.length) return true;
  return (messages ?? entries ?? jobs)?.length !== 0 || (missing?.length ?? 0) > 0;
}
