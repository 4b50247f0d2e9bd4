// Splits a large push into commands that the leader plans one at a time. Planning it whole could block the leader
// past the election timeout, and then the next leader too. Items of one partition stay together, because each group
// is one independent append (wire contract §1).

import { assert, ByteWriter, copyBytes, idPlus } from '@queen-ts/base';
import { ID_WORDS, MINTED_TXN, PUSH_GROUP, PUSH_ITEM } from '../../commands/commands.ts';
import type { PushCommand } from '../../commands/commands.ts';
import type { PushOutcome } from '../../commands/outcomes.ts';
import { PUSH_PART } from '../../limits.ts';

/** Why an item was not stored. */
type ItemError = NonNullable<ReturnType<NonNullable<PushOutcome['errors']>['get']>>;

type PartOutcomes = readonly { readonly positions: Uint32Array; readonly outcome: PushOutcome }[];

/** First size of a part's buffers, in bytes. */
const CAPACITY = 64 * 1024;

/** Some partitions of a push. */
export interface PushPart {
  readonly command: PushCommand;
  /** For each of its items, the position in the request. */
  readonly positions: Uint32Array;
}

/** Whether a push is more than {@link PUSH_PART} and can be cut. */
export function isCutPush({ itemCount, body, groupColumns }: PushCommand): boolean {
  const groupCount = groupColumns.length / PUSH_GROUP.WIDTH;
  const { ITEMS_MAX, GROUPS_MAX, BYTES_MAX } = PUSH_PART;
  const isLarge = itemCount > ITEMS_MAX || groupCount > GROUPS_MAX || body.length > BYTES_MAX;
  return isLarge && groupCount > 1;
}

/**
 * The parts of a push that is not sealed yet, in order. Each is copied when it is asked for, and has at most what
 * {@link PUSH_PART} says, or a single partition.
 */
export function* partsOfPush(
  push: PushCommand,
  groupsMax: number = PUSH_PART.GROUPS_MAX,
): Generator<PushPart, void> {
  const isPlain = push.sealings === undefined && push.traceIds === undefined;
  assert(isPlain, 'a sealed push, or one of a transaction, is not cut');
  const places = new Uint32Array(push.itemCount);
  const groupCount = push.groupColumns.length / PUSH_GROUP.WIDTH;
  for (let from = 0; from < groupCount;) {
    const toExclusive = endOfPart(push, from, groupsMax);
    yield partOf(push, places, { from, toExclusive });
    from = toExclusive;
  }
}

/** Combines the outcomes of all parts into the outcome of the push. Yields after each part. */
export function* joinPushOutcomesInSteps(
  itemCount: number,
  parts: PartOutcomes,
): Generator<void, PushOutcome> {
  const statuses = new Uint8Array(itemCount);
  const offsets = new Float64Array(itemCount);
  const messageIds = new Uint32Array(itemCount * ID_WORDS);
  const errors = new Map<number, ItemError>();
  for (const { positions, outcome } of parts) {
    for (const [i, position] of positions.entries()) {
      statuses[position] = outcome.statuses[i]!;
      offsets[position] = outcome.offsets[i]!;
      copyWords(outcome.messageIds, i, messageIds, position);
    }
    for (const [i, error] of outcome.errors ?? []) errors.set(positions[i]!, error);
    yield;
  }
  return {
    kind: 'push',
    statuses,
    offsets,
    messageIds,
    errors: errors.size > 0 ? errors : undefined,
  };
}

/** The group after the last one of the part that begins with `from`. */
function endOfPart(
  { groupColumns, itemColumns, order }: PushCommand,
  from: number,
  groupsMax: number,
): number {
  const groupCount = groupColumns.length / PUSH_GROUP.WIDTH;
  const { ITEMS_MAX, BYTES_MAX } = PUSH_PART;
  let [items, bytes] = [0, 0];
  for (let group = from; group < groupCount; group += 1) {
    const row = group * PUSH_GROUP.WIDTH;
    const start = groupColumns[row + PUSH_GROUP.ORDER_START]!;
    const count = groupColumns[row + PUSH_GROUP.ORDER_COUNT]!;
    items += count;
    for (let i = start; i < start + count; i += 1) {
      bytes += itemColumns[order[i]! * PUSH_ITEM.WIDTH + PUSH_ITEM.PAYLOAD_LENGTH]!;
    }
    const isOver = items > ITEMS_MAX || bytes > BYTES_MAX || group - from === groupsMax;
    if (isOver && group > from) return group;
  }
  return groupCount;
}

/** The groups [from, toExclusive) as a push of their own. @param places scratch, by position */
function partOf(
  push: PushCommand,
  places: Uint32Array,
  { from, toExclusive }: { readonly from: number; readonly toExclusive: number },
): PushPart {
  const groupColumns = push.groupColumns.slice(
    from * PUSH_GROUP.WIDTH,
    toExclusive * PUSH_GROUP.WIDTH,
  );
  const firstPlace = groupColumns[PUSH_GROUP.ORDER_START]!;
  const lastRow = groupColumns.length - PUSH_GROUP.WIDTH;
  const endPlace =
    groupColumns[lastRow + PUSH_GROUP.ORDER_START]! +
    groupColumns[lastRow + PUSH_GROUP.ORDER_COUNT]!;
  const positions = push.order.slice(firstPlace, endPlace);
  const text = new ByteWriter({ capacity: CAPACITY });
  const body = new ByteWriter({ capacity: CAPACITY });
  const queues = takeGroups(push, groupColumns, text);
  const itemColumns = new Uint32Array(positions.length * PUSH_ITEM.WIDTH);
  const txnHashes = new Uint32Array(positions.length * ID_WORDS);
  const clientIds = push.clientIds && new Uint32Array(positions.length * ID_WORDS);
  const firstOf = (position: number): number =>
    push.itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.FIRST_POSITION]!;
  for (const [i, position] of positions.entries()) {
    const row = i * PUSH_ITEM.WIDTH;
    const old = position * PUSH_ITEM.WIDTH;
    itemColumns.set(push.itemColumns.subarray(old, old + PUSH_ITEM.WIDTH), row);
    copyWords(push.txnHashes, position, txnHashes, i);
    if (clientIds !== undefined) copyWords(push.clientIds!, position, clientIds, i);
    if (itemColumns[row + PUSH_ITEM.TXN_LENGTH] !== MINTED_TXN) {
      takeSpan(itemColumns, row + PUSH_ITEM.TXN_START, push.text, text);
    }
    takeSpan(itemColumns, row + PUSH_ITEM.PAYLOAD_START, push.body, body);
    // An item with another priority may have its first in another part. Then the planner finds the duplicate.
    const first = firstOf(position);
    if (places[first]! >= i || firstOf(positions[places[first]!]!) !== first) places[first] = i;
    itemColumns[row + PUSH_ITEM.FIRST_POSITION] = places[first]!;
  }
  const command: PushCommand = {
    kind: 'push',
    itemCount: positions.length,
    queues,
    body: body.written(),
    text: text.written(),
    itemColumns,
    txnHashes,
    groupColumns,
    order: Uint32Array.from(positions, (_, i) => i),
    idBase: idPlus(push.idBase, firstPlace),
    producerSub: push.producerSub,
    ...(clientIds !== undefined && { clientIds }),
    ...(push.delays && { delays: Float64Array.from(positions, (it) => push.delays![it]!) }),
    ...(push.expectedOffsets && {
      expectedOffsets: Float64Array.from(positions, (it) => push.expectedOffsets![it]!),
    }),
    ...(push.priorities && {
      priorities: Uint8Array.from(positions, (it) => push.priorities![it]!),
    }),
  };
  return { command, positions };
}

/** Makes the groups' positions relative to their part and copies their names. Returns the names of their queues. */
function takeGroups(push: PushCommand, groupColumns: Uint32Array, text: ByteWriter): string[] {
  const firstPlace = groupColumns[PUSH_GROUP.ORDER_START]!;
  const queues = new Map<number, number>();
  for (let row = 0; row < groupColumns.length; row += PUSH_GROUP.WIDTH) {
    const queue = groupColumns[row + PUSH_GROUP.QUEUE]!;
    if (!queues.has(queue)) queues.set(queue, queues.size);
    groupColumns[row + PUSH_GROUP.QUEUE] = queues.get(queue)!;
    groupColumns[row + PUSH_GROUP.ORDER_START]! -= firstPlace;
    takeSpan(groupColumns, row + PUSH_GROUP.NAME_START, push.text, text);
  }
  return Array.from(queues.keys(), (queue) => push.queues[queue]!);
}

/** Copies the bytes whose start and length are at `columns[at]`, and sets their new start. */
function takeSpan(columns: Uint32Array, at: number, source: Uint8Array, target: ByteWriter): void {
  const start = columns[at]!;
  const size = columns[at + 1]!;
  const to = target.reserve(size);
  copyBytes(source, start, start + size, target.bytes, to);
  columns[at] = to;
}

function copyWords(source: Uint32Array, from: number, target: Uint32Array, to: number): void {
  for (let word = 0; word < ID_WORDS; word += 1) {
    target[to * ID_WORDS + word] = source[from * ID_WORDS + word]!;
  }
}
