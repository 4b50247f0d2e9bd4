// One bounded step of a search for messages. It visits partitions by number and each from its oldest
// message on. Numbers and offsets are the same on every node, so any node can take the next step.

import { encodeUtf8 } from '@queen-ts/base';
import type { BlockReader, BlockRecord } from '@queen-ts/protocol';
import { spanOf } from '../../messaging/pop/spans.ts';
import { openBlock } from '../../messaging/stored-blocks.ts';
import { BLOCK_READ_UNITS, partitionRow } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { hasOriginal } from '../routing/find-originals.ts';
import { keepMessage, listedMessage } from './message-list.ts';
import type { ListedMessage } from './message-list.ts';
import { partitionStatus } from './message-status.ts';
import type { PartitionStatus } from './message-status.ts';
import { hasSoughtId, rememberedOffset, soughtMessageId } from './messages.ts';
import type { SoughtMessageId } from './messages.ts';

/** The budget of a step and the costs of its parts, in the units of `EngineView`. */
const STEP_UNITS = 4096 * BLOCK_READ_UNITS;
const UNITS = { PARTITION: 2, LOOKUP: 32, ID: 2, PAYLOAD: 32 } as const;
const PAYLOAD_BYTES_PER_UNIT = 8;

/** A larger message is not searched, because reading it would stall the node. */
const SEARCHED_BYTES_MAX = 1024 * 1024;

/** Most matches that the lookup lists, because the cursor names each. The scan finds the others. */
const LISTED_MAX = 32;

/** The position at which a search resumes. */
export interface SearchPosition {
  /** A search for an id first asks the deduplication index about every partition, which reads no log. */
  readonly isLookup: boolean;
  readonly partition: number;
  readonly offset: number;
  /** The lookup's matches, as the offset for each partition number. The scan leaves them out. */
  readonly listed: ReadonlyMap<number, number>;
}

/** Decides about the payload of one message. Returns undefined if it cannot read it. */
export type PayloadTest = (
  block: BlockReader,
  ordinal: number,
  place: { readonly queue: string; readonly partition: string },
) => boolean | undefined;

/** Which messages to find. Empty names do not filter. Times are log time in microseconds, inclusive. */
export interface MessageSearch {
  readonly queue: string;
  readonly partition: string;
  readonly fromUs: number;
  readonly toUs: number;
  /** A transaction id, or a test of the payload. */
  readonly sought: string | PayloadTest;
  readonly limit: number;
  readonly position: SearchPosition | undefined;
}

/** The result of one step. */
export interface FoundMessages {
  readonly messages: readonly ListedMessage[];
  /** Messages that the step read from the log, and those whose payload it could not search. */
  readonly scanned: number;
  readonly skipped: number;
  /** Undefined when the search is complete. */
  readonly next: SearchPosition | undefined;
}

/** Takes one step. It may find nothing and still be incomplete. */
export function findMessages(view: EngineView, search: MessageSearch): Read<FoundMessages> {
  return new SearchStep(view, search).run();
}

class SearchStep {
  readonly #view: EngineView;
  readonly #search: MessageSearch;
  readonly #sought: SoughtMessageId | PayloadTest;
  readonly #partitionName: Uint8Array;
  readonly #messages: ListedMessage[] = [];
  readonly #listed: Map<number, number>;
  #isLookup: boolean;
  #partition: number;
  #offset: number;
  #unitsLeft = STEP_UNITS;
  #scanned = 0;
  #skipped = 0;
  #status: PartitionStatus | undefined;

  constructor(view: EngineView, search: MessageSearch) {
    const { sought, position } = search;
    this.#view = view;
    this.#search = search;
    this.#sought = typeof sought === 'string' ? soughtMessageId(view.state, sought) : sought;
    this.#partitionName = encodeUtf8(search.partition);
    this.#isLookup = typeof sought === 'string' && (position?.isLookup ?? true);
    this.#partition = position?.partition ?? 0;
    this.#offset = position?.offset ?? 0;
    this.#listed = new Map(position?.listed);
  }

  *run(): Read<FoundMessages> {
    const { queue } = this.#search;
    let isComplete = queue !== '' && this.#view.queueNamed(queue) === undefined;
    while (!isComplete && !this.#isSpent) {
      if (this.#wantedRow() !== 0) {
        if (this.#isLookup) yield* this.#lookUp();
        else if (!(yield* this.#scanPartition())) break;
      }
      const isFull = this.#isLookup && this.#listed.size >= LISTED_MAX;
      this.#partition = isFull ? 0 : this.#view.state.partitions.numbers.next(this.#partition);
      this.#offset = 0;
      if (this.#partition === 0) {
        isComplete = !this.#isLookup;
        this.#isLookup = false;
        // Return the matches from the deduplication index before the slow scan of the log begins.
        if (this.#messages.length > 0) break;
      }
      if (this.#spend(UNITS.PARTITION)) yield;
    }
    const next = {
      isLookup: this.#isLookup,
      partition: this.#partition,
      offset: this.#offset,
      listed: this.#listed,
    };
    const counts = { scanned: this.#scanned, skipped: this.#skipped };
    return { messages: this.#messages, ...counts, next: isComplete ? undefined : next };
  }

  get #isSpent(): boolean {
    return this.#unitsLeft <= 0 || this.#messages.length >= this.#search.limit;
  }

  #spend(units: number): boolean {
    this.#unitsLeft -= units;
    return this.#view.spend(units);
  }

  /** The row of the current partition; 0 when it is gone, hidden from the caller or filtered out. */
  #wantedRow(): number {
    const view = this.#view;
    const { queue, partition, fromUs } = this.#search;
    const { numbers, lastAppendUs } = view.state.partitions;
    const row = numbers.get(this.#partition);
    const owner = view.scope.queueOf(row);
    if (owner === undefined || (queue !== '' && owner.name !== queue)) return 0;
    if (partition !== '' && partitionRow(view, owner, this.#partitionName) !== row) return 0;
    return lastAppendUs.get(row) < fromUs ? 0 : row;
  }

  #rememberedOffset(): number | undefined {
    const sought = this.#sought;
    if (typeof sought === 'function') return undefined;
    return rememberedOffset(this.#view.state, { ...sought, partition: this.#partition });
  }

  *#lookUp(): Read<void> {
    const offset = this.#rememberedOffset();
    if (offset !== undefined) {
      this.#listed.set(this.#partition, offset);
      yield* this.#add(offset);
    }
    if (this.#spend(UNITS.LOOKUP)) yield;
  }

  /** Returns whether it reached the end of the partition. */
  *#scanPartition(): Read<boolean> {
    const { blocks, partitions } = this.#view.state;
    const { fromUs, toUs } = this.#search;
    let previous: BlockRecord | undefined;
    for (let row = this.#wantedRow(); row !== 0; row = this.#wantedRow()) {
      if (this.#offset >= partitions.tail.get(row)) return true;
      if (this.#isSpent) return false;
      const record = this.#nextBlock(row, previous);
      if (record === undefined || record.createdUs > toUs) return true;
      if (record.createdUs < fromUs) {
        this.#offset = blocks.firstSince(row, fromUs)?.baseOffset ?? partitions.tail.get(row);
        previous = undefined;
        continue;
      }
      this.#offset = Math.max(this.#offset, record.baseOffset, partitions.logStart.get(row));
      const match = this.#scanBlock(row, record);
      if (match !== undefined && match !== this.#listed.get(this.#partition))
        yield* this.#add(match);
      previous = record;
      if (this.#spend(BLOCK_READ_UNITS)) yield;
    }
    return true;
  }

  /** The block that holds the current offset. Retention may have removed `previous` meanwhile. */
  #nextBlock(row: number, previous: BlockRecord | undefined): BlockRecord | undefined {
    const { blocks } = this.#view.state;
    if (previous === undefined || !blocks.isRetained(row, previous)) {
      return blocks.firstAtOrAfter(row, this.#offset);
    }
    const isInside = this.#offset < previous.baseOffset + previous.count;
    return isInside ? previous : blocks.next(row, previous);
  }

  /** Advances to the end of the block, of the slice or of the first match, whose offset it returns. */
  #scanBlock(row: number, record: BlockRecord): number | undefined {
    const { state } = this.#view;
    const sought = this.#sought;
    const block = openBlock(state, record);
    const queue = state.queueOf(row)!.name;
    const place = { queue, partition: state.partitions.names.nameText(row) };
    const runEnd = this.#unitsLeft - 16 * BLOCK_READ_UNITS;
    while (this.#offset < record.baseOffset + record.count && this.#unitsLeft > runEnd) {
      const ordinal = this.#offset - record.baseOffset;
      this.#offset += 1;
      this.#scanned += 1;
      let isMatch: boolean | undefined;
      let units: number = UNITS.ID;
      if (typeof sought !== 'function') isMatch = hasSoughtId(block, ordinal, sought);
      else if (block.frameSize(ordinal) <= SEARCHED_BYTES_MAX) {
        isMatch = sought(block, ordinal, place);
        units = UNITS.PAYLOAD + Math.ceil(block.frameSize(ordinal) / PAYLOAD_BYTES_PER_UNIT);
      }
      this.#unitsLeft -= units;
      this.#view.charge(units);
      if (isMatch === true) return this.#offset - 1;
      if (isMatch === undefined) this.#skipped += 1;
    }
    return undefined;
  }

  *#add(offset: number): Read<void> {
    const view = this.#view;
    const { fromUs, toUs } = this.#search;
    if (yield* hasOriginal(view, this.#partition, offset)) {
      // A filtered group's copy is no result, so `limit` does not bound the searches for originals.
      this.#unitsLeft -= STEP_UNITS / 256;
      return;
    }
    if (this.#status?.number !== this.#partition)
      this.#status = yield* partitionStatus(view, this.#partition);
    const row = this.#wantedRow();
    const record = row === 0 ? undefined : view.state.blocks.firstAtOrAfter(row, offset);
    if (record === undefined || record.baseOffset > offset) return;
    if (record.createdUs < fromUs || record.createdUs > toUs) return;
    const span = spanOf(record, offset - record.baseOffset, 1);
    const queue = view.state.queueOf(row)!;
    keepMessage(view, record);
    this.#messages.push(listedMessage(view, queue, this.#status, { offset, span }));
  }
}
