// Compares this member's state digest with those of the voters, once a second while the log grows
// (invariant I9). A member whose state differs from a majority's stops: it would serve wrong results.

import type { Clock } from '@queen-ts/base';
import { votersOf } from '@queen-ts/raft';
import type { NodeId } from '@queen-ts/raft';
import type { NodeBroker } from '../broker/node-interface.ts';
import type { Scheduler } from '../node/scheduler.ts';
import { CALL, callPeer } from '../transport/calls/peer-calls.ts';
import type { CallTransport, DigestCall } from '../transport/calls/peer-calls.ts';

const INTERVAL_US = 1_000_000;

/** How long a peer may take to apply the index and respond. */
const CALL_US = 2_000_000;

/**
 * Counts of comparisons. `match`: every voter that responded has this node's digest. `mismatch`:
 * some voter has a different one.
 */
export interface DigestCounters {
  match: number;
  mismatch: number;
}

/** Dependencies of a {@link DigestCheck}. */
export interface DigestCheckParts {
  readonly local: Pick<NodeBroker, 'replica' | 'raftStatus' | 'applied' | 'fail' | 'isMirror'>;
  readonly transport: CallTransport;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly counters: DigestCounters;
  readonly checkIntervalUs?: number | undefined;
}

/** The periodic comparison of one member. */
export class DigestCheck {
  readonly #parts: DigestCheckParts;
  /** The newest index at which a majority has confirmed this node's digest. */
  #confirmedIndex = 0;
  #cancelTimer: () => void = () => {};
  #isStopped = false;

  constructor(parts: DigestCheckParts) {
    this.#parts = parts;
  }

  /** Starts comparing; a stopped check stays stopped. */
  start(): void {
    if (this.#isStopped) return;
    const { scheduler, local, checkIntervalUs = INTERVAL_US } = this.#parts;
    this.#cancelTimer = scheduler.after(checkIntervalUs, () => {
      this.#compare().then(
        () => this.start(),
        (error: unknown) => local.fail(error),
      );
    });
  }

  /** Stops comparing. Idempotent. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer();
  }

  /** Throws when a majority of the voters agrees on another digest. */
  async #compare(): Promise<void> {
    const { local, counters } = this.#parts;
    const { isCurrent, appliedIndex: index, engine } = local.replica;
    const own = isCurrent && index > this.#confirmedIndex ? engine.digestAt(index) : undefined;
    // A mirror may have copied entries beyond the fork of a promotion.
    if (own === undefined || local.isMirror === true) return;
    const { id, membership } = local.raftStatus;
    const voters = votersOf(membership);
    const digests = await Promise.all(
      voters.map((voter) => (voter === id ? Promise.resolve(own) : this.#ask(voter, index))),
    );
    const others = digests.filter((digest, i) => digest !== undefined && voters[i] !== id);
    if (this.#isStopped || others.length === 0) return;
    counters[others.every((digest) => digest === own) ? 'match' : 'mismatch'] += 1;
    const holdersOf = (digest: unknown): NodeId[] => voters.filter((_, i) => digests[i] === digest);
    const agreed = others.find((digest) => holdersOf(digest).length * 2 > voters.length);
    if (agreed === own) this.#confirmedIndex = index;
    if (agreed === own || agreed === undefined) return;
    throw new Error(
      `the state of this node differs from the majority's at log index ${index}: its digest is ` +
        `${own}, nodes ${holdersOf(agreed).join(', ')} have ${agreed}. This is a bug or a hardware ` +
        'fault. Keep a copy of the data directory for a report, and replace this member',
    );
  }

  /** The digest of a peer at `index`; undefined when it cannot tell or does not respond. */
  async #ask(peer: NodeId, index: number): Promise<string | undefined> {
    const { transport, clock } = this.#parts;
    const body: DigestCall = { index };
    const call = { kind: CALL.DIGEST, body, deadlineUs: clock.monotonicUs() + CALL_US };
    const response = await callPeer(transport, peer, call).catch(() => undefined);
    return typeof response?.value === 'string' ? response.value : undefined;
  }
}

/** The response to a peer's {@link DigestCall}; undefined when this node is too far behind or ahead. */
export async function digestFor(
  local: DigestCheckParts['local'],
  { index }: DigestCall,
  deadlineUs: number,
): Promise<string | undefined> {
  if (local.isMirror === true) return undefined;
  await local.applied(index, deadlineUs);
  const { isCurrent, appliedIndex, engine } = local.replica;
  return isCurrent && appliedIndex >= index ? engine.digestAt(index) : undefined;
}
