// The model's ack (wire contract §3.2), target by target, message by message.

import { ACK_ERROR, ACK_STATUS } from '@queen-ts/protocol';
import { formatUuid } from '@queen-ts/base';
import type { PlainAck, PlainAckItem } from './plain-commands.ts';
import { failuresOf, fileDeadLetter, judgeFailures, moveCursor, wait } from './retries.ts';
import type { Place } from './retries.ts';
import { findPartition, tailOf } from './state.ts';
import type { ModelCursor, ModelLease, ModelMessage, ModelQueues } from './state.ts';
import { isLive } from './visibility.ts';

/** What one ack item may be answered with; several values where the wire contract is open. */
export interface ModelAckVerdict {
  readonly errors: readonly number[];
  readonly leaseReleased: readonly boolean[];
  readonly deadLettered: readonly boolean[];
  readonly noops: readonly boolean[];
}

type Item = PlainAckItem & { readonly position: number };

/**
 * What an item of a target turned out to name. «removed» was in the leased batch when retention took the
 * start of it; «forgotten» is a message that is not there any more and that no lease holds.
 */
type Named =
  | { readonly kind: 'leased' | 'removed'; readonly item: Item; readonly offset: number }
  | { readonly kind: 'committed'; readonly item: Item }
  | { readonly kind: 'forgotten'; readonly item: Item }
  | { readonly kind: 'unresolvable'; readonly item: Item };

interface Settling {
  readonly isReleased: boolean;
  readonly hasFiled: boolean;
}

const YES_OR_NO = [true, false];

/** Applies an ack and returns what its items may be answered, in request order. */
export function modelAck(
  queues: ModelQueues,
  ack: PlainAck,
  nowUs: number,
  isTransaction = false,
): ModelAckVerdict[] {
  const verdicts: ModelAckVerdict[] = [];
  const targets = new Map<string, Item[]>();
  ack.items.forEach((plain, position) => {
    const item = { ...plain, position };
    const refusals = refusalsOf(queues, item);
    if (refusals.length > 0) {
      // Whether such an item echoes its target's lease flag is open.
      verdicts[position] = { ...rejected(...refusals), leaseReleased: YES_OR_NO };
      return;
    }
    const key = JSON.stringify([item.partition, item.lease]);
    targets.set(key, [...(targets.get(key) ?? []), item]);
  });
  for (const items of targets.values()) {
    const { queue, partition } = findPartition(queues, items[0]!.partition)!;
    const cursor = partition.cursors.get(ack.group);
    partition.touchedUs = nowUs;
    const target = { queues, queue, partition, group: ack.group, nowUs };
    ackTarget(
      cursor === undefined ? undefined : { ...target, cursor },
      { ...ack, items, isTransaction },
      verdicts,
    );
  }
  return verdicts;
}

/** Errors that keep an item out of its target. */
function refusalsOf(queues: ModelQueues, item: Item): number[] {
  const refusals: number[] = [];
  if (item.status === ACK_STATUS.UNKNOWN) refusals.push(ACK_ERROR.UNKNOWN_STATUS);
  if (findPartition(queues, item.partition) === undefined) {
    refusals.push(ACK_ERROR.UNKNOWN_PARTITION);
  }
  if (item.lease === 'malformed') refusals.push(ACK_ERROR.INVALID_LEASE);
  return refusals;
}

function rejected(...errors: number[]): ModelAckVerdict {
  return { errors, leaseReleased: [false], deadLettered: [false], noops: [false] };
}

function ackTarget(
  target: Place | undefined,
  {
    items,
    acceptsLate,
    isTransaction,
  }: {
    readonly items: Item[];
    readonly isTransaction: boolean;
    readonly acceptsLate?: boolean | undefined;
  },
  verdicts: ModelAckVerdict[],
): void {
  const { lease } = items[0]!;
  if (target === undefined) {
    const isNamed = lease !== null;
    const errors = isNamed
      ? [ACK_ERROR.UNRESOLVABLE, ACK_ERROR.INVALID_LEASE]
      : [ACK_ERROR.UNRESOLVABLE];
    for (const { position } of items) verdicts[position] = rejected(...errors);
    return;
  }
  const { cursor, nowUs } = target;
  const leaseId = lease === null || lease === 'malformed' ? undefined : formatUuid(lease);
  const holdsLease = leaseId !== undefined;
  const isInTime = acceptsLate === true || isLive(cursor, nowUs);
  if (holdsLease && !(isInTime && cursor.lease?.id === leaseId)) {
    for (const item of items) verdicts[item.position] = repeatVerdict(target, item, leaseId);
    if (!isTransaction) settleOvertaken(target, { items, leaseId }, verdicts);
    return;
  }
  const named = items.map((item, i) => resolve(target, item, items.slice(0, i), acceptsLate));
  const { lease: held, next } = cursor;
  const settling = settle(target, named);
  for (const it of named) verdicts[it.item.position] = verdictOf(it, settling);
  if (held !== undefined && !held.isConflated) {
    for (let offset = Math.max(next, held.from); offset < cursor.next; offset += 1) {
      if (!named.some((it) => 'offset' in it && it.offset === offset))
        (cursor.overtaken ??= []).push({ leaseId: held.id, offset });
    }
  }
  const others = named.filter((it) => !('offset' in it)).map(({ item }) => item);
  if (!isTransaction) settleOvertaken(target, { items: others, leaseId }, verdicts);
}

/** A message that only a later one has completed becomes a dead letter if it fails (wire contract §3.2, 9). */
function settleOvertaken(
  target: Place,
  { items, leaseId }: { readonly items: readonly Item[]; readonly leaseId: string | undefined },
  verdicts: ModelAckVerdict[],
): void {
  const { cursor, partition } = target;
  const open = (cursor.overtaken ?? [])
    .filter((it) => it.leaseId === (leaseId ?? it.leaseId))
    .map(({ offset }) => offset)
    .filter((offset) => offset >= partition.logStart && offset < cursor.next);
  const itemsAt = Map.groupBy(items, (item, i) => {
    const occurrences = open.filter((offset) => isNamedBy(partition.messages[offset]!, item));
    const mentions = items.slice(0, i).filter(({ txn }) => txn === item.txn).length;
    return occurrences[mentions] ?? Math.max(-1, ...occurrences);
  });
  for (const [offset, said] of [...itemsAt].sort(([a], [b]) => a - b)) {
    if (offset < 0) continue;
    const signal = said.find(({ status }) => status !== ACK_STATUS.COMPLETED);
    if (signal !== undefined)
      fileDeadLetter(target, { offset, retryCount: 0, errors: [signal.error ?? undefined] });
    cursor.overtaken = cursor.overtaken!.filter((it) => it.offset !== offset);
    for (const { position, status } of said) {
      verdicts[position] = {
        ...verdicts[position]!,
        errors: [ACK_ERROR.NONE],
        deadLettered: [status !== ACK_STATUS.COMPLETED],
        noops: [signal === undefined],
      };
    }
  }
}

/** Items of the batch that this very lease settled succeed again (wire contract §3.2, 2). */
function repeatVerdict(target: Place, item: Item, leaseId: string): ModelAckVerdict {
  const { cursor, partition } = target;
  const settled = cursor.settled.find((it) => it?.id === leaseId);
  if (settled === undefined) return rejected(ACK_ERROR.INVALID_LEASE);
  const batch = partition.messages.slice(settled.from, Math.min(settled.toExclusive, cursor.next));
  const named = batch.filter((message) => isNamedBy(message, item));
  if (named.length === 0) return rejected(ACK_ERROR.INVALID_LEASE, ACK_ERROR.UNRESOLVABLE);
  // Whether the repeat says again that it filed a dead letter, or that it changed nothing, is open.
  // Whether the id of a message that retention removed is still known is open, too.
  const isKnown = named.some(({ offset }) => offset >= partition.logStart);
  const isCertain = cursor.settled.length === 1 && isKnown;
  const { options, deadLetters } = target.queue;
  const isDropped =
    item.status === ACK_STATUS.FAILED && !options.deadLetterQueue && !options.dlqAfterMaxRetries;
  const hasLetter = deadLetters.some(
    (it) =>
      it.partition === partition.name && it.group === target.group && batch.includes(it.message),
  );
  const isRepeat = item.status === ACK_STATUS.COMPLETED || isDropped || hasLetter;
  const error = isRepeat ? ACK_ERROR.NONE : ACK_ERROR.UNRESOLVABLE;
  return {
    errors: isCertain ? [error] : [error, ACK_ERROR.INVALID_LEASE],
    leaseReleased: isCertain ? [true] : YES_OR_NO,
    deadLettered: item.status === ACK_STATUS.COMPLETED ? [false] : YES_OR_NO,
    noops: item.status === ACK_STATUS.COMPLETED ? YES_OR_NO : [false],
  };
}

function isNamedBy(message: ModelMessage, item: Item): boolean {
  return (message.txn ?? message.id) === item.txn;
}

/**
 * Without dedup an id can occur several times in a batch. Which occurrence an item means is open; here
 * the items that name it take them in offset order, and what they name beyond that is the last one.
 * The id of a conflated delivery always means that message.
 */
function resolve(target: Place, item: Item, before: readonly Item[], acceptsLate = false): Named {
  const { cursor, partition, nowUs } = target;
  const retained = partition.messages.slice(partition.logStart);
  const end = cursor.lease?.toExclusive ?? tailOf(partition);
  const occurrences = retained.filter(
    (it) => it.offset >= cursor.next && it.offset < end && isNamedBy(it, item),
  );
  const mentions = before.filter(({ txn }) => txn === item.txn).length;
  const delivered = occurrences.find(
    ({ offset }) => cursor.lease?.isConflated && offset === end - 1,
  );
  const found = delivered ?? occurrences[mentions] ?? occurrences.at(-1);
  if (found !== undefined) return { kind: 'leased', item, offset: found.offset };
  const isCommitted = retained.some((it) => it.offset < cursor.next && isNamedBy(it, item));
  if (isCommitted && item.status === ACK_STATUS.COMPLETED) return { kind: 'committed', item };
  const removedTo = Math.min(partition.logStart, end);
  const isHeld = acceptsLate ? cursor.lease !== undefined : isLive(cursor, nowUs);
  const heldFrom = isHeld ? Math.max(cursor.next, cursor.lease!.from) : Infinity;
  if (heldFrom < removedTo) {
    return { kind: 'removed', item, offset: removedTo - 1 };
  }
  const isForgotten = partition.messages
    .slice(0, partition.logStart)
    .some((message) => isNamedBy(message, item));
  return { kind: isForgotten ? 'forgotten' : 'unresolvable', item };
}

function verdictOf(named: Named, settling: Settling): ModelAckVerdict {
  const leaseReleased = [settling.isReleased];
  switch (named.kind) {
    case 'unresolvable':
      return { ...rejected(ACK_ERROR.UNRESOLVABLE), leaseReleased };
    case 'forgotten': {
      // Whether the engine still remembers the id of a message that retention removed is open.
      const errors = [ACK_ERROR.NONE, ACK_ERROR.UNRESOLVABLE];
      return { errors, leaseReleased, deadLettered: YES_OR_NO, noops: YES_OR_NO };
    }
    case 'committed':
      return { errors: [ACK_ERROR.NONE], leaseReleased, deadLettered: [false], noops: [true] };
    case 'leased':
    case 'removed': {
      const { status } = named.item;
      const asksForIt = status === ACK_STATUS.FAILED || status === ACK_STATUS.DLQ;
      const deadLettered = [asksForIt && settling.hasFiled];
      // Whether the engine still remembers that the group had completed a removed message is open.
      const isOpen = named.kind === 'removed' && status === ACK_STATUS.COMPLETED;
      const noops = isOpen ? YES_OR_NO : [false];
      return { errors: [ACK_ERROR.NONE], leaseReleased, deadLettered, noops };
    }
  }
}

/** Strongest statement on one offset: dlq, then failed, then retry, then completed. */
const STRENGTH = [ACK_STATUS.COMPLETED, ACK_STATUS.RETRY, ACK_STATUS.FAILED, ACK_STATUS.DLQ];

function settle(target: Place, named: readonly Named[]): Settling {
  const { cursor } = target;
  const { lease } = cursor;
  const statements = new Map<number, Item[]>();
  for (const it of named) {
    if (it.kind !== 'leased' && it.kind !== 'removed') continue;
    const said = [...(statements.get(it.offset) ?? []), it.item];
    said.sort((a, b) => strength(b) - strength(a) || a.position - b.position);
    statements.set(it.offset, said);
  }
  if (statements.size === 0) return { isReleased: false, hasFiled: false };
  const offsets = [...statements.keys()].sort((a, b) => a - b);
  const statusAt = (offset: number): number | undefined => statements.get(offset)?.[0]!.status;
  const head = offsets.find((offset) => statusAt(offset) !== ACK_STATUS.COMPLETED);
  const completed = [...statements].flatMap(([offset, said]) =>
    said.some(({ status }) => status === ACK_STATUS.COMPLETED) ? [offset] : [],
  );
  const before = cursor.next;
  const below = completed.filter((offset) => head === undefined || offset < head);
  moveCursor(cursor, Math.max(before, ...below.map((offset) => offset + 1)));
  if (lease === undefined) {
    moveWithoutLease(cursor, before);
    return { isReleased: false, hasFiled: false };
  }
  if (head === undefined) return settleCompleted(cursor, lease, before);
  const status = statusAt(head);
  const failures = judgeFailures(
    target,
    offsets.filter((it) => statusAt(it) === ACK_STATUS.FAILED),
  );
  const isRemoved = head < target.partition.logStart;
  if (
    isRemoved ||
    status === ACK_STATUS.DLQ ||
    (status === ACK_STATUS.FAILED && failures.givesUp(head))
  ) {
    return settleHead(target, { lease, head, statements, completed, named, failures });
  }
  delay(target, statements.get(head)![0]!, status === ACK_STATUS.FAILED && failures.charge(head));
  if (cursor.next > before) {
    // «may show 1 again»: whether a completed prefix carries the count along is open.
    cursor.attempt = { from: cursor.next, counts: [0, ...attemptsAt(cursor, before)] };
  }
  cursor.lease = undefined;
  return { isReleased: true, hasFiled: false };
}

/** The wait that an item asks for replaces the backoff, unless its failure has paused the partition. */
function delay({ cursor, nowUs }: Place, { delayMs }: Item, isPaused: boolean): void {
  if (delayMs !== undefined && !isPaused) wait(cursor, { fromUs: nowUs, waitMs: delayMs });
}

function strength({ status }: Item): number {
  return STRENGTH.findIndex((it) => it === status);
}

/** The attempt after a completed ack that no lease covered is open. */
function moveWithoutLease(cursor: ModelCursor, before: number): void {
  if (cursor.next === before) return;
  cursor.attempt = { from: cursor.next, counts: [0, ...attemptsAt(cursor, before)] };
}

function settleCompleted(cursor: ModelCursor, lease: ModelLease, before: number): Settling {
  if (cursor.next === lease.toExclusive) {
    release(cursor, lease);
    return { isReleased: true, hasFiled: false };
  }
  if (cursor.next > before) {
    cursor.attempt = { from: cursor.next, counts: attemptsAt(cursor, before) };
  }
  return { isReleased: false, hasFiled: false };
}

/** Counts that a batch starting at `offset` has been delivered. */
function attemptsAt(cursor: ModelCursor, offset: number): readonly number[] {
  const { from, counts } = cursor.attempt;
  if (from === offset) return counts;
  // Whether an attempt still counts after retention removed where it started is open.
  return from > offset ? [0, ...counts] : [0];
}

/** Ends a lease whose whole batch is settled. */
function release(cursor: ModelCursor, lease: ModelLease): void {
  cursor.lease = undefined;
  cursor.settled = [lease];
  cursor.attempt = { from: 0, counts: [0] };
}

interface HeadSettling {
  readonly lease: ModelLease;
  readonly head: number;
  readonly statements: ReadonlyMap<number, readonly Item[]>;
  readonly completed: readonly number[];
  readonly named: readonly Named[];
  readonly failures: ReturnType<typeof judgeFailures>;
}

/** Files or drops the head and settles what follows it (wire contract §3.2, 8). What retention removed is dropped. */
function settleHead(target: Place, at: HeadSettling): Settling {
  const { cursor, queue, partition } = target;
  const { lease, head, statements, completed, failures } = at;
  const hasDeadLetters = queue.options.deadLetterQueue || queue.options.dlqAfterMaxRetries;
  const highestCompleted = Math.max(-1, ...completed);
  let hasFiled = false;
  let isAtFailure = false;
  let offset = head;
  for (; offset < lease.toExclusive; offset += 1) {
    if (offset < partition.logStart) continue;
    const said = statements.get(offset);
    const status = said?.[0]!.status;
    if (status === ACK_STATUS.RETRY) break;
    if (status === undefined && offset > highestCompleted) break;
    if (status === ACK_STATUS.FAILED && !failures.givesUp(offset)) {
      isAtFailure = true;
      break;
    }
    if (status === ACK_STATUS.DLQ || (status === ACK_STATUS.FAILED && hasDeadLetters)) {
      const retryCount =
        status === ACK_STATUS.DLQ ? failuresOf(cursor, offset) : failures.before(offset);
      fileDeadLetter(target, { offset, retryCount, errors: errorTexts(offset, at) });
      hasFiled = true;
    }
  }
  moveCursor(cursor, offset);
  if (cursor.next === lease.toExclusive) release(cursor, lease);
  else cursor.settled = [{ ...lease, toExclusive: offset }, ...cursor.settled];
  cursor.lease = undefined;
  const isPaused = isAtFailure && failures.charge(offset);
  const stoppedBy = statements.get(offset)?.[0];
  if (stoppedBy !== undefined) delay(target, stoppedBy, isPaused);
  cursor.attempt = { from: 0, counts: [0] };
  return { isReleased: true, hasFiled };
}

/** The item's own text, else one of another item of the target, else a default. */
function errorTexts(offset: number, { statements, named }: HeadSettling): (string | undefined)[] {
  const said = statements.get(offset) ?? [];
  const own = said.filter(({ status }) => status === said[0]!.status).map(({ error }) => error);
  const texts = own.filter((error) => error !== null);
  if (texts.length === own.length) return texts;
  const others = named
    .filter(
      ({ kind, item }) =>
        (kind === 'leased' || kind === 'removed') && item.status !== ACK_STATUS.COMPLETED,
    )
    .map(({ item }) => item.error)
    .filter((error) => error !== null);
  return [...texts, ...others.slice(0, 1), ...(others.length === 0 ? [undefined] : [])];
}
