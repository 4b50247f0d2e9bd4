// Chooses between the two sites of a client that has `standbyUrls`. Each promotion raises a cluster's generation, and the
// client only ever moves to a higher one. So it never returns to a site that was superseded, even if that takes writes.

import type { Settings } from '../core/options.ts';
import { Nodes } from './nodes.ts';
import type { Probes } from './probes.ts';
import { callScope, ISOLATES_REQUESTS } from '../platform/isolation.ts';
import { SYSTEM_TIMERS } from '../platform/time.ts';

/** The least time between two looks at the sites while requests fail. */
export const LOOK_MS = 250;

/** A busy client notices a disaster by its failures. After so long without a request, one may have passed unnoticed. */
const IDLE_MS = 1000;

/** How long an idle client's request waits for a site that is silent. */
const IDLE_LOOK_MS = 300;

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
    const waitMs = ISOLATES_REQUESTS ? IDLE_LOOK_MS : undefined;
    const look = this.look(wasIdle ? 0 : healthRetryAfterMillis, waitMs);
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
  look(ageMs: number, waitMs?: number): Promise<void> | undefined {
    const { timers } = this.#settings;
    if (this.#lookScope !== callScope()) this.#look = undefined;
    if (this.#look !== undefined || timers.now() - this.#lookedAtMs < ageMs) return this.#look;
    // One response speaks for its site, so a silent node holds nothing up. Its late response still counts.
    const asked = this.#sites.map((site) =>
      Promise.any(site.urls.map((url) => this.#ask(site, url, waitMs))),
    );
    this.#lookScope = callScope();
    this.#look = Promise.allSettled(asked).then(() => {
      [this.#look, this.#lookedAtMs, this.#hasLooked] = [undefined, timers.now(), true];
    });
    return this.#look;
  }

  async #ask(
    { urls, nodes }: { readonly urls: readonly string[]; readonly nodes: Nodes },
    url: string,
    waitMs: number | undefined,
  ): Promise<void> {
    const response = await this.#probes.request(url, waitMs);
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
