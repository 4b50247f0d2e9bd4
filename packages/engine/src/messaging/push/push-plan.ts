// The decisions of one push, as columns: the partition row of each group, and the status, offset and id of each
// item. A group is the items of one (queue, partition). Nothing here changes the state, so the same code serves
// the push itself, a transaction's check of it, and a quota's measurement.

import { assert } from '@queen-ts/base';
import {
  ANY_OFFSET,
  ID_WORDS,
  isDefaultPartitionAt,
  MINTED_TXN,
  PUSH_GROUP,
  PUSH_ITEM,
  PUSH_STATUS,
  repeatStatus,
} from '@queen-ts/protocol';
import type { ErrorCode, PrebuiltBody, PushCommand, PushLink } from '@queen-ts/protocol';
import type { DelayedItems, PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { PREFETCHED_IDS_MAX } from '../../tables/dedup-index.ts';
import { NameColumns } from '../../tables/name-index.ts';
import { defaultRows } from './default-partitions.ts';
import { findLinked } from './link-keys.ts';
import { findOriginal } from './originals.ts';

/** Groups that are looked up together. Their rows must fit into the processor's cache. */
export const SLICE_GROUPS = 1024;

// Planning is synchronous, so all engines of a thread can share these.
const NAMES = new NameColumns(SLICE_GROUPS);
const ID_PARTITIONS = new Float64Array(PREFETCHED_IDS_MAX);
const ID_POSITIONS = new Uint32Array(PREFETCHED_IDS_MAX);

const NO_ITEMS = {
  statuses: new Uint8Array(0),
  offsets: new Float64Array(0),
  messageIds: new Uint32Array(0),
};

/** Why an item was not stored. */
export interface ItemError {
  readonly code: ErrorCode;
  readonly message: string;
}

/** Visits the groups of a push in their order: call {@link nextGroup} until it returns false. One at a time. */
export class PushPlan {
  readonly command: PushCommand;
  /** By position in `command.queues`; undefined for a queue that does not exist yet. */
  readonly queues: (QueueState | undefined)[];
  /** The columns of the outcome, by item position. */
  readonly statuses: Uint8Array;
  readonly offsets: Float64Array;
  readonly messageIds: Uint32Array;
  errors: Map<number, ItemError> | undefined = undefined;
  /** The number of messages stored so far. The next message's id is `command.idBase` plus this number. */
  stored = 0;

  /** The current group: its start in `command.groupColumns`, and its queue's position. */
  group = -PUSH_GROUP.WIDTH;
  queuePosition = 0;
  /** The row of its partition, or 0 if that does not exist yet. */
  row = 0;
  /** The positions of the current group's items to store. Only the first `count` are valid. */
  readonly survivors: Uint32Array;
  count = 0;

  /** Undefined unless the push involves delayed messages. */
  readonly delayed: DelayedItems | undefined;

  /** The base offset of each stored group, in place of the columns. Undefined unless the push is known to be stored whole. */
  readonly baseOffsets: number[] | undefined;

  readonly #context: PlanContext;
  /** The items that are links, by position. */
  readonly #links: ReadonlyMap<number, PushLink> | undefined;
  #hasRepeats = false;

  /**
   * @param isFiring whether it is the push of a timer, which must not find itself pending.
   * @param isWhole whether no item can be a duplicate, delayed, conditional or refused. The plan then looks at none of them.
   */
  constructor(context: PlanContext, command: PushCommand, isFiring = false, isWhole = false) {
    const { slab, scope } = context;
    this.#context = context;
    this.command = command;
    this.#links = command.links && new Map(command.links.map((link) => [link.position, link]));
    this.queues = command.queues.map((name) => scope.queueNamed(name));
    this.statuses = isWhole ? NO_ITEMS.statuses : slab.bytes(command.itemCount);
    this.offsets = isWhole ? NO_ITEMS.offsets : slab.floats(command.itemCount);
    this.messageIds = isWhole ? NO_ITEMS.messageIds : slab.words(command.itemCount * ID_WORDS);
    this.baseOffsets = isWhole ? [] : undefined;
    this.survivors = context.items(command.itemCount);
    this.delayed = isFiring || isWhole ? undefined : context.delays.itemsOf(context, this);
  }

  /** The name of the current group's queue. */
  get queueName(): string {
    return this.command.queues[this.queuePosition]!;
  }

  /** The name of its partition. */
  get partitionName(): Uint8Array {
    const { groupColumns, text } = this.command;
    const start = groupColumns[this.group + PUSH_GROUP.NAME_START]!;
    return text.subarray(start, start + groupColumns[this.group + PUSH_GROUP.NAME_LENGTH]!);
  }

  /** The current group's prebuilt body, if all its items are stored. One message gets a smaller layout instead. */
  get prebuilt(): PrebuiltBody | undefined {
    const { prebuilt, groupColumns } = this.command;
    if (prebuilt === undefined || this.count === 1) return undefined;
    const isComplete = this.count === groupColumns[this.group + PUSH_GROUP.ORDER_COUNT];
    return isComplete ? prebuilt[this.group / PUSH_GROUP.WIDTH] : undefined;
  }

  /** Whether one of the current group's items to store has a condition. */
  get storesCondition(): boolean {
    const { expectedOffsets } = this.command;
    if (expectedOffsets === undefined) return false;
    for (let i = 0; i < this.count; i += 1)
      if (expectedOffsets[this.survivors[i]!] !== ANY_OFFSET) return true;
    return false;
  }

  /** Moves to the next group that has something to store, and settles duplicates and conflicts on the way. */
  nextGroup(): boolean {
    const { groupColumns } = this.command;
    do {
      this.group += PUSH_GROUP.WIDTH;
      if (this.group >= groupColumns.length) return false;
      const inSlice = (this.group / PUSH_GROUP.WIDTH) % SLICE_GROUPS;
      if (inSlice === 0) this.#lookUpSlice();
      this.queuePosition = groupColumns[this.group + PUSH_GROUP.QUEUE]!;
      this.row = NAMES.rows[inSlice]!;
      this.#selectSurvivors();
      if (this.command.expectedOffsets !== undefined) this.#settleConflict();
    } while (this.count === 0);
    return true;
  }

  /** The position of the first duplicate that is not a link, or -1. */
  firstDuplicate(): number {
    let position = this.statuses.indexOf(PUSH_STATUS.DUPLICATE);
    while (this.#links?.has(position) === true)
      position = this.statuses.indexOf(PUSH_STATUS.DUPLICATE, position + 1);
    return position;
  }

  /** Assigns offsets and ids to the current group's items that will be stored. */
  accept(baseOffset: number): void {
    if (this.baseOffsets !== undefined) this.baseOffsets.push(baseOffset);
    else {
      for (let i = 0; i < this.count; i += 1) {
        const position = this.survivors[i]!;
        this.offsets[position] = baseOffset + i;
        this.#setId(position, this.stored + i);
      }
    }
    this.stored += this.count;
  }

  /** Fails the current group's items that would have been stored. */
  refuse(error: ItemError): void {
    assert(this.baseOffsets === undefined, 'a part of a whole push was refused');
    this.errors ??= new Map();
    for (const position of this.survivors.subarray(0, this.count)) {
      this.statuses[position] = PUSH_STATUS.ERROR;
      this.errors.set(position, error);
      this.#setId(position, this.stored);
    }
  }

  /** Gives each item that repeats an earlier one of the request the result of that one. */
  settleRepeats(): void {
    if (!this.#hasRepeats) return;
    const { itemColumns, itemCount } = this.command;
    const { statuses, offsets, messageIds, errors } = this;
    for (let position = 0; position < itemCount; position += 1) {
      const first = itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.FIRST_POSITION]!;
      if (first === position) continue;
      const error = errors?.get(first);
      if (error !== undefined) errors?.set(position, error);
      statuses[position] = repeatStatus(statuses[first]!);
      offsets[position] = offsets[first]!;
      const from = first * ID_WORDS;
      messageIds.copyWithin(position * ID_WORDS, from, from + ID_WORDS);
    }
  }

  /** Finds the partitions of the next groups, and loads what planning them will read. */
  #lookUpSlice(): void {
    const { partitions } = this.#context.state;
    const { groupColumns, text } = this.command;
    const count = Math.min(SLICE_GROUPS, (groupColumns.length - this.group) / PUSH_GROUP.WIDTH);
    for (let i = 0, at = this.group; i < count; i += 1, at += PUSH_GROUP.WIDTH) {
      // No queue has the number 0.
      NAMES.scopes[i] = this.queues[groupColumns[at + PUSH_GROUP.QUEUE]!]?.number ?? 0;
      NAMES.starts[i] = groupColumns[at + PUSH_GROUP.NAME_START]!;
      NAMES.lengths[i] = groupColumns[at + PUSH_GROUP.NAME_LENGTH]!;
    }
    NAMES.count = count;
    partitions.names.findAll(text, NAMES);
    if (this.command.itemCount === 1) return;
    partitions.packed.prefetch(NAMES.rows, count);
    this.#prefetchIds();
  }

  /** Prefetches the deduplication index's slots for the first transaction ids of the slice. */
  #prefetchIds(): void {
    const { partitions, dedup } = this.#context.state;
    const { groupColumns, itemColumns, order, txnHashes } = this.command;
    let count = 0;
    for (let i = 0, at = this.group; i < NAMES.count; i += 1, at += PUSH_GROUP.WIDTH) {
      if (NAMES.rows[i] === 0) continue;
      const partition = partitions.number.get(NAMES.rows[i]!);
      const from = groupColumns[at + PUSH_GROUP.ORDER_START]!;
      const toExclusive = from + groupColumns[at + PUSH_GROUP.ORDER_COUNT]!;
      for (let item = from; item < toExclusive && count < PREFETCHED_IDS_MAX; item += 1) {
        const position = order[item]!;
        if (itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.TXN_LENGTH] === MINTED_TXN) break;
        ID_PARTITIONS[count] = partition;
        ID_POSITIONS[count++] = position;
      }
    }
    const ids = { count, partitions: ID_PARTITIONS, words: txnHashes, positions: ID_POSITIONS };
    if (count > 1) dedup.prefetch(ids, true);
  }

  /** Collects the items of the current group that are not repeats, duplicates or delayed. */
  #selectSurvivors(): void {
    const { groupColumns, itemColumns, order } = this.command;
    const from = groupColumns[this.group + PUSH_GROUP.ORDER_START]!;
    const toExclusive = from + groupColumns[this.group + PUSH_GROUP.ORDER_COUNT]!;
    if (this.baseOffsets !== undefined) {
      this.survivors.set(order.subarray(from, toExclusive));
      this.count = toExclusive - from;
      return;
    }
    const queue = this.queues[this.queuePosition];
    const remembers = queue !== undefined && queue.dedupUs > 0 && this.command.madeBy !== 'route';
    const isDeduplicating = remembers && this.row !== 0;
    const siblings = remembers ? this.#siblingRows(queue) : undefined;
    this.count = 0;
    for (let i = from; i < toExclusive; i += 1) {
      const position = order[i]!;
      const item = position * PUSH_ITEM.WIDTH;
      if (itemColumns[item + PUSH_ITEM.FIRST_POSITION] !== position) {
        this.#hasRepeats = true;
        continue;
      }
      if (this.#links !== undefined && this.#settleOwnLink(position)) continue;
      const hasId = itemColumns[item + PUSH_ITEM.TXN_LENGTH] !== MINTED_TXN;
      if (isDeduplicating && hasId && this.#settleDuplicate(queue, position)) continue;
      if (siblings !== undefined && hasId && this.#settleInSiblings(siblings, position)) continue;
      if (this.delayed && queue?.isReader !== true && this.delayed.takes(position, this.group))
        continue;
      this.survivors[this.count] = position;
      this.count += 1;
    }
  }

  /** If a condition of the current group fails, its items to store become conflicts, and none is left. */
  #settleConflict(): void {
    const nextOffset = this.row === 0 ? 0 : this.#context.state.partitions.tail.get(this.row);
    if (this.#meetsConditions(nextOffset)) return;
    for (const position of this.survivors.subarray(0, this.count)) {
      this.statuses[position] = PUSH_STATUS.CONFLICT;
      this.offsets[position] = nextOffset;
      this.#setId(position, this.stored);
    }
    this.count = 0;
  }

  /**
   * A duplicate counts with the offset of its original: its condition may be all that guards the other items. The request
   * may then be a repeat, so a new item without a condition must come directly after the stored ones.
   */
  #meetsConditions(nextOffset: number): boolean {
    const { expectedOffsets, groupColumns, order } = this.command;
    const from = groupColumns[this.group + PUSH_GROUP.ORDER_START]!;
    const toExclusive = from + groupColumns[this.group + PUSH_GROUP.ORDER_COUNT]!;
    let [hasUnguarded, isRepeat, end] = [false, false, 0];
    for (let i = from, taken = 0; i < toExclusive; i += 1) {
      const position = order[i]!;
      const isNew = taken < this.count && this.survivors[taken] === position;
      if (!isNew && this.statuses[position] !== PUSH_STATUS.DUPLICATE) continue;
      const offset = isNew ? nextOffset + taken++ : this.offsets[position]!;
      const expected = expectedOffsets![position]!;
      if (expected !== ANY_OFFSET) {
        if (expected !== offset || (!isNew && hasUnguarded)) return false;
        isRepeat ||= !isNew;
      } else if (isNew) {
        if (isRepeat && offset !== end) return false;
        hasUnguarded = true;
      }
      end = Math.max(end, offset + 1);
    }
    return true;
  }

  /** If the item is a duplicate, gives it the offset and id of its original and returns true. */
  #settleDuplicate(queue: QueueState, position: number, row = this.row): boolean {
    const { state } = this.#context;
    const at = position * ID_WORDS;
    // This id stays if retention has removed the original.
    this.#setId(position, this.stored + this.count);
    const linkIds = this.#links?.has(position) === true ? this.command.clientIds : undefined;
    if (linkIds !== undefined) this.messageIds.set(linkIds.subarray(at, at + ID_WORDS), at);
    const words = this.command.txnHashes;
    const offset =
      linkIds === undefined
        ? findOriginal(state, queue, row, words, at, this.messageIds)
        : findLinked(
            state,
            queue,
            {
              partitionRow: this.row,
              words,
              at,
              isPassedOn: this.#links!.get(position)!.isPassedOn,
            },
            linkIds.subarray(at, at + ID_WORDS),
          );
    if (offset < 0) return false;
    this.statuses[position] = PUSH_STATUS.DUPLICATE;
    this.offsets[position] = offset;
    return true;
  }

  /** The other partitions that share the transaction ids of the current group's, if there may be any. */
  #siblingRows(queue: QueueState): number[] | undefined {
    if (this.row !== 0 && !queue.mayHavePriorityPartition) return undefined;
    const { groupColumns, text } = this.command;
    const start = groupColumns[this.group + PUSH_GROUP.NAME_START]!;
    return isDefaultPartitionAt(text, start, groupColumns[this.group + PUSH_GROUP.NAME_LENGTH]!)
      ? defaultRows(this.#context.state, queue).filter((row) => row !== this.row)
      : undefined;
  }

  /** As `#settleDuplicate`, for an original in one of those. A link is a duplicate only of the same message. */
  #settleInSiblings(rows: readonly number[], position: number): boolean {
    if (this.#links?.has(position) === true) return false;
    const queue = this.queues[this.queuePosition]!;
    return rows.some((row) => this.#settleDuplicate(queue, position, row));
  }

  /** Settles a link into the partition of its source or original. The index lacks minted ids, and those outside the window. */
  #settleOwnLink(position: number): boolean {
    const link = this.#links!.get(position);
    const stored = link?.original ?? link;
    if (stored?.source !== this.#context.state.partitions.number.get(this.row)) return false;
    const at = position * ID_WORDS;
    this.messageIds.set(this.command.clientIds!.subarray(at, at + ID_WORDS), at);
    this.statuses[position] = PUSH_STATUS.DUPLICATE;
    this.offsets[position] = stored.offset;
    return true;
  }

  #setId(position: number, sequence: number): void {
    const { messageIds } = this;
    const { idBase } = this.command;
    const at = position * ID_WORDS;
    messageIds[at] = idBase[0];
    messageIds[at + 1] = idBase[1];
    messageIds[at + 2] = idBase[2];
    messageIds[at + 3] = idBase[3] + sequence;
  }
}
