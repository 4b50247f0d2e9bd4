// Three members with ephemeral queues on virtual time, with helpers that push, pop and inspect.

import {
  BrokerError,
  EPHEMERAL_OUTCOMES,
  parseEphemeralAck,
  parseEphemeralPush,
  QUEUE_MODE_GROUP,
} from '@queen-ts/protocol';
import type { RequestId } from '@queen-ts/protocol';
import type { NodeId } from '@queen-ts/raft';
import type { Member } from '../member/member.ts';
import { TestMembers } from './test-members.ts';
import type { EphemeralCall } from '../ephemeral/calls.ts';

const STEP_US = 50_000;

/** Enough partitions that each member owns some. */
export const PARTITIONS = Array.from({ length: 30 }, (_, i) => `p${i}`);

/** A message of a pop's response. */
export interface Shown {
  readonly id: string;
  readonly partition: string;
  readonly payload: string;
  readonly attempts: number;
}

/** Three members, and client operations on their queue `q`. */
export class Cluster {
  readonly members: TestMembers;

  constructor(members: TestMembers) {
    this.members = members;
  }

  static async start(): Promise<Cluster> {
    return new Cluster(await TestMembers.start());
  }

  get all(): readonly Member[] {
    return [...this.members.members.values()];
  }

  push(at: Member, partition: string, payload: string, requestId?: RequestId): Promise<void> {
    const text = JSON.stringify({ queue: 'q', partition, messages: [{ payload }] });
    const push = parseEphemeralPush(new TextEncoder().encode(text));
    if ('kind' in push) throw new Error(push.message);
    return at.ephemeral.queues.push(push, this.#deadline(5_000_000), requestId);
  }

  async pushAll(at: Member): Promise<void> {
    for (const partition of PARTITIONS) {
      await this.members.finish(this.push(at, partition, `in ${partition}`), 10_000);
    }
  }

  async pop(
    at: Member,
    options: {
      readonly group?: string;
      readonly partition?: string;
      readonly waitUs?: number;
      readonly batch?: number;
    } = {},
  ): Promise<readonly Shown[]> {
    const { group = QUEUE_MODE_GROUP, partition, waitUs, batch = 100 } = options;
    const pop = { queue: 'q', partition, group, batch, commitOnDelivery: false };
    const delivery = await at.ephemeral.queues.pop(pop, {
      wait: waitUs !== undefined,
      deadlineUs: this.#deadline(waitUs ?? 0),
      signal: new AbortController().signal,
    });
    if (delivery === undefined) return [];
    return JSON.parse(`[${new TextDecoder().decode(delivery.batch.json)}]`) as Shown[];
  }

  /** Pops at a member until the group gets no more messages. */
  async drain(at: Member, group?: string): Promise<readonly Shown[]> {
    const found: Shown[] = [];
    for (;;) {
      const messages = await this.members.finish(
        this.pop(at, group === undefined ? {} : { group }),
        10_000,
      );
      if (messages.length === 0) return found;
      found.push(...messages);
    }
  }

  async ack(
    at: Member,
    group: string,
    ids: readonly string[],
    status = 'completed',
  ): Promise<readonly string[]> {
    const text = JSON.stringify({ queue: 'q', group, acks: ids.map((id) => ({ id, status })) });
    const ack = parseEphemeralAck(new TextEncoder().encode(text));
    if ('kind' in ack) throw new Error(ack.message);
    const response = at.ephemeral.queues.ack(ack, this.#deadline(5_000_000));
    return Array.from(
      await this.members.finish(response, 10_000),
      (outcome) => EPHEMERAL_OUTCOMES[outcome]!,
    );
  }

  /** How many members would accept a push to a partition now. */
  ownersOf(partition: string): number {
    return this.all.filter(({ ephemeral, local }) => {
      return ephemeral.queues.ownership.ownerOf({ queue: 'q', partition }) === local.raftStatus.id;
    }).length;
  }

  /** Advances time; returns the longest time for which a partition had two owners. */
  async longestDoubt(passUs: number): Promise<number> {
    const doubtUs = new Map<string, number>();
    let longest = 0;
    for (let passed = 0; passed < passUs; passed += STEP_US) {
      await this.members.time.pass(STEP_US);
      for (const partition of PARTITIONS) {
        const isDouble = this.ownersOf(partition) > 1;
        const sinceUs = isDouble ? (doubtUs.get(partition) ?? 0) + STEP_US : 0;
        doubtUs.set(partition, sinceUs);
        longest = Math.max(longest, sinceUs);
      }
    }
    return longest;
  }

  #deadline(us: number): number {
    return this.members.time.monotonicUs() + us;
  }
}

/** The sorted partitions of the messages. */
export function partitionsOf(messages: readonly Shown[]): readonly string[] {
  return messages.map(({ partition }) => partition).toSorted((a, b) => (a < b ? -1 : 1));
}

/** A partition that a member owns. */
export function placeAt(member: Member): { readonly self: NodeId; readonly partition: string } {
  const self = member.local.raftStatus.id;
  const { ownership } = member.ephemeral.queues;
  const partition = PARTITIONS.find((name) => {
    return ownership.ownerOf({ queue: 'q', partition: name }) === self;
  });
  return { self, partition: partition! };
}

/** Makes a member the only owner for a moment, in which it stores a message. It then has to hand that message over. */
export function misplace(member: Member, partition: string, payload: string): void {
  const { local, ownership } = member.ephemeral.queues;
  const { view } = ownership;
  // These versions come before the leader's next one.
  const members = [member.local.raftStatus.id];
  ownership.learn({ ...view, version: view.version + 0.01, members });
  const body = new TextEncoder().encode(JSON.stringify(payload));
  local.push({ queue: 'q', partition, body, spans: Uint32Array.of(0, body.length) });
  ownership.learn({ ...view, version: view.version + 0.02 });
}

/** Delays or loses a member's calls or their responses; returns a function that ends this. */
export function delayed(
  { time }: TestMembers,
  member: Member,
  delayOf: (
    to: NodeId,
    call: EphemeralCall,
  ) => {
    readonly beforeUs?: number;
    readonly afterUs?: number;
    readonly loses?: 'request' | 'response';
  },
): () => void {
  const { peers } = member.ephemeral.queues;
  const pause = (us: number): Promise<void> => {
    return new Promise((resolve) => {
      time.after(us, resolve);
    });
  };
  const ask = peers.at.bind(peers);
  peers.at = async <T>(...parts: Parameters<typeof ask>): Promise<T> => {
    const { beforeUs, afterUs, loses } = delayOf(parts[0], parts[1]);
    if (beforeUs !== undefined) await pause(beforeUs);
    const lost = (): Error => new BrokerError('ephemeral_forward_failed', `the ${loses} was lost`);
    if (loses === 'request') throw lost();
    const response = await ask<T>(...parts);
    if (afterUs !== undefined) await pause(afterUs);
    if (loses === 'response') throw lost();
    return response;
  };
  return () => {
    peers.at = ask;
  };
}

/** All partitions, sorted as {@link partitionsOf} does. */
export const ALL = PARTITIONS.toSorted((a, b) => (a < b ? -1 : 1));
