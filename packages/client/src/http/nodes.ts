// Chooses the order in which a request tries the nodes of a cluster.

import type { Settings } from '../options.ts';

/** The nodes of one client, and which of them failed lately. */
export class Nodes {
  readonly #settings: Settings;
  readonly #suspectUntilMs = new Map<string, number>();
  #position = 0;

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  /** Base URLs in the order to try them. Those that failed lately come last. */
  order(affinityKey: string | undefined): readonly string[] {
    const { urls, timers, enableFailover } = this.#settings;
    if (urls.length === 1) return urls;
    const first = this.#first(affinityKey) % urls.length;
    const rotated = [...urls.slice(first), ...urls.slice(0, first)];
    const nowMs = timers.now();
    const rank = (url: string): number => Math.max(nowMs, this.#suspectUntilMs.get(url) ?? nowMs);
    const ordered = rotated.toSorted((a, b) => rank(a) - rank(b));
    return enableFailover ? ordered : ordered.slice(0, 1);
  }

  /** Records that a node failed, and moves the session off it. */
  markFailed(url: string): void {
    const { urls, timers, healthRetryAfterMillis } = this.#settings;
    this.#suspectUntilMs.set(url, timers.now() + healthRetryAfterMillis);
    if (urls[this.#position] === url) this.#advance();
  }

  /** Records that a node responded. */
  markHealthy(url: string): void {
    this.#suspectUntilMs.delete(url);
  }

  #first(affinityKey: string | undefined): number {
    const strategy = this.#settings.loadBalancingStrategy;
    if (strategy === 'affinity' && affinityKey !== undefined) return hash(affinityKey);
    const position = this.#position;
    if (strategy === 'round-robin') this.#advance();
    return position;
  }

  #advance(): void {
    this.#position = (this.#position + 1) % this.#settings.urls.length;
  }
}

/** FNV-1a. */
function hash(text: string): number {
  let value = 0x811c9dc5;
  for (let i = 0; i < text.length; i += 1) value = Math.imul(value ^ text.charCodeAt(i), 0x1000193);
  return value >>> 0;
}
