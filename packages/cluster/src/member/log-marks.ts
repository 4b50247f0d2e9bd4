// Identifies entries of a node's log by content, for the comparison in history-check.ts.

import { crc32 } from '@node-rs/crc32';
import type { HeadMark } from '@queen-ts/base';
import type { LogStore, RaftStatus } from '@queen-ts/raft';

/** The most entries read in one search for a command. */
const SEARCH_MAX = 64;

/** Compacted records that are tried in a search; each costs a binary search. */
const COMPACTED_MAX = 8;

/** One entry, identified by content. The head of a command holds its time in microseconds. */
export interface Mark {
  readonly index: number;
  /** Undefined for a compacted entry. */
  readonly term: number | undefined;
  readonly headChecksum: number;
  readonly isCommand: boolean;
}

/** Reads marks from the durable part of a node's log, within one turn. */
export class LogMarks {
  readonly status: RaftStatus;
  readonly #log: LogStore;

  constructor({ raftStatus, log }: { readonly raftStatus: RaftStatus; readonly log: LogStore }) {
    this.status = raftStatus;
    this.#log = log;
  }

  /** Undefined if the entry is not durable, was purged or rewritten, or a snapshot is replacing the log. */
  at(index: number): Mark | undefined {
    const log = this.#log;
    const { persistedIndex, firstIndex } = this.status;
    if (index < 1 || index > persistedIndex || firstIndex !== log.firstIndex) return undefined;
    const entry =
      index < firstIndex
        ? log.nextCompacted?.(index, index + 1)
        : log.entries({ from: index, toExclusive: index + 1, maxBytes: 0 })[0];
    if (entry === undefined) return this.#moved((mark) => mark.index === index);
    if ('isRewritten' in entry && entry.isRewritten) return undefined;
    const isCommand = entry.type === 'command';
    return { index, term: log.term(index), headChecksum: crc32(entry.head), isCommand };
  }

  commandAtOrBefore(index: number): Mark | undefined {
    const from = Math.min(index, this.status.persistedIndex);
    for (let at = from; at > Math.max(0, from - SEARCH_MAX); at--) {
      const mark = this.at(at);
      if (mark?.isCommand === true) return mark;
    }
    return undefined;
  }

  /** The newest command up to `index` that is compacted and unchanged, across any deleted range. */
  compactedAtOrBefore(index: number): Mark | undefined {
    let at = Math.min(index, this.status.firstIndex - 1);
    for (let tries = 0; tries < COMPACTED_MAX && at > 0; tries++, at--) {
      at = this.#lastCompactedUpTo(at);
      const mark = this.at(at);
      if (mark?.isCommand === true) return mark;
    }
    return this.#moved((mark) => mark.index <= index);
  }

  /** The first committed command in the log whose term is later than `term`. */
  firstCommandAfterTerm(term: number): Mark | undefined {
    const { firstIndex, commitIndex, persistedIndex } = this.status;
    if (firstIndex !== this.#log.firstIndex) return undefined;
    const last = Math.min(commitIndex, persistedIndex);
    let [low, high] = [firstIndex, last + 1];
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if ((this.#log.term(middle) ?? 0) > term) high = middle;
      else low = middle + 1;
    }
    for (let at = low; at <= Math.min(last, low + SEARCH_MAX); at++) {
      const mark = this.at(at);
      if (mark?.isCommand === true) return mark;
    }
    return undefined;
  }

  /** The newest wanted mark of those that the message store keeps of deleted entries. */
  #moved(isWanted: (mark: HeadMark) => boolean): Mark | undefined {
    const mark = this.#log.messages?.marks.findLast(isWanted);
    return mark && { ...mark, term: undefined, isCommand: true };
  }

  /** The highest compacted index up to `index`; 0 if there is none. */
  #lastCompactedUpTo(index: number): number {
    if (this.status.firstIndex !== this.#log.firstIndex) return 0;
    let [found, high] = [0, index];
    while (found < high) {
      const middle = Math.ceil((found + high) / 2);
      const record = this.#log.nextCompacted?.(middle, high + 1);
      if (record === undefined) high = middle - 1;
      else found = record.index;
    }
    return found;
  }
}
