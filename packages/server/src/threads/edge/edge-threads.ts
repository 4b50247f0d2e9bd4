// The client port of a node with worker threads (ADR 0040): starts them, keeps them informed, replaces one
// that dies, and shuts them down. The core thread holds no client socket; it serves what workers pass to it.

import type { CredentialSource, TlsCredentials } from '@queen-ts/cluster';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { Config } from '../../config/config.ts';
import type { Edge } from '../../edge.ts';
import { HttpServer } from '../../http/sockets/http-server.ts';
import type { FetchCallback, HttpLimits, ListenOptions } from '../../http/sockets/http-server.ts';
import type { Rings } from '../rings.ts';
import { ADDED_HEADER_BYTES } from './core-proxy.ts';
import type { ClusterFacts } from './messages.ts';
import { allocateLimits, limitsOf } from '../../http/budgets/shared-limits.ts';
import type { SharedLimits } from '../../http/budgets/shared-limits.ts';
import { findUnusedAddress } from './shared-port.ts';
import { WorkerLink } from './worker-link.ts';
import type { LinkHost } from './worker-link.ts';

/** How often the certificate and the node's role are checked for changes. */
const REFRESH_MS = 250;

/** How long a scrape waits for the counters of a busy worker. */
const COLLECT_MS_MAX = 1000;

/** How much longer than its grace period a worker may take to close. */
const CLOSE_MARGIN_MS = 500;

/** Exponential backoff between replacements. It starts over once a worker has lived for the maximum. */
const RESTART_DELAY_MS = { min: 50, max: 5000 };

/** What {@link EdgeThreads} is built from. */
export interface EdgeThreadsParts {
  readonly config: Config;
  readonly workerCount: number;
  readonly rings: Rings;
  /** Of the whole node. */
  readonly limits: HttpLimits;
  readonly rateSlots?: Float64Array | undefined;
  readonly log: Logger;
  readonly crash: (error: unknown) => void;
  readonly onInternalError: LinkHost['onInternalError'];
}

/** Takes the place of {@link HttpServer} in a node. */
export class EdgeThreads {
  /** For the edge of the core thread. */
  readonly sharedLimits: SharedLimits;
  readonly #workerCount: number;
  readonly #server: HttpServer;
  readonly #host: LinkHost;
  readonly #links = new Set<WorkerLink>();
  readonly #listening = new Set<WorkerLink>();
  #onRefused: (() => void) | undefined;
  #tls: CredentialSource | undefined;
  #credentials: TlsCredentials | undefined;
  #serving: { readonly edge: Edge; facts: ClusterFacts } | undefined;
  #refreshTimer: NodeJS.Timeout | undefined;
  #restartCount = 0;
  #isClosing = false;

  constructor(fetch: FetchCallback, parts: EdgeThreadsParts) {
    const { config, workerCount, rings, limits, log, crash, onInternalError } = parts;
    const headBytesMax = limits.headBytesMax + ADDED_HEADER_BYTES;
    this.#server = new HttpServer(fetch, { ...limits, headBytesMax });
    this.#workerCount = workerCount;
    const overflowMax = Math.ceil(limits.overflowMax / workerCount);
    const limitMemory = allocateLimits(workerCount + 1);
    this.sharedLimits = limitsOf(limitMemory, 0);
    this.#host = {
      settings: {
        config,
        limits: { ...limits, overflowMax },
        limitMemory,
        rateSlots: parts.rateSlots,
      },
      rings,
      log,
      crash,
      onInternalError,
      accept: (tunnel) => this.#server.accept(tunnel),
      onRefused: () => this.#onRefused?.(),
      onKeySet: (text) => this.#shareKeySet(text),
      beforeFlush: () => this.#refreshFacts(),
    };
  }

  /** Workers that accept connections now. */
  get listeningCount(): number {
    return this.#listening.size;
  }

  /** Workers that were started in place of a dead one. */
  get restartCount(): number {
    return this.#restartCount;
  }

  /** Bytes in the push budgets of all workers. */
  get usedBytes(): number {
    return [...this.#links].reduce((sum, { admission }) => sum + admission.usedBytes, 0);
  }

  /** Pushes that wait for those budgets. */
  get waiterCount(): number {
    return [...this.#links].reduce((sum, { admission }) => sum + admission.waiterCount, 0);
  }

  /** Resolves when every worker listens; rejects when the address is not available. */
  async listen({ host, port, tls, onRefused }: ListenOptions): Promise<AddressInfo> {
    this.#onRefused = onRefused;
    this.#tls = tls;
    this.#credentials = tls?.current;
    const links = Array.from({ length: this.#workerCount }, (_, i) => this.#spawn(i + 1));
    // First, so that the port is unguarded only for a moment between the check and the listeners.
    await Promise.all(links.map((link) => link.loaded()));
    const address = await findUnusedAddress(host, port);
    await Promise.all(links.map((link) => this.#listen(link, address)));
    for (const link of links) void this.#supervise(link, address).catch(this.#host.crash);
    this.#refreshTimer = setInterval(() => this.#refresh(), REFRESH_MS).unref();
    return address;
  }

  /** Lets another app handle the requests that workers pass on. */
  serve(fetch: FetchCallback): void {
    this.#server.serve((request, bindings) =>
      bindings.incoming.url?.startsWith('/metrics') === true
        ? this.#collect().then(() => fetch(request, bindings))
        : fetch(request, bindings),
    );
  }

  /** The node serves: from now on workers run their own routes. */
  attach(edge: Edge): void {
    this.#publish(edge);
    const keySet = edge.accessControl.authenticator?.keySet;
    if (keySet !== undefined) keySet.onFetched = (text) => this.#shareKeySet(text);
  }

  /** As {@link HttpServer.close}. Resolves when every worker has exited. */
  async close(graceMs: number): Promise<void> {
    this.#isClosing = true;
    clearInterval(this.#refreshTimer);
    const links = [...this.#links];
    for (const link of links) {
      if (this.#listening.has(link)) link.sendNow({ kind: 'close', graceMs });
      else link.terminate();
    }
    const force = setTimeout(() => {
      for (const link of links) link.terminate();
    }, graceMs + CLOSE_MARGIN_MS);
    await Promise.all(links.map(({ exited }) => exited));
    clearTimeout(force);
  }

  #spawn(thread: number): WorkerLink {
    const link = new WorkerLink(this.#host, thread);
    this.#links.add(link);
    void link.exited.then(() => {
      this.#links.delete(link);
      this.#listening.delete(link);
    });
    const credentials = this.#credentials;
    if (credentials !== undefined) link.sendNow({ kind: 'credentials', credentials });
    if (this.#serving !== undefined) link.serve(this.#serving.edge, this.#serving.facts);
    return link;
  }

  async #listen(link: WorkerLink, { address, port }: AddressInfo): Promise<void> {
    await link.listen(address, port);
    if (this.#links.has(link)) this.#listening.add(link);
  }

  /** Replaces the worker whenever it dies, until the node stops. */
  async #supervise(first: WorkerLink, address: AddressInfo): Promise<void> {
    const { min, max } = RESTART_DELAY_MS;
    let link = first;
    for (let delayMs = min; ; delayMs = Math.min(2 * delayMs, max)) {
      const startedMs = performance.now();
      const err = await link.exited;
      if (this.#isClosing) return;
      if (performance.now() - startedMs >= max) delayMs = min;
      this.#host.log.error({ err, delayMs }, 'an HTTP worker thread died: replacing it');
      await pause(delayMs);
      if (this.#isClosing) return;
      this.#restartCount += 1;
      link = this.#spawn(link.thread);
      // It rejects only with the reason of the exit, which the next round logs.
      this.#listen(link, address).catch(() => {});
    }
  }

  async #collect(): Promise<void> {
    const reports = Promise.all([...this.#listening].map((link) => link.collect()));
    await Promise.race([reports, pause(COLLECT_MS_MAX, undefined, { ref: false })]);
  }

  #refresh(): void {
    const credentials = this.#tls?.current;
    if (credentials !== undefined && credentials !== this.#credentials) {
      this.#credentials = credentials;
      for (const link of this.#links) link.sendNow({ kind: 'credentials', credentials });
    }
    if (this.#serving === undefined) return;
    const { edge, facts } = this.#serving;
    if (isFollower(edge) !== facts.isFollower) this.#publish(edge);
    else this.#refreshFacts();
  }

  #refreshFacts(): void {
    if (this.#serving === undefined) return;
    const { edge, facts } = this.#serving;
    const { receiptKeys, calendar } = edge.broker;
    if (receiptKeys !== facts.receiptKeys || calendar.steps !== facts.clockSteps)
      this.#publish(edge);
  }

  /** Also to the worker that fetched it, so that all threads end with the same set when fetches overlap. */
  #shareKeySet(text: string): void {
    this.#serving!.edge.accessControl.authenticator!.keySet!.adopt(text);
    for (const link of this.#links) link.sendNow({ kind: 'keySet', text });
  }

  #publish(edge: Edge): void {
    const facts = factsOf(edge);
    this.#serving = { edge, facts };
    for (const link of this.#links) link.serve(edge, facts);
  }
}

/** What the workers of this edge must know now. */
export function factsOf(edge: Edge): ClusterFacts {
  const { hashKey, receiptKeys, calendar } = edge.broker;
  return {
    hashKey,
    receiptKeys,
    clockSteps: calendar.steps,
    isFollower: isFollower(edge),
  };
}

function isFollower({ admin }: Edge): boolean {
  const { leaderId, nodeId } = admin.view();
  return leaderId !== nodeId;
}
