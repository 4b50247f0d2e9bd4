// A lower bound on the broker's time. The age of a request is measured with it, so the wall clocks of
// callers and workers do not matter.

import type { Connection } from '../../core/connection.ts';

/** How old a reading may be. A verdict that a time has passed needs a fresh one, since the clock can be reset. */
const READING_AGE_MS_MAX = { usual: 60_000, forVerdict: 1000 } as const;

/** The broker's time as one worker knows it. */
export class BrokerClock {
  readonly #connection: Connection;
  #reading: { readonly atMs: number; readonly offsetMs: Promise<number> } | undefined;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Milliseconds until a time of the broker, at most. Infinity when its clock cannot be read. */
  async until(timeMs: number): Promise<number> {
    const leftMs = timeMs - (await this.#now(READING_AGE_MS_MAX.usual));
    return leftMs > 0 ? leftMs : timeMs - (await this.#now(READING_AGE_MS_MAX.forVerdict));
  }

  async #now(ageMsMax: number): Promise<number> {
    const { timers } = this.#connection.settings;
    if (this.#reading === undefined || timers.now() - this.#reading.atMs > ageMsMax) {
      this.#reading = { atMs: timers.now(), offsetMs: this.#readOffset() };
    }
    return (await this.#reading.offsetMs) + timers.now();
  }

  /** `safeTime` is that of the node's newest write. It is recent here, because the worker's pop was one. */
  async #readOffset(): Promise<number> {
    const { http, settings, log } = this.#connection;
    try {
      const { safeTime } = await http.call('POST /api/v1/partitions/changed', {
        body: { entries: [] },
        repeat: 'safe',
      });
      return Date.parse(safeTime) - settings.timers.now();
    } catch {
      log('warn', 'the broker’s clock could not be read, so expired requests are handled too', {});
      return -Infinity;
    }
  }
}
