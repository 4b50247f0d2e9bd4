// A job that a worker completes with a result keeps it, however full the state budget is.

import { completed, readJobsById } from '@queen-ts/engine';
import type { Entry } from '@queen-ts/raft';
import type { Facts, Invariant } from './invariant.ts';

/** The records are read after so many entries. */
const REVIEW_ENTRIES = 16;

export class ResultsKept implements Invariant {
  readonly name = 'a full budget loses no result';
  readonly #facts: Facts;
  /** By id, the results that workers have sent for a job. */
  readonly #sent = new Map<string, Set<string>>();
  /** By id, the tenant of each such job that has not been seen to end. */
  readonly #open = new Map<string, string>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  /** Call it before a request that has a result. */
  sending(tenant: string, id: string, result: string): void {
    this.#sent.set(id, (this.#sent.get(id) ?? new Set<string>()).add(result));
    this.#open.set(id, tenant);
  }

  committed({ index }: Entry): string | undefined {
    if (index % REVIEW_ENTRIES !== 0) return undefined;
    const { engine } = this.#facts.committed;
    for (const [id, tenant] of this.#open) {
      const view = engine.view(engine.nowUs).as({ tenant });
      const { jobs, missing } = completed(readJobsById(view, [id], true));
      if (jobs.length + missing.length > 0) this.#open.delete(id);
      for (const { job, resultLost } of jobs) {
        if (resultLost) return `job ${id} has lost its result`;
        if (
          job.result !== undefined &&
          !this.#sent.get(id)!.has(Buffer.from(job.result).toString())
        )
          return `job ${id} has a result that no worker has sent`;
      }
    }
    return undefined;
  }
}
