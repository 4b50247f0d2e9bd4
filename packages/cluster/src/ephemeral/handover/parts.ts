// The dependencies and the waits that the parts of the handover share.

import type { Clock } from '@queen-ts/base';
import { BrokerError } from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import type { Scheduler } from '../../node/scheduler.ts';
import type { EphemeralCounters } from '../counters.ts';
import type { EphemeralPeers } from '../ephemeral-peers.ts';
import type { EphemeralHost } from '../host.ts';
import type { LocalQueues } from '../local-queues.ts';
import type { Ownership } from '../ownership.ts';
import type { RepeatedWrites } from '../repeated-writes.ts';

/** How long the handover at shutdown may take, in microseconds. */
export const HAND_OVER_US = 15_000_000;

/** The delay before a failed call is repeated, in microseconds. */
const RETRY_US = 100_000;

/** A push, and the call `hasMoved`, wait for this fraction of the member TTL. */
const MOVE_WAIT_PART = 0.5;

/** Dependencies of the handover. */
export interface HandoverParts {
  readonly self: NodeId;
  readonly host: EphemeralHost;
  readonly local: LocalQueues;
  readonly repeats: RepeatedWrites;
  readonly ownership: Ownership;
  readonly peers: Pick<EphemeralPeers, 'at' | 'isConnected'>;
  readonly counters: EphemeralCounters;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** A member that is silent this long (µs) loses its partitions. */
  readonly memberTtlUs: number;
}

/** Resolves after `delayUs`. With 0, it resolves after the waiting I/O. */
export function pause({ scheduler }: HandoverParts, delayUs: number): Promise<void> {
  return new Promise((resolve) => {
    if (delayUs === 0) scheduler.defer(resolve);
    else scheduler.after(delayUs, resolve);
  });
}

/** Waits before a failed call is repeated. Throws any error that is not the failure of a call. */
export function pauseAfter(parts: HandoverParts, error: unknown): Promise<void> {
  if (!(error instanceof BrokerError)) throw error;
  return pause(parts, RETRY_US);
}

/** Requests that wait for the end of a move. */
export class MoveWaiters {
  readonly #parts: HandoverParts;
  readonly #waiting = new Set<(hasEnded: boolean) => void>();

  constructor(parts: HandoverParts) {
    this.#parts = parts;
  }

  /** Resolves with true at the next {@link wake}, or with false after half the member TTL. */
  wait(): Promise<boolean> {
    const { scheduler, memberTtlUs } = this.#parts;
    return new Promise((resolve) => {
      const end = (hasEnded: boolean): void => {
        cancel();
        this.#waiting.delete(end);
        resolve(hasEnded);
      };
      const cancel = scheduler.after(memberTtlUs * MOVE_WAIT_PART, () => end(false));
      this.#waiting.add(end);
    });
  }

  /** Ends the waits in the order in which they began. */
  wake(): void {
    for (const end of this.#waiting) end(true);
  }
}
