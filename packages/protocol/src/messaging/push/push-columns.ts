// Builds the columns of a push command, whatever form its body has: groups, transaction ids, their
// hashes and repeats. One object serves many requests, so that a request allocates only what its
// command keeps.

import { copyBytes, encodeUtf8, hash32, hash128, Slab } from '@queen-ts/base';
import type { HashKey } from '@queen-ts/base';
import type { HeaderLimits } from '../../block/message-headers.ts';
import { ID_WORDS, MINTED_TXN, PUSH_ITEM } from '../../commands/commands.ts';
import type { Refused } from '../../commands/outcomes.ts';
import { isDefaultPartitionAt } from '../../features/pools/default-partition.ts';
import { NAME_ROW, NameTable } from '../../input/name-table.ts';
import { nameBudgetError } from '../../input/names.ts';
import { isOddName } from '../../input/odd-names.ts';
import { refuse } from '../../input/refusal.ts';
import { decodeText } from '../../json/bounds.ts';
import { FAILED, JsonScanner } from '../../json/scanner.ts';
import { DEFAULT_PARTITION, PUSH_ITEMS_MAX, TRANSACTION_ID_BYTES_MAX } from '../../limits.ts';
import type { ItemConditions } from './item-conditions.ts';
import type { DelaySettings, ItemDelays } from './item-delays.ts';
import type { ItemHeaders } from './item-headers.ts';

const DEFAULT_PARTITION_BYTES = encodeUtf8(DEFAULT_PARTITION);

const ITEMS_INITIAL = 64;
const TEXT_SIZE_INITIAL = 4096;
/** Buffers that grew beyond these are dropped after the request, not kept. */
const ITEMS_KEPT_MAX = 16_384;
const TEXT_SIZE_KEPT_MAX = 1024 * 1024;

/** What the reading depends on besides the body. */
export interface PushItemsContext {
  readonly hashKey: HashKey;
  /** Size of the tenant's name in bytes. */
  readonly tenantSize: number;
  /** Whether a `traceId` that is a UUID is kept; else it is not looked at. */
  readonly keepsTraceIds?: boolean;
  /** Absent where a delayed item is refused. */
  readonly delaySettings?: DelaySettings | undefined;
  readonly headerLimits?: HeaderLimits | undefined;
}

/** The error text for a request with too many items. */
export function tooManyItems(): string {
  return `one request may push at most ${PUSH_ITEMS_MAX} items`;
}

/**
 * The columns of one request; their meaning is that of `PushCommand`. A name or transaction id is first
 * staged, as valid UTF-8 at `text[textSize]`, and then taken by its length. The item at `count` is
 * being built, and its reader increments `count` when it is complete.
 */
export class PushColumns {
  /** Its bytes become the command's `body`. */
  readonly scanner = new JsonScanner();
  /** For the columns that commands keep. */
  readonly slab = new Slab();
  count = 0;
  /** `PUSH_ITEM.WIDTH` words per item. */
  columns = new Uint32Array(ITEMS_INITIAL * PUSH_ITEM.WIDTH);
  /** `ID_WORDS` per item. */
  hashes = new Uint32Array(ITEMS_INITIAL * ID_WORDS);
  /** Group of each item. */
  groupOf = new Uint32Array(ITEMS_INITIAL);
  /** Groups. The scope is the queue, and the owner is the first group with which it shares transaction ids. */
  readonly groups = new NameTable();
  /** Distinct queue names. */
  queues: string[] = [];
  text = new Uint8Array(TEXT_SIZE_INITIAL);
  textSize = 0;
  /** `ID_WORDS` per item, zeros for none; undefined while no item had a trace id to keep. */
  traceIds: Uint32Array<ArrayBuffer> | undefined = undefined;
  /** `ID_WORDS` per item, zeros for none; undefined unless the body has message frames. */
  clientIds: Uint32Array | undefined = undefined;
  /** Undefined while no item had the member. */
  headers: ItemHeaders | undefined = undefined;
  /** Undefined while no item had `delayMs` or `deliverAt`. */
  delays: ItemDelays | undefined = undefined;
  /** Undefined while no item had an `expectedOffset`. */
  conditions: ItemConditions | undefined = undefined;
  /** By position, with holes. Undefined while no item had a priority above 0. */
  priorities: number[] | undefined = undefined;
  /** The first item that is well-formed but no valid item. */
  problem: Refused | undefined = undefined;
  /** Returns the path of the item at a position, for error messages. */
  placeOf: (position: number) => string = placeInItems;

  readonly #queueTable = new NameTable();
  readonly #repeats = new NameTable();
  /** By queue: its first group with a default partition, or -1. */
  readonly #firstDefaults: number[] = [];

  /** Forgets all items, keeps buffers of ordinary size. */
  clear(): void {
    this.count = 0;
    this.textSize = 0;
    this.queues = [];
    this.problem = undefined;
    this.traceIds = undefined;
    this.clientIds = undefined;
    this.headers = undefined;
    this.delays = undefined;
    this.conditions = undefined;
    this.priorities = undefined;
    this.placeOf = placeInItems;
    this.groups.clear();
    this.#queueTable.clear();
    this.#repeats.clear();
    if (this.groupOf.length > ITEMS_KEPT_MAX) this.#resizeItems(ITEMS_INITIAL);
    if (this.text.length > TEXT_SIZE_KEPT_MAX) this.text = new Uint8Array(TEXT_SIZE_INITIAL);
  }

  /** Makes room to stage `size` bytes. */
  reserveText(size: number): void {
    const needed = this.textSize + size;
    if (needed <= this.text.length) return;
    const text = new Uint8Array(Math.max(needed, this.text.length * 2));
    text.set(this.text.subarray(0, this.textSize));
    this.text = text;
  }

  /** Stages bytes [from, toExclusive) and returns their length. */
  stage(bytes: Uint8Array, from: number, toExclusive: number): number {
    this.reserveText(toExclusive - from);
    copyBytes(bytes, from, toExclusive, this.text, this.textSize);
    return toExclusive - from;
  }

  /** Stages the name of the default partition and returns its length. */
  stageDefaultPartition(): number {
    return this.stage(DEFAULT_PARTITION_BYTES, 0, DEFAULT_PARTITION_BYTES.length);
  }

  /** Returns the position in `queues` of the staged name. */
  takeQueue(length: number, hashKey: HashKey): number {
    const start = this.textSize;
    const queue = this.#intern(this.#queueTable, 0, length, hashKey);
    if (queue === this.queues.length) {
      this.queues.push(decodeText(this.text, start, start + length));
      this.#firstDefaults[queue] = -1;
    }
    return queue;
  }

  /** Returns the group of a queue and the staged partition name, or FAILED with a problem. */
  takeGroup(queue: number, length: number, { hashKey, tenantSize }: PushItemsContext): number {
    const groupCount = this.groups.count;
    const group = this.#intern(this.groups, queue, length, hashKey);
    if (group < groupCount) return group;
    const isDefault = isDefaultPartitionAt(this.text, this.textSize - length, length);
    if (isDefault && this.#firstDefaults[queue]! < 0) this.#firstDefaults[queue] = group;
    const owner = isDefault ? this.#firstDefaults[queue]! : group;
    this.groups.rows[group * NAME_ROW.WIDTH + NAME_ROW.OWNER] = owner;
    const error = nameBudgetError({
      tenant: tenantSize,
      queue: this.#queueTable.rows[queue * NAME_ROW.WIDTH + NAME_ROW.LENGTH]!,
      partition: length,
      group: 0,
    });
    if (error === undefined) return group;
    this.problem = refuse('name_too_long', `${this.placeOf(this.count)}.${error}`);
    return FAILED;
  }

  /** Begins an item whose payload is [from, toExclusive) of the scanner's bytes. */
  beginItem(group: number, from: number, toExclusive: number): void {
    const position = this.count;
    if (position === this.groupOf.length) this.#resizeItems(position * 2);
    this.groupOf[position] = group;
    const row = position * PUSH_ITEM.WIDTH;
    this.columns[row + PUSH_ITEM.PAYLOAD_START] = from;
    this.columns[row + PUSH_ITEM.PAYLOAD_LENGTH] = toExclusive - from;
  }

  /** The item has no transaction id. */
  setMinted(): void {
    const { columns, count: position, hashes } = this;
    const row = position * PUSH_ITEM.WIDTH;
    columns[row + PUSH_ITEM.TXN_START] = 0;
    columns[row + PUSH_ITEM.TXN_LENGTH] = MINTED_TXN;
    columns[row + PUSH_ITEM.FIRST_POSITION] = position;
    for (let i = position * ID_WORDS; i < (position + 1) * ID_WORDS; i++) hashes[i] = 0;
  }

  /** The staged text is the item's transaction id. False, with a problem, when it is too long. */
  takeTransactionId(length: number, hashKey: HashKey): boolean {
    const { columns, count: position, hashes, text, textSize: start } = this;
    if (length > TRANSACTION_ID_BYTES_MAX) {
      const message = `has ${length} bytes: at most ${TRANSACTION_ID_BYTES_MAX} are allowed`;
      const place = `${this.placeOf(position)}.transactionId`;
      this.problem = refuse('bad_request', `${place} ${message}`);
      return false;
    }
    this.textSize = start + length;
    hash128(hashKey, text, start, start + length, hashes, position * ID_WORDS);
    const hash = hashes[position * ID_WORDS]!;
    const repeats = this.#repeats;
    const scope = this.groups.rows[this.groupOf[position]! * NAME_ROW.WIDTH + NAME_ROW.OWNER]!;
    const member = repeats.intern(scope, text, start, length, hash, position);
    const row = position * PUSH_ITEM.WIDTH;
    columns[row + PUSH_ITEM.TXN_START] = start;
    columns[row + PUSH_ITEM.TXN_LENGTH] = length;
    columns[row + PUSH_ITEM.FIRST_POSITION] =
      repeats.rows[member * NAME_ROW.WIDTH + NAME_ROW.OWNER]!;
    return true;
  }

  /** The staged bytes stay in `text` only if the name is new. */
  #intern(table: NameTable, scope: number, length: number, hashKey: HashKey): number {
    const { text, textSize: start } = this;
    const before = table.count;
    const hash = hash32(hashKey, text, start, start + length);
    const member = table.intern(scope, text, start, length, hash, 0);
    if (table.count === before) return member;
    this.textSize = start + length;
    if (isOddName(text, start, start + length)) this.scanner.needsReview = true;
    return member;
  }

  #resizeItems(capacity: number): void {
    const kept = Math.min(this.count, capacity);
    this.columns = resized(this.columns, capacity * PUSH_ITEM.WIDTH, kept * PUSH_ITEM.WIDTH);
    this.hashes = resized(this.hashes, capacity * ID_WORDS, kept * ID_WORDS);
    this.groupOf = resized(this.groupOf, capacity, kept);
    if (this.traceIds !== undefined) {
      this.traceIds = resized(this.traceIds, capacity * ID_WORDS, kept * ID_WORDS);
    }
  }
}

function placeInItems(position: number): string {
  return `items[${position}]`;
}

function resized(
  words: Uint32Array<ArrayBuffer>,
  size: number,
  kept: number,
): Uint32Array<ArrayBuffer> {
  const larger = new Uint32Array(size);
  larger.set(words.subarray(0, kept));
  return larger;
}
