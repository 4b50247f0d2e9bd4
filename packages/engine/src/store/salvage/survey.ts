// What the steps of a salvage share: the readable data, and the lists of losses and placeholders that they fill.

import { FAMILY } from '@queen-ts/base';
import type { DamagedRange, Placeholder, Remains } from '@queen-ts/base';
import type { BlockAddress, PayloadReader } from '@queen-ts/protocol';
import type { State } from '../../state/state.ts';

/** Consecutive messages of a partition, consecutive records of a Kafka partition, or one other stored item. */
export interface Loss {
  readonly kind:
    | 'messages'
    | 'records'
    | 'deadLetter'
    | 'timer'
    | 'transactionBatch'
    | 'jobData'
    | 'finishedJobs';
  readonly tenant: string;
  readonly queue: string | null;
  /** The partition, the number of the Kafka partition, the timer's key, the transactional id, the job's id, or the state of finished jobs. */
  readonly name: string;
  readonly offset: number | null;
  count: number;
}

/** One pass over a state. */
export class Survey {
  readonly state: State;
  readonly remains: Remains;
  /** Reads the entries that are not in segments yet. */
  readonly log: PayloadReader;
  readonly losses: Loss[] = [];
  readonly placeholders: Placeholder[] = [];

  constructor(state: State, remains: Remains, log: PayloadReader) {
    this.state = state;
    this.remains = remains;
    this.log = log;
  }

  /** The oldest damaged segment that may hold data of a queue or family from these entries. */
  damageOf(
    family: number,
    firstIndex: number,
    lastIndex: number = firstIndex,
  ): DamagedRange | undefined {
    return this.remains.damaged.find(
      (it) =>
        (it.family === family || (family > 0 && it.family === FAMILY.SMALL_QUEUES)) &&
        it.firstIndex <= lastIndex &&
        it.lastIndex >= firstIndex,
    );
  }

  isLost(
    family: number,
    { entryIndex: index, blockStart: from, blockSize, stream }: BlockAddress,
  ): boolean {
    if (this.damageOf(family, index) === undefined) return false;
    return this.remains.read({ index, from, toExclusive: from + blockSize, stream }) === undefined;
  }

  /** Adds a loss, or extends the last one. */
  note(loss: Loss): void {
    const last = this.losses.at(-1);
    const isSame = (['kind', 'tenant', 'queue', 'name'] as const).every(
      (it) => last?.[it] === loss[it],
    );
    if (isSame && (last!.offset ?? NaN) + last!.count === loss.offset) last!.count += loss.count;
    else this.losses.push(loss);
  }
}
