// Renders the pop-mode fields of a message: its receipt, which serves as its lease id, and its visibility timeout.

import type { Claim, ClaimedHandouts, PopOutcome } from '../../commands/outcomes.ts';
import type { Calendar } from '../../features/clock/calendar.ts';
import { fragment } from '../../responses/json-writer.ts';
import type { ReceiptSigner } from './receipt.ts';

const US_PER_MS = 1000;
const NO_MEMBERS = fragment('');

/** Receipts of a pop's messages. */
export class PopReceipts {
  readonly #outcome: PopOutcome;
  readonly #signer: ReceiptSigner;
  readonly #calendar: Calendar;
  readonly #last = {
    deliveredUs: NaN,
    visibleUs: NaN,
    failures: 0,
    isRedelivered: false,
    members: NO_MEMBERS,
  };

  constructor(outcome: PopOutcome, signer: ReceiptSigner, calendar: Calendar) {
    this.#outcome = outcome;
    this.#signer = signer;
    this.#calendar = calendar;
  }

  /** The receipt of a message; undefined where its group is ordered. A known `offset` saves a search. */
  tokenOf(claim: Claim | undefined, position: number, offset?: number): string | undefined {
    const handouts = claim?.handouts;
    const key = this.#outcome.receipts?.key;
    if (claim === undefined || handouts === undefined || key === undefined) return undefined;
    return this.#signer.sign(key, [
      claim.partitionNumber,
      handouts.group,
      handouts.epoch,
      handouts.turn,
      offset ?? offsetOf(claim, position),
      handouts.attempts[position]!,
      handouts.generations[position]!,
    ]);
  }

  /** The members that follow the receipt, up to the end of the object. Most messages of a pop have the same. */
  membersOf(
    { attempts, failures, deliveredUs, visibleUs }: ClaimedHandouts,
    position: number,
  ): Uint8Array {
    const last = this.#last;
    const isRedelivered = attempts[position]! > 1;
    const isSame =
      last.deliveredUs === deliveredUs[position] &&
      last.visibleUs === visibleUs[position] &&
      last.failures === failures[position] &&
      last.isRedelivered === isRedelivered;
    if (isSame) return last.members;
    last.deliveredUs = deliveredUs[position]!;
    last.visibleUs = visibleUs[position]!;
    last.failures = failures[position]!;
    last.isRedelivered = isRedelivered;
    const leftUs = last.visibleUs - (this.#outcome.receipts?.nowUs ?? 0);
    return (last.members = fragment(
      `,"failureCount":${last.failures},"redelivered":${isRedelivered},` +
        `"deliveredAt":"${this.#calendar.formatMs(last.deliveredUs)}",` +
        `"visibleAt":"${this.#calendar.formatMs(last.visibleUs)}",` +
        `"remainingMs":${Math.max(0, Math.floor(leftUs / US_PER_MS))}}`,
    ));
  }
}

/** How the groups of a pop consume, for the response; undefined when all are ordered. */
export function popModeOf(claims: readonly Claim[]): 'pop' | 'mixed' | undefined {
  const shared = claims.filter((claim) => claim.handouts !== undefined).length;
  if (shared === 0) return undefined;
  return shared === claims.length ? 'pop' : 'mixed';
}

function offsetOf({ spans }: Claim, position: number): number {
  let left = position;
  for (const { baseOffset, first, count } of spans) {
    if (left < count) return baseOffset + first + left;
    left -= count;
  }
  return -1;
}
