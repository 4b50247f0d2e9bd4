// Reads a queue by offset: asks which partitions have changed, and fetches what is new in them.

import { QueenError } from '@queen-ts/client';
import type { ChangedPartitions, FetchedPartition, QueueBuilder } from '@queen-ts/client';
import type { ShownMessage } from './message-columns.ts';

const PARTITIONS_PER_FETCH = 64;
const BYTES_PER_PARTITION = 256 * 1024;

type Partition = ChangedPartitions['partitions'][number];

/** A message as it is stored. */
export interface StoredMessage extends ShownMessage {
  readonly createdAt: string;
}

/** A position in every partition of a queue, or in one. */
export class QueueReader {
  /** Whether the last read left messages behind, because retention or a slower member got in its way. */
  isBehind = false;
  readonly #queue: QueueBuilder;
  readonly #only: string | undefined;
  /** By partition id, since a partition that is created again starts at offset 0. */
  readonly #next = new Map<string, number>();
  #safeTime: string | null = null;

  constructor(queue: QueueBuilder, partition: string | undefined) {
    this.#queue = queue;
    this.#only = partition;
  }

  /** Returns the newest `count` messages, oldest first, and moves to the end. */
  async readLast(count: number): Promise<StoredMessage[]> {
    const { partitions, safeTime } = await this.#changed();
    partitions.sort((a, b) => compare(b.lastWriteAt ?? '', a.lastWriteAt ?? ''));
    let newest: StoredMessage[] = [];
    for (const partition of count === 0 ? [] : partitions) {
      if (newest.length === count && (partition.lastWriteAt ?? '') <= newest[0]!.createdAt) break;
      this.#next.set(partition.id, partition.lastOffset + 1 - count);
      for await (const messages of this.#read([partition])) newest = newest.concat(messages);
      newest = newest.toSorted(byTime).slice(-count);
    }
    for (const { id, lastOffset } of partitions) this.#next.set(id, lastOffset + 1);
    this.#safeTime = safeTime;
    this.isBehind = false;
    return newest;
  }

  /** Yields what was stored since the last read, in order within each partition. */
  async *readNew(): AsyncGenerator<StoredMessage[]> {
    const { partitions, safeTime } = await this.#changed();
    this.isBehind = false;
    for (let i = 0; i < partitions.length; i += PARTITIONS_PER_FETCH) {
      yield* this.#read(partitions.slice(i, i + PARTITIONS_PER_FETCH));
    }
    if (!this.isBehind) this.#safeTime = safeTime;
  }

  async #changed(): Promise<ChangedPartitions> {
    const { partitions, safeTime } = await this.#queue.changedSince(this.#safeTime);
    const isWanted = ({ name }: Partition): boolean => name === (this.#only ?? name);
    return { partitions: partitions.filter(isWanted), safeTime };
  }

  async *#read(partitions: readonly Partition[]): AsyncGenerator<StoredMessage[]> {
    const nextOf = ({ id, logStart }: Partition): number =>
      Math.max(logStart, this.#next.get(id) ?? 0);
    for (;;) {
      const open = partitions.filter((partition) => nextOf(partition) <= partition.lastOffset);
      if (open.length === 0) return;
      const fetched = await this.#fetch(new Map(open.map((it) => [it.name, nextOf(it)])));
      const messages = open.flatMap(({ id, name, lastOffset }) => {
        const records = fetched.get(name)?.records.filter((it) => it.offset <= lastOffset) ?? [];
        if (records.length > 0) this.#next.set(id, records.at(-1)!.offset + 1);
        return records.map(({ payload: data, ts: createdAt, ...record }) => ({
          partition: name,
          ...record,
          createdAt,
          data,
        }));
      });
      if (messages.length === 0) break;
      yield messages.toSorted(byTime);
    }
    this.isBehind = true;
  }

  async #fetch(offsets: Map<string, number>): Promise<Map<string, FetchedPartition>> {
    try {
      const options = { offsets, maxBytes: BYTES_PER_PARTITION };
      return await this.#queue.fetch([...offsets.keys()], options);
    } catch (error) {
      if (error instanceof QueenError && error.code === 'offset_out_of_range') return new Map();
      throw error;
    }
  }
}

function byTime(a: StoredMessage, b: StoredMessage): number {
  return compare(a.createdAt, b.createdAt);
}

function compare(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
