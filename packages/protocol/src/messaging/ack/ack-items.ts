// Reads ack items into columns: partition numbers, leases, hashes of transaction ids, statuses. A bad
// value fails its item at planning and not the request. One object serves many requests.

import { hash128, readUuidText, Slab, UUID_TEXT_SIZE } from '@queen-ts/base';
import type { HashKey } from '@queen-ts/base';
import { ACK_LEASE, ACK_STATUS, ID_WORDS, NO_PARTITION } from '../../commands/commands.ts';
import type { AckCommand, AckStatus } from '../../commands/commands.ts';
import type { PartitionColumn } from '../../commands/ids.ts';
import type { Refused } from '../../commands/outcomes.ts';
import { isWidePartition, readPartitionId } from '../../commands/partition-id.ts';
import type { JobReport } from '../../features/jobs/convention.ts';
import { jobIdIn } from '../../features/jobs/convention.ts';
import { REPORT_FIELD_NAMES, readReport } from '../../features/jobs/report.ts';
import { refuse } from '../../input/refusal.ts';
import { readInteger } from '../../input/values.ts';
import { OPEN_OBJECT } from '../../json/characters.ts';
import { MemberSpans } from '../../json/member-spans.ts';
import { FAILED, JsonScanner } from '../../json/scanner.ts';
import { NameSet, stringAt, textStartAt, UNPAIRED, unescape } from '../../json/strings.ts';
import { WAIT_MS_MAX, ACK_ERROR_TEXT_LENGTH_MAX, ACK_ITEMS_MAX } from '../../limits.ts';
import { RECEIPT_LENGTH_MAX, RECEIPT_PREFIX } from '../pop-mode/receipt.ts';
import { readDelay } from './ack-delay.ts';
import { cutErrorText } from './ack-error-text.ts';
import { AckPattern, NO_MATCH } from './ack-pattern.ts';
import { hintsAtFailure } from './ack-status.ts';

/** Members of an item, in the order of {@link ACK_FIELD_NAMES}. */
const FIELD = {
  TRANSACTION_ID: 0,
  PARTITION_ID: 1,
  LEASE_ID: 2,
  STATUS: 3,
  ERROR: 4,
  RECEIPT: 5,
  DELAY: 6,
  QUEUE: 7,
  /** The first of `REPORT_FIELD_NAMES`. */
  REPORT: 8,
} as const;

const PLAIN_FIELD_NAMES = [
  'transactionId',
  'partitionId',
  'leaseId',
  'status',
  'error',
  'receipt',
  'delayMs',
  'queue',
];

/** Member names of an item; a single ack has them at the top level. */
export const ACK_FIELD_NAMES = [...PLAIN_FIELD_NAMES, ...REPORT_FIELD_NAMES];
const ITEM_NAMES = new NameSet(ACK_FIELD_NAMES);
/** With those that stand beside an item in a single ack and in a transaction. */
const AROUND = ['consumerGroup', 'type', 'answer'];
/** Outside the ack of a job, `result` may report a failure. */
export const NAMES_AROUND_ITEM = new NameSet([...PLAIN_FIELD_NAMES, ...AROUND]);
const NAMES_AROUND_JOB = new NameSet([...ACK_FIELD_NAMES, ...AROUND]);

/** Spellings of a status, and what each means. */
const STATUS_NAMES = new NameSet(['completed', 'failed', 'retry', 'dlq', 'success', 'acked', 'ok']);
const STATUSES: readonly AckStatus[] = [
  ACK_STATUS.COMPLETED,
  ACK_STATUS.FAILED,
  ACK_STATUS.RETRY,
  ACK_STATUS.DLQ,
  ACK_STATUS.COMPLETED,
  ACK_STATUS.COMPLETED,
  ACK_STATUS.COMPLETED,
];

const ITEMS_INITIAL = 64;
const ITEMS_KEPT_MAX = 16_384;
const TEXT_SIZE_INITIAL = 256;
const TEXT_SIZE_KEPT_MAX = 64 * 1024;

/** The fields of an ack item that has a receipt. */
export interface SentReceipt {
  /** The token; undefined if it is too long or not a string. */
  readonly token: string | undefined;
  /** Whether the item's fields contradict each other about its message. */
  readonly isMismatch: boolean;
  /** Wait that it asks for, in milliseconds; -1 for none. */
  readonly delayMs: number;
  /** Queue that it names; null for none. */
  readonly queue: string | null;
}

/** Columns of the command that are made here. */
export type AckColumns = Pick<
  AckCommand,
  | 'itemCount'
  | 'partitions'
  | 'leaseKinds'
  | 'leaseIds'
  | 'txnHashes'
  | 'txnUuids'
  | 'statuses'
  | 'errors'
  | 'delaysMs'
  | 'reports'
>;

/** The error text for a request with too many acks. */
export function tooManyAcks(): string {
  return `one request may acknowledge at most ${ACK_ITEMS_MAX} messages: send the rest in another`;
}

/** The columns of one request; their meaning is that of `AckCommand`. */
export class AckItems {
  readonly scanner = new JsonScanner();
  count = 0;
  /** The refusal for the first array element that is not an item. */
  problem: Refused | undefined = undefined;
  /** Start and size of each transaction id's JSON text; size 0 when it is neither string nor number. */
  echoSpans = new Uint32Array(ITEMS_INITIAL * 2);

  /** The status of an item that has none; {@link clear} leaves it alone. */
  absentStatus: AckStatus = ACK_STATUS.COMPLETED;
  /** Whether an item without a receipt has a `delayMs` that is not a number. */
  hasInvalidDelay = false;
  /** Whether an item has a report, and a transaction id that no job has. */
  hasStrayReport = false;

  readonly #slab = new Slab();
  readonly #spans = new MemberSpans(ITEM_NAMES, FIELD.TRANSACTION_ID);
  readonly #pattern = new AckPattern(this.scanner);
  /** The number of items when `#spans` had read its last one. */
  #spansCount = 0;
  #partitions = new Float64Array(ITEMS_INITIAL);
  #leaseKinds = new Uint8Array(ITEMS_INITIAL);
  #leaseIds = new Uint32Array(ITEMS_INITIAL * ID_WORDS);
  #txnHashes = new Uint32Array(ITEMS_INITIAL * ID_WORDS);
  #txnUuids = new Uint32Array(ITEMS_INITIAL * ID_WORDS);
  #statuses = new Uint8Array(ITEMS_INITIAL);
  #errors = new Map<number, string>();
  #reports: (JobReport | null)[] | undefined = undefined;
  #receipts: Map<number, SentReceipt> | undefined = undefined;
  /** Of items without a receipt. */
  #delaysMs: Map<number, number> | undefined = undefined;
  /** Decoded form of the last escaped string. */
  #text = new Uint8Array(TEXT_SIZE_INITIAL);
  /** Bytes, start and size of the string that {@link #openString} opened last. */
  #opened: Uint8Array = this.#text;
  #openedStart = 0;
  #openedSize = 0;

  /** Begins another body. Without one, it lets go of the last: working memory must not keep a request alive. */
  reset(body?: Uint8Array): void {
    this.scanner.reset(body);
    this.clear();
    this.absentStatus = ACK_STATUS.COMPLETED;
  }

  /** Forgets all items, keeps buffers of ordinary size. */
  clear(): void {
    this.count = 0;
    this.problem = undefined;
    this.hasInvalidDelay = false;
    this.hasStrayReport = false;
    this.#reports = undefined;
    this.#delaysMs = undefined;
    this.#spans.clear();
    this.#pattern.clear();
    if (this.#errors.size > 0) this.#errors = new Map();
    this.#receipts = undefined;
    if (this.#partitions.length > ITEMS_KEPT_MAX) this.#resize(ITEMS_INITIAL);
    if (this.#text.length > TEXT_SIZE_KEPT_MAX) this.#text = new Uint8Array(TEXT_SIZE_INITIAL);
    this.#opened = this.#text;
  }

  /** Items that name a receipt, by position; undefined when none does. */
  get receipts(): ReadonlyMap<number, SentReceipt> | undefined {
    return this.#receipts;
  }

  /**
   * Reads the array of items at `start`; whatever was read before is forgotten. Returns the position
   * after it, or FAILED if it is malformed.
   */
  readBatch(start: number, hashKey: HashKey): number {
    this.clear();
    const { scanner } = this;
    let at = scanner.firstElement(start);
    while (at >= 0) {
      const end = this.#readElement(at, hashKey);
      if (end < 0) return FAILED;
      at = scanner.nextElement(end);
    }
    return at === FAILED ? FAILED : scanner.position;
  }

  /** Adds the item at `start`, whose members `spans` holds by the numbers of {@link ACK_FIELD_NAMES}. */
  add(spans: MemberSpans, start: number, hashKey: HashKey): void {
    const position = this.#nextPosition();
    this.#setTransactionId(position, spans, hashKey);
    if (spans.isLikeBefore && this.#isPlain()) {
      this.#repeatLast(position);
      return;
    }
    this.#setLease(position, spans);
    this.#partitions[position] = this.#openString(spans, FIELD.PARTITION_ID)
      ? readPartitionId(this.#opened, this.#openedStart, this.#openedStart + this.#openedSize)
      : NO_PARTITION;
    if (
      this.#leaseKinds[position] === ACK_LEASE.MALFORMED ||
      !spans.isNone(this.scanner.bytes, FIELD.RECEIPT)
    ) {
      this.#setReceipt(position, spans);
    }
    if (!spans.isNone(this.scanner.bytes, FIELD.DELAY)) this.#setDelay(position, spans);
    const { starts } = spans;
    if (Math.max(starts[FIELD.REPORT]!, starts[FIELD.REPORT + 1]!, starts[FIELD.REPORT + 2]!) >= 0)
      this.#setReport(position, spans);
    this.#statuses[position] = spans.isNone(this.scanner.bytes, FIELD.STATUS)
      ? this.#statusWithoutField(spans, start)
      : this.status(spans);
    const error = this.#errorText(spans);
    if (error !== undefined) this.#errors.set(position, error);
  }

  /** Adds the item that is the object at `start`; returns the position after it, or FAILED. */
  appendItem(start: number, hashKey: HashKey): number {
    const end = this.#spans.read(this.scanner, start);
    if (end >= 0) this.add(this.#spans, start, hashKey);
    return end;
  }

  /** Returns columns of their own, of exactly the right size. */
  columns(): AckColumns {
    const { count } = this;
    const words = count * ID_WORDS;
    const errors = this.#errors;
    const delaysMs = this.#delaysMs;
    return {
      itemCount: count,
      partitions: this.#copyPartitions(count),
      leaseKinds: this.#slab.copyBytes(this.#leaseKinds, count),
      leaseIds: this.#slab.copyWords(this.#leaseIds, words),
      txnHashes: this.#slab.copyWords(this.#txnHashes, words),
      txnUuids: this.#slab.copyWords(this.#txnUuids, words),
      statuses: this.#slab.copyBytes(this.#statuses, count),
      errors:
        errors.size === 0
          ? undefined
          : Array.from({ length: count }, (_, position) => errors.get(position) ?? null),
      ...(this.#reports && { reports: this.#reportsUpTo(count) }),
      ...(delaysMs && {
        delaysMs: Float64Array.from({ length: count }, (_, at) => delaysMs.get(at) ?? -1),
      }),
    };
  }

  #readElement(start: number, hashKey: HashKey): number {
    const { scanner } = this;
    if (this.problem !== undefined) return scanner.skipValue(start);
    if (this.count === ACK_ITEMS_MAX) {
      this.problem = refuse('too_large', tooManyAcks());
    } else if (scanner.bytes[start] !== OPEN_OBJECT) {
      const what = 'must be an object with "transactionId" and "partitionId"';
      this.problem = refuse('bad_body', `acknowledgments[${this.count}] ${what}`);
    }
    if (this.problem !== undefined) return scanner.skipValue(start);
    const matchEnd = this.#pattern.match(start);
    if (matchEnd !== NO_MATCH) {
      this.#addMatch(hashKey);
      return matchEnd;
    }
    // The spans compare an item with the last one that they read, which must be the one before it.
    if (this.#spansCount !== this.count) this.#spans.clear();
    this.#spansCount = this.count + 1;
    const end = this.appendItem(start, hashKey);
    if (end >= 0) this.#takeAsPattern(start, end);
    return end;
  }

  #copyPartitions(count: number): PartitionColumn {
    const partitions = this.#partitions;
    const words = this.#slab.words(count);
    for (let i = 0; i < count; i += 1) {
      if (isWidePartition(partitions[i]!)) return partitions.slice(0, count);
      words[i] = partitions[i]!;
    }
    return words;
  }

  #nextPosition(): number {
    if (this.count === this.#partitions.length) this.#resize(this.count * 2);
    return this.count++;
  }

  /** Whether no item so far has an error text, a receipt, a delay or a report. */
  #isPlain(): boolean {
    if (this.#reports !== undefined || this.hasStrayReport) return false;
    return this.#errors.size === 0 && this.#receipts === undefined && this.#delaysMs === undefined;
  }

  /** Lets the next items be compared with the one that was just read, if it is of the usual kind. */
  #takeAsPattern(start: number, end: number): void {
    const { starts, ends, hasEscape } = this.#spans;
    const { TRANSACTION_ID: ID, PARTITION_ID: PARTITION } = FIELD;
    const isUsual =
      this.#isPlain() &&
      this.#spans.isString(this.scanner.bytes, ID) &&
      this.#partitions[this.count - 1] !== NO_PARTITION &&
      hasEscape[PARTITION] === 0 &&
      ends[PARTITION]! - starts[PARTITION]! === UUID_TEXT_SIZE + 2;
    if (isUsual) this.#pattern.set(start, end, starts[ID]!, ends[ID]!, ends[PARTITION]!);
    else this.#pattern.clear();
  }

  #addMatch(hashKey: HashKey): void {
    const { idStart, idEnd, partitionLow } = this.#pattern;
    const position = this.#nextPosition();
    this.#repeatLast(position);
    // The high bits matched those of the item before.
    this.#partitions[position]! += partitionLow - (this.#partitions[position]! >>> 0);
    this.echoSpans[position * 2] = idStart;
    this.echoSpans[position * 2 + 1] = idEnd - idStart;
    this.#hashTransactionId(position, this.scanner.bytes, idStart + 1, idEnd - 1, hashKey);
  }

  /** All but the transaction id is that of the item before: most batches settle what one pop delivered. */
  #repeatLast(position: number): void {
    this.#partitions[position] = this.#partitions[position - 1]!;
    this.#leaseKinds[position] = this.#leaseKinds[position - 1]!;
    this.#statuses[position] = this.#statuses[position - 1]!;
    const at = position * ID_WORDS;
    for (let i = at; i < at + ID_WORDS; i++) this.#leaseIds[i] = this.#leaseIds[i - ID_WORDS]!;
  }

  #setTransactionId(position: number, spans: MemberSpans, hashKey: HashKey): void {
    const at = position * ID_WORDS;
    this.echoSpans[position * 2] = 0;
    this.echoSpans[position * 2 + 1] = 0;
    const { bytes } = this.scanner;
    const isName =
      spans.isString(bytes, FIELD.TRANSACTION_ID) || spans.isNumber(bytes, FIELD.TRANSACTION_ID);
    if (isName) {
      const start = spans.starts[FIELD.TRANSACTION_ID]!;
      this.echoSpans[position * 2] = start;
      this.echoSpans[position * 2 + 1] = spans.ends[FIELD.TRANSACTION_ID]! - start;
    }
    // An id that is invalid Unicode cannot have been pushed. It stays zero, which matches nothing.
    if (!isName || !this.#openString(spans, FIELD.TRANSACTION_ID)) {
      this.#txnHashes.fill(0, at, at + ID_WORDS);
      this.#txnUuids.fill(0, at, at + ID_WORDS);
      return;
    }
    const from = this.#openedStart;
    this.#hashTransactionId(position, this.#opened, from, from + this.#openedSize, hashKey);
  }

  #hashTransactionId(
    position: number,
    utf8: Uint8Array,
    from: number,
    toExclusive: number,
    hashKey: HashKey,
  ): void {
    const at = position * ID_WORDS;
    const uuids = this.#txnUuids;
    hash128(hashKey, utf8, from, toExclusive, this.#txnHashes, at);
    if (toExclusive - from === UUID_TEXT_SIZE && readUuidText(utf8, from, uuids, at)) return;
    for (let i = at; i < at + ID_WORDS; i++) uuids[i] = 0;
  }

  #setLease(position: number, spans: MemberSpans): void {
    const { bytes } = this.scanner;
    const at = position * ID_WORDS;
    const isNone = spans.isNone(bytes, FIELD.LEASE_ID);
    if (isNone || spans.isEmptyString(bytes, FIELD.LEASE_ID)) {
      this.#leaseKinds[position] = ACK_LEASE.NONE;
      this.#leaseIds.fill(0, at, at + ID_WORDS);
      return;
    }
    const isNamed =
      this.#openString(spans, FIELD.LEASE_ID) &&
      this.#openedSize === UUID_TEXT_SIZE &&
      readUuidText(this.#opened, this.#openedStart, this.#leaseIds, at);
    this.#leaseKinds[position] = isNamed ? ACK_LEASE.NAMED : ACK_LEASE.MALFORMED;
    if (!isNamed) this.#leaseIds.fill(0, at, at + ID_WORDS);
  }

  /** Reads the receipt from its own field, or from `leaseId`, where clients without receipt support put it. */
  #setReceipt(position: number, spans: MemberSpans): void {
    const { bytes } = this.scanner;
    const lease = this.#token(spans, FIELD.LEASE_ID);
    const isNamed = !spans.isNone(bytes, FIELD.RECEIPT);
    if (!isNamed && lease?.startsWith(RECEIPT_PREFIX) !== true) return;
    const token = isNamed ? this.#token(spans, FIELD.RECEIPT) : lease;
    const hasLease = this.#leaseKinds[position] !== ACK_LEASE.NONE;
    const hasPartition = !spans.isNone(bytes, FIELD.PARTITION_ID);
    const hasQueue = !spans.isNone(bytes, FIELD.QUEUE);
    const queue = spans.name(bytes, FIELD.QUEUE) ?? null;
    const isMismatch =
      (isNamed && hasLease && lease !== token) ||
      (hasPartition && this.#partitions[position] === NO_PARTITION) ||
      (hasQueue && queue === null);
    const delayMs = this.#delay(position, spans);
    this.#receipts ??= new Map();
    this.#receipts.set(position, { token, isMismatch, delayMs, queue });
  }

  #token(spans: MemberSpans, field: number): string | undefined {
    const { bytes } = this.scanner;
    const start = spans.starts[field]!;
    const end = spans.ends[field]!;
    const isShort = spans.isString(bytes, field) && end - start - 2 <= RECEIPT_LENGTH_MAX;
    return isShort ? stringAt(bytes, start, end) : undefined;
  }

  #delay(position: number, spans: MemberSpans): number {
    const { bytes } = this.scanner;
    if (spans.isNone(bytes, FIELD.DELAY)) return -1;
    const delayMs = readInteger(spans.name(bytes, FIELD.DELAY)) ?? -1;
    if (delayMs >= 0 && delayMs <= WAIT_MS_MAX) return delayMs;
    const what = `must be a whole number of milliseconds from 0 to ${WAIT_MS_MAX}`;
    this.problem ??= refuse('bad_body', `delayMs of acknowledgment ${position} ${what}`);
    return -1;
  }

  #setDelay(position: number, spans: MemberSpans): void {
    if (this.#receipts?.has(position) === true) return;
    const delayMs = readDelay(spans.name(this.scanner.bytes, FIELD.DELAY));
    if (delayMs === undefined) this.hasInvalidDelay = true;
    else (this.#delaysMs ??= new Map()).set(position, delayMs);
  }

  /** A replayed dead letter may be a job, and so may a message that only its receipt names. */
  #setReport(position: number, spans: MemberSpans): void {
    const { bytes } = this.scanner;
    const transactionId = spans.name(bytes, FIELD.TRANSACTION_ID);
    const id = transactionId === undefined ? undefined : jobIdIn(transactionId);
    if (id === undefined && (transactionId !== undefined || spans.isNone(bytes, FIELD.STATUS)))
      this.scanner.needsReview = true;
    if (id === undefined && transactionId?.startsWith('dlq:') === false) {
      this.hasStrayReport = true;
      return;
    }
    const report = readReport(bytes, spans, FIELD.REPORT, id);
    if ('kind' in report) this.problem ??= report;
    else this.#reportsUpTo(position).push(report);
  }

  /** The reports, filled up with null to `count` items. */
  #reportsUpTo(count: number): (JobReport | null)[] {
    const reports = (this.#reports ??= []);
    while (reports.length < count) reports.push(null);
    return reports;
  }

  #statusWithoutField(spans: MemberSpans, start: number): AckStatus {
    const names =
      this.#reports?.[this.count - 1]?.id === undefined ? NAMES_AROUND_ITEM : NAMES_AROUND_JOB;
    const { scanner } = this;
    if (scanner.needsReview && hintsAtFailure(scanner, start, names)) {
      return ACK_STATUS.UNKNOWN;
    }
    const { bytes } = scanner;
    const hasError = !spans.isNone(bytes, FIELD.ERROR) && !spans.isEmptyString(bytes, FIELD.ERROR);
    return hasError ? ACK_STATUS.UNKNOWN : this.absentStatus;
  }

  /** The `status` of `spans`. Absent and null mean `completed`. A value that is not a string is an unknown status. */
  status(spans: MemberSpans): AckStatus {
    if (spans.isNone(this.scanner.bytes, FIELD.STATUS)) return ACK_STATUS.COMPLETED;
    if (!this.#openString(spans, FIELD.STATUS)) return ACK_STATUS.UNKNOWN;
    const from = this.#openedStart;
    const exact = STATUS_NAMES.find(this.#opened, from, this.#openedSize);
    if (exact >= 0) return STATUSES[exact]!;
    const lower = STATUS_NAMES.findLowerCase(this.#opened, from, this.#openedSize);
    return lower >= 0 ? STATUSES[lower]! : ACK_STATUS.UNKNOWN;
  }

  /** Text for a dead letter: a string as it is, another value as its JSON text, cut if too long. */
  #errorText(spans: MemberSpans): string | undefined {
    const { bytes } = this.scanner;
    if (spans.isNone(bytes, FIELD.ERROR)) return undefined;
    const start = spans.starts[FIELD.ERROR]!;
    const end = spans.ends[FIELD.ERROR]!;
    return cutErrorText(textStartAt(bytes, start, end, ACK_ERROR_TEXT_LENGTH_MAX));
  }

  /** Points `#opened` at a string's UTF-8 or a number's digits; false when there are none. */
  #openString(spans: MemberSpans, field: number): boolean {
    const { bytes } = this.scanner;
    const quoteSize = spans.isString(bytes, field) ? 1 : 0;
    if (quoteSize === 0 && !spans.isNumber(bytes, field)) return false;
    const from = spans.starts[field]! + quoteSize;
    const toExclusive = spans.ends[field]! - quoteSize;
    if (spans.hasEscape[field] === 0) {
      this.#opened = bytes;
      this.#openedStart = from;
      this.#openedSize = toExclusive - from;
      return true;
    }
    if (toExclusive - from > this.#text.length) this.#text = new Uint8Array(toExclusive - from);
    this.#opened = this.#text;
    this.#openedStart = 0;
    this.#openedSize = unescape(bytes, from, toExclusive, this.#text, 0);
    return this.#openedSize !== UNPAIRED;
  }

  #resize(capacity: number): void {
    const count = Math.min(this.count, capacity);
    const words = (source: Uint32Array, perItem: number): Uint32Array<ArrayBuffer> => {
      const target = new Uint32Array(capacity * perItem);
      target.set(source.subarray(0, count * perItem));
      return target;
    };
    const bytes = (source: Uint8Array): Uint8Array<ArrayBuffer> => {
      const target = new Uint8Array(capacity);
      target.set(source.subarray(0, count));
      return target;
    };
    this.echoSpans = words(this.echoSpans, 2);
    const partitions = this.#partitions.subarray(0, capacity);
    this.#partitions = new Float64Array(capacity);
    this.#partitions.set(partitions);
    this.#leaseIds = words(this.#leaseIds, ID_WORDS);
    this.#txnHashes = words(this.#txnHashes, ID_WORDS);
    this.#txnUuids = words(this.#txnUuids, ID_WORDS);
    this.#leaseKinds = bytes(this.#leaseKinds);
    this.#statuses = bytes(this.#statuses);
  }
}
