// Finds one message by partition and transaction id, with its location and status (wire contract
// §10.2).

import { encodeUtf8, hash128, parseUuid, uuidTimeMs } from '@queen-ts/base';
import { BLOCK_FLAG, ID_WORDS, QUEUE_MODE_GROUP } from '@queen-ts/protocol';
import type { BlockReader, BlockSpan, QueueOptions } from '@queen-ts/protocol';
import { blocksAround, placesOf } from '../../messaging/ack/near-blocks.ts';
import { readDeadLetter } from '../../messaging/dead-letters/record.ts';
import { spanOf, storedBlock } from '../../messaging/pop/spans.ts';
import { openBlock } from '../../messaging/stored-blocks.ts';
import type { State } from '../../state/state.ts';
import { BLOCK_READ_UNITS } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import type { Readers } from './message-list.ts';
import { keepMessage } from './message-list.ts';
import { groupsAt, partitionStatus, statusAt } from './message-status.ts';
import type { MessageGroup, MessageStatus } from './message-status.ts';

/** Blocks that a search through the log reads at most. */
const BLOCKS_SEARCHED_MAX = 4096;

/** Most blocks searched on either side of a minted id's likely location. */
const BLOCKS_ASIDE_MAX = 1024;

/** A minted id contains its creation time. Node clocks may differ by this much, in microseconds. */
const CLOCK_SKEW_US = 60_000_000;

/** A message that was found, with its location and status. */
export interface MessageView {
  readonly queue: string;
  readonly options: QueueOptions;
  readonly partition: string;
  readonly partitionNumber: number;
  readonly offset: number;
  /** The message's location, as a span of one. */
  readonly span: BlockSpan;
  readonly status: MessageStatus;
  readonly groups: readonly MessageGroup[];
  readonly readers: Readers;
  /** The failure recorded in its newest dead letter; undefined when it has none. */
  readonly failure: { readonly error: string; readonly retryCount: number } | undefined;
}

/** The address of a message as clients know it. */
export interface MessageAddress {
  /** Wire number of the partition. */
  readonly partition: number;
  readonly transactionId: string;
}

/** Like {@link lookUpMessage}, but undefined also if the search was incomplete. */
export function* readMessage(
  view: EngineView,
  address: MessageAddress,
): Read<MessageView | undefined> {
  const found = yield* lookUpMessage(view, address);
  return found === 'incomplete' ? undefined : found;
}

/**
 * Finds the first retained message of a partition with a transaction id. It reads at most 4,096
 * block headers and, for an id with a timestamp, as many again around that time. If the search
 * finds nothing, it falls back to the first match in the dedup index. `incomplete` means that
 * the message may be in a block that was not read.
 */
export function* lookUpMessage(
  view: EngineView,
  address: MessageAddress,
): Read<MessageView | 'incomplete' | undefined> {
  const { state } = view;
  if (state.identity === undefined || view.scope.partitionRow(address.partition) === 0)
    return undefined;
  const search = { ...soughtMessageId(state, address.transactionId), partition: address.partition };
  const remembered = rememberedOffset(state, search);
  // An earlier message outside the dedup window may have the same id, so search before the
  // remembered one too.
  const searched =
    (remembered === undefined ? yield* mintedOffset(view, search) : undefined) ??
    (yield* searchedOffset(view, search, remembered ?? Infinity));
  const offset = typeof searched === 'number' ? searched : remembered;
  if (offset === undefined) return searched === 'incomplete' ? searched : undefined;
  const partition = yield* partitionStatus(view, address.partition);
  const row = state.partitions.numbers.get(address.partition);
  const queue = row === 0 ? undefined : state.queueOf(row);
  const record = row === 0 ? undefined : state.blocks.firstAtOrAfter(row, offset);
  if (queue === undefined || record === undefined || record.baseOffset > offset) {
    return undefined;
  }
  keepMessage(view, record);
  const groups = groupsAt(partition, offset);
  return {
    queue: queue.name,
    options: queue.options,
    partition: state.partitions.names.nameText(row),
    partitionNumber: address.partition,
    offset,
    span: spanOf(record, offset - record.baseOffset, 1),
    status: statusAt(partition, offset),
    groups,
    readers: {
      hasQueueMode: groups.some((group) => group.name === QUEUE_MODE_GROUP),
      namedGroups: groups.filter((group) => group.name !== QUEUE_MODE_GROUP).length,
    },
    failure: failureOf(state, partition.deadLetters.get(offset)),
  };
}

/** A transaction id in the forms that blocks store. */
export interface SoughtMessageId {
  readonly words: Uint32Array;
  /** The id as a UUID if it is one: it may be a minted id. */
  readonly uuid: Uint32Array | undefined;
}

interface Search extends SoughtMessageId {
  readonly partition: number;
}

/** Prepares a search for a transaction id. */
export function soughtMessageId({ identity }: State, transactionId: string): SoughtMessageId {
  const id = encodeUtf8(transactionId);
  const words = new Uint32Array(ID_WORDS);
  // Before the genesis there is no key, and no message to compare with.
  if (identity !== undefined) hash128(identity.hashKey, id, 0, id.length, words, 0);
  const uuid = parseUuid(transactionId);
  return { words, uuid: uuid === undefined ? undefined : Uint32Array.from(uuid) };
}

/** Whether a message has the id, from its client or as its message id. */
export function hasSoughtId(block: BlockReader, ordinal: number, sought: SoughtMessageId): boolean {
  if (block.hasTransactionId(ordinal)) return block.keyEquals(ordinal, sought.words, 0);
  return sought.uuid !== undefined && hasMessageId(block, ordinal, sought.uuid);
}

function hasMessageId(block: BlockReader, ordinal: number, uuid: Uint32Array): boolean {
  return block.messageId(ordinal).every((word, i) => word === uuid[i]);
}

/** The first retained message with the id that the deduplication index knows. */
export function rememberedOffset(state: State, search: Search): number | undefined {
  const { partitions, dedup, blocks } = state;
  const row = partitions.numbers.get(search.partition);
  if (row === 0 || state.queueOf(row) === undefined) return undefined;
  const count = dedup.find(search.partition, search.words, 0, 0);
  for (let i = 0; i < count; i += 1) {
    const offset = dedup.candidate(i);
    if (offset < partitions.logStart.get(row)) continue;
    const block = openBlock(state, storedBlock(blocks.firstAtOrAfter(row, offset), offset));
    if (block.keyEquals(offset - block.baseOffset, search.words, 0)) return offset;
  }
  return undefined;
}

/** Looks for a minted id in the blocks around its timestamp. */
function* mintedOffset(view: EngineView, { partition, uuid }: Search): Read<number | undefined> {
  const { state } = view;
  const { logStart, numbers, tail } = state.partitions;
  const ms = uuid && uuidTimeMs(uuid, 0);
  const row = numbers.get(partition);
  if (uuid === undefined || ms === undefined || row === 0) return undefined;
  const range = { partition, from: logStart.get(row), toExclusive: tail.get(row) };
  for (const start of placesOf(state, range, ms)) {
    for (const { record, distance } of blocksAround(state, range, start)) {
      if (distance > BLOCKS_ASIDE_MAX) break;
      const block = openBlock(state, record);
      const ordinal = mintedOrdinal(block, uuid);
      if (ordinal >= 0) return record.baseOffset + ordinal;
      if (view.spend(BLOCK_READ_UNITS + (block.hasConsecutiveIds ? 0 : block.count))) yield;
    }
  }
  return undefined;
}

/**
 * Searches a bounded number of blocks, up to the one that holds `offsetMax`. It starts at a minted
 * id's timestamp, and goes on at the log start. For any other id it starts there.
 */
function* searchedOffset(
  view: EngineView,
  search: Search,
  offsetMax: number,
): Read<number | 'incomplete' | undefined> {
  const { blocks, partitions } = view.state;
  const { partition, uuid } = search;
  let fromUs = uuid === undefined ? 0 : earliestUs(view, uuid);
  let [nextOffset, lastOffset, skippedBelow] = [0, offsetMax, 0];
  for (let readCount = 0; ;) {
    const row = partitions.numbers.get(partition);
    if (row === 0 || view.state.queueOf(row) === undefined) return undefined;
    const record =
      (fromUs > 0 ? blocks.firstCreatedAtOrAfter(row, fromUs) : undefined) ??
      blocks.firstAtOrAfter(row, nextOffset);
    if (fromUs > 0) skippedBelow = record?.baseOffset ?? 0;
    fromUs = 0;
    if (record === undefined || record.baseOffset > lastOffset) {
      if (skippedBelow === 0) return undefined;
      [nextOffset, lastOffset, skippedBelow] = [0, Math.min(offsetMax, skippedBelow - 1), 0];
      continue;
    }
    if (readCount === BLOCKS_SEARCHED_MAX) return 'incomplete';
    readCount += 1;
    const block = openBlock(view.state, record);
    const ordinal = ordinalOf(block, search);
    if (ordinal >= 0) return block.baseOffset + ordinal;
    nextOffset = block.baseOffset + block.count;
    if (view.spend(BLOCK_READ_UNITS + block.count)) yield;
  }
}

/** The earliest log time at which a minted id can have been stored. Only UUIDv7 has a timestamp. */
function earliestUs({ state, nowUs }: EngineView, uuid: Uint32Array): number {
  const times = state.calendar.shownAt((uuidTimeMs(uuid, 0) ?? 0) * 1000, nowUs);
  return Math.max(0, times[0]! - CLOCK_SKEW_US);
}

function ordinalOf(block: BlockReader, search: Search): number {
  const mintedAt = search.uuid === undefined ? -1 : mintedOrdinal(block, search.uuid);
  if (mintedAt >= 0 || (block.flags & BLOCK_FLAG.ALL_MINTED) !== 0) return mintedAt;
  for (let ordinal = 0; ordinal < block.count; ordinal += 1) {
    if (block.keyEquals(ordinal, search.words, 0)) return ordinal;
  }
  return -1;
}

function mintedOrdinal(block: BlockReader, uuid: Uint32Array): number {
  if (!block.hasConsecutiveIds) {
    for (let ordinal = 0; ordinal < block.count; ordinal += 1)
      if (!block.hasTransactionId(ordinal) && hasMessageId(block, ordinal, uuid)) return ordinal;
    return -1;
  }
  const [a, b, c, d] = block.messageId(0);
  const ordinal = uuid[3]! - d;
  const isInside = a === uuid[0] && b === uuid[1] && c === uuid[2];
  if (!isInside || ordinal < 0 || ordinal >= block.count) return -1;
  return block.hasTransactionId(ordinal) ? -1 : ordinal;
}

function failureOf(state: State, deadLetter: number | undefined): MessageView['failure'] {
  const letter = deadLetter === undefined ? 0 : state.deadLetters.numbers.get(deadLetter);
  if (letter === 0) return undefined;
  const { error } = readDeadLetter(state, letter);
  return { error, retryCount: state.deadLetters.retryCount.get(letter) };
}
