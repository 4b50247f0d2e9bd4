// Renders the pop-mode fields of a message: its receipt, which serves as its lease id, and its visibility timeout.

import type { Claim, ClaimedHandouts, PopOutcome } from '../../commands/outcomes.ts';
import type { Calendar } from '../../features/clock/calendar.ts';
import { fragment } from '../../responses/json-writer.ts';
import type { ReceiptSigner } from './receipt.ts';

const US_PER_MS = 1000;
const NO_MEMBERS = fragment('');

/** Consecutive messages of a partition that differ in nothing but their offsets. */
type ReceiptRun = readonly [
  count: number,
  token: string,
  deliveryAttempt: number,
  failureCount: number,
  deliveredAt: string,
  visibleAt: string,
  remainingMs: number,
];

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
    return this.#signer.sign(key, fieldsOf(claim, position, offset ?? offsetOf(claim, position)));
  }

  /** The member `receipts` beside frames. All groups must be in pop mode. */
  runs(): ReceiptRun[] {
    const { key, nowUs } = this.#outcome.receipts!;
    // Most runs of a pop have the same times.
    const times = new Map<number, string>();
    const timeOf = (us: number): string =>
      times.get(us) ?? times.set(us, this.#calendar.formatMs(us)).get(us)!;
    return this.#outcome.claims.flatMap((claim) => {
      const { attempts, failures, deliveredUs, visibleUs } = claim.handouts!;
      return runsOf(claim).map(({ position, offset, count }): ReceiptRun => {
        const fields = fieldsOf(claim, position, offset);
        fields.push(count);
        return [
          count,
          this.#signer.sign(key, fields),
          attempts[position]!,
          failures[position]!,
          timeOf(deliveredUs[position]!),
          timeOf(visibleUs[position]!),
          Math.max(0, Math.floor((visibleUs[position]! - nowUs) / US_PER_MS)),
        ];
      });
    });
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

function fieldsOf(
  { partitionNumber, handouts }: Claim,
  position: number,
  offset: number,
): number[] {
  const { group, epoch, turn, attempts, generations } = handouts!;
  return [partitionNumber, group, epoch, turn, offset, attempts[position]!, generations[position]!];
}

function runsOf({ spans, handouts }: Claim): Record<'position' | 'offset' | 'count', number>[] {
  const { attempts, generations, failures, deliveredUs, visibleUs } = handouts!;
  const runs: ReturnType<typeof runsOf> = [];
  let run: (typeof runs)[number] | undefined;
  let at = 0;
  for (const { baseOffset, first, count } of spans) {
    for (let offset = baseOffset + first; offset < baseOffset + first + count; offset += 1) {
      const isAlike =
        run !== undefined &&
        offset === run.offset + run.count &&
        attempts[at] === attempts[at - 1] &&
        generations[at] === generations[at - 1] &&
        failures[at] === failures[at - 1] &&
        deliveredUs[at] === deliveredUs[at - 1] &&
        visibleUs[at] === visibleUs[at - 1];
      if (isAlike) run!.count += 1;
      else runs.push((run = { position: at, offset, count: 1 }));
      at += 1;
    }
  }
  return runs;
}

function offsetOf({ spans }: Claim, position: number): number {
  let left = position;
  for (const { baseOffset, first, count } of spans) {
    if (left < count) return baseOffset + first + left;
    left -= count;
  }
  return -1;
}
