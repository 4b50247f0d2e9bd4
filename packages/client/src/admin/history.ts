// All events of one entity in order, read page by page without a consumer group.

import { invalidArgument, QueenError } from '../errors.ts';
import type { HttpClient } from '../http/http-client.ts';
import { knownKeys, wholeNumber } from '../input/arguments.ts';
import { fetchEntries, outOfRange } from './partition-reads.ts';
import type { FetchedPartition, FetchEntry } from './partition-reads.ts';

/** Options of `history()`. */
export interface HistoryOptions {
  /** The first offset to read. Default: 0. */
  readonly from?: number | undefined;
}

type Event<T> = FetchedPartition<T>['records'][number];

/** The events of a partition, up to its end when the iteration begins. Each iteration reads them anew. */
export class EntityHistory<T = unknown> implements AsyncIterable<Event<T>> {
  readonly #http: HttpClient;
  readonly #place: { readonly queue: string; readonly partition: string };
  readonly #from: number;
  #nextOffset: number | undefined;

  constructor(http: HttpClient, queue: string, partition: string, options: HistoryOptions) {
    if (typeof options !== 'object' || options === null)
      throw invalidArgument('history() takes an object, such as { from: 10 }');
    knownKeys('history()', options, ['from']);
    this.#http = http;
    this.#place = { queue, partition };
    this.#from = wholeNumber('from', options.from ?? 0, 0);
  }

  /** The offset that the next appended event gets. It is known once an iteration has reached the end. */
  get nextOffset(): number {
    if (this.#nextOffset !== undefined) return this.#nextOffset;
    throw invalidArgument('nextOffset is not known yet: iterate over the whole history first');
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Event<T>> {
    this.#nextOffset = undefined;
    const first = await this.#page(this.#from);
    // Only a history with a replayed dead letter needs memory that grows with its length.
    let ids: Map<string, string> | undefined;
    for await (const event of this.#records(this.#from, first.highWatermark, first)) {
      if (event.lost) {
        const { offset } = event;
        const message = `offset ${offset} of partition ${JSON.stringify(this.#place.partition)} was lost with a damaged file: restore a backup, or go on with { from: ${offset + 1} }`;
        throw new QueenError('message_lost', message, { status: 200, body: { offset } });
      }
      // A replayed dead letter is a copy. It counts only if this partition does not have its original, or if it changes the payload.
      const isCopy = event.originalTransactionId !== undefined;
      if (isCopy) ids ??= await this.#idsBefore(event.offset, first);
      const isKnown = ids !== undefined && !noteChange(ids, event);
      if (!isCopy || !isKnown) yield event;
    }
    this.#nextOffset = first.highWatermark;
  }

  /** The latest payload hash of each id, from the partition's start on. Retention may pass this read only where nobody asked for the events. */
  async #idsBefore(end: number, { logStartOffset }: FetchEntry): Promise<Map<string, string>> {
    const ids = new Map<string, string>();
    for (let from = logStartOffset; ;) {
      try {
        for await (const event of this.#records(from, end)) noteChange(ids, event);
        return ids;
      } catch (error) {
        const page = (error as QueenError).body as Partial<FetchEntry> | undefined;
        const start = page?.logStartOffset ?? from;
        if (start <= from || start > this.#from) throw error;
        from = start;
      }
    }
  }

  async *#records(from: number, end: number, first?: FetchEntry): AsyncGenerator<Event<T>> {
    for (let [offset, page] = [from, first]; offset < end; page = undefined) {
      const { records } = page ?? (await this.#page(offset));
      for (const record of records) if (record.offset < end) yield record as Event<T>;
      if (records.length === 0) throw this.#truncated(offset, 'it was removed during the read');
      offset = records.at(-1)!.offset + 1;
    }
  }

  async #page(offset: number): Promise<FetchEntry> {
    const { queue, partition } = this.#place;
    const entries = [{ queue, partition, offset }];
    const body = await fetchEntries(this.#http, entries, true);
    const page = body.entries[0]!;
    if (page.error === 'UNKNOWN_TOPIC_OR_PARTITION') {
      const message = `there is no queue ${JSON.stringify(queue)}: check the name, or create the queue`;
      throw new QueenError('queue_not_found', message, { status: 200, body });
    }
    const { logStartOffset } = page;
    if (offset < logStartOffset) {
      const advice = `its older events were removed. Read the rest with { from: ${logStartOffset} }`;
      throw this.#truncated(offset, advice, page);
    }
    if (offset > page.highWatermark) throw outOfRange(offset, page, body);
    return page;
  }

  #truncated(offset: number, why: string, body?: FetchEntry): QueenError {
    const message = `partition ${JSON.stringify(this.#place.partition)} no longer has offset ${offset}: ${why}`;
    return new QueenError('history_truncated', message, { status: 200, body });
  }
}

/** Records an event under its first transaction id, and returns whether the id is new or had another payload. */
function noteChange(ids: Map<string, string>, event: Event<unknown>): boolean {
  const [id, hash] = [event.originalTransactionId ?? event.transactionId, hashOf(event.payload)];
  const isChange = ids.get(id) !== hash;
  ids.set(id, hash);
  return isChange;
}

/** A 64-bit hash, as text. */
function hashOf(payload: unknown): string {
  const text = JSON.stringify([payload], (_, it: unknown) =>
    typeof it === 'bigint' ? `${it}n` : it,
  );
  let [a, b] = [1, 1];
  for (let i = 0; i < text.length; i += 1) {
    a = Math.imul(a ^ (a >>> 15) ^ text.charCodeAt(i), 0x9e3779b1);
    b = Math.imul(b ^ (b >>> 13) ^ text.charCodeAt(i), 0x85ebca77);
  }
  return `${a} ${b}`;
}
