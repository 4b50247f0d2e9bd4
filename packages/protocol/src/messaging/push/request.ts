// `POST /api/v1/push` (wire contract §1): body to command. The body is scanned once; payloads
// stay where they are, and what a name or a transaction id says is decoded into `text`.

import { utf8Size } from '@queen-ts/base';
import type { HashKey } from '@queen-ts/base';
import { hasMagic, MAGIC } from '../../binary/format.ts';
import { readGroups } from '../../binary/groups.ts';
import type { BinarySettings } from '../../binary/groups.ts';
import { readOutline } from '../../binary/outline.ts';
import type { HeaderLimits } from '../../block/message-headers.ts';
import { ANY_OFFSET, ID_WORDS, PUSH_GROUP, PUSH_ITEM } from '../../commands/commands.ts';
import type { PushCommand } from '../../commands/commands.ts';
import type { Id128 } from '../../commands/ids.ts';
import type { Refused } from '../../commands/outcomes.ts';
import { BrokerError } from '../../errors.ts';
import { NAME_ROW } from '../../input/name-table.ts';
import { refuse, refuseMalformed } from '../../input/refusal.ts';
import { allSteps } from '../../input/steps.ts';
import type { Findings } from '../../input/warning.ts';
import { OPEN_ARRAY, OPEN_OBJECT } from '../../json/characters.ts';
import { FAILED } from '../../json/scanner.ts';
import { NameSet } from '../../json/strings.ts';
import { PRODUCER_SUB_BYTES_MAX } from '../../limits.ts';
import type { DelaySettings } from './item-delays.ts';
import type { PushColumns } from './push-columns.ts';
import { PushItems } from './push-items.ts';

const FIELD_NAMES = new NameSet(['items']);
const FORM = 'send {"items":[{"queue":"…","payload":…}]}';

/** What parsing depends on besides the body. */
export interface PushContext {
  /** Key of the cluster's transaction-id hash. */
  readonly hashKey: HashKey;
  /** Mints an id with `count` fresh ids from it on in the low word. */
  readonly mintIds: (count: number) => Id128;
  /** The `sub` of the validated token, else null. */
  readonly producerSub: string | null;
  readonly tenant: string;
  readonly headerLimits?: HeaderLimits | undefined;
  /** Without it a delayed item is refused. */
  readonly delaySettings?: DelaySettings | undefined;
  /** Without it every body is read as JSON. */
  readonly binary?: BinarySettings | undefined;
  /** Working memory to use again from one request to the next; made anew when absent. */
  readonly scratch?: PushItems | undefined;
}

/** A push without items. The node responds 201 `[]` without asking the leader. */
export interface NothingToPush {
  readonly kind: 'nothing';
}

/** What a push body turns out to be. */
export type ParsedPush = PushCommand | Refused | NothingToPush;

/**
 * Reads a push in JSON or `QPB1`. The command's `body` is the given buffer, lent until the outcome is released.
 * Unknown members are ignored; of repeated ones the last counts. `findings` is told of both.
 */
export function parsePush(body: Uint8Array, context: PushContext, findings?: Findings): ParsedPush {
  return allSteps(parsePushInSteps(body, context, findings));
}

/** As {@link parsePush}, but yields after every few thousand items. Nobody else may use the scratch meanwhile. */
export function* parsePushInSteps(
  body: Uint8Array,
  context: PushContext,
  findings?: Findings,
): Generator<void, ParsedPush> {
  const items = context.scratch ?? new PushItems();
  const { binary } = context;
  const isBinary = binary !== undefined && hasMagic(body, MAGIC.PUSH);
  const refusal =
    refuseSub(context.producerSub) ??
    (yield* isBinary
      ? readBinaryBody(items, body, { ...context, binary }, findings)
      : readBody(items, body, context));
  const result: ParsedPush =
    refusal ?? (items.count === 0 ? { kind: 'nothing' } : pushCommandOf(items, context));
  if (findings !== undefined) findings.needsReview = !isBinary && items.scanner.needsReview;
  // Working memory must not keep a request's body alive.
  items.scanner.reset();
  items.clear();
  return result;
}

function* readBinaryBody(
  items: PushItems,
  body: Uint8Array,
  { binary, hashKey, headerLimits, tenant }: PushContext & { readonly binary: BinarySettings },
  findings: Findings | undefined,
): Generator<void, Refused | undefined> {
  items.clear();
  try {
    const context = { binary, findings, hashKey, headerLimits, tenantSize: utf8Size(tenant) };
    yield* readGroups(items, readOutline(body, binary.bytesMax), context);
    return undefined;
  } catch (error) {
    if (error instanceof BrokerError) return refuse(error.code, error.message);
    throw error;
  }
}

function* readBody(
  items: PushItems,
  body: Uint8Array,
  context: PushContext,
): Generator<void, Refused | undefined> {
  const { scanner } = items;
  scanner.reset(body);
  items.clear();
  const start = scanner.skipSpace(0);
  if (body[start] !== OPEN_OBJECT) {
    const end = scanner.skipValue(start);
    if (end < 0 || !scanner.expectEnd(end)) return refuseMalformed(scanner);
    return refuse('bad_body', `the body must be an object: ${FORM}`);
  }
  const { hashKey, headerLimits, delaySettings } = context;
  const itemsContext = {
    hashKey,
    headerLimits,
    delaySettings,
    tenantSize: utf8Size(context.tenant),
  };
  let itemsStart = -1;
  let isRepeated = false;
  let at = scanner.firstMember(start);
  while (at >= 0) {
    const isItems = FIELD_NAMES.match(scanner) === 0;
    isRepeated ||= isItems && itemsStart >= 0;
    if (!isItems || isRepeated) scanner.needsReview = true;
    if (isItems) itemsStart = at;
    const isRead = isItems && !isRepeated && body[at] === OPEN_ARRAY;
    const end = isRead ? yield* items.readInSteps(at, itemsContext) : scanner.skipValue(at);
    if (end < 0) return refuseMalformed(scanner);
    at = scanner.nextMember(end);
  }
  if (at === FAILED || !scanner.expectEnd(scanner.position)) return refuseMalformed(scanner);
  if (itemsStart < 0) return refuse('bad_body', `"items" is missing: ${FORM}`);
  if (body[itemsStart] !== OPEN_ARRAY)
    return refuse('bad_body', `"items" must be an array: ${FORM}`);
  // Only the first and the last of repeated lists are read, however many there are.
  if (isRepeated) yield* items.readInSteps(itemsStart, itemsContext);
  return items.problem ?? refuseBesideCondition(items);
}

/** Checks the items of the partitions that have a condition. `links` are the positions of those whose message id tells them apart. */
export function refuseBesideCondition(
  items: PushItems,
  links?: ReadonlySet<number>,
): Refused | undefined {
  if (items.conditions === undefined) return undefined;
  const groups = items.conditions.groupsOf(items.groupOf);
  const delays = items.delays?.column(items.count);
  for (let position = 0; position < items.count; position += 1) {
    if (!groups.has(items.groupOf[position]!)) continue;
    // A delayed message gets its offset later, and its timer would outlive a conflict of its partition.
    if (delays !== undefined && delays[position] !== 0) {
      const message = `${items.placeOf(position)} is delayed, so no item of its partition can have an expectedOffset: remove one of the two`;
      return refuse('bad_request', message);
    }
    if (links?.has(position) !== true && isOtherEventWithSameId(items, position)) {
      const message = `${items.placeOf(position)} repeats an earlier transactionId in a partition with an expectedOffset, so it would be dropped: give each message its own id`;
      return refuse('bad_request', message);
    }
  }
  return undefined;
}

/** A repeat gets the result of the first item with its id, and is not stored. Only one with the same payload and condition is the same event. */
function isOtherEventWithSameId(items: PushItems, position: number): boolean {
  const { columns, conditions, scanner } = items;
  const first = columns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.FIRST_POSITION]!;
  if (first === position) return false;
  const [a, b] = [first, position].map((item) => {
    const start = columns[item * PUSH_ITEM.WIDTH + PUSH_ITEM.PAYLOAD_START]!;
    const size = columns[item * PUSH_ITEM.WIDTH + PUSH_ITEM.PAYLOAD_LENGTH]!;
    return scanner.bytes.subarray(start, start + size);
  }) as [Uint8Array, Uint8Array];
  const expected = conditions!.at(position);
  if (expected === ANY_OFFSET || expected !== conditions!.at(first)) return true;
  return a.length !== b.length || a.some((byte, i) => byte !== b[i]);
}

/** The refusal of a token's `sub` that is too long to be stored with messages. */
export function refuseSub(producerSub: string | null): Refused | undefined {
  if (producerSub === null || utf8Size(producerSub) <= PRODUCER_SUB_BYTES_MAX) return undefined;
  return refuse('bad_request', `the token's "sub" exceeds ${PRODUCER_SUB_BYTES_MAX} bytes`);
}

/** Builds a command from the items that were read, of which there is at least one. The command owns its columns. */
export function pushCommandOf(
  items: PushColumns,
  { mintIds, producerSub }: Pick<PushContext, 'mintIds' | 'producerSub'>,
): PushCommand {
  const { clientIds, conditions, count, headers, priorities, queues, scanner, slab, traceIds } =
    items;
  const { groupColumns, order } = orderByGroup(items);
  const delays = items.delays?.column(count);
  const command: PushCommand = {
    kind: 'push',
    itemCount: count,
    queues,
    body: scanner.bytes,
    text: slab.copyBytes(items.text, items.textSize),
    itemColumns: slab.copyWords(items.columns, count * PUSH_ITEM.WIDTH),
    txnHashes: slab.copyWords(items.hashes, count * ID_WORDS),
    groupColumns,
    order,
    idBase: mintIds(count),
    producerSub,
    ...(clientIds !== undefined && { clientIds }),
    ...(delays !== undefined && { delays }),
    ...(conditions !== undefined && { expectedOffsets: conditions.column(count, slab) }),
    ...(priorities !== undefined && {
      priorities: Uint8Array.from({ length: count }, (_, i) => priorities[i] ?? 0),
    }),
    ...(traceIds !== undefined && { traceIds: traceIds.slice(0, count * ID_WORDS) }),
  };
  if (headers === undefined || headers.isEmpty) return command;
  return { ...command, body: headers.join(command.body, command.itemColumns) };
}

/** Counting sort of the item positions by group; stable, so request order holds inside a group. */
function orderByGroup(items: PushColumns): Pick<PushCommand, 'groupColumns' | 'order'> {
  const { count, groupOf, groups, slab } = items;
  const groupColumns = slab.words(groups.count * PUSH_GROUP.WIDTH);
  for (let position = 0; position < count; position++) {
    groupColumns[groupOf[position]! * PUSH_GROUP.WIDTH + PUSH_GROUP.ORDER_COUNT]! += 1;
  }
  const next = new Uint32Array(groups.count);
  let start = 0;
  for (let group = 0; group < groups.count; group++) {
    const from = group * NAME_ROW.WIDTH;
    const to = group * PUSH_GROUP.WIDTH;
    groupColumns[to + PUSH_GROUP.QUEUE] = groups.rows[from + NAME_ROW.SCOPE]!;
    groupColumns[to + PUSH_GROUP.NAME_START] = groups.rows[from + NAME_ROW.START]!;
    groupColumns[to + PUSH_GROUP.NAME_LENGTH] = groups.rows[from + NAME_ROW.LENGTH]!;
    groupColumns[to + PUSH_GROUP.ORDER_START] = start;
    next[group] = start;
    start += groupColumns[to + PUSH_GROUP.ORDER_COUNT]!;
  }
  const order = slab.words(count);
  for (let position = 0; position < count; position++) {
    const group = groupOf[position]!;
    order[next[group]!++] = position;
  }
  return { groupColumns, order };
}
