// How long the leader takes for pops and acks of groups in pop mode, from the request to the committed answer.

import { Distribution } from '@queen-ts/engine';
import type { DistributionView } from '@queen-ts/engine';
import type { Outcome } from '@queen-ts/protocol';

const US_PER_SECOND = 1_000_000;

/** Buckets in seconds: from one synced write on a fast disk to the time limit of a request. */
const BOUNDS = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 5, 30];

/** These times as they are now, in seconds. */
export interface PopTimesView {
  /** Pops that delivered with receipts. */
  readonly claims: DistributionView;
  /** Requests that settled by receipt. */
  readonly acks: DistributionView;
}

/** Sorts answers into buckets. */
export class PopTimes {
  readonly #claims = new Distribution(BOUNDS);
  readonly #acks = new Distribution(BOUNDS);

  /** Notes an answer if it is one of those that count. */
  note(outcome: Outcome, durationUs: number): void {
    if (outcome.kind === 'settle') this.#acks.add(durationUs / US_PER_SECOND);
    else if (outcome.kind === 'pop' && outcome.receipts !== undefined) {
      this.#claims.add(durationUs / US_PER_SECOND);
    }
  }

  /** A copy. */
  view(): PopTimesView {
    return { claims: this.#claims.view(), acks: this.#acks.view() };
  }
}
