// Resolves the host names of peers. `getaddrinfo` cannot be cancelled, and libuv runs only two calls at
// a time, so the lookups of a dead member's name could starve those of living members. Here a name has at
// most one lookup, names that failed share one thread, and a slow lookup falls back to the last result.

import { lookup as systemLookup } from 'node:dns';
import type { LookupAddress, LookupAllOptions, LookupOptions } from 'node:dns';
import { isIP } from 'node:net';
import type { LookupFunction } from 'node:net';
import type { Scheduler } from '../../node/scheduler.ts';
import type { TransportLimits } from '../transport-limits.ts';

/** `dns.lookup` with `all: true`. */
export type HostLookup = (
  host: string,
  options: LookupAllOptions,
  done: (error: NodeJS.ErrnoException | null, addresses: LookupAddress[]) => void,
) => void;

/** Dependencies of a {@link NameResolver}. */
export interface NameResolverParts {
  readonly scheduler: Scheduler;
  readonly limits: Pick<TransportLimits, 'lookupUs' | 'staleAddressUs' | 'peersMax'>;
  /** Default: the system's resolver. */
  readonly lookup?: HostLookup | undefined;
}

interface Waiter {
  readonly settle: (error: Error) => void;
  readonly cancelTimer: () => void;
}

interface Name {
  readonly host: string;
  readonly options: LookupAllOptions;
  /** The last result; empty if there is none, or if the name no longer exists. */
  addresses: LookupAddress[];
  hasFailed: boolean;
  /** A lookup runs, or waits in the retry queue. */
  isPending: boolean;
  readonly waiters: Set<Waiter>;
}

/** Resolves and caches host names for one transport. */
export class NameResolver {
  readonly #parts: NameResolverParts;
  /** In order of use, oldest first. */
  readonly #names = new Map<string, Name>();
  /** Names whose last lookup failed. Only the first one is being looked up. */
  readonly #retries: Name[] = [];

  constructor(parts: NameResolverParts) {
    this.#parts = parts;
  }

  /** For the `lookup` option of `net.connect`. Calls back within `limits.lookupUs`. */
  readonly lookup: LookupFunction = (host, options, callback) => {
    const { scheduler, limits } = this.#parts;
    const name = this.#use(host, options);
    const settle = (error: Error): void => {
      name.waiters.delete(waiter);
      waiter.cancelTimer();
      const [first] = name.addresses;
      if (first === undefined) callback(error, []);
      else if (options.all === true) callback(null, name.addresses);
      else callback(null, first.address, first.family);
    };
    const waitUs = name.addresses.length > 0 ? limits.staleAddressUs : limits.lookupUs;
    const cancelTimer = scheduler.after(waitUs, () =>
      settle(new Error(`the lookup of ${host} timed out`)),
    );
    const waiter = { settle, cancelTimer };
    name.waiters.add(waiter);
    if (name.isPending) return;
    name.isPending = true;
    if (name.hasFailed) this.#retries.push(name);
    if (!name.hasFailed || this.#retries.length === 1) this.#resolve(name);
  };

  /** Drops every waiter without calling it, and starts no queued lookup. Close the sockets first. */
  close(): void {
    this.#retries.length = 0;
    for (const { waiters } of this.#names.values()) {
      for (const { cancelTimer } of waiters) cancelTimer();
      waiters.clear();
    }
  }

  #use(host: string, options: LookupOptions): Name {
    const name = this.#names.get(host) ?? {
      host,
      options: { ...options, all: true },
      addresses: [],
      hasFailed: false,
      isPending: false,
      waiters: new Set(),
    };
    this.#names.delete(host);
    for (const old of this.#names.values()) {
      if (this.#names.size < this.#parts.limits.peersMax) break;
      if (!old.isPending) this.#names.delete(old.host);
    }
    this.#names.set(host, name);
    return name;
  }

  #resolve(name: Name): void {
    const { lookup = systemLookup } = this.#parts;
    lookup(name.host, name.options, (error, addresses) => {
      name.isPending = false;
      name.hasFailed = error !== null;
      if (error === null) name.addresses = addresses;
      // Other errors mean a DNS outage, which the cluster survives on the last addresses.
      else if (error.code === 'ENOTFOUND') name.addresses = [];
      if (this.#retries[0] === name) {
        this.#retries.shift();
        if (this.#retries[0] !== undefined) this.#resolve(this.#retries[0]);
      }
      const failure = error ?? new Error(`${name.host} has no address`);
      for (const waiter of Array.from(name.waiters)) waiter.settle(failure);
    });
  }
}

/** Adds an IP address after those of the name. Node tries the next address when one is refused or stays silent for a moment. */
export function withFallback(lookup: LookupFunction, ip: string): LookupFunction {
  const address = ip.replace(/^::ffff:(?=\d+\.)/, '');
  return (host, options, callback) => {
    if (options.all !== true || isIP(address) === 0) return lookup(host, options, callback);
    lookup(host, options, (_error, found) =>
      callback(null, [...(found as LookupAddress[]), { address, family: isIP(address) }]),
    );
  };
}
