// The job that a submit was acknowledged with is run, or a command removes it that had not ended before the submit
// began. That no job stays open is part of liveness. The check reads records as a client does, so it knows no format.

import { completed, readJobsById } from '@queen-ts/engine';
import type { JobState } from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { isOpenState } from '../mixed/scene.ts';
import type { JobItem } from '../neighbours/user.ts';
import type { Facts, Invariant } from './invariant.ts';

/** The records are read after so many entries, or after a time that is shorter than any record is kept. */
const REVIEW_ENTRIES = 32;
const REVIEW_US = 400_000;

interface Tracked {
  readonly tenant: string;
  readonly queue: string;
  readonly dependsOn: readonly string[];
  /** When the latest submit began that was acknowledged with this job. */
  sentUs: number;
  /** Whether that submit got it for its key. */
  isFound: boolean;
  hasRun: boolean;
}

/** A command that removes the jobs of a queue, or one job. */
interface Removal {
  readonly queue?: string;
  readonly id?: string;
  /** The state in which it leaves a job. */
  readonly state: JobState;
  /** Infinity while it may still take effect. */
  answeredUs: number;
}

export class SubmitsRun implements Invariant {
  readonly name = 'an acknowledged submit is run or removed';
  readonly #facts: Facts;
  readonly #jobs = new Map<string, Tracked>();
  /** The acknowledged jobs whose end has not been seen. */
  readonly #open = new Set<string>();
  /** When each job was first seen to complete. */
  readonly #completedUs = new Map<string, number>();
  readonly #removals: Removal[] = [];
  #reviewedUs = 0;
  #problem: string | undefined;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  /** Call it before a submit, and its result with the ids that the submit was acknowledged with. */
  submitting(tenant: string, items: readonly JobItem[]): (ids: readonly string[]) => void {
    const sentUs = this.#facts.nowUs;
    for (const { id, queue, dependsOn = [] } of items)
      this.#jobs.set(id, { tenant, queue, dependsOn, sentUs, isFound: false, hasRun: false });
    return (ids) => {
      for (const id of ids) {
        const job = this.#jobs.get(id)!;
        if (sentUs > job.sentUs) Object.assign(job, { sentUs, isFound: true });
        this.#open.add(id);
      }
    };
  }

  /** Call it before a command that removes jobs, and its result when that has been answered. */
  removing(what: Omit<Removal, 'answeredUs'>): () => void {
    const removal = { ...what, answeredUs: Infinity };
    this.#removals.push(removal);
    return () => (removal.answeredUs = this.#facts.nowUs);
  }

  /** An acknowledged job of these queues that has not ended. */
  openJobIn(queues: readonly string[]): string | undefined {
    this.#review();
    return [...this.#open].find((id) => queues.includes(this.#jobs.get(id)!.queue));
  }

  /** It runs before the entry is applied, which may remove records after a long time without a leader. */
  committed({ index }: Entry): string | undefined {
    if (index % REVIEW_ENTRIES === 0 || this.#facts.nowUs - this.#reviewedUs > REVIEW_US)
      this.#review();
    return this.#problem;
  }

  finished(): string | undefined {
    return this.#problem;
  }

  #review(): void {
    const { committed, nowUs } = this.#facts;
    const { engine } = committed;
    this.#reviewedUs = nowUs;
    const ended = new Map<string, JobState | 'missing'>();
    const failedUs = new Map<string, number>();
    for (const [tenant, ids] of Map.groupBy(this.#open, (id) => this.#jobs.get(id)!.tenant)) {
      const view = engine.view(engine.nowUs).as({ tenant });
      const { jobs, missing } = completed(readJobsById(view, ids, false));
      for (const id of missing) ended.set(id, 'missing');
      for (const { job } of jobs) {
        this.#jobs.get(job.id)!.hasRun ||= job.attempts > 0;
        if (job.state === 'completed') this.#completedUs.set(job.id, job.finishedUs);
        if (job.state === 'failed') failedUs.set(job.id, job.finishedUs);
        if (!isOpenState(job.state)) ended.set(job.id, job.state);
      }
    }
    for (const [id, state] of ended) {
      this.#open.delete(id);
      if (this.#mayEnd(id, state, failedUs.get(id))) continue;
      const how = this.#jobs.get(id)!.isFound ? 'was found by its key' : 'was created';
      this.#problem ??= `job ${id} ${how}, and is ${state} without a run or a later command that removed it`;
    }
  }

  #mayEnd(id: string, state: JobState | 'missing', failedUs = 0): boolean {
    const { hasRun, queue, dependsOn, sentUs } = this.#jobs.get(id)!;
    if (hasRun) return true;
    // A dependency that was removed may be delivered again, and complete after its dependent has failed.
    const isLate = (it: string): boolean => (this.#completedUs.get(it) ?? Infinity) > failedUs;
    if (state === 'failed' && dependsOn.some(isLate)) return true;
    return this.#removals.some(
      (it) => (it.queue === queue || it.id === id) && it.state === state && it.answeredUs >= sentUs,
    );
  }
}
