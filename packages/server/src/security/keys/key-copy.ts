// One thread's copy of the keys and blocks. Requests drive its refresh, so a node without keys does no work for them.

import type { Clock } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { KeyTable, StoredKey } from '@queen-ts/protocol';

/** A request that finds the copy older than this waits for a refresh. */
const AGE_US_MAX = 250_000;

type From = 'node' | 'leader';

/** Reads the table. It returns the same object for as long as the table has not changed. */
export type KeySource = (from: From) => Promise<KeyTable>;

/** The keys that are not revoked. */
export class KeyCopy {
  /** Undefined until the node has loaded its state. */
  source: KeySource | undefined;
  table: KeyTable = { keys: [], blocks: [] };
  readonly #clock: Clock;
  #byId = new Map<string, StoredKey>();
  #byHash = new Map<string, StoredKey>();
  #blocked = new Set<string>();
  #freshUntilUs = -Infinity;
  readonly #running = new Map<From, Promise<void>>();
  readonly #waiting = new Map<From, Promise<void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isFresh(): boolean {
    return this.#clock.monotonicUs() < this.#freshUntilUs;
  }

  withId(id: string): StoredKey | undefined {
    return this.#byId.get(id);
  }

  /** The key whose secret has this hash, or had it before a rotation whose grace period still lasts. */
  withHash(hash: string): StoredKey | undefined {
    const key = this.#byHash.get(hash);
    return key && (key.hash === hash || this.#clock.wallUs() < key.oldUntilUs) ? key : undefined;
  }

  isBlocked(id: string, sub: string): boolean {
    return this.#blocked.has(`${id} ${sub}`);
  }

  /** Makes the next request wait for a refresh. */
  expire(): void {
    this.#freshUntilUs = -Infinity;
  }

  /** Resolves after a read that began after this call. Callers share reads, so at most one of each kind runs. */
  refresh(from: From): Promise<void> {
    const running = this.#running.get(from);
    if (running === undefined) {
      const read = this.#read(from).finally(() => this.#running.delete(from));
      this.#running.set(from, read);
      return read;
    }
    const again = (): Promise<void> => {
      this.#waiting.delete(from);
      return this.refresh(from);
    };
    const waiting = this.#waiting.get(from) ?? running.then(again, again);
    this.#waiting.set(from, waiting);
    return waiting;
  }

  async #read(from: From): Promise<void> {
    if (this.source === undefined)
      throw new BrokerError('no_leader', 'this node is starting; nothing was stored');
    const startedUs = this.#clock.monotonicUs();
    const table = await this.source(from);
    this.#freshUntilUs = startedUs + AGE_US_MAX;
    if (table === this.table) return;
    const keys = table.keys.filter(({ signingKey }) => signingKey !== '');
    this.table = table;
    this.#byId = new Map(keys.map((key) => [key.id, key]));
    this.#byHash = new Map(
      keys.flatMap((key) => [key.hash, key.oldHash].map((it) => [it, key] as const)),
    );
    this.#blocked = new Set(table.blocks.map(({ id, sub }) => `${id} ${sub}`));
  }
}
