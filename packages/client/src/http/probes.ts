// Requests that only find out whether a node responds and is ready.

import type { Settings } from '../core/options.ts';
import { SYSTEM_TIMERS } from '../platform/time.ts';
import type { Transport, TransportResponse } from './transport.ts';

/** What a probe finds. A greater number is better. */
export const HEALTH = { silent: 0, unready: 1, ready: 2 } as const;

/** Sends the probes of one client. */
export class Probes {
  readonly #settings: Settings;
  readonly #transport: Transport;
  readonly #cancels = new Set<() => void>();
  #isClosed = false;

  constructor(settings: Settings, transport: Transport) {
    this.#settings = settings;
    this.#transport = transport;
  }

  /** Resolves with one of {@link HEALTH}. */
  async send(baseUrl: string): Promise<number> {
    const response = await this.request(baseUrl);
    if (response === undefined) return HEALTH.silent;
    // A proxy may keep this route to itself, and then only a request can tell more.
    return response.status < 500 ? HEALTH.ready : HEALTH.unready;
  }

  /** Resolves with the response of `/health`, or with undefined if there is none. */
  async request(
    baseUrl: string,
    timeoutMs: number = this.#settings.connectTimeoutMillis,
  ): Promise<TransportResponse | undefined> {
    if (this.#isClosed) return undefined;
    const headers = { ...this.#settings.headers };
    const request = { baseUrl, path: '/health', method: 'GET', headers, body: undefined };
    let cancel = (): void => {};
    const health = new Promise<TransportResponse | undefined>((resolve, reject) => {
      const exchange = this.#transport.send(request);
      exchange.response.then(resolve, reject);
      cancel = () => {
        exchange.cancel();
        resolve(undefined);
      };
    });
    const cancelTimer = SYSTEM_TIMERS.schedule(timeoutMs, cancel);
    this.#cancels.add(cancel);
    const result = await health.catch(() => undefined);
    this.#cancels.delete(cancel);
    cancelTimer();
    return result;
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#cancels) cancel();
  }
}
