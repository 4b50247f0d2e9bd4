// Enters the messages that jobs keep from their groups into the table of skips: those of cancelled jobs, by their records,
// former places and tombstones, and that of a job which was completed before its ack, for the group that ran it.

import { decodeUtf8 } from '@queen-ts/base';
import type { Audience } from '../../../state/skips/skips.ts';
import { StateBudget } from '../../../state/state-budget.ts';
import type { State } from '../../../state/state.ts';
import type { OrderedTable } from '../../../tables/ordered-table.ts';
import type { Row } from '../../../tables/page.ts';
import { SortedRows } from '../../../tables/sorted-rows.ts';
import {
  SIDE,
  decodeTombstone,
  lastNumber,
  placeIn,
  sideKey,
  splitSideKey,
} from '../records/keys.ts';
import { JOB_FLAG, hasFlag, isWithheld, sharedPlaces } from '../records/record.ts';
import type { Job, JobPlace } from '../records/record.ts';

export class SkippedPlaces {
  readonly #state: State;
  /** (queue, partition, number of its cancelled jobs). */
  readonly #counts: SortedRows;
  /** By the serial of a job that has a `CANCELLATION` row, its group. */
  readonly #cancellations = new Map<number, Audience>();

  constructor(state: State) {
    this.#state = state;
    this.#counts = new SortedRows(3, state.feature(StateBudget));
  }

  /** The first partition of a queue, from this one on, that has a cancelled job. */
  partitionFrom(queue: number, partition: number): number | undefined {
    return this.#counts.ceiling([queue, partition], 1)?.[1];
  }

  /** Jobs share the rows of the table, so their bytes belong to none. */
  followRecord(old: Job | undefined, job: Job | undefined): void {
    if (!isWithheld(old) && !isWithheld(job)) return;
    const [before, after] = [old, job].map((it) => (isWithheld(it) ? it!.places : []));
    const kept = audienceOf(old) === audienceOf(job) ? sharedPlaces(before!, after!) : 0;
    for (const place of before!.slice(kept)) this.#add(place, audienceOf(old), -1);
    for (const place of after!.slice(kept)) this.#add(place, audienceOf(job), 1);
  }

  /** Call it after a row has entered `side`, or with `sign` -1 before it leaves. */
  followSide(side: OrderedTable, kind: string, row: Row, sign: number): void {
    const { key, value } = row;
    if (kind === SIDE.TOMBSTONE) {
      const { group, first, last } = decodeTombstone(row);
      this.#add({ ...placeIn(key), offset: first }, group, sign, last - first + 1);
    } else if (kind === SIDE.FORMER && this.#cancellations.has(lastNumber(key, 3)))
      this.#add(placeIn(key), this.#cancellations.get(lastNumber(key, 3)), sign);
    else if (kind === SIDE.CANCELLATION) {
      const [serial, group] = [lastNumber(key), decodeUtf8(value, 0, value.length) || undefined];
      if (sign > 0) this.#cancellations.set(serial, group);
      else this.#cancellations.delete(serial);
      const prefix = sideKey(splitSideKey(key)[0], SIDE.FORMER, serial);
      for (const former of side.rows({ prefix })) this.#add(placeIn(former.key), group, sign);
    }
  }

  #add({ queue, partition, offset }: JobPlace, audience: Audience, sign: number, count = 1): void {
    this.#state.skips.skip(
      { partition, from: offset, toExclusive: offset + count },
      audience,
      sign,
    );
    if (typeof audience === 'number') return;
    const old = this.#counts.first([queue, partition]);
    const sum = (old?.[2] ?? 0) + sign * count;
    if (old !== undefined) this.#counts.delete(old);
    if (sum > 0) this.#counts.add([queue, partition, sum]);
  }
}

/** Whether a partition has a cancelled job of any group. */
export function hasCancelledIn(
  state: State,
  { queue, partition }: Omit<JobPlace, 'offset'>,
): boolean {
  return state.feature(SkippedPlaces).partitionFrom(queue, partition) === partition;
}

function audienceOf(job: Job | undefined): Audience {
  return job !== undefined && hasFlag(job, JOB_FLAG.UNACKED) ? job.runner : job?.group;
}
