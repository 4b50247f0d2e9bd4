// How the watchers of a thread reach the partitions, which only the core thread can read (ADR 0095).

import type { WatchedPlace } from '@queen-ts/engine';
import type { ErrorCode } from '@queen-ts/protocol';

/** Where a watcher is in its partition. */
export type Position = Pick<WatchedPlace, 'log' | 'offset'>;

/** Asks for the events after a position. */
export interface PageRequest extends Position {
  /** See {@link watchKey}. */
  readonly key: string;
}

/** Rendered events, and the position after them. */
export interface Page extends Position {
  readonly events: Uint8Array;
  readonly hasMore: boolean;
  /** Whether new messages go to another cluster. */
  readonly isHandedOver: boolean;
}

/** Why one partition cannot be read. */
export interface PageFailure {
  readonly code: ErrorCode;
  readonly message: string;
}

/** One thread's access to the partitions. It checks no grants. */
export interface WatchSource {
  /** Receives the keys of watched partitions that may have changed. */
  onChange: (key: string) => void;
  /** Adds or removes one watcher of a partition. */
  count(key: string, change: 1 | -1): void;
  /**
   * Rejects with BrokerError.
   * @param isOpening whether the positions come from clients, which may have seen more than this node.
   */
  read(
    requests: readonly PageRequest[],
    isOpening: boolean,
  ): Promise<readonly (Page | PageFailure)[]>;
}

/** Names a partition among those of all tenants. */
export function watchKey(tenant: string, queue: string, partition: string): string {
  return JSON.stringify([tenant, queue, partition]);
}

/** The inverse of {@link watchKey}. */
export function namesOf(key: string): [tenant: string, queue: string, partition: string] {
  return JSON.parse(key) as [string, string, string];
}
