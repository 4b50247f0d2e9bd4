// The properties of ephemeral queues under graceful stops. Each partition's messages are numbered from 1.
// Order and repeats are checked where a member hands messages out, because a response to a client can be lost or late.

import { decodeUtf8 } from '@queen-ts/base';
import type { EphemeralLoss, EphemeralQueues } from '@queen-ts/cluster';
import type { World } from '../world/world.ts';
import type { EphemeralSettings } from './settings.ts';

const NO_LOSS = 'a graceful stop loses no ephemeral message';
const NO_REPEAT = 'a graceful stop repeats no ephemeral message';
const IN_ORDER = 'a graceful stop reorders no ephemeral message';

/** The group `acking` acks each batch. The pops of `final` settle their messages at once. */
export const GROUPS = ['acking', 'final'] as const;
export const PARTITIONS = Array.from({ length: 8 }, (_, i) => `p${i}`);

/** A message as a pop returns it. */
export interface Delivered {
  readonly id: string;
  readonly partition: string;
  readonly payload: { readonly number: number };
}

export function messagesOf({ json }: { readonly json: Uint8Array }): readonly Delivered[] {
  return JSON.parse(`[${decodeUtf8(json, 0, json.length)}]`) as Delivered[];
}

/** One group's progress in one partition. */
interface Progress {
  /** The highest number that was handed out. */
  highest: number;
  readonly handedOut: Set<number>;
  /** The messages that a consumer has received, or that a final pop has taken. */
  readonly received: Set<number>;
  /** The messages that must not be handed out again. */
  readonly settled: Set<number>;
}

/** Records pushes and deliveries, and reports violations to the world. */
export class Deliveries {
  readonly checks = new Map<string, number>();
  readonly #world: World;
  /** The highest acknowledged number of each partition. */
  readonly #pushed = new Map<string, number>();
  readonly #progress = new Map<string, Progress>();
  /** Whether only the absence of loss is promised. */
  readonly #isAtLeastOnce: boolean;

  constructor(world: World, { hasLongStalls }: EphemeralSettings) {
    this.#world = world;
    this.#isAtLeastOnce = hasLongStalls;
  }

  get acknowledgedCount(): number {
    return [...this.#pushed.values()].reduce((sum, count) => sum + count, 0);
  }

  /** The first acknowledged message that a group has not received; undefined if there is none. */
  get missing(): string | undefined {
    for (const [partition, count] of this.#pushed) {
      for (const group of GROUPS) {
        const { received } = this.#progressOf(group, partition);
        let number = 1;
        while (received.has(number)) number += 1;
        if (number <= count) return `${partition}#${number} for the group ${group}`;
      }
    }
    return undefined;
  }

  /** Observes the pops that a member serves. */
  watch(id: number, local: EphemeralQueues['local']): void {
    const pop = local.pop.bind(local);
    local.pop = (request, canWait) => {
      const batch = pop(request, canWait);
      for (const message of batch === undefined ? [] : messagesOf(batch))
        this.#handedOut(id, request.group, message);
      return batch;
    };
  }

  pushed(partition: string, number: number): void {
    this.#pushed.set(partition, number);
  }

  received(group: string, { partition, payload }: Delivered): void {
    this.#progressOf(group, partition).received.add(payload.number);
  }

  settled(group: string, { partition, payload }: Delivered): void {
    this.#progressOf(group, partition).settled.add(payload.number);
  }

  /** A member has dropped messages. The leader's reports have no count, and are only a suspicion. */
  reported({ member, messageCount }: EphemeralLoss): void {
    if (messageCount === undefined) return;
    this.#world.violate(NO_LOSS, `node ${member} has dropped ${messageCount} messages`);
  }

  /** Call this when the consumers have had time to receive everything. */
  finish(): void {
    const { missing } = this;
    this.#check(NO_LOSS, missing === undefined, () => `no member has delivered ${missing}`);
  }

  #handedOut(id: number, group: string, message: Delivered): void {
    const { partition } = message;
    const { number } = message.payload;
    const progress = this.#progressOf(group, partition);
    const { highest, handedOut, settled } = progress;
    const what = `node ${id} hands ${partition}#${number} to the group ${group}`;
    if (!this.#isAtLeastOnce) {
      this.#check(NO_REPEAT, !settled.has(number), () => `${what}, which has settled it`);
      const isInOrder = number > highest || handedOut.has(number);
      this.#check(IN_ORDER, isInOrder, () => `${what} after #${highest}`);
    }
    progress.highest = Math.max(highest, number);
    handedOut.add(number);
    if (group !== 'final') return;
    this.received(group, message);
    this.settled(group, message);
  }

  #check(property: string, holds: boolean, message: () => string): void {
    this.checks.set(property, (this.checks.get(property) ?? 0) + 1);
    if (!holds) this.#world.violate(property, message());
  }

  #progressOf(group: string, partition: string): Progress {
    const key = `${group} ${partition}`;
    let progress = this.#progress.get(key);
    if (progress === undefined) {
      progress = { highest: 0, handedOut: new Set(), received: new Set(), settled: new Set() };
      this.#progress.set(key, progress);
    }
    return progress;
  }
}
