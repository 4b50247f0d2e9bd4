// A message is given up only for its own failures, or after it expired while it was delivered alone.

import { decodeUtf8 } from '@queen-ts/base';
import { PRIORITY_BYTES, PRIORITY_MARK } from '@queen-ts/engine/testing';
import { EFFECT } from '@queen-ts/protocol';
import type {
  CursorPutEffect,
  DeadLetterPutEffect,
  Effect,
  HandoutPutEffect,
} from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { leaseText } from '../facts/ledger.ts';
import { GROUP, REJECTED } from '../mixed/scene.ts';
import type { Facts, Invariant } from './invariant.ts';

/** Counts deliveries by message, and compares each dead letter with them. */
export class GivingUp implements Invariant {
  readonly name = 'a message is given up only for its own failures';
  readonly #facts: Pick<Facts, 'ledger' | 'handouts'>;
  /** The lease ids under which a group got a message, oldest first. */
  readonly #deliveries = new Map<string, string[]>();
  /** Messages that each pop returned, by lease id. */
  readonly #popSizes = new Map<string, number>();

  constructor(facts: Pick<Facts, 'ledger' | 'handouts'>) {
    this.#facts = facts;
  }

  effect(effect: Effect, at: { index: number; nowUs: number }, entry: Entry): string | undefined {
    if (effect.kind === EFFECT.CURSOR_PUT) this.#leased(effect);
    if (effect.kind === EFFECT.HANDOUT_PUT) this.#handedOut(effect);
    if (effect.kind !== EFFECT.DEAD_LETTER_PUT) return undefined;
    const problem = this.#problemOf(effect, at.nowUs, entry);
    return (
      problem &&
      `entry ${at.index} gives up offset ${effect.offset} of partition ${effect.partition} ${problem}`
    );
  }

  #leased(effect: CursorPutEffect): void {
    const { ledger } = this.#facts;
    const lease = leaseText(effect.leaseId);
    const before = ledger
      .partition(effect.partition)
      ?.cursors.get(ledger.groupName(effect.group))?.latest;
    if (before !== undefined && leaseText(before.leaseId) === lease) return;
    for (let offset = effect.leaseFrom; offset < effect.leaseToExclusive; offset += 1) {
      this.#note(keyOf(effect, offset), lease);
    }
  }

  #handedOut(effect: HandoutPutEffect): void {
    const { open } = this.#facts.handouts.of(effect.group, effect.partition);
    for (let offset = effect.offset; offset < effect.offset + effect.count; offset += 1) {
      if (open.get(offset)?.attempt !== effect.attempt)
        this.#note(keyOf(effect, offset), leaseText(effect.claimId));
    }
  }

  #note(key: string, lease: string): void {
    this.#deliveries.set(key, [...(this.#deliveries.get(key) ?? []), lease]);
    this.#popSizes.set(lease, (this.#popSizes.get(lease) ?? 0) + 1);
  }

  #problemOf(letter: DeadLetterPutEffect, nowUs: number, entry: Entry): string | undefined {
    const { ledger, handouts } = this.#facts;
    // An operator may file any message of this group.
    if (ledger.groupName(letter.group) === GROUP.ops) return undefined;
    // A parent fails with its child, without a delivery.
    if (errorOf(letter, entry).startsWith('its child ')) return undefined;
    if (ledger.optionsOf(letter.partition).pauseOnFailure && errorOf(letter, entry) !== REJECTED)
      return 'instead of pausing the partition';
    const leases = this.#deliveries.get(keyOf(letter, letter.offset)) ?? [];
    const handout = handouts.of(letter.group, letter.partition).open.get(letter.offset);
    // In an ordered group the count leaves out the failure that ends the message.
    const failuresMax = handout === undefined ? leases.length - 1 : leases.length;
    if (letter.retryCount > failuresMax)
      return `for ${letter.retryCount} failures in ${leases.length} deliveries`;
    const isExpiry =
      handout === undefined
        ? errorOf(letter, entry).includes('expired')
        : handout.visibleUs <= nowUs;
    if (!isExpiry) return undefined;
    const popSize = this.#popSizes.get(leases.at(-1) ?? '');
    if (popSize !== 1) return `after it expired among ${popSize} messages`;
    const { maxDeliveries = Infinity } =
      handout === undefined ? ledger.optionsOf(letter.partition) : handouts.options(letter.group);
    const { maxExpiries = Infinity } = ledger.optionsOf(letter.partition);
    const limit = Math.min(maxDeliveries, maxExpiries);
    return leases.length < limit ? `after ${leases.length} of ${limit} deliveries` : undefined;
  }
}

function keyOf(
  place: { readonly partition: number; readonly group: number },
  offset: number,
): string {
  return `${place.partition} ${place.group} ${offset}`;
}

/** The error text of a dead letter. */
export function errorOf(
  { recordStart, blockSize, recordSize }: DeadLetterPutEffect,
  entry: Entry,
): string {
  if (entry.type !== 'command') return '';
  const tail = entry.payload.subarray(recordStart + blockSize, recordStart + recordSize);
  return decodeUtf8(tail, tail[0] === PRIORITY_MARK ? PRIORITY_BYTES : 0, tail.length) ?? '';
}
