// Reads the items of a JSON push body into columns: spans of payloads, and decoded names and
// transaction ids.

import { encodeUtf8, readUuidText, UUID_TEXT_SIZE } from '@queen-ts/base';
import { HEADER_LIMITS_DEFAULT } from '../../block/message-headers.ts';
import { ID_WORDS } from '../../commands/commands.ts';
import { BrokerError } from '../../errors.ts';
import { refuse } from '../../input/refusal.ts';
import { allSteps, ITEMS_PER_STEP } from '../../input/steps.ts';
import { BODY_BOUNDS } from '../../json/bounds.ts';
import { OPEN_OBJECT, QUOTE } from '../../json/characters.ts';
import { ABSENT, MemberSpans } from '../../json/member-spans.ts';
import { FAILED } from '../../json/scanner.ts';
import { NameSet, UNPAIRED, unescape } from '../../json/strings.ts';
import { DEFAULT_PARTITION, PUSH_ITEMS_MAX } from '../../limits.ts';
import { ItemConditions, readOffset } from './item-conditions.ts';
import { ItemDelays } from './item-delays.ts';
import { ItemHeaders } from './item-headers.ts';
import { PushColumns, tooManyItems } from './push-columns.ts';
import { defaultPartition } from '../../features/pools/default-partition.ts';
import { readPriority } from '../../features/pools/priority.ts';
import type { PushItemsContext } from './push-columns.ts';

/** Members of an item that mean something; the numbers index the span columns below. */
const FIELD = {
  QUEUE: 0,
  PARTITION: 1,
  PAYLOAD: 2,
  TRANSACTION_ID: 3,
  TRACE_ID: 4,
  HEADERS: 5,
  DELAY_MS: 6,
  DELIVER_AT: 7,
  EXPECTED_OFFSET: 8,
  PRIORITY: 9,
} as const;
const FIELD_NAMES = [
  'queue',
  'partition',
  'payload',
  'transactionId',
  'traceId',
  'headers',
  'delayMs',
  'deliverAt',
  'expectedOffset',
  'priority',
];
const FIELD_SET = new NameSet(FIELD_NAMES);

/** The columns of one request, with the reader of JSON items. */
export class PushItems extends PushColumns {
  readonly #spans = new MemberSpans(FIELD_SET, FIELD.PAYLOAD);
  /** Queue and partition of the item before. An item that spells them the same way needs no decoding. */
  #queue = 0;
  #runQueueStart = ABSENT;
  #runQueueEnd = ABSENT;
  #runPartitionStart = ABSENT;
  #runPartitionEnd = ABSENT;
  /** Whether the object that was read last is a valid item with only names and a payload. */
  #isAfterPlain = false;

  override clear(): void {
    super.clear();
    this.#spans.clear();
    this.#runQueueStart = ABSENT;
  }

  /**
   * Reads the array that starts at `start`; whatever was read before is forgotten. Returns the
   * position after it, or FAILED if it is malformed. An invalid item ends in `problem`: the rest is
   * then only checked for its syntax.
   */
  read(start: number, context: PushItemsContext): number {
    this.clear();
    return this.append(start, context);
  }

  /** As {@link read}, but yields after every {@link ITEMS_PER_STEP} items, and throws soon after the limit of a push. */
  readInSteps(start: number, context: PushItemsContext): Generator<void, number> {
    this.clear();
    return this.appendInSteps(start, context, PUSH_ITEMS_MAX);
  }

  /** Reads the array that starts at `start` as {@link read} does, behind what was read before. */
  append(start: number, context: PushItemsContext): number {
    return allSteps(this.appendInSteps(start, context));
  }

  /** As {@link append}, but yields after every {@link ITEMS_PER_STEP} items. */
  *appendInSteps(
    start: number,
    context: PushItemsContext,
    scannedMax: number = BODY_BOUNDS.elements,
  ): Generator<void, number> {
    const { scanner } = this;
    let at = this.#appendSome(scanner.firstElement(start), context);
    for (let passed = 0; at >= 0; passed += ITEMS_PER_STEP) {
      // The request is refused anyway, so the rest of a very long list is not scanned.
      if (passed > scannedMax) throw new BrokerError('too_large', tooManyItems());
      yield;
      at = this.#appendSome(at, context);
    }
    return at === FAILED ? FAILED : scanner.position;
  }

  /** Reads the items of one step from `start` on. Returns what the scanner says of the next element. */
  #appendSome(start: number, context: PushItemsContext): number {
    let at = start;
    for (let left = ITEMS_PER_STEP; left > 0 && at >= 0; left -= 1) {
      const end = this.appendItem(at, context);
      if (end < 0) return FAILED;
      at = this.scanner.nextElement(end);
    }
    return at;
  }

  /** Reads the one item that starts at `start`; returns the position after it, or FAILED. */
  appendItem(start: number, context: PushItemsContext): number {
    const { scanner } = this;
    if (this.problem !== undefined) return scanner.skipValue(start);
    if (this.count === PUSH_ITEMS_MAX) {
      this.problem = refuse('too_large', tooManyItems());
    } else if (scanner.bytes[start] !== OPEN_OBJECT) {
      this.#invalid('', 'must be an object with "queue" and "payload"');
    }
    if (this.problem !== undefined) return scanner.skipValue(start);
    const end = this.#spans.read(scanner, start);
    if (end < 0) return FAILED;
    if (this.#isAfterPlain && this.#spans.isLikeBefore) this.#addLikeBefore();
    else this.#addItem(context);
    return end;
  }

  /** Reads the queue, partition and headers of the link at `start`. Its payload is one byte that is never stored. */
  appendLink(start: number, transactionId: Uint8Array, context: PushItemsContext): void {
    if (this.count === PUSH_ITEMS_MAX) this.problem = refuse('too_large', tooManyItems());
    if (this.problem !== undefined) return;
    this.#spans.read(this.scanner, start);
    this.#isAfterPlain = false;
    const group = this.#checkNames() ? this.#groupOfItem(context) : FAILED;
    if (group < 0) return;
    this.beginItem(group, start, start + 1);
    const length = this.stage(transactionId, 0, transactionId.length);
    if (!this.takeTransactionId(length, context.hashKey)) return;
    if (this.#spans.starts[FIELD.HEADERS] === ABSENT || this.#keepHeaders(context)) this.count += 1;
  }

  #addLikeBefore(): void {
    const { starts, ends } = this.#spans;
    this.beginItem(this.groupOf[this.count - 1]!, starts[FIELD.PAYLOAD]!, ends[FIELD.PAYLOAD]!);
    this.setMinted();
    this.count += 1;
  }

  #addItem(context: PushItemsContext): void {
    this.#isAfterPlain = false;
    if (!this.#checkTypes()) return;
    const priority = this.#spans.starts[FIELD.PRIORITY] === ABSENT ? 0 : this.#readPriority();
    const group =
      priority === 0 ? this.#groupOfItem(context) : this.#groupOfUrgent(priority, context);
    if (group < 0) return;
    const position = this.count;
    this.beginItem(group, this.#spans.starts[FIELD.PAYLOAD]!, this.#spans.ends[FIELD.PAYLOAD]!);
    // An empty id counts as absent. Otherwise different messages would be deduplicated.
    if (this.#isEmpty(FIELD.TRANSACTION_ID)) this.setMinted();
    else if (!this.#setTransactionId(context)) return;
    if (context.keepsTraceIds === true) this.#keepTraceId(position);
    if (this.#spans.starts[FIELD.HEADERS] !== ABSENT && !this.#keepHeaders(context)) return;
    const { starts } = this.#spans;
    const hasDelay = starts[FIELD.DELAY_MS] !== ABSENT || starts[FIELD.DELIVER_AT] !== ABSENT;
    if (hasDelay && !this.#keepDelay(context)) return;
    if (starts[FIELD.EXPECTED_OFFSET] !== ABSENT && !this.#keepCondition()) return;
    if (priority > 0) (this.priorities ??= [])[position] = priority;
    this.count = position + 1;
    let field = FIELD.PAYLOAD + 1;
    while (field < starts.length && starts[field] === ABSENT) field += 1;
    this.#isAfterPlain = field === starts.length && context.keepsTraceIds !== true;
  }

  #readPriority(): number {
    const { scanner } = this;
    if (this.#spans.isNone(scanner.bytes, FIELD.PRIORITY)) return 0;
    return readPriority(this.#spans.name(scanner.bytes, FIELD.PRIORITY) ?? '', scanner);
  }

  /** The group of an item with a priority. An expected offset is one of `Default`, so such an item stays there. */
  #groupOfUrgent(priority: number, context: PushItemsContext): number {
    const isConditional = !this.#spans.isNone(this.scanner.bytes, FIELD.EXPECTED_OFFSET);
    if (isConditional || !this.#isEmpty(FIELD.PARTITION)) return this.#groupOfItem(context);
    // The next item may look the same, and belong to another group.
    this.#runQueueStart = ABSENT;
    if (!this.#readQueue(context)) return FAILED;
    const name = encodeUtf8(defaultPartition(priority));
    return this.takeGroup(this.#queue, this.stage(name, 0, name.length), context);
  }

  /** False, with a problem, when the expected offset is invalid. */
  #keepCondition(): boolean {
    const { bytes } = this.scanner;
    if (this.#spans.isNone(bytes, FIELD.EXPECTED_OFFSET)) return true;
    const offset = readOffset(this.#spans, bytes, FIELD.EXPECTED_OFFSET);
    if (offset === undefined) {
      return this.#invalid('.expectedOffset', 'must be a whole number from 0 to 2^53 - 1');
    }
    (this.conditions ??= new ItemConditions()).add(this.count, offset);
    return true;
  }

  /** False, with a problem, when the delay is invalid. */
  #keepDelay({ delaySettings }: PushItemsContext): boolean {
    const spans = this.#spans;
    const { bytes } = this.scanner;
    const textOf = (field: number): string | undefined =>
      spans.isNone(bytes, field) ? undefined : (spans.name(bytes, field) ?? '');
    const item = {
      position: this.count,
      place: this.placeOf(this.count),
      queue: textOf(FIELD.QUEUE) ?? '',
      delayMs: textOf(FIELD.DELAY_MS),
      deliverAt: textOf(FIELD.DELIVER_AT),
      payloadBytes: spans.ends[FIELD.PAYLOAD]! - spans.starts[FIELD.PAYLOAD]!,
    };
    this.problem = (this.delays ??= new ItemDelays()).add(item, delaySettings);
    return this.problem === undefined;
  }

  /** False, with a problem, when the headers are invalid. */
  #keepHeaders({ headerLimits = HEADER_LIMITS_DEFAULT }: PushItemsContext): boolean {
    const { starts, ends } = this.#spans;
    const span = { position: this.count, start: starts[FIELD.HEADERS]!, end: ends[FIELD.HEADERS]! };
    const problem = (this.headers ??= new ItemHeaders()).add(this.scanner, span, headerLimits);
    return problem === undefined || this.#invalid('.headers', problem);
  }

  /** A trace id that is not a UUID is ignored (wire contract §5.1). */
  #keepTraceId(position: number): void {
    const spans = this.#spans;
    const { bytes } = this.scanner;
    const start = spans.starts[FIELD.TRACE_ID]!;
    const at = position * ID_WORDS;
    this.traceIds?.fill(0, at, at + ID_WORDS);
    const isSized = spans.ends[FIELD.TRACE_ID]! - start === UUID_TEXT_SIZE + 2;
    if (!spans.isString(bytes, FIELD.TRACE_ID) || !isSized) return;
    const words = new Uint32Array(ID_WORDS);
    if (!readUuidText(bytes, start + 1, words, 0)) return;
    this.traceIds ??= new Uint32Array(this.groupOf.length * ID_WORDS);
    this.traceIds.set(words, at);
  }

  /** False, with a problem, when a field is missing or of the wrong type. */
  #checkTypes(): boolean {
    if (this.#spans.starts[FIELD.PAYLOAD] !== ABSENT) return this.#checkNames();
    return this.#invalid('.payload', 'is missing: every item needs "payload" (any JSON value)');
  }

  #checkNames(): boolean {
    if (this.#spans.starts[FIELD.QUEUE] === ABSENT) {
      return this.#invalid('.queue', 'is missing: every item needs "queue" (a non-empty string)');
    }
    if (!this.#isNameOrNone(FIELD.QUEUE) || this.#isEmpty(FIELD.QUEUE)) {
      return this.#invalid('.queue', 'must be a non-empty string');
    }
    if (!this.#isNameOrNone(FIELD.PARTITION)) {
      const or = `leave it out for "${DEFAULT_PARTITION}"`;
      return this.#invalid('.partition', `must be a string, or ${or}`);
    }
    if (!this.#isNameOrNone(FIELD.TRANSACTION_ID)) {
      const or = 'omit it to have one generated';
      return this.#invalid('.transactionId', `must be a string, or ${or}`);
    }
    return true;
  }

  /** Returns the group of the item's queue and partition, or FAILED with a problem. */
  #groupOfItem(context: PushItemsContext): number {
    const start = this.#spans.starts[FIELD.QUEUE]!;
    const end = this.#spans.ends[FIELD.QUEUE]!;
    const partitionStart = this.#spans.starts[FIELD.PARTITION]!;
    const partitionEnd = partitionStart === ABSENT ? ABSENT : this.#spans.ends[FIELD.PARTITION]!;
    const isSameQueue =
      this.#runQueueStart !== ABSENT &&
      (this.#spans.isShared(FIELD.QUEUE) ||
        this.#isSame(this.#runQueueStart, this.#runQueueEnd, start, end));
    const isSameGroup =
      isSameQueue &&
      (this.#spans.isShared(FIELD.PARTITION) ||
        this.#isSame(this.#runPartitionStart, this.#runPartitionEnd, partitionStart, partitionEnd));
    this.#runQueueStart = start;
    this.#runQueueEnd = end;
    this.#runPartitionStart = partitionStart;
    this.#runPartitionEnd = partitionEnd;
    if (isSameGroup) return this.groupOf[this.count - 1]!;
    return isSameQueue || this.#readQueue(context) ? this.#readPartition(context) : FAILED;
  }

  #isSame(aStart: number, aEnd: number, bStart: number, bEnd: number): boolean {
    const size = aEnd - aStart;
    if (size !== bEnd - bStart || (aStart === ABSENT) !== (bStart === ABSENT)) return false;
    return size === 0 || this.scanner.isRepeated(aStart, aEnd, bStart);
  }

  #readQueue({ hashKey }: PushItemsContext): boolean {
    const length = this.#putText(FIELD.QUEUE);
    if (length >= 0) this.#queue = this.takeQueue(length, hashKey);
    return length >= 0;
  }

  #readPartition(context: PushItemsContext): number {
    const length = this.#isEmpty(FIELD.PARTITION)
      ? this.stageDefaultPartition()
      : this.#putText(FIELD.PARTITION);
    return length < 0 ? FAILED : this.takeGroup(this.#queue, length, context);
  }

  #setTransactionId({ hashKey }: PushItemsContext): boolean {
    const length = this.#putText(FIELD.TRANSACTION_ID);
    return length >= 0 && this.takeTransactionId(length, hashKey);
  }

  /** Stages the decoded string, or a number as it is written; returns its size, or FAILED with a problem. */
  #putText(field: number): number {
    const { bytes } = this.scanner;
    const start = this.#spans.starts[field]!;
    const quoteSize = bytes[start] === QUOTE ? 1 : 0;
    const from = start + quoteSize;
    const toExclusive = this.#spans.ends[field]! - quoteSize;
    if (this.#spans.hasEscape[field] === 0) return this.stage(bytes, from, toExclusive);
    this.reserveText(toExclusive - from);
    const size = unescape(bytes, from, toExclusive, this.text, this.textSize);
    if (size !== UNPAIRED) return size;
    this.#invalid(`.${FIELD_NAMES[field]}`, 'has an unpaired surrogate: send valid Unicode');
    return FAILED;
  }

  #invalid(field: string, what: string): false {
    this.problem = refuse('bad_body', `${this.placeOf(this.count)}${field} ${what}`);
    return false;
  }

  #isNameOrNone(field: number): boolean {
    const { bytes } = this.scanner;
    const spans = this.#spans;
    return (
      spans.isString(bytes, field) || spans.isNone(bytes, field) || spans.isNumber(bytes, field)
    );
  }

  #isEmpty(field: number): boolean {
    const { bytes } = this.scanner;
    return this.#spans.isNone(bytes, field) || this.#spans.isEmptyString(bytes, field);
  }
}
