// The queues that may have more finished jobs than their `keepFinishedJobs`. Every node adds to it, and only a leader
// removes a queue that has the option, so a new leader checks them all.

import { tableKey } from '../tables/table-keys.ts';
import { TurnIndex } from './background/turn-index.ts';
import type { Owner } from './background/turn-index.ts';

const NO_KEY = new Uint8Array(0);

export class JobLimits {
  readonly due = new TurnIndex();

  /** Has the leader look at a queue at once, unless it has planned to. */
  check(owner: Owner): void {
    if (this.due.table.get(tableKey(owner.tenant, owner.queue, NO_KEY)) === undefined)
      this.checkAt(owner, 1);
  }

  /** Infinity stands for never. */
  checkAt(owner: Owner, dueUs: number): void {
    this.due.set(owner, NO_KEY, dueUs);
  }
}
