// `POST /api/v1/ack` and `/ack/batch` (wire contract §3): one parser, either path takes either
// body. Only malformed JSON, a non-object, a misplaced field and an over-long group fail the request; everything else
// that is wrong fails its item.

import { utf8Size } from '@queen-ts/base';
import type { HashKey } from '@queen-ts/base';
import { ACK_STATUS } from '../../commands/commands.ts';
import type { AckCommand } from '../../commands/commands.ts';
import type { PartitionColumn } from '../../commands/ids.ts';
import type { Refused } from '../../commands/outcomes.ts';
import { REPORT_WITHOUT_JOB } from '../../features/jobs/report.ts';
import { nameBudgetError } from '../../input/names.ts';
import { nameWarning } from '../../input/odd-names.ts';
import { refuse, refuseMalformed } from '../../input/refusal.ts';
import { ignoredValue } from '../../input/warning.ts';
import type { Findings } from '../../input/warning.ts';
import { OPEN_ARRAY, OPEN_OBJECT } from '../../json/characters.ts';
import { MemberSpans } from '../../json/member-spans.ts';
import { FAILED } from '../../json/scanner.ts';
import { NameSet } from '../../json/strings.ts';
import { QUEUE_MODE_GROUP } from '../../limits.ts';
import { INVALID_DELAY } from './ack-delay.ts';
import { ACK_FIELD_NAMES, AckItems, NAMES_AROUND_ITEM } from './ack-items.ts';
import type { SentReceipt } from './ack-items.ts';
import { hintsAtFailure } from './ack-status.ts';

const CONSUMER_GROUP = ACK_FIELD_NAMES.length;
const ACKNOWLEDGMENTS = CONSUMER_GROUP + 1;
const RESPONSE = ACKNOWLEDGMENTS + 1;
const TOP_NAMES = new NameSet([...ACK_FIELD_NAMES, 'consumerGroup', 'acknowledgments', 'answer']);
const UNKNOWN_RESPONSE = ignoredValue(
  'answer is ignored: send "counts", or omit it for a result per item',
);
const NO_GROUP_NAME = ignoredValue('consumerGroup is ignored: it must be a string');
const FORM = 'send {"acknowledgments":[{"transactionId":"…","partitionId":"…"}]}';

/** What parsing depends on besides the body. */
export interface AckContext {
  /** Key of the cluster's transaction-id hash. */
  readonly hashKey: HashKey;
  readonly tenant: string;
  /** Working memory to use again from one request to the next; made anew when absent. */
  readonly scratch?: AckItems;
}

/** What was sent, for the response. */
export interface AckEcho {
  /** The request body, lent until the response is rendered. */
  readonly body: Uint8Array;
  /** Start and size of each transaction id's JSON text, quotes included; size 0 when it was neither string nor number. */
  readonly spans: Uint32Array;
  /** Partition of each item; `NO_PARTITION` where no partition has such an id, or none was sent. */
  readonly partitions: PartitionColumn;
  /** Whether the items came as `acknowledgments`; else the body itself is the one item. */
  readonly isBatch: boolean;
  /** Whether it has `"answer":"counts"`. */
  readonly asksForCounts?: boolean;
}

/** A parsed ack. */
export interface AckRequest {
  readonly kind: 'request';
  readonly command: AckCommand;
  readonly echo: AckEcho;
  /** Items of the command that name a receipt; undefined when none does. */
  readonly receipts: ReadonlyMap<number, SentReceipt> | undefined;
  /** The group as it was sent. Without one, each receipt names its own group. */
  readonly namedGroup: string | undefined;
}

/** An empty `acknowledgments`. The node responds 200 `[]` without asking the leader. */
export interface NothingToAck {
  readonly kind: 'nothing';
  /** Then the response is counts of zero instead. */
  readonly asksForCounts?: true;
}

/**
 * Reads an ack. An `acknowledgments` that is an array makes it a batch, also an empty one; absent or
 * null makes the body itself the one item.
 */
export function parseAck(
  body: Uint8Array,
  context: AckContext,
  findings?: Findings,
): AckRequest | Refused | NothingToAck {
  const items = context.scratch ?? new AckItems();
  items.reset(body);
  try {
    const result = read(items, context, findings);
    if (findings !== undefined) findings.needsReview = items.scanner.needsReview;
    if (items.hasStrayReport) findings?.warn(REPORT_WITHOUT_JOB);
    if (items.hasInvalidDelay) findings?.warn(INVALID_DELAY);
    return result;
  } catch (error) {
    // The next request may use the same findings.
    findings?.clear();
    throw error;
  } finally {
    items.reset();
  }
}

function read(
  items: AckItems,
  { hashKey, tenant }: AckContext,
  findings: Findings | undefined,
): AckRequest | Refused | NothingToAck {
  const { scanner } = items;
  const body = scanner.bytes;
  const top = new MemberSpans(TOP_NAMES);
  const malformed = readTop(items, body, top, hashKey);
  if (malformed !== undefined) return malformed;
  const isBatch = !top.isNone(body, ACKNOWLEDGMENTS);
  if (isBatch && body[top.starts[ACKNOWLEDGMENTS]!] !== OPEN_ARRAY) {
    return refuse('bad_body', `"acknowledgments" must be an array: ${FORM}`);
  }
  if (isBatch && items.problem !== undefined) return items.problem;
  const namedGroup = top.name(body, CONSUMER_GROUP);
  const group = namedGroup ?? QUEUE_MODE_GROUP;
  if (!group.isWellFormed()) {
    return refuse('bad_body', 'consumerGroup has an unpaired surrogate: send valid Unicode');
  }
  const tenantSize = utf8Size(tenant);
  const sizes = { tenant: tenantSize, queue: 0, partition: 0, group: utf8Size(group) };
  const error = nameBudgetError(sizes);
  if (error !== undefined) return refuse('name_too_long', error);
  if (namedGroup === undefined && !top.isNone(body, CONSUMER_GROUP)) findings?.warn(NO_GROUP_NAME);
  if (nameWarning('consumerGroup', group) !== undefined) scanner.needsReview = true;
  if (isBatch) {
    const misplaced = checkBesideBatch(items, { top, hashKey }, findings);
    if (misplaced !== undefined) return misplaced;
  } else {
    items.clear();
    items.add(top, scanner.skipSpace(0), hashKey);
    if (items.problem !== undefined) return items.problem;
  }
  const asksForCounts = top.name(body, RESPONSE) === 'counts';
  if (!asksForCounts && !top.isNone(body, RESPONSE)) findings?.warn(UNKNOWN_RESPONSE);
  if (items.count === 0) return { kind: 'nothing', ...(asksForCounts && { asksForCounts }) };
  const columns = items.columns();
  const spans = items.echoSpans.slice(0, items.count * 2);
  return {
    kind: 'request',
    command: { kind: 'ack', group, ...columns },
    echo: { body, spans, partitions: columns.partitions, isBatch, asksForCounts },
    receipts: items.receipts,
    namedGroup,
  };
}

/** Walks the body's object; an array of acknowledgments is read on the way. */
function readTop(
  items: AckItems,
  body: Uint8Array,
  top: MemberSpans,
  hashKey: HashKey,
): Refused | undefined {
  const { scanner } = items;
  const start = scanner.skipSpace(0);
  if (body[start] !== OPEN_OBJECT) {
    const end = scanner.skipValue(start);
    if (end < 0 || !scanner.expectEnd(end)) return refuseMalformed(scanner);
    return refuse('bad_body', `the body must be an object: ${FORM}`);
  }
  let at = scanner.firstMember(start);
  while (at >= 0) {
    const member = TOP_NAMES.match(scanner);
    const isBatch = member === ACKNOWLEDGMENTS && body[at] === OPEN_ARRAY;
    const end = isBatch ? items.readBatch(at, hashKey) : scanner.skipValue(at);
    if (end < 0) return refuseMalformed(scanner);
    if (member >= 0) top.record(scanner, member, at, end);
    else scanner.needsReview = true;
    at = scanner.nextMember(end);
  }
  if (at === FAILED || !scanner.expectEnd(scanner.position)) return refuseMalformed(scanner);
  return undefined;
}

/** Fields of an item mean nothing beside a batch. If they report a failure, items without a status fail. */
function checkBesideBatch(
  items: AckItems,
  { top, hashKey }: { readonly top: MemberSpans; readonly hashKey: HashKey },
  findings: Findings | undefined,
): Refused | undefined {
  const { scanner } = items;
  let hasOthers = scanner.needsReview;
  for (let field = 0; field < ACK_FIELD_NAMES.length; field++) {
    if (top.isNone(scanner.bytes, field)) continue;
    hasOthers = true;
    const name = ACK_FIELD_NAMES[field];
    const message = `${name} has no effect beside "acknowledgments": send it in each item`;
    if (name === 'error' || name === 'delayMs') return refuse('bad_request', message);
    findings?.warn(ignoredValue(message));
  }
  const isFailure =
    items.status(top) !== ACK_STATUS.COMPLETED ||
    (hasOthers && hintsAtFailure(scanner, scanner.skipSpace(0), NAMES_AROUND_ITEM));
  if (!isFailure) return undefined;
  items.absentStatus = ACK_STATUS.UNKNOWN;
  items.readBatch(top.starts[ACKNOWLEDGMENTS]!, hashKey);
  return undefined;
}
