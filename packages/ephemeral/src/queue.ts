// One queue on one node: its options over its contents, and who waits for them.

import { EPHEMERAL_ACK } from '@queen-ts/protocol';
import type { EPHEMERAL_OUTCOMES } from '@queen-ts/protocol';
import type { EphemeralOptions, EphemeralPop, SentEphemeralOptions } from '@queen-ts/protocol';
import { BatchWriter } from './batch.ts';
import type { Batch } from './batch.ts';
import { Contents } from './contents.ts';
import type { NodeParts } from './contents.ts';
import type { Cell, Group } from './group.ts';
import { namedBytes } from './overhead.ts';
import { Watches } from './watches.ts';
import type { Watch } from './watches.ts';

/** Why a push was not taken; nothing was changed. */
export type PushProblem = 'queue_full' | 'never_fits' | 'ephemeral_unavailable';

/** What became of one ack. */
export type AckOutcome = (typeof EPHEMERAL_OUTCOMES)[number];

/** How a pop is looked at. */
interface Look<Pop = EphemeralPop> {
  readonly pop: Pop;
  readonly nowMs: number;
  /** It waits: it can be held back for a fuller batch. */
  readonly isPatient: boolean;
}

/** One ephemeral queue on one node: options, messages and waiting pops. */
export class EphemeralQueue {
  readonly name: string;
  /** As declared; undefined for an implicit queue. */
  sent: SentEphemeralOptions | undefined;
  options: EphemeralOptions;
  readonly contents: Contents;
  readonly watches = new Watches();
  /** When somebody last pushed or popped. */
  usedMs: number;
  /** Its place in the store's timers: the {@link dueMs} that it was scheduled with. */
  deadline = Infinity;
  heapPosition = 0;
  readonly #node: NodeParts;
  /** When a batch that is held back is due. */
  #heldUntilMs = Infinity;

  constructor(
    node: NodeParts,
    queue: Pick<EphemeralQueue, 'name' | 'sent' | 'options' | 'usedMs'>,
  ) {
    this.#node = node;
    this.name = queue.name;
    this.sent = queue.sent;
    this.options = queue.options;
    this.usedMs = queue.usedMs;
    this.contents = new Contents(node);
    node.overhead.bytes += namedBytes('QUEUE', queue.name);
  }

  /** Whether it has no messages, and nobody who wants any. */
  get isUnused(): boolean {
    const { count, groups } = this.contents;
    return count === 0 && groups.size === 0 && this.watches.count === 0;
  }

  /**
   * Stores messages, all or none; under `dropOldest` a push larger than the queue displaces its own first ones.
   * `spans`: where each payload starts and ends in `body`.
   */
  push(
    partition: string,
    { body, spans }: { readonly body: Uint8Array; readonly spans: Uint32Array },
    nowMs: number,
  ): PushProblem | undefined {
    const { contents } = this;
    const { maxBytes, maxLength, policy } = this.options;
    this.usedMs = nowMs;
    this.expire(nowMs);
    const { from, bytes, isAnyTooLarge } = newestThatFit(spans, this.options);
    if (isAnyTooLarge || (from > 0 && policy === 'reject')) return 'never_fits';
    const count = spans.length / 2 - from;
    const isFull = (): boolean =>
      contents.count + count > maxLength || contents.bytes + bytes > maxBytes;
    if (policy === 'reject' && isFull()) return 'queue_full';
    if (!contents.hasRoomForPartition(partition)) return 'ephemeral_unavailable';
    const addresses = contents.store(body, from === 0 ? spans : spans.subarray(from * 2));
    if (addresses === undefined) return 'ephemeral_unavailable';
    // What is older than a dropped message of this push goes before it.
    while (from > 0 ? contents.count > 0 : isFull()) contents.drop(contents.first, 'bounds');
    if (from > 0) contents.countUnstored(from);
    contents.append(partition, addresses, nowMs);
    return undefined;
  }

  /** Takes what a pop may have now; undefined when that is nothing. Refused when there is no room for leases. */
  take(look: Look): Batch | 'ephemeral_unavailable' | undefined {
    const { pop, nowMs } = look;
    const { contents } = this;
    this.usedMs = nowMs;
    this.expire(nowMs);
    const group = contents.groupOf(pop.group);
    const { messages, epoch } = this.#node;
    const writer = new BatchWriter(messages, { epoch, countMax: pop.batch });
    const from = { isFinal: pop.commitOnDelivery, nowMs };
    if (pop.partition !== undefined) {
      const cell = contents.partitions.get(pop.partition)?.cells.get(group);
      if (cell === undefined || cell.readyCount === 0) return undefined;
      if (this.#isHeld(cell, cell.readyCount, look)) return undefined;
      contents.takeFrom(cell, writer, from);
      return writer.finish() ?? 'ephemeral_unavailable';
    }
    if (group.readyCount === 0) return undefined;
    for (const cell of group.ready) {
      // Once it is not held for the first, it has as much as there is.
      if (writer.isEmpty && this.#isHeld(cell, group.readyCount, look)) return undefined;
      if (!contents.takeFrom(cell, writer, from)) break;
    }
    return writer.finish() ?? 'ephemeral_unavailable';
  }

  /** Settles or fails the delivery of one message. */
  ack(
    group: Group,
    { sequence, address }: { readonly sequence: number; readonly address: number },
    status: number,
  ): AckOutcome {
    const { contents } = this;
    if (!contents.isLeased(group, sequence, address)) return 'unknown';
    const cell = contents.endLease(group, address);
    if (status !== EPHEMERAL_ACK.COMPLETED) {
      return contents.fail(cell, address, this.options.retryLimit) ? 'redelivered' : 'acked';
    }
    contents.settle(group, address);
    return 'acked';
  }

  /** Gives back what nobody received: it counts as never delivered. */
  release(group: Group, handed: Float64Array): void {
    const { contents } = this;
    for (let i = 0; i < handed.length; i += 2) {
      const address = handed[i + 1]!;
      if (!contents.isLeased(group, handed[i]!, address)) continue;
      contents.giveBack(contents.endLease(group, address), address);
    }
  }

  /** Ends what is over: messages that are too old, leases that ran out. */
  expire(nowMs: number): void {
    const { contents } = this;
    const { ttlSeconds, leaseSeconds, retryLimit } = this.options;
    if (ttlSeconds > 0) {
      const bornMs = nowMs - ttlSeconds * 1000;
      while (contents.count > 0 && this.#node.messages.createdMsOf(contents.first) <= bornMs) {
        contents.drop(contents.first, 'ttl');
      }
    }
    for (const group of contents.groups.values()) {
      // In the order of delivery, and the time is the same for all.
      for (const [address, deliveredMs] of group.leases) {
        if (deliveredMs + leaseSeconds * 1000 > nowMs) break;
        contents.fail(contents.endLease(group, address), address, retryLimit);
      }
    }
  }

  /** When {@link expire} and {@link serve} have something to do next; Infinity for never. */
  get dueMs(): number {
    const { contents } = this;
    const { ttlSeconds, leaseSeconds } = this.options;
    let dueMs = this.#heldUntilMs;
    if (ttlSeconds > 0 && contents.count > 0) {
      const bornMs = this.#node.messages.createdMsOf(contents.first);
      dueMs = Math.min(dueMs, bornMs + ttlSeconds * 1000);
    }
    for (const { leases } of contents.groups.values()) {
      for (const deliveredMs of leases.values()) {
        dueMs = Math.min(dueMs, deliveredMs + leaseSeconds * 1000);
        break;
      }
    }
    return dueMs;
  }

  /** The watches for which there is something now; they are not kept. */
  serve(nowMs: number): readonly Watch[] {
    // Also when what was held is gone: else it would be due for ever.
    if (this.#heldUntilMs <= nowMs) this.#heldUntilMs = Infinity;
    const { readied } = this.contents;
    if (readied.size === 0) return [];
    // What is held back adds itself again.
    const cells = this.watches.count === 0 ? [] : [...readied];
    readied.clear();
    const served = cells.flatMap((cell) => [
      ...this.#served(cell, cell.readyCount, { partition: cell.partition.name, nowMs }),
      ...this.#served(cell, cell.group.readyCount, { partition: undefined, nowMs }),
    ]);
    return served;
  }

  /** Gives back what the queue itself takes. It must be empty, and is of no use afterwards. */
  close(): void {
    const { overhead } = this.#node;
    overhead.bytes -= namedBytes('QUEUE', this.name);
    for (const name of this.contents.groups.keys()) overhead.bytes -= namedBytes('GROUP', name);
  }

  #served(
    cell: Cell,
    readyCount: number,
    { partition, nowMs }: { readonly partition: string | undefined; readonly nowMs: number },
  ): readonly Watch[] {
    if (readyCount === 0) return [];
    const served = this.watches
      .of(cell.group.name, partition)
      .filter((watch) => !this.#isHeld(cell, readyCount, { pop: watch, nowMs, isPatient: true }));
    for (const watch of served) this.watches.remove(watch);
    return served;
  }

  /** Whether a pop had better wait for more: then it is looked at again when that is over. */
  #isHeld(cell: Cell, readyCount: number, { pop, nowMs, isPatient }: Look<Watch>): boolean {
    const { windowBuffer } = this.options;
    if (!isPatient || windowBuffer === null || cell.returned.size > 0) return false;
    if (readyCount >= Math.min(windowBuffer.count, pop.batch)) return false;
    const untilMs = this.#node.messages.createdMsOf(cell.next) + windowBuffer.ms;
    if (untilMs <= nowMs) return false;
    this.#heldUntilMs = Math.min(this.#heldUntilMs, untilMs);
    this.contents.readied.add(cell);
    return true;
  }
}

/** The longest end of a push that fits into an empty queue: where it starts, and its payload bytes. */
function newestThatFit(
  spans: Uint32Array,
  { maxBytes, maxLength }: EphemeralOptions,
): { readonly from: number; readonly bytes: number; readonly isAnyTooLarge: boolean } {
  const count = spans.length / 2;
  let [from, bytes] = [count, 0];
  for (let i = count - 1; i >= 0; i -= 1) {
    const size = spans[i * 2 + 1]! - spans[i * 2]!;
    if (size > maxBytes) return { from, bytes, isAnyTooLarge: true };
    if (from !== i + 1 || count - i > maxLength || bytes + size > maxBytes) continue;
    from = i;
    bytes += size;
  }
  return { from, bytes, isAnyTooLarge: from === count };
}
