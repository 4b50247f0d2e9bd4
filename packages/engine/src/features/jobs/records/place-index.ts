// Finds jobs by the places of their messages, without reading a message. All of it is derived from the records.

import { GuardedMessages } from '../../../state/skips/guarded.ts';
import { StateBudget } from '../../../state/state-budget.ts';
import type { State } from '../../../state/state.ts';
import { SortedRows } from '../../../tables/sorted-rows.ts';
import type { Numbers } from '../../../tables/sorted-rows.ts';
import { addTo } from '../../../tables/sums.ts';
import {
  JOB_FLAG,
  hasFlag,
  isGuarded,
  isOpenState,
  isPending,
  isSuspended,
  isWithheld,
  keepsMessage,
  sharedPlaces,
} from './record.ts';
import type { Job, JobPlace } from './record.ts';

const NO_PLACES: readonly JobPlace[] = [];

/** A place with the serial of its job. */
export interface Placed extends JobPlace {
  readonly serial: number;
}

export class PlaceIndex {
  /** By queue number: its active places that are of sealed jobs. */
  readonly sealed = new Map<number, number>();
  /** The active places beyond the first of each job: the copies that routes have made. */
  copyCount = 0;
  /** (queue, partition, offset, serial) of the active places: those whose delivery changes a record or is prevented. */
  readonly #active: SortedRows;
  /** (partition, offset, serial) of the open jobs that have ended a step. */
  readonly #stepped: SortedRows;
  /** (queue, serial) of the failed jobs that keep their message. */
  readonly #kept: SortedRows;
  /** (partition, offset, 1 if it is a former place, serial) of the other messages of jobs that can still be cancelled. */
  readonly #dormant: SortedRows;
  /** By queue number: the active places of open jobs with durable steps. */
  readonly durable: Map<number, number> = new Map();
  /** By queue number and group: the active places of jobs for that group. */
  readonly #namedGroups = new Map<number, Map<string, number>>();
  readonly #state: State;

  constructor(state: State) {
    const budget = state.feature(StateBudget);
    this.#state = state;
    this.#active = new SortedRows(4, budget);
    this.#stepped = new SortedRows(3, budget);
    this.#kept = new SortedRows(2, budget);
    this.#dormant = new SortedRows(4, budget);
  }

  /** The serial of the job at an active place, or 0. */
  serialAt({ queue, partition, offset }: JobPlace): number {
    return this.#active.first([queue, partition, offset])?.[3] ?? 0;
  }

  /** The first active place from a place on, in its partition or in all of its queue. */
  activeFrom(
    { queue, partition, offset }: JobPlace,
    within: 'partition' | 'queue' = 'partition',
  ): Placed | undefined {
    const row = this.#active.ceiling([queue, partition, offset], within === 'queue' ? 1 : 2);
    return row && { queue, partition: row[1]!, offset: row[2]!, serial: row[3]! };
  }

  /** The first open job of a partition from a place on that has ended a step. */
  steppedFrom({ queue, partition, offset }: JobPlace): Placed | undefined {
    const row = this.#stepped.ceiling([partition, offset], 1);
    return row && { queue, partition, offset: row[1]!, serial: row[2]! };
  }

  /** The serials of a queue's oldest failed jobs that keep their message. */
  firstKept(queue: number, countMax: number): number[] {
    return this.#kept.firstRows([queue], countMax).map((row: Numbers) => row[1]!);
  }

  /** The first dormant place of a partition from a place on. Its record may be gone. */
  dormantFrom({ queue, partition, offset }: JobPlace): Placed | undefined {
    const row = this.#dormant.ceiling([partition, offset], 1);
    return row && { queue, partition, offset: row[1]!, serial: row[3]! };
  }

  /** The number of a queue's held jobs. */
  countHeld(queue: number): number {
    return this.#active.countOf([queue, 0]);
  }

  /** The serials of the oldest of them. */
  firstHeld(queue: number, countMax: number): number[] {
    return this.#active.firstRows([queue, 0], countMax).map((row: Numbers) => row[3]!);
  }

  /** Whether an open job in a queue names this group. */
  namesGroup(queue: number, group: string): boolean {
    return this.#namedGroups.get(queue)?.has(group) === true;
  }

  /** Follows the change of a record, in time proportional to the places that change. */
  update(old: Job | undefined, job: Job | undefined): void {
    const [before, after] = [activePlaces(old), activePlaces(job)];
    const isAlike =
      isSuspended(old) === isSuspended(job) &&
      isStepped(old) === isStepped(job) &&
      isGuarded(old) === isGuarded(job) &&
      old?.group === job?.group;
    const kept = isAlike ? sharedPlaces(before, after) : 0;
    for (let i = kept; i < before.length; i += 1) this.#placeActive(old!, before[i]!, -1);
    for (let i = kept; i < after.length; i += 1) this.#placeActive(job!, after[i]!, 1);
    this.copyCount += Math.max(0, after.length - 1) - Math.max(0, before.length - 1);
    if (keepsMessage(old)) this.#kept.delete([old!.places[0]!.queue, old!.serial]);
    if (keepsMessage(job)) this.#kept.add([job!.places[0]!.queue, job!.serial]);
    const [was, is] = [dormantPlaces(old), dormantPlaces(job)];
    const same = sharedPlaces(was, is);
    for (let i = same; i < was.length; i += 1) this.placeDormant(was[i]!, 0, old!.serial, -1);
    for (let i = same; i < is.length; i += 1) this.placeDormant(is[i]!, 0, job!.serial, 1);
  }

  /** Follows the completion of a plain job. */
  removePlain({ queue, partition, offset }: JobPlace, serial: number, group?: string): void {
    this.#active.toggle([queue, partition, offset, serial], -1);
    if (group !== undefined) this.#countGroup(queue, group, -1);
    this.count(queue, -1);
  }

  placeDormant(place: JobPlace, isFormer: 0 | 1, serial: number, change: number): void {
    this.#dormant.toggle([place.partition, place.offset, isFormer, serial], change);
    this.count(place.queue, change);
  }

  /** While a queue's count is 0, messaging does not call `JobHooks`. */
  count(number: number, change: number): void {
    const queue = this.#state.queues.get(number);
    if (queue !== undefined) queue.jobCount += change;
    this.#state.jobCount += change;
  }

  #placeActive(job: Job, { queue, partition, offset }: JobPlace, change: number): void {
    this.#active.toggle([queue, partition, offset, job.serial], change);
    if (isSuspended(job)) this.#state.skips.hold(partition, offset, job.group!, change);
    if (isGuarded(job))
      this.#state.feature(GuardedMessages).toggle(partition, offset, job.group!, change);
    if (isStepped(job)) this.#stepped.toggle([partition, offset, job.serial], change);
    if (isStepped(job) && hasFlag(job, JOB_FLAG.DURABLE)) addTo(this.durable, queue, change);
    if (hasFlag(job, JOB_FLAG.SEALED)) addTo(this.sealed, queue, change);
    if (job.group !== undefined) this.#countGroup(queue, job.group, change);
    this.count(queue, change);
  }

  #countGroup(queue: number, group: string, change: number): void {
    const groups = this.#namedGroups.get(queue) ?? new Map<string, number>();
    if (groups.size === 0) this.#namedGroups.set(queue, groups);
    addTo(groups, group, change);
    if (groups.size === 0) this.#namedGroups.delete(queue);
  }
}

function isStepped(job: Job | undefined): boolean {
  return job !== undefined && job.step > 0 && isOpenState(job.state);
}

/** A cancelled job must not be delivered, and a skipped one runs again if a seek brings it back. */
function activePlaces(job: Job | undefined): readonly JobPlace[] {
  if (job === undefined || job.phase === 'acked') return NO_PLACES;
  return isPending(job) || isWithheld(job) || job.state === 'removed' ? job.places : NO_PLACES;
}

/** A failed job can run again and then be cancelled, and so can one that awaits its result. */
function dormantPlaces(job: Job | undefined): readonly JobPlace[] {
  if (job?.state === 'failed') return keepsMessage(job) ? NO_PLACES : job.places;
  return job?.phase === 'acked' && job.state === 'running' ? job.places : NO_PLACES;
}
