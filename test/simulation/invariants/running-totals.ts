// The running totals of queues and groups equal a count of every partition. Reading them also adds the dirty
// partitions, so that later effects update the totals in place.

import type { Engine } from '@queen-ts/engine';
import { checkTotals } from '@queen-ts/engine/testing';
import type { Entry } from '@queen-ts/raft';
import { TENANT } from '../mixed/scene.ts';
import type { Facts, Invariant } from './invariant.ts';

/** Entries between two counts. Changes pile up in between, as they do between the reads of a real node. */
const COUNT_EVERY = 16;

/** Counts in the reference engine during the run, and in every member at the end. A difference throws. */
export class RunningTotals implements Invariant {
  readonly name = 'totals equal a full count';
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  taken({ index }: Entry): undefined {
    if (index % COUNT_EVERY === 0) count(this.#facts.committed.engine);
  }

  finished(): undefined {
    count(this.#facts.committed.engine);
    for (const { running } of this.#facts.memberships.members()) {
      const engine = running?.broker?.replica.engine;
      if (engine !== undefined) count(engine);
    }
  }
}

function count(engine: Engine): void {
  checkTotals(engine, engine.state.nowUs);
  checkTotals(engine, engine.state.nowUs, TENANT);
}
