// The leader's side of partition ownership: it decides which members own partitions, and sends them
// that view several times per member TTL. A member becomes an owner only after it has responded
// (ADR 0017).

import type { Clock } from '@queen-ts/base';
import { votersOf } from '@queen-ts/raft';
import type { NodeId } from '@queen-ts/raft';
import type { NodeBroker } from '../broker/node-interface.ts';
import type { Presence, Proof } from './calls.ts';
import type { EphemeralPeers } from './ephemeral-peers.ts';
import type { EphemeralService } from './ephemeral-service.ts';
import type { Ownership } from './ownership.ts';

/**
 * The timeout of a `view` call, in microseconds. It is short because the next view follows soon.
 */
const RESPONSE_US = 1_000_000;

/** A removed owner's messages count as lost if it stays silent this much longer (µs). */
const MISSING_US_MAX = 30_000_000;

/** Dependencies of a {@link ViewPublisher}. */
export interface ViewPublisherParts {
  readonly local: Pick<NodeBroker, 'isLeader' | 'raftStatus'>;
  readonly peers: Pick<EphemeralPeers, 'at'>;
  readonly service: Pick<EphemeralService, 'presence'>;
  readonly ownership: Ownership;
  readonly clock: Clock;
  /** The Raft tick interval, in milliseconds. */
  readonly tickMs: number;
  readonly memberTtlUs: number;
  /**
   * Called once when a member's messages are lost: it restarted, or it stayed silent until it was
   * removed or {@link MISSING_US_MAX} passed.
   */
  readonly onLost: (member: NodeId) => void;
}

/** A member's latest response. */
interface Heard {
  readonly presence: Presence;
  /** When the call was sent and when its response arrived, in monotonic microseconds. */
  readonly askedUs: number;
  readonly heardUs: number;
}

/** Publishes the list of partition owners while this node is the leader. */
export class ViewPublisher {
  readonly #parts: ViewPublisherParts;
  readonly #asked = new Set<NodeId>();
  readonly #heard = new Map<NodeId, Heard>();
  /**
   * Possible owners, each with its epoch if it holds messages, else ''. Undefined on a follower.
   */
  #present: Map<NodeId, string> | undefined;
  #missing = new Map<NodeId, { readonly epoch: string; readonly sinceUs: number }>();
  #members: readonly NodeId[] = [];
  /** The other members that may still hand messages over. */
  #leaving = new Set<NodeId>();
  /** The last published view, as JSON. */
  #published = '';
  #term = 0;
  /** When this leadership began, in monotonic microseconds. */
  #begunUs = 0;
  #version = 0;

  constructor(parts: ViewPublisherParts) {
    this.#parts = parts;
  }

  /** Recomputes the owners and sends the view. Call it periodically and after every change. */
  publish(): void {
    const { local, ownership, service } = this.#parts;
    const { id: self, term, membership } = local.raftStatus;
    if (!local.isLeader) {
      this.#present = undefined;
      return;
    }
    if (this.#present === undefined || term !== this.#term) this.#begin(term);
    const present = this.#present!;
    const own = service.presence();
    this.#compare(self, own);
    if (own.isLeaving) present.delete(self);
    else present.set(self, holdingOf(own));
    const voters = votersOf(membership);
    this.#dropSilent(voters);
    this.#giveUp(voters);
    const members = voters.filter((id) => present.has(id)).toSorted((a, b) => a - b);
    // The last remaining member keeps its messages for as long as it runs.
    if (members.length === 0) members.push(self);
    const holdings = members.map((id) => present.get(id) ?? '');
    const missing = [...this.#missing].map(([id, { epoch }]) => [id, epoch] as const);
    const mayHold = (id: NodeId): boolean => !members.includes(id) && !this.#isSilent(id, voters);
    const leaving = [...new Set([...this.#members, ...this.#leaving])].filter(mayHold);
    this.#leaving = new Set(leaving);
    const published = JSON.stringify([members, holdings, missing, leaving]);
    if (published !== this.#published) this.#version += 1;
    this.#published = published;
    this.#members = members;
    const view = { term, version: this.#version, members, holdings, missing, leaving };
    ownership.learn(view, this.#quorumUs());
    // A learner owns nothing, and needs the view to forward requests.
    for (const { id } of membership.members) if (id !== self) void this.#sendView(id);
    // A removed member that still holds messages needs the view to hand them over.
    for (const [id, holding] of present) {
      if (holding !== '' && id !== self && !voters.includes(id)) void this.#sendView(id);
    }
  }

  /**
   * Removes a member that is shutting down from the owners.
   * @param leftEpoch its epoch, once it has finished its handover. The owners then stop waiting for it.
   */
  leave(member: NodeId, leftEpoch: string | undefined): void {
    if (this.#present?.delete(member) === true) this.publish();
    if (leftEpoch === undefined) return;
    // The call may be so late that the member has restarted.
    const isCurrent =
      member === this.#parts.local.raftStatus.id ||
      this.#heard.get(member)?.presence.epoch === leftEpoch;
    if (isCurrent && this.#leaving.delete(member)) this.publish();
  }

  /** Whether another member has been silent for the member TTL. */
  #isSilent(member: NodeId, voters: readonly NodeId[]): boolean {
    const { local, clock, memberTtlUs, tickMs } = this.#parts;
    const { id: self, peers } = local.raftStatus;
    if (member === self) return false;
    // Raft tracks silence only for voters.
    const silentUs = voters.includes(member)
      ? (peers.find(({ id }) => id === member)?.ticksSinceHeard ?? 0) * tickMs * 1000
      : clock.monotonicUs() - this.#heardUs(member);
    return silentUs > memberTtlUs;
  }

  /** When a member last responded, or else when this leadership began. */
  #heardUs(member: NodeId): number {
    return Math.max(this.#begunUs, this.#heard.get(member)?.heardUs ?? 0);
  }

  /** A new leader starts from the previous leader's view. */
  #begin(term: number): void {
    const { local, ownership } = this.#parts;
    const { members, holdings, missing, leaving = [] } = ownership.view;
    // This node may have missed the last views, so any voter may hold messages.
    this.#leaving = new Set([...leaving, ...votersOf(local.raftStatus.membership)]);
    this.#present = new Map(members.map((id, i) => [id, holdings[i] ?? '']));
    const sinceUs = this.#parts.clock.monotonicUs();
    this.#begunUs = sinceUs;
    this.#missing = new Map(missing.map(([id, epoch]) => [id, { epoch, sinceUs }]));
    this.#members = members;
    this.#published = '';
    this.#term = term;
    this.#version = 1;
  }

  /**
   * The latest time at which a quorum confirmed this leader, in monotonic microseconds. It uses the
   * send times of the calls, because responses may have been delayed before this node read them.
   */
  #quorumUs(): number {
    const { local, clock } = this.#parts;
    const { id: self, membership } = local.raftStatus;
    const voters = votersOf(membership);
    const askedUs = voters
      .map((id) => this.#heard.get(id))
      .filter((heard) => heard?.presence.term === this.#term)
      .map((heard) => heard!.askedUs)
      .toSorted((a, b) => b - a);
    const needed = Math.floor(voters.length / 2) + (voters.includes(self) ? 0 : 1);
    return needed === 0 ? clock.monotonicUs() : (askedUs[needed - 1] ?? -Infinity);
  }

  /** Translates the latest quorum time to a member's own clock. */
  #proofFor(member: NodeId): Proof | undefined {
    const heard = this.#heard.get(member);
    const quorumUs = this.#quorumUs();
    if (heard === undefined || quorumUs === -Infinity) return undefined;
    const { epoch, nowUs } = heard.presence;
    // The member read its clock before the response arrived, so this time errs on the early side.
    return { epoch, confirmedUs: nowUs - Math.max(0, heard.heardUs - quorumUs) };
  }

  /** Removes silent owners. Their messages are lost only if they restart or never return. */
  #dropSilent(voters: readonly NodeId[]): void {
    const nowUs = this.#parts.clock.monotonicUs();
    for (const [id, epoch] of this.#present ?? []) {
      if (!this.#isSilent(id, voters)) continue;
      this.#present?.delete(id);
      if (epoch !== '') this.#missing.set(id, { epoch, sinceUs: nowUs });
    }
  }

  /** Reports a loss if a member that held messages has restarted. */
  #compare(member: NodeId, { epoch }: Presence): void {
    const before = this.#missing.get(member)?.epoch ?? this.#present?.get(member) ?? '';
    this.#missing.delete(member);
    if (before !== '' && before !== epoch) this.#parts.onLost(member);
  }

  /** Reports as lost the missing members that were removed or have been silent too long. */
  #giveUp(voters: readonly NodeId[]): void {
    const nowUs = this.#parts.clock.monotonicUs();
    for (const [id, { sinceUs }] of this.#missing) {
      if (voters.includes(id) && nowUs - sinceUs < MISSING_US_MAX) continue;
      this.#missing.delete(id);
      this.#parts.onLost(id);
    }
  }

  async #sendView(member: NodeId): Promise<void> {
    const { local, peers, clock, ownership, memberTtlUs } = this.#parts;
    if (this.#asked.has(member)) return;
    this.#asked.add(member);
    const askedUs = clock.monotonicUs();
    const deadlineUs = askedUs + RESPONSE_US;
    const proof = this.#proofFor(member);
    // A member that does not respond keeps its status until the member TTL passes.
    const presence = await peers
      .at<Presence>(member, { op: 'view', proof }, { deadlineUs })
      .catch(() => undefined);
    this.#asked.delete(member);
    const present = this.#present;
    if (presence === undefined || present === undefined) return;
    this.#heard.set(member, { presence, askedUs, heardUs: clock.monotonicUs() });
    ownership.learn(ownership.view, this.#quorumUs());
    this.#compare(member, presence);
    if (presence.isLeaving) present.delete(member);
    else present.set(member, holdingOf(presence));
    const isVoter = votersOf(local.raftStatus.membership).includes(member);
    if ((isVoter && present.has(member)) !== this.#members.includes(member)) this.publish();
    // The member owns nothing without a recent proof, so it gets the first one, and the first after a stall, at once.
    const gainUs =
      (this.#proofFor(member)?.confirmedUs ?? -Infinity) - (proof?.confirmedUs ?? -Infinity);
    if (gainUs > memberTtlUs / 2) void this.#sendView(member);
  }
}

function holdingOf({ epoch, isHolding }: Presence): string {
  return isHolding ? epoch : '';
}
