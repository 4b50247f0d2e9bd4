// A lane holds the messages of its topic that hash to it, in the order of the log and without holes. A read returns
// only what is committed, and a linearizable one sees all that was committed when it began.

import { encodeUtf8 } from '@queen-ts/base';
import { EFFECT, laneOf } from '@queen-ts/protocol';
import type { Effect } from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { valuesOf } from '../facts/ledger.ts';
import { valueOf } from '../facts/message-value.ts';
import type { Facts, Invariant, LaneResponse } from './invariant.ts';

/** What the appends of a topic's partitions say that a lane must hold. */
interface LaneFacts {
  readonly records: {
    readonly index: number;
    readonly partition: string;
    readonly value: number;
  }[];
  /** Its starts, oldest first, each with the entry that set it. */
  readonly starts: { readonly index: number; readonly offset: number }[];
}

/** Watches appends, trims and reads of lanes. */
export class Lanes implements Invariant {
  readonly name = 'lanes hold every message of their topic';
  readonly #facts: Facts;
  readonly #lanes = new Map<string, LaneFacts>();
  readonly #deleted = new Set<number>();
  readonly #compacted = new Set<number>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  effect(effect: Effect, { index }: { index: number }, entry: Entry): undefined {
    if (effect.kind === 'laneTrim') {
      this.#lane(effect.queue, effect.lane).starts.push({ index, offset: effect.firstOffset });
    }
    if (effect.kind === EFFECT.QUEUE_DELETE) this.#deleted.add(effect.queue);
    if (effect.kind !== EFFECT.APPEND) return;
    const { ledger } = this.#facts;
    const { kafkaPartitions, kafkaCleanup } = ledger.optionsOf(effect.partition);
    if (kafkaPartitions === undefined) return;
    const { queueNumber, name: partition } = ledger.partition(effect.partition)!;
    if (kafkaCleanup) this.#compacted.add(queueNumber);
    const name = encodeUtf8(partition);
    const { records } = this.#lane(queueNumber, laneOf(name, 0, name.length, kafkaPartitions));
    for (const value of valuesOf(effect, entry)) records.push({ index, partition, value });
  }

  laneRead({ request, result, committedBefore, records }: LaneResponse): string | undefined {
    const { start, end, mark } = result;
    const lane = this.#lane(mark.queue, mark.lane);
    const what = `a read of lane ${mark.lane} of queue ${mark.queue} reports [${start}, ${end})`;
    if (end > lane.records.length) return `${what}, but ${lane.records.length} are committed`;
    const isBefore = ({ index }: { index: number }): boolean => index <= committedBefore;
    const startMin = lane.starts.findLast(isBefore)?.offset ?? 0;
    const endMin = lane.records.findLastIndex(isBefore) + 1;
    if (start < startMin || end < endMin) return `${what}, but it was [${startMin}, ${endMin})`;
    // Records that were removed since the read began may be missing, or purged.
    const isTrimmed = (lane.starts.at(-1)?.offset ?? 0) > request.offset;
    if (isTrimmed || this.#deleted.has(mark.queue)) return undefined;
    const read = records();
    const found = read.map(({ partition, text }) => {
      return `${partition}:${valueOf(encodeUtf8(text), 0)}`;
    });
    // Compaction may leave out a record that has a successor with its key.
    const offsets = new Set(read.map(({ offset }) => offset));
    const newest = new Map(lane.records.map(({ partition }, offset) => [partition, offset]));
    const isDue = (partition: string, offset: number): boolean =>
      !this.#compacted.has(mark.queue) || offsets.has(offset) || newest.get(partition) === offset;
    const expected = lane.records
      .slice(request.offset, end)
      .filter(({ partition }, i) => isDue(partition, request.offset + i))
      .slice(0, request.countMax)
      .map(({ partition, value }) => `${partition}:${value}`);
    return found.join() === expected.join()
      ? undefined
      : `${what} and ${found.join()} from ${request.offset} on, not ${expected.join()}`;
  }

  #lane(queue: number, lane: number): LaneFacts {
    const facts = this.#lanes.get(`${queue}/${lane}`) ?? { records: [], starts: [] };
    this.#lanes.set(`${queue}/${lane}`, facts);
    return facts;
  }
}
