// The jobs that someone waits for the leader to act on, by tenant and queue. All of it is derived.

import { TurnIndex } from '../../../state/background/turn-index.ts';
import { WaitingLines } from '../../../state/background/waiting-lines.ts';
import type { Waiter } from '../../../state/background/waiting-lines.ts';
import type { State } from '../../../state/state.ts';
import { OrderedTable } from '../../../tables/ordered-table.ts';
import { prefixRange, splitTableKey, tableKey } from '../../../tables/table-keys.ts';
import { hashOfNames, lastNumber, numbersKey, WIDE } from './keys.ts';
import {
  JOB_FLAG,
  awaitsResult,
  hasFlag,
  isHeldJob,
  isOpenPipeline,
  isSuspended,
  overdueUs,
} from './record.ts';
import type { Job } from './record.ts';

export class JobTurns {
  /** By serial: the held jobs that will become due, the jobs that await their result or have a deadline, and the suspended ones. */
  readonly due = new TurnIndex();
  /** The `PARKED` jobs that this leader has found no room for. */
  readonly blocked = new WaitingLines(WIDE);
  /** By serial: the open pipelines, which are to fail. */
  readonly pipelines = new TurnIndex();
  /** By serial: the `ENDED` rows, under the queue of the job that has ended. */
  readonly ended = new TurnIndex();
  /** By serial: the owner in {@link ended}, which outlasts the job's record. */
  readonly #endedOwners = new OrderedTable({ usedBytes: 0 });
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
  }

  /** Follows the change of a record, whose row now has `deadlineUs`. */
  update(old: Job | undefined, job: Job | undefined, deadlineUs = Infinity): void {
    if (old && isOpenPipeline(old)) this.pipelines.set(old, numbersKey(old.serial), Infinity);
    if (job && isOpenPipeline(job)) this.pipelines.set(job, numbersKey(job.serial), job.updatedUs);
    if (old !== undefined && isUrgent(old)) {
      this.due.set(old, numbersKey(old.serial), Infinity);
      if (isParked(old)) this.blocked.remove(this.waiterOf(old));
    }
    if (job !== undefined && isUrgent(job))
      this.due.set(job, numbersKey(job.serial), isParked(job) ? dueUsOf(job) : deadlineUs);
  }

  /** The serial of the job in {@link due} that has the earliest deadline in the queue of `job`, which must be there. */
  firstOfQueue({ tenant, queue }: Job): number {
    const { from, toExclusive } = prefixRange(tableKey(tenant, queue, ''));
    return lastNumber(this.due.table.firstDueIn(Infinity, from, toExclusive)!.key);
  }

  /** Moves a `PARKED` job from {@link due} to {@link blocked}. */
  block(job: Job): void {
    this.due.set(job, numbersKey(job.serial), Infinity);
    const waiter = this.waiterOf(job);
    this.blocked.add(waiter);
    this.blocked.retry(waiter, this.#state.nowUs);
  }

  /** A job as {@link blocked} has it. Its place ends with its serial. */
  waiterOf(job: Job): Waiter {
    const { tenant, queue, partition, serial } = job;
    const [line] = hashOfNames(this.#state, tenant, partition);
    return { tenant, queue, place: numbersKey(line, dueUsOf(job), serial) };
  }

  /** Follows the addition of an `ENDED` row. */
  setEnded(tenant: string, serial: number, queue: string, deadlineUs: number): void {
    const key = numbersKey(serial);
    this.ended.set({ tenant, queue }, key, deadlineUs);
    this.#endedOwners.set(key, tableKey(tenant, queue));
  }

  clearEnded(tenant: string, serial: number): void {
    const key = numbersKey(serial);
    const queue = splitTableKey(this.#endedOwners.get(key)!.value, 1)[1]!;
    this.ended.set({ tenant, queue }, key, Infinity);
    this.#endedOwners.delete(key);
  }
}

function isUrgent(job: Job): boolean {
  return isHeldJob(job) || awaitsResult(job) || isSuspended(job) || overdueUs(job) < Infinity;
}

function isParked(job: Job): boolean {
  return hasFlag(job, JOB_FLAG.PARKED) && isHeldJob(job);
}

function dueUsOf({ dueUs, updatedUs }: Job): number {
  return dueUs || updatedUs;
}
