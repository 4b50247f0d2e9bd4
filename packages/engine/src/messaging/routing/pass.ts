// One pass of the routes that stand at the same position in the same sources. Each message is read once for all of
// them. A route's copies and its new position go into one entry, so every match is copied exactly once.

import { utf8Size } from '@queen-ts/base';
import {
  BrokerError,
  Candidate,
  DEFAULT_PARTITION,
  DEFAULT_TENANT,
  isPlaceholder,
  isSealed,
  nameBudgetError,
  NO_OPENER,
  PayloadFields,
  SEALING,
} from '@queen-ts/protocol';
import type { LogPosition, PayloadReader } from '@queen-ts/protocol';
import { Priorities } from '../../state/pools/priorities.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import {
  comparePositions,
  isBefore,
  positionOf,
  STAMP_SLACK_US,
} from '../../state/routing/append-list.ts';
import type { Append } from '../../state/routing/append-list.ts';
import { retainingRow, SCAN_BYTES } from '../../state/routing/history.ts';
import type { Rule } from '../../state/routing/route.ts';
import { Routes } from '../../state/routing/routes.ts';
import type { Route, RouteCipher } from '../../state/routing/routes.ts';
import { checkPush, planUnchargedPush } from '../push/push.ts';
import { Copies } from './copies.ts';
import { fieldsOf, wantFields } from './scans.ts';

/** A stalled route is tried again after this time. */
const RETRY_US = 1_000_000;

/** The copies are stored when those of all routes reach this size. */
const BATCH_BYTES = 1024 * 1024;

/** The cost of a message and of a copy beside their bytes, and of testing a message for one route. */
const MESSAGE_BYTES = 384;
const TEST_BYTES = 16;

/** The cost of storing a route's copies before their batch is full. */
const STORE_BYTES = 2048;

/** The cost of sealing a copy. */
const SEAL_BYTES = 2048;

/** The cost of finding and changing a message's job. */
const JOB_COST_BYTES = 2048;

/** What may still be read and written in this step, in bytes. */
export interface Budget {
  left: number;
}

/** Where a pass stands. */
interface Progress {
  readonly position: LogPosition;
  readonly floorUs: number;
}

/** One route during a pass. */
interface Reader {
  readonly route: Route;
  copies: Copies | undefined;
}

export class Pass {
  readonly #context: PlanContext;
  readonly #budget: Budget;
  readonly #cipher: RouteCipher | undefined;
  readonly #message: Candidate;
  readonly #scanBytes: number;
  /** Whether the pass has ended before a large message whose scan is not complete. */
  #awaitsScan = false;
  #readers: Reader[];
  /** The start of the batch whose copies are not stored yet. */
  #stored: Progress;
  #batchBytes = 0;
  readonly #batchBytesMax: number;
  /** A pass reads at least one message, whatever the budget. */
  #hasRead = false;
  #batchKind: { readonly producerSub: string | null; readonly isSealed: boolean } | undefined;

  constructor(context: PlanContext, routes: readonly Route[], budget: Budget) {
    const [{ queue, position, floorUs, sources }] = routes as [Route];
    this.#context = context;
    this.#budget = budget;
    this.#message = new Candidate(fieldsOf(context.state.feature(Routes), sources[0]!));
    this.#scanBytes = context.limits.scanBytesMax ?? SCAN_BYTES;
    this.#batchBytesMax = Math.min(BATCH_BYTES, context.limits.commandBytesMax / 16);
    this.#cipher = context.state.feature(Routes).cipherOf?.(queue.tenant);
    this.#message.opener = this.#cipher?.opener ?? NO_OPENER;
    this.#readers = routes.map((route) => ({
      route,
      copies: undefined,
    }));
    this.#stored = { position, floorUs };
  }

  /** Reads the next block. Returns false if the pass has ended in or before it. */
  read(append: Append, payloads: PayloadReader): boolean {
    const { state } = this.#context;
    const row = retainingRow(state, append);
    this.#budget.left -= MESSAGE_BYTES;
    if (row === 0) return true;
    const message = this.#message;
    const { block } = message;
    const source = state.queueOf(row)!;
    block.stream = append.partition;
    block.open(payloads, append.entryIndex, append.blockStart, append.blockSize);
    // A salvage has given these messages up.
    if (isPlaceholder(block)) return true;
    message.queue = source.name;
    message.partition = state.partitions.names.nameText(row);
    const { entry, start, ordinal: resumed } = this.#stored.position;
    const first = append.entryIndex === entry && append.blockStart === start ? resumed : 0;
    if (first > 0)
      block.bookmark = state.feature(Routes).bookmarks.get(this.#stored.position) ?? block.bookmark;
    const kind = { producerSub: block.producerSub, isSealed: isSealed(block) };
    const { producerSub, isSealed: wasSealed } = this.#batchKind ?? kind;
    const isLater = this.#readers.some(
      ({ copies }) => copies?.admits(message.partition, append.createdUs) === false,
    );
    if (isLater) this.#budget.left -= STORE_BYTES * this.#readers.length;
    if (isLater || producerSub !== kind.producerSub || wasSealed !== kind.isSealed)
      this.#store(progressAt(append, first));
    this.#batchKind = kind;
    const reservedRow = state.partitions.numbers.get(append.partition);
    for (let ordinal = first; ordinal < append.count && this.#readers.length > 0; ordinal += 1) {
      const isSpent = this.#budget.left <= 0 || !this.#context.hasRoom(this.#batchBytes);
      if (isSpent && this.#hasRead) return this.finish(progressAt(append, ordinal));
      this.#hasRead = true;
      // A replay for one group is for no route.
      const at = block.baseOffset + ordinal;
      if (state.skips.countReserved(reservedRow, undefined, at, at + 1) > 0) {
        this.#budget.left -= MESSAGE_BYTES;
        continue;
      }
      if (block.frameSize(ordinal) <= this.#scanBytes) message.moveTo(ordinal);
      else if (!this.#moveToLarge(source, append, ordinal))
        return this.#awaitScan(progressAt(append, ordinal));
      // A large message is stored reader by reader, so that the pass can end between two of them.
      const isLarge = block.payloadLength >= this.#batchBytesMax / 16;
      if (isLarge || this.#batchBytes >= this.#batchBytesMax)
        this.#store(progressAt(append, ordinal));
      this.#budget.left -= MESSAGE_BYTES + block.payloadLength + this.#readers.length * TEST_BYTES;
      for (const reader of this.#readers) {
        if (isLarge && this.#batchBytes >= this.#batchBytesMax) this.#leave(reader, undefined);
        else this.#offer(reader, source, append);
      }
    }
    return this.#readers.length > 0;
  }

  /** Stores the remaining copies, and moves the routes to where the pass has ended. */
  finish(progress: Progress): false {
    if (progress.position.ordinal > 0)
      this.#context.state
        .feature(Routes)
        .bookmarks.set(progress.position, this.#message.block.bookmark);
    this.#store(progress);
    if (this.#readers.length > 0) this.#advance(this.#readers, progress);
    for (const reader of this.#readers) this.#noteHealth(reader, undefined);
    this.#readers = [];
    return false;
  }

  /** Call it last. Returns false if the routes wait for a scan. */
  close(): boolean {
    this.#message.fields.release();
    return !this.#awaitsScan;
  }

  /** Moves to a message that is scanned in steps. Returns false until its scan is complete. */
  #moveToLarge(source: QueueState, append: Append, ordinal: number): boolean {
    const routes = this.#context.state.feature(Routes);
    const [message, position] = [this.#message, positionOf(append, ordinal)];
    const { readers } = source.routing!;
    const rules = this.#readers
      .flatMap(({ route }) => ruleFor(route, source, append, ordinal) ?? [])
      .filter(readsPayload);
    if (routes.scan !== undefined && rules.length > 0) {
      const { fields, position: scanned } = routes.scan;
      // A rule that was added meanwhile starts the scan again.
      if (comparePositions(scanned, position) !== 0 || !wantFields(fields, readers).isScanned)
        return false;
      message.moveTo(ordinal, fields);
      return true;
    }
    message.moveTo(ordinal);
    if (!rules.some(({ matches }) => matches.mayMatch!(message))) return true;
    const shared = message.fields;
    try {
      message.fields = wantFields(new PayloadFields(), readers);
      const fields = message.data;
      // Most of a large payload is often one string, after which little is left for the second call.
      if (fields.scan(this.#scanBytes / 2) || fields.scan(this.#scanBytes / 2)) return true;
      fields.keep();
      routes.scan = { source, position, fields };
      return false;
    } catch (error) {
      // A payload that cannot be decrypted stalls each route that tries to read it.
      if (error instanceof BrokerError) return true;
      throw error;
    } finally {
      message.fields = shared;
    }
  }

  /** Ends the pass, and writes nothing if it has not moved. */
  #awaitScan(progress: Progress): false {
    this.#awaitsScan = true;
    const { position } = this.#readers[0]!.route;
    return comparePositions(position, progress.position) < 0 && this.finish(progress);
  }

  #offer(reader: Reader, source: QueueState, append: Append): void {
    const message = this.#message;
    const rule = ruleFor(reader.route, source, append, message.ordinal);
    try {
      const partition = rule?.matches(message) === true ? this.#copy(reader, rule) : undefined;
      if (source.priorityCount > 0 && partition !== undefined) this.#passPriority(reader, append);
      if (source.jobCount > 0) this.#noteJob(reader, append, partition);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      // The copies before this message are good.
      if (!this.#storeFor(reader)) return;
      this.#leave(reader, error.message, progressAt(append, message.ordinal));
    }
  }

  /** A copy gets the priority that its partition has for a group that has yet to pass the original. */
  #passPriority({ copies }: Reader, { partition }: Append): void {
    const { block, ordinal } = this.#message;
    const priorities = this.#context.state.feature(Priorities);
    copies!.prioritize(priorities.from(partition, block.baseOffset + ordinal));
    this.#budget.left -= JOB_COST_BYTES;
  }

  /** @param partition that of the copy which the reader has just got, if any. */
  #noteJob({ route, copies }: Reader, append: Append, partition: string | undefined): void {
    const { block, ordinal } = this.#message;
    const onCopied = this.#context.jobs.routed(
      route.queue,
      append.partition,
      block.baseOffset + ordinal,
      partition !== undefined,
    );
    this.#budget.left -= JOB_COST_BYTES;
    if (onCopied !== undefined)
      copies!.jobs.push({ onCopied, partition: partition!, position: copies!.count - 1 });
  }

  /** Returns the partition of the copy. */
  #copy(reader: Reader, rule: Rule<QueueState>): string {
    const message = this.#message;
    const { queue } = reader.route;
    const partition = partitionOfCopy(message, rule, queue);
    const wasSealed = isSealed(message.block);
    // A hidden queue has the name of its source, so the stored seal is valid there too.
    const mustSeal =
      !queue.isHidden &&
      (wasSealed || (queue.options.encryptionEnabled && this.#cipher !== undefined));
    const plain = mustSeal ? message.payload : undefined;
    const payload = plain && this.#cipher!.seal(plain, message.bindingIn(queue.name, partition));
    const sealing = wasSealed || mustSeal ? SEALING.SEALED : SEALING.WAIVED;
    reader.copies ??= new Copies(message.block.producerSub, sealing, queue.isHidden);
    reader.copies.add(message, partition, payload);
    const bytes = MESSAGE_BYTES + message.block.frameSize(message.ordinal);
    this.#batchBytes += bytes;
    this.#budget.left -= bytes + (mustSeal ? SEAL_BYTES : 0);
    return partition;
  }

  #store(progress: Progress): void {
    for (const reader of this.#readers) this.#storeFor(reader);
    this.#stored = progress;
    this.#batchBytes = 0;
  }

  /** Returns false if the copies were refused, and the route has stalled at the start of the batch. */
  #storeFor(reader: Reader): boolean {
    const { route, copies } = reader;
    reader.copies = undefined;
    const access = { tenant: route.queue.tenant };
    const stall =
      copies && this.#context.within({ access }, (context) => appendCopies(context, route, copies));
    if (stall !== undefined) this.#leave(reader, stall);
    return stall === undefined;
  }

  /** Takes a route out of the pass. */
  #leave(reader: Reader, stall: string | undefined, progress = this.#stored): void {
    const { route } = reader;
    this.#readers = this.#readers.filter((it) => it !== reader);
    if (comparePositions(route.position, progress.position) < 0) this.#advance([reader], progress);
    if (stall !== undefined) route.retryUs = this.#context.state.nowUs + RETRY_US;
    this.#noteHealth(reader, stall);
  }

  #advance(readers: readonly Reader[], progress: Progress): void {
    const queues = readers.map(({ route }) => route.queue.number);
    const floorUs = Math.max(progress.floorUs, readers[0]!.route.floorUs);
    this.#context.emit({ kind: 'routesAdvanced', queues, position: progress.position, floorUs });
  }

  #noteHealth({ route }: Reader, stall: string | undefined): void {
    if (stall === route.stall) return;
    const counts = { unrouted: route.unrouted, expired: route.expired };
    this.#context.emit({ kind: 'routeHealth', queue: route.queue.number, stall, ...counts });
  }
}

/** The progress of a pass that stands before a message. */
export function progressAt(block: Append, ordinal: number): Progress {
  return {
    position: positionOf(block, ordinal),
    floorUs: Math.max(0, block.createdUs - STAMP_SLACK_US),
  };
}

function readsPayload({ matches, stored }: Rule<QueueState>): boolean {
  return matches.fields!.length > 0 || stored.partitionBy.startsWith('data');
}

function ruleFor(
  route: Route,
  source: QueueState,
  block: Append,
  ordinal: number,
): Rule<QueueState> | undefined {
  for (const rule of route.rules) {
    const { from, until, sinceUs } = rule.stored;
    if (rule.source !== source || block.createdUs < sinceUs) continue;
    if (until !== undefined && !isBefore(block, until)) continue;
    if (block.entryIndex > from.entry || comparePositions(positionOf(block, ordinal), from) >= 0)
      return rule;
  }
  return undefined;
}

/** The partition of `queue` in which a rule puts its copy of a message. As in a push, no name means `Default`. */
export function partitionOfCopy(
  message: Candidate,
  { partitionOf, stored }: Rule<QueueState>,
  queue: QueueState,
): string {
  if (partitionOf === undefined) return message.partition;
  const value = partitionOf(message);
  if (typeof value !== 'number') return nameOf(value, queue);
  // Parsing rounds a larger number, which would put different entities into one partition.
  const isExact = Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  return nameOf(isExact ? JSON.stringify(value) : message.numberText(stored.partitionBy), queue);
}

/** The name of a partition for the value of `partitionBy`. */
function nameOf(name: unknown, queue: QueueState): string {
  if (typeof name !== 'string' || name === '' || !name.isWellFormed()) return DEFAULT_PARTITION;
  const sizes = {
    tenant: DEFAULT_TENANT.length,
    queue: utf8Size(queue.name),
    partition: utf8Size(name),
    group: 0,
  };
  return nameBudgetError(sizes) === undefined ? name : DEFAULT_PARTITION;
}

/** Appends all copies, or none and returns why. */
function appendCopies(context: PlanContext, { queue }: Route, copies: Copies): string | undefined {
  if (context.isDiskFull) return 'a disk is full: free space';
  if (context.quotas.isGrowthRefused(context, copies.sizeBytes))
    return "the tenant's quota has no room for the copies: raise it or remove messages";
  const push = copies.toPush(queue.key, context.state.identity!.hashKey);
  const mayNotFit = context.spent.partition || context.partitionRoom < copies.count;
  const problem = mayNotFit ? checkPush(context, push) : undefined;
  if (problem !== undefined) return problem.message;
  const { offsets } = planUnchargedPush(context, push);
  for (const { onCopied, partition, position } of copies.jobs)
    onCopied(partition, offsets[position]!);
  return undefined;
}
