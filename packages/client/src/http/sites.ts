// Chooses between the two sites of a client that has `standbyUrls`. Each promotion raises a cluster's generation, and the
// client only ever moves to a higher one. So it never returns to a site that was superseded, even if that takes writes.

import type { Settings } from '../core/options.ts';
import { Nodes } from './nodes.ts';
import type { Probes } from './probes.ts';
import { ISOLATES_REQUESTS } from '../platform/isolation.ts';

/** The least time between two looks at the sites while requests fail. */
export const LOOK_MS = 250;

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
  #hasLooked = false;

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

  /** Call it before a request. The first requests wait for a look, and later ones start one now and then. */
  beforeRequest(): Promise<void> | undefined {
    const look = this.look(this.#settings.healthRetryAfterMillis);
    return this.#hasLooked && !ISOLATES_REQUESTS ? undefined : look;
  }

  /** Asks both sites for their role, unless that was done in the last `ageMs`. Never rejects. */
  look(ageMs: number): Promise<void> | undefined {
    const { timers } = this.#settings;
    if (ISOLATES_REQUESTS) this.#look = undefined;
    if (this.#look !== undefined || timers.now() - this.#lookedAtMs < ageMs) return this.#look;
    // One response speaks for its site, so a silent node holds nothing up. Its late response still counts.
    const asked = this.#sites.map((site) =>
      Promise.any(site.urls.map((url) => this.#ask(site, url))),
    );
    this.#look = Promise.allSettled(asked).then(() => {
      [this.#look, this.#lookedAtMs, this.#hasLooked] = [undefined, timers.now(), true];
    });
    return this.#look;
  }

  async #ask(
    { urls, nodes }: { readonly urls: readonly string[]; readonly nodes: Nodes },
    url: string,
  ): Promise<void> {
    const response = await this.#probes.request(url);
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
