// The leader's part of the ownership: it says which members own partitions, and tells them, some times within
// the time after which a silent one is taken out. Only who has answered is taken in (ADR 0017).

import type { Clock } from '@queen-ts/base';
import { votersOf } from '@queen-ts/raft';
import type { NodeId } from '@queen-ts/raft';
import type { NodeBroker } from '../node-broker.ts';
import type { Presence, Proof } from './calls.ts';
import type { EphemeralPeers } from './ephemeral-peers.ts';
import type { Ownership } from './ownership.ts';

/** How long an answer to a view may take, in microseconds: the next view follows soon. */
const ANSWER_US = 1_000_000;

/** Who is silent for so long after it was taken out does not come back with its messages, in microseconds. */
const MISSING_US_MAX = 30_000_000;

/** Parts of the publisher. */
export interface ViewPublisherParts {
  readonly local: Pick<NodeBroker, 'isLeader' | 'raftStatus'>;
  readonly peers: Pick<EphemeralPeers, 'at' | 'presence'>;
  readonly ownership: Ownership;
  readonly clock: Clock;
  /** Period of the core's clock, in milliseconds. */
  readonly tickMs: number;
  readonly memberTtlUs: number;
  /**
   * Called once when messages of a member are lost: it was started again, or it was silent until it was removed
   * or given up.
   */
  readonly onLost: (member: NodeId) => void;
}

/** The last answer of a member. */
interface Heard {
  readonly presence: Presence;
  /** When it was asked, and when the answer came, in monotonic microseconds. */
  readonly askedUs: number;
  readonly heardUs: number;
}

/** Publishes the list of partition owners while this node is the leader. */
export class ViewPublisher {
  readonly #parts: ViewPublisherParts;
  readonly #asked = new Set<NodeId>();
  readonly #heard = new Map<NodeId, Heard>();
  /** Who can own something, with its start if it holds messages, else ''. Undefined while another one leads. */
  #present: Map<NodeId, string> | undefined;
  #missing = new Map<NodeId, { readonly epoch: string; readonly sinceUs: number }>();
  #members: readonly NodeId[] = [];
  /** What was published last, as text. */
  #published = '';
  #term = 0;
  /** When this leadership began, in monotonic microseconds. */
  #begunUs = 0;
  #version = 0;

  constructor(parts: ViewPublisherParts) {
    this.#parts = parts;
  }

  /** Looks at the members and tells them. Call it regularly, and when something has changed. */
  publish(): void {
    const { local, ownership, peers } = this.#parts;
    const { id: self, term, membership } = local.raftStatus;
    if (!local.isLeader) {
      this.#present = undefined;
      return;
    }
    if (this.#present === undefined || term !== this.#term) this.#begin(term);
    const present = this.#present!;
    const own = peers.presence();
    this.#compare(self, own);
    if (own.isLeaving) present.delete(self);
    else present.set(self, holdingOf(own));
    const voters = votersOf(membership);
    this.#dropSilent(voters);
    this.#giveUp(voters);
    const members = voters.filter((id) => present.has(id)).toSorted((a, b) => a - b);
    // The last one keeps what it has for as long as it runs.
    if (members.length === 0) members.push(self);
    const holdings = members.map((id) => present.get(id) ?? '');
    const missing = [...this.#missing].map(([id, { epoch }]) => [id, epoch] as const);
    const published = JSON.stringify([members, holdings, missing]);
    if (published !== this.#published) this.#version += 1;
    this.#published = published;
    this.#members = members;
    const view = { term, version: this.#version, members, holdings, missing };
    ownership.learn(view, this.#quorumUs());
    for (const id of voters) if (id !== self) void this.#tell(id);
    // Who was removed has to know who owns what it holds.
    for (const [id, holding] of present) {
      if (holding !== '' && id !== self && !voters.includes(id)) void this.#tell(id);
    }
  }

  /** A member is about to stop: others own its partitions from now on. */
  leave(member: NodeId): void {
    if (this.#present?.delete(member) === true) this.publish();
  }

  /** A new leader starts from what the last one has said. */
  #begin(term: number): void {
    const { members, holdings, missing } = this.#parts.ownership.view;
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
   * When a quorum stood behind this leader at the latest, in monotonic microseconds: by round trips that began
   * here, as answers may have waited for this node.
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

  /** What a member can take as proof, by its own clock. */
  #proofFor(member: NodeId): Proof | undefined {
    const heard = this.#heard.get(member);
    const quorumUs = this.#quorumUs();
    if (heard === undefined || quorumUs === -Infinity) return undefined;
    const { epoch, nowUs } = heard.presence;
    // It spoke before it was heard, so this is never too late.
    return { epoch, confirmedUs: nowUs - Math.max(0, heard.heardUs - quorumUs) };
  }

  /** Takes silent members out. What they hold is lost only if they do not come back as they were. */
  #dropSilent(voters: readonly NodeId[]): void {
    const { local, clock, memberTtlUs, tickMs } = this.#parts;
    const nowUs = clock.monotonicUs();
    const silentUs = new Map(
      local.raftStatus.peers.map((peer) => [peer.id, peer.ticksSinceHeard * tickMs * 1000]),
    );
    for (const [id, epoch] of this.#present ?? []) {
      // Only voters are heard by the core.
      const heardUs = Math.max(this.#begunUs, this.#heard.get(id)?.heardUs ?? 0);
      const isVoter = voters.includes(id);
      if ((isVoter ? (silentUs.get(id) ?? 0) : nowUs - heardUs) <= memberTtlUs) continue;
      this.#present?.delete(id);
      if (epoch !== '') this.#missing.set(id, { epoch, sinceUs: nowUs });
    }
  }

  /** Whoever held messages and has been started again has lost them. */
  #compare(member: NodeId, { epoch }: Presence): void {
    const before = this.#missing.get(member)?.epoch ?? this.#present?.get(member) ?? '';
    this.#missing.delete(member);
    if (before !== '' && before !== epoch) this.#parts.onLost(member);
  }

  /** Members that were removed, or silent for too long, are not waited for. */
  #giveUp(voters: readonly NodeId[]): void {
    const nowUs = this.#parts.clock.monotonicUs();
    for (const [id, { sinceUs }] of this.#missing) {
      if (voters.includes(id) && nowUs - sinceUs < MISSING_US_MAX) continue;
      this.#missing.delete(id);
      this.#parts.onLost(id);
    }
  }

  async #tell(member: NodeId): Promise<void> {
    const { local, peers, clock, ownership } = this.#parts;
    if (this.#asked.has(member)) return;
    this.#asked.add(member);
    const askedUs = clock.monotonicUs();
    const deadlineUs = askedUs + ANSWER_US;
    const proof = this.#proofFor(member);
    // Who does not answer stays what it is until it is silent for too long.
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
    // It owns nothing until it has a proof.
    if (proof === undefined && this.#proofFor(member) !== undefined) void this.#tell(member);
  }
}

function holdingOf({ epoch, isHolding }: Presence): string {
  return isHolding ? epoch : '';
}
