// Chooses the order in which a request tries the nodes of a cluster. A node that has failed stays
// last until a probe finds it healthy, so that no call has to wait to find that out.

import type { Settings } from '../core/options.ts';
import { HEALTH } from './probes.ts';
import type { Probes } from './probes.ts';
import { ISOLATES_REQUESTS } from '../platform/isolation.ts';

interface Failure {
  /** When it last failed a request or a probe. */
  atMs: number;
  /** It does not respond to requests, so each attempt costs a timeout. */
  isSilent: boolean;
  isProbed: boolean;
}

/** The nodes of one client, and which of them have failed. */
export class Nodes {
  readonly #settings: Settings;
  readonly #probes: Probes;
  readonly #failures = new Map<string, Failure>();
  #position = 0;

  constructor(settings: Settings, probes: Probes) {
    this.#settings = settings;
    this.#probes = probes;
  }

  /** Base URLs in the order to try them. Those that have failed come last. */
  order(affinityKey: string | undefined, stickyKey?: string): readonly string[] {
    const { urls, timers, enableFailover, healthRetryAfterMillis } = this.#settings;
    if (urls.length === 1) return urls;
    const first = this.#first(affinityKey, stickyKey) % urls.length;
    const ordered = [...urls.slice(first), ...urls.slice(0, first)];
    if (this.#failures.size > 0) {
      for (const [url, failure] of this.#failures) {
        if (timers.now() - failure.atMs >= healthRetryAfterMillis) void this.#probe(url, failure);
      }
      ordered.sort((a, b) => compare(this.#failures.get(a), this.#failures.get(b)));
    }
    return enableFailover ? ordered : ordered.slice(0, 1);
  }

  /** Whether a request that may use any of `urls` should pass over `url`. */
  shouldSkip(url: string, urls: readonly string[]): boolean {
    const failure = this.#failures.get(url);
    if (failure?.isSilent !== true) return false;
    if (urls.every((other) => this.#failures.get(other)?.isSilent)) return false;
    // The others are failing too, so this one is needed as soon as it is back.
    void this.#probe(url, failure);
    return true;
  }

  /** Records that a node failed, and moves the session off it. */
  markFailed(url: string, isSilent: boolean): void {
    const { urls, timers } = this.#settings;
    const failure = this.#failures.get(url) ?? { atMs: 0, isSilent, isProbed: false };
    failure.atMs = timers.now();
    failure.isSilent ||= isSilent;
    this.#failures.set(url, failure);
    if (urls[this.#position] === url) this.#advance();
  }

  /** Records that a node served a request. */
  markHealthy(url: string): void {
    this.#failures.delete(url);
  }

  async #probe(url: string, failure: Failure): Promise<void> {
    if (failure.isProbed) return;
    // In workerd a probe never settles if its request ends first.
    if (ISOLATES_REQUESTS) failure.atMs = this.#settings.timers.now();
    else failure.isProbed = true;
    const health = await this.#probes.send(url);
    failure.isProbed = false;
    failure.atMs = this.#settings.timers.now();
    if (health === HEALTH.ready) this.markHealthy(url);
  }

  #first(affinityKey: string | undefined, stickyKey: string | undefined): number {
    const strategy = this.#settings.loadBalancingStrategy;
    if (strategy === 'affinity' && affinityKey !== undefined) return hash(affinityKey);
    if (strategy === 'round-robin' && stickyKey !== undefined) return hash(stickyKey);
    const position = this.#position;
    if (strategy === 'round-robin') this.#advance();
    return position;
  }

  #advance(): void {
    this.#position = (this.#position + 1) % this.#settings.urls.length;
  }
}

/** Healthy nodes first and silent ones last; among equals, the one whose failure is older. */
function compare(a: Failure | undefined, b: Failure | undefined): number {
  if (a === undefined || b === undefined) return Number(a !== undefined) - Number(b !== undefined);
  return Number(a.isSilent) - Number(b.isSilent) || a.atMs - b.atMs;
}

/** FNV-1a. */
function hash(text: string): number {
  let value = 0x811c9dc5;
  for (let i = 0; i < text.length; i += 1) value = Math.imul(value ^ text.charCodeAt(i), 0x1000193);
  return value >>> 0;
}
