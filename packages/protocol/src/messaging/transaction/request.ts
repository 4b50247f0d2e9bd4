// `POST /api/v1/transaction` (wire contract §5): body to command. The first pass finds the type of each operation,
// and the second reads it with the parser of the push or ack route.

import { encodeUtf8, utf8Size } from '@queen-ts/base';
import { hasMagic, MAGIC } from '../../binary/format.ts';
import { readGroups } from '../../binary/groups.ts';
import { readOutline } from '../../binary/outline.ts';
import type { Outline } from '../../binary/outline.ts';
import { ACK_LEASE, NO_PARTITION } from '../../commands/commands.ts';
import type { AckCommand, PushLink, TransactionCommand } from '../../commands/commands.ts';
import type { Id128 } from '../../commands/ids.ts';
import type { Refused, RolledBack } from '../../commands/outcomes.ts';
import { BrokerError, ERRORS } from '../../errors.ts';
import type { Kinded } from '../../features/feature.ts';
import { REPORT_WITHOUT_JOB } from '../../features/jobs/report.ts';
import { InputError } from '../../input/input-error.ts';
import { nameBudgetError } from '../../input/names.ts';
import { refuse, refuseMalformed } from '../../input/refusal.ts';
import { FieldNames, SentObject } from '../../input/sent-object.ts';
import { allSteps, ITEMS_PER_STEP } from '../../input/steps.ts';
import type { Findings } from '../../input/warning.ts';
import { OPEN_ARRAY, OPEN_OBJECT, QUOTE } from '../../json/characters.ts';
import { MemberSpans } from '../../json/member-spans.ts';
import { shown } from '../../json/shown.ts';
import { NameSet, stringAt } from '../../json/strings.ts';
import { ACK_ITEMS_MAX, QUEUE_MODE_GROUP } from '../../limits.ts';
import { INVALID_DELAY } from '../ack/ack-delay.ts';
import { AckItems, tooManyAcks } from '../ack/ack-items.ts';
import type { SentReceipt } from '../ack/ack-items.ts';
import { RECEIPT_PREFIX } from '../pop-mode/receipt.ts';
import { readLinkSource } from '../push/links.ts';
import { PushItems } from '../push/push-items.ts';
import { pushCommandOf, refuseBesideCondition, refuseSub } from '../push/request.ts';
import type { Rider, TransactionContext } from '../transaction/rider.ts';
import { RIDERS } from '../transaction/riders.ts';
import { inferLeases, leaseIdOf, unnamedLeases } from './transaction-leases.ts';
import type { SentReceipts } from './transaction-receipts.ts';

const FIELD = { OPERATIONS: 0, REQUIRED_LEASES: 1 } as const;
const FIELD_NAMES = ['operations', 'requiredLeases', 'kv', 'timers', 'positions', 'jobs'];
const FIELD_SET = new NameSet(FIELD_NAMES);

const OPERATION = { TYPE: 0, ITEMS: 1, GROUP: 2, HEADERS: 3, EXPECTED_OFFSET: 4, FROM: 5 } as const;
const OPERATION_SET = new NameSet([
  'type',
  'items',
  'consumerGroup',
  'headers',
  'expectedOffset',
  'from',
]);

/** A link takes all of these from its source, or cannot have them. */
const NOT_OF_LINKS = new FieldNames([
  'payload',
  'transactionId',
  'traceId',
  'items',
  'delayMs',
  'deliverAt',
  'expectedOffset',
]);

const FORM = 'send {"operations":[{"type":"push",…},{"type":"ack",…}]}';

const EMPTY_HEAD = encodeUtf8('{}');

/** Where the results of a transaction come from: one number for each part, in request order. */
export interface TransactionEcho {
  /** The request body, or the JSON head of a binary one, lent until the response is rendered. */
  readonly body: Uint8Array;
  /** Position in the command's `acks` of the part's ack, or {@link PUSH_PART} for a push. */
  readonly sources: Int32Array;
  /** Position of the part in the columns of that ack or of the push. */
  readonly positions: Uint32Array;
  /** By ack: start and size of each transaction id's JSON text; size 0 when it is not a string. */
  readonly spans: readonly Uint32Array[];
}

/** Source of a part that is a push. */
export const PUSH_PART = -1;

/** A parsed transaction. */
export interface TransactionRequest {
  readonly kind: 'request';
  readonly command: TransactionCommand;
  readonly echo: TransactionEcho;
  /** Undefined when it has none: then the command is ready. */
  readonly receipts: SentReceipts | undefined;
}

/** An invalid transaction. The response reports a rollback with this status. */
export interface BadTransaction extends RolledBack {
  readonly status: number;
}

/** Thrown inside the parser only; carries what {@link parseTransaction} returns. */
class Rejection extends Error {
  readonly result: Refused | Pick<BadTransaction, 'status' | 'reason' | 'message'>;

  constructor(result: Rejection['result']) {
    super(result.message);
    this.result = result;
  }
}

/** Reads a transaction in JSON or `QTB1`. The command's payloads point into `body`, lent until the outcome is released. */
export function parseTransaction(
  body: Uint8Array,
  context: TransactionContext,
  findings?: Findings,
): TransactionRequest | Refused | BadTransaction {
  return allSteps(parseTransactionInSteps(body, context, findings));
}

/** As {@link parseTransaction}, but yields after every few thousand operations or pushed items. Nobody else may use the scratch meanwhile. */
export function* parseTransactionInSteps(
  body: Uint8Array,
  context: TransactionContext,
  findings?: Findings,
): Generator<void, TransactionRequest | Refused | BadTransaction> {
  const transactionId = context.mintIds(1);
  try {
    const request = yield* new TransactionParser(body, context, findings).parse(transactionId);
    // Operations are read by parsers that each know only some of their fields.
    if (findings !== undefined) findings.needsReview = true;
    return request;
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    const { result } = error;
    if ('kind' in result) return result;
    return { kind: 'rolledBack', transactionId, ...result };
  } finally {
    context.scratch?.ack.reset();
    context.scratch?.push.scanner.reset();
    context.scratch?.push.clear();
  }
}

/** The ack operations of one group. */
interface AckGroup {
  /** Position in the command's `acks`. */
  readonly source: number;
  /** Start of each operation. */
  readonly starts: number[];
  /** Position of each among the operations of the request. */
  readonly operations: number[];
}

/** One request. */
class TransactionParser {
  /** The JSON of the request: its body, or the head of a binary one. */
  readonly #body: Uint8Array;
  readonly #outline: Outline | undefined;
  readonly #context: TransactionContext;
  readonly #findings: Findings | undefined;
  readonly #push: PushItems;
  readonly #ackGroups = new Map<string, AckGroup>();
  #links: PushLink[] | undefined;
  #ackCount = 0;
  readonly #sources: number[] = [];
  readonly #positions: number[] = [];

  constructor(body: Uint8Array, context: TransactionContext, findings: Findings | undefined) {
    this.#push = context.scratch?.push ?? new PushItems();
    this.#push.clear();
    this.#findings = findings;
    this.#context = context;
    const { binary } = context;
    if (binary !== undefined && hasMagic(body, MAGIC.TRANSACTION)) {
      this.#outline = rejecting(() => readOutline(body, binary.bytesMax));
    }
    const head = this.#outline?.head;
    this.#body = head?.length === 0 ? EMPTY_HEAD : (head ?? body);
  }

  *parse(transactionId: Id128): Generator<void, TransactionRequest> {
    const subRefusal = refuseSub(this.#context.producerSub);
    if (subRefusal !== undefined) throw new Rejection(subRefusal);
    const top = this.#readTop();
    if (top.starts[FIELD.OPERATIONS]! >= 0)
      yield* this.#readOperations(top.starts[FIELD.OPERATIONS]!);
    const riders = RIDERS.flatMap((rider) => this.#readRider(top, rider) ?? []);
    if (this.#outline !== undefined) yield* this.#readGroups(this.#outline);
    if (this.#sources.length + riders.length === 0) {
      throw rolledBack(`nothing to do, operations is empty: ${FORM}`);
    }
    const { acks, spans, receipts } = this.#acks();
    const required = this.#requiredLeases(top);
    const isReceipt = (lease: string): boolean => lease.startsWith(RECEIPT_PREFIX);
    const leases = required.filter((lease) => !isReceipt(lease));
    const requiredReceipts = required.filter(isReceipt);
    const hasReceipts = requiredReceipts.length > 0 || receipts.some((it) => it !== undefined);
    const requiredLeases = leases.length > 0 && this.#fences(acks, leases);
    // Which acks have a receipt among the required ones is not known yet.
    if (!hasReceipts) inferLeases(acks, leases);
    this.#push.placeOf = (position) => `pushed message ${position}`;
    const problem = refuseBesideCondition(
      this.#push,
      this.#links && new Set(this.#links.map((it) => it.position)),
    );
    if (problem !== undefined) throw bad(problem.message);
    const push = this.#push.count === 0 ? undefined : pushCommandOf(this.#push, this.#context);
    return {
      kind: 'request',
      command: {
        kind: 'transaction',
        transactionId,
        acks,
        push: this.#links === undefined ? push : { ...push!, links: this.#links },
        ...(riders.length > 0 && { riders }),
        ...(requiredLeases && { requiredLeases }),
      },
      echo: {
        body: this.#body,
        sources: Int32Array.from(this.#sources),
        positions: Uint32Array.from(this.#positions),
        spans,
      },
      receipts: hasReceipts ? { acks: receipts, required: requiredReceipts, leases } : undefined,
    };
  }

  /** The required leases that the leader must check besides those that the acks name. */
  #fences(acks: readonly AckCommand[], leases: readonly string[]): Id128[] | undefined {
    const unnamed = unnamedLeases(acks, leases);
    if (unnamed.length === 0) return undefined;
    if (unnamed.length > ACK_ITEMS_MAX)
      throw bad(`requiredLeases may have at most ${ACK_ITEMS_MAX} leases: split the transaction`);
    return unnamed.map(leaseIdOf);
  }

  /** Checks the whole body and finds its members. */
  #readTop(): MemberSpans {
    const { scanner } = this.#push;
    scanner.reset(this.#body);
    const top = new MemberSpans(FIELD_SET);
    const start = scanner.skipSpace(0);
    const isObject = this.#body[start] === OPEN_OBJECT;
    const end = isObject ? top.read(scanner, start) : scanner.skipValue(start);
    if (end < 0 || !scanner.expectEnd(end)) throw bad(refuseMalformed(scanner).message);
    if (!isObject) throw bad(`the body must be an object: ${FORM}`);
    FIELD_NAMES.forEach((name, field) => {
      const at = top.starts[field]!;
      if (at >= 0 && this.#body[at] !== OPEN_ARRAY) throw bad(`"${name}" must be an array`);
    });
    return top;
  }

  /** Undefined when the array is absent or empty. */
  #readRider(top: MemberSpans, rider: Rider): Kinded | undefined {
    const { scanner } = this.#push;
    const start = top.starts[FIELD_NAMES.indexOf(rider.field)]!;
    if (start < 0 || scanner.firstElement(start) < 0) return undefined;
    try {
      return rider.parse({ scanner, start }, this.#context);
    } catch (error) {
      throw error instanceof BrokerError ? ofRider(rider, error) : error;
    }
  }

  *#readOperations(start: number): Generator<void, void> {
    const { scanner } = this.#push;
    const spans = new MemberSpans(OPERATION_SET);
    let at = scanner.firstElement(start);
    for (let operation = 0; at >= 0; operation += 1) {
      if (operation > 0 && operation % ITEMS_PER_STEP === 0) yield;
      const place = `operations[${operation}]`;
      if (this.#body[at] !== OPEN_OBJECT) throw bad(`${place} must be an object`);
      const end = spans.read(scanner, at);
      const type = spans.name(this.#body, OPERATION.TYPE)?.trim().toLowerCase();
      if (type === 'push') yield* this.#readPush(spans, at, place);
      else if (type === 'ack') this.#noteAck(spans, at, operation);
      else if (type === 'link') this.#readLink(spans, at, place);
      else if (type === undefined) throw bad(`${place}.type is missing: send "push" or "ack"`);
      else throw bad(`${place}.type must be "push" or "ack", not ${shown(type)}`);
      at = scanner.nextElement(end);
    }
  }

  *#readPush(spans: MemberSpans, start: number, place: string): Generator<void, void> {
    const push = this.#push;
    const { hashKey, headerLimits, tenant } = this.#context;
    const tenantSize = utf8Size(tenant);
    const items = { hashKey, tenantSize, keepsTraceIds: true, headerLimits };
    const before = push.count;
    if (spans.isNone(this.#body, OPERATION.ITEMS)) {
      push.placeOf = () => place;
      push.appendItem(start, items);
    } else if (this.#body[spans.starts[OPERATION.ITEMS]!] === OPEN_ARRAY) {
      if (!spans.isNone(this.#body, OPERATION.HEADERS)) {
        throw bad(`${place}.headers applies to no message: put it into each of the items`);
      }
      if (!spans.isNone(this.#body, OPERATION.EXPECTED_OFFSET)) {
        throw bad(`${place}.expectedOffset applies to no message: put it into the first item`);
      }
      // Column positions run across all operations, but an error must name the index within this one.
      push.placeOf = (position) => `${place}.items[${position - before}]`;
      yield* push.appendInSteps(spans.starts[OPERATION.ITEMS]!, items);
    } else throw bad(`${place}.items must be an array; leave it out for one inline item`);
    if (push.problem !== undefined) throw ofItem(push.problem);
    this.#notePushes(before);
    // Many short lists add up to a step too.
    if (push.count % ITEMS_PER_STEP < push.count - before) yield;
  }

  #readLink(spans: MemberSpans, start: number, place: string): void {
    const push = this.#push;
    const { scanner, count: position } = push;
    const { hashKey, headerLimits, tenant } = this.#context;
    const extra = SentObject.at({ scanner, start }, NOT_OF_LINKS)!.fieldOutside([]);
    if (extra !== undefined)
      throw bad(`${place}.${extra} must be left out: a link takes its message from "from"`);
    const at = spans.starts[OPERATION.FROM]!;
    let source: ReturnType<typeof readLinkSource>;
    try {
      source = readLinkSource(at < 0 ? undefined : { scanner, start: at }, `${place}.from`);
    } catch (error) {
      throw error instanceof BrokerError ? bad(error.message) : error;
    }
    push.placeOf = () => place;
    push.appendLink(start, encodeUtf8(source.transactionId), {
      hashKey,
      headerLimits,
      tenantSize: utf8Size(tenant),
    });
    if (push.problem !== undefined) throw ofItem(push.problem);
    (this.#links ??= []).push({ position, ...source });
    this.#notePushes(position);
  }

  /** The messages of a binary body follow the operations of its head. */
  *#readGroups(outline: Outline): Generator<void, void> {
    const { binary, hashKey, headerLimits, tenant } = this.#context;
    const context = {
      hashKey,
      headerLimits,
      tenantSize: utf8Size(tenant),
      binary: binary!,
      findings: this.#findings,
    };
    const before = this.#push.count;
    const steps = readGroups(this.#push, outline, context);
    while (rejecting(() => steps.next()).done !== true) yield;
    this.#notePushes(before);
  }

  #notePushes(from: number): void {
    for (let position = from; position < this.#push.count; position += 1) {
      this.#sources.push(PUSH_PART);
      this.#positions.push(position);
    }
  }

  #noteAck(spans: MemberSpans, start: number, operation: number): void {
    this.#ackCount += 1;
    if (this.#ackCount > ACK_ITEMS_MAX) throw new Rejection(refuse('too_large', tooManyAcks()));
    const named = spans.name(this.#body, OPERATION.GROUP) ?? '';
    const group = named === '' ? QUEUE_MODE_GROUP : named;
    let acks = this.#ackGroups.get(group);
    if (acks === undefined) {
      this.#checkGroup(group, `operations[${operation}]`);
      acks = { source: this.#ackGroups.size, starts: [], operations: [] };
      this.#ackGroups.set(group, acks);
    }
    this.#sources.push(acks.source);
    this.#positions.push(acks.starts.length);
    acks.starts.push(start);
    acks.operations.push(operation);
  }

  #checkGroup(group: string, place: string): void {
    if (!group.isWellFormed())
      throw bad(`${place}.consumerGroup has an unpaired surrogate: send valid Unicode`);
    const tenant = utf8Size(this.#context.tenant);
    const error = nameBudgetError({ tenant, queue: 0, partition: 0, group: utf8Size(group) });
    if (error !== undefined) throw new Rejection(refuse('name_too_long', `${place}.${error}`));
  }

  #acks(): {
    readonly acks: AckCommand[];
    readonly spans: Uint32Array[];
    readonly receipts: SentReceipts['acks'];
  } {
    if (this.#ackGroups.size === 0) return { acks: [], spans: [], receipts: [] };
    const items = this.#context.scratch?.ack ?? new AckItems();
    items.reset(this.#body);
    const acks: AckCommand[] = [];
    const spans: Uint32Array[] = [];
    const receipts: (ReadonlyMap<number, SentReceipt> | undefined)[] = [];
    for (const [group, { starts, operations }] of this.#ackGroups) {
      items.clear();
      for (const start of starts) items.appendItem(start, this.#context.hashKey);
      const columns = items.columns();
      const lost = columns.partitions.indexOf(NO_PARTITION);
      if (lost >= 0) {
        const place = `operations[${operations[lost]}].partitionId`;
        throw rolledBack(`${place} must match the message as it was popped`);
      }
      if (items.problem !== undefined) throw new Rejection(items.problem);
      // Items with a receipt are ignored when the lease of the other items is inferred.
      for (const item of items.receipts?.keys() ?? []) columns.leaseKinds[item] = ACK_LEASE.NONE;
      if (items.hasStrayReport) this.#findings?.warn(REPORT_WITHOUT_JOB);
      if (items.hasInvalidDelay) this.#findings?.warn(INVALID_DELAY);
      receipts.push(items.receipts);
      acks.push({ kind: 'ack', group, ...columns });
      spans.push(items.echoSpans.slice(0, items.count * 2));
    }
    return { acks, spans, receipts };
  }

  #requiredLeases(top: MemberSpans): string[] {
    const leases: string[] = [];
    const start = top.starts[FIELD.REQUIRED_LEASES]!;
    if (start < 0) return leases;
    const { scanner } = this.#push;
    for (let at = scanner.firstElement(start); at >= 0;) {
      const end = scanner.skipValue(at);
      if (this.#body[at] !== QUOTE)
        throw bad('requiredLeases must be an array of lease id strings');
      leases.push(stringAt(this.#body, at, end));
      at = scanner.nextElement(end);
    }
    return leases;
  }
}

/** Rejects a malformed request with status 400. */
function bad(message: string): Rejection {
  return new Rejection({ status: 400, reason: 'bad_request', message });
}

/** Reads a part of a binary body. A malformed part gets the same response as malformed JSON. */
function rejecting<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    const { code, message } = error;
    throw code === 'bad_body' ? bad(message) : new Rejection(refuse(code, message));
  }
}

/** Rolls back a well-formed but invalid request, with status 200. */
function rolledBack(message: string): Rejection {
  return new Rejection({ status: 200, reason: 'bad_request', message });
}

/** Rejects an invalid pushed item with the code that the push route would give. */
function ofItem(problem: Refused): Rejection {
  return problem.code === 'bad_body' ? rolledBack(problem.message) : new Rejection(problem);
}

function ofRider({ inputErrorStatus }: Rider, error: BrokerError): Rejection {
  if (!(error instanceof InputError)) return new Rejection(refuse(error.code, error.message));
  const status = inputErrorStatus ?? ERRORS[error.code].status;
  return new Rejection({ status, reason: error.reason, message: error.detail });
}
