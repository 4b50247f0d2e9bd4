// Finds out whether the cluster seems to have no leader. A node that is cut off says so too, so any healthy one overrules it.

import type { Settings } from '../core/options.ts';
import { SYSTEM_TIMERS } from '../platform/time.ts';
import { parseOrText } from './failures.ts';
import type { Probes } from './probes.ts';

/** A node is asked at most this often. */
export const LEADER_PROBE_MS = 250;

/** For this long a node's answer counts. It covers the first renewal at a new leader. */
const TRUST_MS = 5000;

/** Reasons of `/health`. With any other, a leader may exist. */
const LEADERLESS = new Set<unknown>(['no_leader', 'quorum_lost']);

/** What one client knows. */
export class LeaderProbe {
  readonly #settings: Settings;
  readonly #probes: Probes;
  /** By URL, in real time. Infinity while it is being asked. */
  readonly #nextMs = new Map<string, number>();
  #leaderlessAtMs = -Infinity;
  /** Since when the healthy nodes have been so, by URL. */
  readonly #healthyAtMs = new Map<string, number>();

  constructor(settings: Settings, probes: Probes) {
    this.#settings = settings;
    this.#probes = probes;
  }

  /** Whether a node has lately said that there is no leader, and none has been healthy for long. */
  get isLeaderless(): boolean {
    const nowMs = this.#settings.timers.now();
    // A new leader gets the time for a renewal.
    const hasLeader = [...this.#healthyAtMs.values()].some((ms) => nowMs - ms >= TRUST_MS);
    return !hasLeader && nowMs - this.#leaderlessAtMs < TRUST_MS;
  }

  /** Asks the nodes that are due. */
  look(): void {
    for (const url of this.#settings.urls)
      if (SYSTEM_TIMERS.now() >= (this.#nextMs.get(url) ?? 0)) void this.#ask(url);
  }

  async #ask(url: string): Promise<void> {
    this.#nextMs.set(url, Infinity);
    const response = await this.#probes.request(url);
    this.#nextMs.set(url, SYSTEM_TIMERS.now() + LEADER_PROBE_MS / 2);
    const { reason } = Object(response && parseOrText(response.text)) as { reason?: unknown };
    if (response?.status !== 200) this.#healthyAtMs.delete(url);
    else if (!this.#healthyAtMs.has(url)) this.#healthyAtMs.set(url, this.#settings.timers.now());
    if (LEADERLESS.has(reason)) this.#leaderlessAtMs = this.#settings.timers.now();
  }
}
