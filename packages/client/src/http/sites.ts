// Chooses between the two sites of a client that has `standbyUrls`. Each promotion raises a cluster's generation, and the
// client only ever moves to a higher one. So it never returns to a site that was superseded, even if that takes writes.

import type { Settings } from '../core/options.ts';
import { Nodes } from './nodes.ts';
import type { Probes } from './probes.ts';
import type { TransportResponse } from './transport.ts';
import { callScope, ISOLATES_REQUESTS } from '../platform/isolation.ts';
import { SYSTEM_TIMERS } from '../platform/time.ts';

/** The least time between two looks at the sites while requests fail. */
export const LOOK_MS = 250;

/** A busy client notices a disaster by its failures. After so long without a request, one may have passed unnoticed. */
const IDLE_MS = 1000;

/** How long an idle client's request waits for a site that is silent. */
const IDLE_LOOK_MS = 300;

/** How long a node that was silent gets only short probes in workerd. A short probe cannot tell it from a slow node. */
const SILENT_MS = 60_000;

const SILENT_NODES_MAX = 256;

/** When a probe of full length last found each URL silent. Clients share it, since a Worker may make one for each request. */
const silentAtMs = new Map<string, number>();

type OnMove = (nodes: Nodes, urls: readonly string[]) => void;

/** The sites of one client. */
export class Sites {
  /** The nodes of the site in use. */
  nodes: Nodes;
  readonly #settings: Settings;
  readonly #probes: Probes;
  readonly #sites: readonly { readonly urls: readonly string[]; readonly nodes: Nodes }[];
  readonly #onMove: OnMove;
  #generation = 0;
  #lookedAtMs = -Infinity;
  #look: Promise<void> | undefined;
  #lookScope = '';
  #hasLooked = false;
  /** Whether the last look gave a node only a short probe. */
  #wasShort = false;
  #usedAtMs = -Infinity;
  #idleLook: Promise<void> | undefined;

  constructor(settings: Settings, probes: Probes, onMove: OnMove) {
    this.#settings = settings;
    this.#probes = probes;
    this.#onMove = onMove;
    this.#sites = [settings.urls, settings.standbyUrls].map((urls) => ({
      urls,
      nodes: new Nodes({ ...settings, urls }, probes),
    }));
    this.nodes = this.#sites[0]!.nodes;
  }

  /** Call it before a request. The first requests wait for a look, as do those after a pause. Others start one now and then. */
  beforeRequest(): Promise<void> | undefined {
    const { timers, healthRetryAfterMillis } = this.#settings;
    const wasIdle = timers.now() - this.#usedAtMs >= IDLE_MS;
    this.#usedAtMs = timers.now();
    // In workerd no probe can go on in the background, and each takes one of a request's few connections.
    const look = this.look(wasIdle ? 0 : healthRetryAfterMillis, ISOLATES_REQUESTS);
    if (!this.#hasLooked || ISOLATES_REQUESTS) return look;
    if (wasIdle) {
      this.#idleLook = new Promise<void>((resolve) => {
        const cancel = SYSTEM_TIMERS.schedule(IDLE_LOOK_MS, resolve);
        void look!.then(cancel).then(resolve);
      }).then(() => (this.#idleLook = undefined));
    }
    return this.#idleLook;
  }

  /** Asks both sites for their role, unless that was done in the last `ageMs`. Never rejects. */
  look(ageMs: number, mayBeShort = false): Promise<void> | undefined {
    const { timers } = this.#settings;
    if (this.#lookScope !== callScope()) this.#look = undefined;
    const isRecent = timers.now() - this.#lookedAtMs < ageMs && (mayBeShort || !this.#wasShort);
    if (this.#look !== undefined || isRecent) return this.#look;
    this.#wasShort = false;
    // One response speaks for its site, so a silent node holds nothing up. Its late response still counts.
    const asked = this.#sites.map((site) =>
      Promise.any(site.urls.map((url) => this.#ask(site, url, mayBeShort))),
    );
    this.#lookScope = callScope();
    this.#look = Promise.allSettled(asked).then(() => {
      [this.#look, this.#lookedAtMs, this.#hasLooked] = [undefined, timers.now(), true];
    });
    return this.#look;
  }

  async #probe(url: string, mayBeShort: boolean): Promise<TransportResponse | undefined> {
    if (!ISOLATES_REQUESTS) return this.#probes.request(url);
    const { timers } = this.#settings;
    const startMs = timers.now();
    const isShort = mayBeShort && startMs - (silentAtMs.get(url) ?? -Infinity) < SILENT_MS;
    this.#wasShort ||= isShort;
    const response = await this.#probes.request(url, isShort ? IDLE_LOOK_MS : undefined);
    if (response !== undefined) silentAtMs.delete(url);
    else if (!isShort && timers.now() - startMs > IDLE_LOOK_MS) {
      if (silentAtMs.size >= SILENT_NODES_MAX) silentAtMs.clear();
      silentAtMs.set(url, timers.now());
    }
    return response;
  }

  async #ask(
    { urls, nodes }: { readonly urls: readonly string[]; readonly nodes: Nodes },
    url: string,
    mayBeShort: boolean,
  ): Promise<void> {
    const response = await this.#probe(url, mayBeShort);
    const { raft } = JSON.parse(response?.text ?? '') as {
      raft: { link?: { role: string; generation: number } };
    };
    const { role = 'primary', generation = 0 } = raft.link ?? {};
    if (role === 'standby' || generation <= this.#generation) return;
    this.#generation = generation;
    if (nodes !== this.nodes) this.#onMove(nodes, urls);
    this.nodes = nodes;
  }
}
