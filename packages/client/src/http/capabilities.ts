// The broker's list of capabilities (ADR 0098). It holds for every member, because it follows the cluster version.
// Only a call that depends on a capability reads it.

import type { QueenError } from '../errors.ts';
import { ISOLATES_REQUESTS } from '../platform/isolation.ts';

/** How long a list is trusted. A cluster loses no capability, but another one can take its address. */
const TRUSTED_MS = 60_000;

/** How brokers up to 0.4.0 refuse the route. They check the token before they look for a route. */
const NO_LIST_STATUSES = new Set<number | undefined>([401, 403, 404]);

/** Asks the broker. A quick request gives up at the first node that fails. */
type ReadList = (isQuick: boolean) => Promise<{ readonly capabilities: readonly string[] }>;

/** The cached list of one client. */
export class Capabilities {
  readonly #readList: ReadList;
  readonly #now: () => number;
  /** Undefined if the broker has no list. */
  #names: readonly string[] | undefined;
  #trustedUntilMs = -Infinity;
  /** After a failed read, callers that can go on without the list do so until then. */
  #pausedUntilMs = -Infinity;
  #quickRead: Promise<void> | undefined;

  constructor(readList: ReadList, now: () => number) {
    this.#readList = readList;
    this.#now = now;
  }

  /** Undefined if the broker has no list. False never comes from the cache, since an upgrade may have ended. */
  async has(name: string): Promise<boolean | undefined> {
    if (this.#mustRead(name)) await this.#read(false);
    return this.#names?.includes(name);
  }

  /** Like {@link has}, for a call that fails without the capability: the absence of a list is not cached either. */
  hasNow(name: string): Promise<boolean | undefined> {
    if (this.#names === undefined) this.#trustedUntilMs = -Infinity;
    return this.has(name);
  }

  /** Whether the list that was read last has it. */
  wasListed(name: string): boolean {
    return this.#names?.includes(name) === true;
  }

  /** Whether the broker is known to have it. Never rejects: it is for callers that can go on without the list. */
  async isListed(name: string): Promise<boolean> {
    if (ISOLATES_REQUESTS) this.#quickRead = undefined;
    try {
      if (this.#mustRead(name) && this.#now() >= this.#pausedUntilMs)
        await (this.#quickRead ??= this.#read(true).finally(() => (this.#quickRead = undefined)));
      return this.#now() < this.#trustedUntilMs && this.#names?.includes(name) === true;
    } catch {
      this.#pausedUntilMs = this.#now() + TRUSTED_MS;
      return false;
    }
  }

  /**
   * The `choosePath` of a request with a field that older brokers ignore. It gives `path` if the capability is listed,
   * and otherwise `legacyPath`, which a broker either serves in full or refuses. It chooses only once, because the
   * broker recognizes an idempotency key only under the same path.
   */
  pathChooser(name: string, path: string, legacyPath: string): () => Promise<string> {
    let chosen: Promise<string> | undefined;
    return () => (chosen ??= this.isListed(name).then((has) => (has ? path : legacyPath)));
  }

  #mustRead(name: string): boolean {
    return this.#now() >= this.#trustedUntilMs || this.#names?.includes(name) === false;
  }

  async #read(isQuick: boolean): Promise<void> {
    const list = await this.#readList(isQuick).catch((error: QueenError) => {
      if (!NO_LIST_STATUSES.has(error.status)) throw error;
    });
    this.#names = list?.capabilities;
    this.#trustedUntilMs = this.#now() + TRUSTED_MS;
  }
}
