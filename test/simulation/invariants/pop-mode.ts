// Pop mode: what is settled is never handed out again, one receipt of a message is good at a time, attempts
// rise, the bounds of a group hold, and an ack that was answered is in the log.

import { EFFECT } from '@queen-ts/protocol';
import type { Effect, HandoutPutEffect } from '@queen-ts/protocol';
import { GROUP } from '../mixed/scene.ts';
import type { Facts, Invariant, SettledMessages } from './invariant.ts';

/** Watches hand-outs. */
export class PopMode implements Invariant {
  readonly name = 'pop mode: one live receipt a message, none after its end';
  readonly #facts: Facts;
  /** The most that one partition may hold of `POP_MAX_ENTRIES`, when nothing else is held. */
  readonly #shareMax: number;

  constructor(facts: Facts, entriesMax: number) {
    this.#shareMax = [15 / 16, 3 / 4, 3 / 4].reduce((max, it) => Math.ceil(max * it), entriesMax);
    this.#facts = facts;
  }

  effect(effect: Effect, at: { index: number; nowUs: number }): string | undefined {
    if (effect.kind !== EFFECT.HANDOUT_PUT && effect.kind !== EFFECT.HANDOUT_SETTLE)
      return undefined;
    // An operator moves this group back, and takes its messages away.
    if (this.#facts.ledger.groupName(effect.group) === GROUP.ops) return undefined;
    if (effect.kind === EFFECT.HANDOUT_PUT) return this.#put(effect, at);
    const { settled } = this.#facts.handouts.of(effect.group, effect.partition);
    for (let offset = effect.offset; offset < effect.offset + effect.count; offset += 1) {
      if (settled.has(offset)) {
        return `entry ${at.index} settles offset ${offset} of partition ${effect.partition} twice`;
      }
    }
    return undefined;
  }

  settledByReceipt({ group, acked }: SettledMessages): string | undefined {
    const lost = acked.find(({ partitionNumber, offset }) => {
      return !this.#facts.handouts.of(group, partitionNumber).settled.has(offset);
    });
    return lost && `offset ${lost.offset} of ${lost.partitionNumber} was acked, the log has it not`;
  }

  #put(effect: HandoutPutEffect, at: { index: number; nowUs: number }): string | undefined {
    const { handouts } = this.#facts;
    const { open, settled } = handouts.of(effect.group, effect.partition);
    const place = `entry ${at.index}, partition ${effect.partition}`;
    for (let offset = effect.offset; offset < effect.offset + effect.count; offset += 1) {
      if (settled.has(offset)) return `${place}: offset ${offset} is handed out after its end`;
      const before = open.get(offset);
      const isDelivery = before === undefined || effect.attempt !== before.attempt;
      if (isDelivery && effect.attempt !== (before?.attempt ?? 0) + 1) {
        return `${place}: attempt ${effect.attempt} of offset ${offset} follows ${before?.attempt ?? 0}`;
      }
      const isHeld = before !== undefined && isLeased(before, at.nowUs);
      if (isDelivery && isHeld) return `${place}: offset ${offset} has two live receipts`;
    }
    const { maxInFlight = Infinity, maxUnsettled = Infinity } = handouts.options(effect.group);
    const others = [...open].filter(([offset]) => {
      return offset < effect.offset || offset >= effect.offset + effect.count;
    });
    const leased = others.filter(([, handout]) => isLeased(handout, at.nowUs)).length;
    const added = isLeased(effect, at.nowUs) ? effect.count : 0;
    if (leased + added > maxInFlight) return `${place}: ${leased + added} messages are leased`;
    const unsettled = others.length + effect.count;
    if (unsettled > this.#shareMax) return `${place}: ${unsettled} messages exceed its share`;
    return unsettled > maxUnsettled ? `${place}: ${unsettled} messages are out` : undefined;
  }
}

function isLeased({ claimId, visibleUs }: HandoutPutEffect, nowUs: number): boolean {
  return visibleUs > nowUs && claimId.some((word) => word !== 0);
}
