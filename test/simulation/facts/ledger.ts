// What the committed entries say, kept as plainly as possible and apart from the engine: the messages
// of every partition, the cursors of every group. The invariants compare everything else with it.

import { assert, decodeUtf8, formatUuid } from '@queen-ts/base';
import {
  BLOCK_FRAME,
  BlockReader,
  EFFECT,
  EntryHeadReader,
  headersOf,
  headersSizeAt,
  MINTED_TXN,
  payloadOf,
  singleEffects,
} from '@queen-ts/protocol';
import type {
  AppendEffect,
  CursorPutEffect,
  Effect,
  GroupPutEffect,
  QueueOptions,
  QueuePutEffect,
} from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import { asCursorPuts } from '../../support/cursor-puts.ts';
import { valueOf } from './message-value.ts';

/** The names of reading queues start with it. */
export const READER_PREFIX = 'reader';

/** The queue that links go to. */
export const LINKED_QUEUE = 'linked';

/** The names of the mixed workload's queues start with it. */
export const MIXED_PREFIX = 'mix.';

/** A message of the mixed workload. */
export interface MessageFacts {
  readonly id: string;
  readonly transactionId: string;
  /** Ascends in commit order. */
  readonly position: number;
  /** For a filtered group's copy. */
  readonly originalOffset: number | undefined;
  readonly headers: Readonly<Record<string, string>> | undefined;
  /** See `Scene.item`. Empty for a dead-letter notice. */
  readonly data: readonly [
    value?: number,
    filling?: string,
    kind?: number,
    owner?: string,
    offset?: number | null,
  ];
}

/** A cursor as its last effect left it, and every lease that it ever carried. */
export interface CursorFacts {
  readonly latest: CursorPutEffect;
  /** Lease ids as text, oldest first. */
  readonly leases: readonly string[];
}

/** A partition. */
export interface PartitionFacts {
  readonly number: number;
  readonly queue: string;
  readonly queueNumber: number;
  readonly name: string;
  /** Whether its messages are copies, which a route or a link has made. */
  readonly isCopy: boolean;
  /** Whether it belongs to the mixed workload, which has values and checks of its own. */
  readonly isMixed: boolean;
  /** Its queue was deleted, and with it all that it holds. */
  isDeleted: boolean;
  /** It was deleted with its queue, erased or cleaned up. */
  isRemoved: boolean;
  /** Only in the mixed workload: the message at each offset. */
  readonly messages: MessageFacts[];
  /** Messages below it were removed by retention. */
  logStart: number;
  /** The value of the message at each offset. */
  readonly values: number[];
  /** Log time of the append of the message at each offset. */
  readonly createdUs: number[];
  /** By group name. */
  readonly cursors: Map<string, CursorFacts>;
  /** Values of dead letters, by group name. */
  readonly deadLetters: Map<string, Set<number>>;
}

/** Where a value was stored. */
export interface Place {
  readonly partition: PartitionFacts;
  readonly offset: number;
  /** Log time of the append. */
  readonly createdUs: number;
}

/** Sees each effect before the ledger takes it in. */
export type EffectVisitor = (effect: Effect, at: { index: number; nowUs: number }) => void;

/** Facts from the committed entries, in order. */
export class Ledger {
  readonly #queues = new Map<number, string>();
  readonly #options = new Map<number, QueueOptions>();
  readonly #groups = new Map<number, string>();
  readonly #liveQueues = new Map<number, QueuePutEffect>();
  readonly #liveGroups = new Map<number, GroupPutEffect>();
  readonly #partitions = new Map<number, PartitionFacts>();
  readonly #byQueue = new Map<string, PartitionFacts[]>();
  readonly #places = new Map<number, Place>();
  #nextPartition = 1;

  /** The partitions of a queue, in the order of their creation. */
  partitionsOf(queue: string): readonly PartitionFacts[] {
    return this.#byQueue.get(queue) ?? [];
  }

  /** Also those that were removed. */
  get everyPartition(): readonly PartitionFacts[] {
    return [...this.#partitions.values()];
  }

  get liveQueues(): QueuePutEffect[] {
    return [...this.#liveQueues.values()];
  }

  groupsOf(queue: number): GroupPutEffect[] {
    return [...this.#liveGroups.values()].filter((it) => it.queue === queue);
  }

  isMixed(queue: number): boolean {
    return this.#queues.get(queue)?.startsWith(MIXED_PREFIX) === true;
  }

  partition(number: number): PartitionFacts | undefined {
    return this.#partitions.get(number);
  }

  /** The current options of a partition's queue. */
  optionsOf(partition: number): QueueOptions {
    return this.#options.get(this.#known(partition).queueNumber)!;
  }

  /** Where a message with this value is stored. */
  placeOf(value: number): Place | undefined {
    return this.#places.get(value);
  }

  groupName(number: number): string {
    return this.#groups.get(number) ?? `group ${number}`;
  }

  /** Takes in the next committed entry. */
  take(entry: Entry, visit: EffectVisitor): void {
    if (entry.type !== 'command') return;
    const reader = new EntryHeadReader(entry.head);
    const at = { index: entry.index, nowUs: reader.nowUs };
    this.#nextPartition = reader.firstPartition;
    const rowOf = (partition: number, group: number) =>
      this.#known(partition).cursors.get(this.groupName(group))?.latest;
    for (const effect of singleEffects(reader)) {
      for (const one of asCursorPuts(effect, at.nowUs, rowOf)) {
        visit(one, at);
        this.#apply(one, entry);
      }
    }
  }

  #apply(effect: Effect, entry: Entry): void {
    switch (effect.kind) {
      case EFFECT.QUEUE_PUT:
        this.#queues.set(effect.queue, effect.name);
        this.#options.set(effect.queue, effect.options);
        this.#liveQueues.set(effect.queue, effect);
        break;
      case EFFECT.QUEUE_DELETE: {
        const queue = this.#queues.get(effect.queue) ?? '';
        for (const partition of this.partitionsOf(queue))
          partition.isDeleted = partition.isRemoved = true;
        this.#byQueue.delete(queue);
        this.#liveQueues.delete(effect.queue);
        break;
      }
      case EFFECT.GROUP_PUT:
        this.#groups.set(effect.group, effect.name);
        this.#liveGroups.set(effect.group, effect);
        break;
      case EFFECT.GROUP_DELETE:
        this.#liveGroups.delete(effect.group);
        break;
      case EFFECT.CURSOR_DELETE:
        this.#known(effect.partition).cursors.delete(this.groupName(effect.group));
        break;
      case EFFECT.PARTITION_DELETE:
        this.#known(effect.partition).isRemoved = true;
        break;
      case EFFECT.PARTITION_PUT:
        this.#addPartition(effect.queue, effect.name);
        break;
      case EFFECT.LOG_START:
        this.#known(effect.partition).logStart = effect.offset;
        break;
      case EFFECT.APPEND:
        this.#append(effect, entry);
        break;
      case EFFECT.CURSOR_PUT:
        this.#putCursor(effect);
        break;
      case EFFECT.DEAD_LETTER_PUT: {
        const partition = this.#known(effect.partition);
        const group = this.groupName(effect.group);
        const letters = partition.deadLetters.get(group) ?? new Set();
        partition.deadLetters.set(group, letters.add(partition.values[effect.offset] ?? -1));
        break;
      }
      default:
        // Nothing else is asked about.
        break;
    }
  }

  #addPartition(queueNumber: number, name: Uint8Array): void {
    const queue = this.#queues.get(queueNumber) ?? `queue ${queueNumber}`;
    const partition: PartitionFacts = {
      number: this.#nextPartition,
      queue,
      queueNumber,
      name: decodeUtf8(name, 0, name.length) ?? '',
      isCopy: queue.startsWith(READER_PREFIX) || queue === LINKED_QUEUE,
      isMixed: this.isMixed(queueNumber),
      isDeleted: false,
      isRemoved: false,
      messages: [],
      logStart: 0,
      values: [],
      createdUs: [],
      cursors: new Map(),
      deadLetters: new Map(),
    };
    this.#nextPartition += 1;
    this.#partitions.set(partition.number, partition);
    this.#byQueue.set(queue, [...this.partitionsOf(queue), partition]);
  }

  #append(effect: AppendEffect, entry: Entry): void {
    const partition = this.#known(effect.partition);
    if (partition.isMixed) partition.messages.push(...messagesOf(effect, entry));
    valuesOf(effect, entry).forEach((value, i) => {
      partition.values[effect.baseOffset + i] = value;
      const { createdUs } = effect;
      partition.createdUs[effect.baseOffset + i] = createdUs;
      if (!partition.isCopy && !partition.isMixed)
        this.#places.set(value, { partition, offset: effect.baseOffset + i, createdUs });
    });
  }

  #putCursor(effect: CursorPutEffect): void {
    const { cursors } = this.#known(effect.partition);
    const group = this.groupName(effect.group);
    const known = cursors.get(group);
    const lease = leaseText(effect.leaseId);
    const isNew = effect.leaseToExclusive > 0 && known?.leases.at(-1) !== lease;
    const leases = known?.leases ?? [];
    cursors.set(group, { latest: effect, leases: isNew ? [...leases, lease] : leases });
  }

  #known(number: number): PartitionFacts {
    const partition = this.#partitions.get(number);
    assert(partition !== undefined, () => `no partition ${number}`);
    return partition;
  }
}

/** The values that an append carries, in offset order. */
export function valuesOf(effect: AppendEffect, entry: Entry): number[] {
  const { blockStart, blockSize, count } = effect;
  const address = { entryIndex: entry.index, blockStart, blockSize };
  const { bytes, spans } = new BlockReader(payloadOf(entry.payload), address).frames(0, count);
  return Array.from({ length: count }, (_, i) => {
    const start = spans[i * BLOCK_FRAME.WIDTH + BLOCK_FRAME.PAYLOAD_START]!;
    const size = spans[i * BLOCK_FRAME.WIDTH + BLOCK_FRAME.PAYLOAD_LENGTH]!;
    return valueOf(bytes, start + headersSizeAt(bytes, start, size));
  });
}

const MESSAGES = new WeakMap<AppendEffect, MessageFacts[]>();

/** The messages that an append carries. Each call gives the same objects. */
export function messagesOf(effect: AppendEffect, entry: Entry): MessageFacts[] {
  if (MESSAGES.has(effect)) return MESSAGES.get(effect)!;
  const { blockStart, blockSize, count } = effect;
  const address = { entryIndex: entry.index, blockStart, blockSize };
  const block = new BlockReader(payloadOf(entry.payload), address);
  const { bytes, spans } = block.frames(0, count);
  const text = (start: number, end: number): string => decodeUtf8(bytes, start, end)!;
  const messages = Array.from({ length: count }, (_, i): MessageFacts => {
    const [txnStart = 0, txnSize = 0, start = 0, size = 0] = spans.subarray(i * BLOCK_FRAME.WIDTH);
    const id = formatUuid(block.messageId(i));
    const dataStart = start + headersSizeAt(bytes, start, size);
    const headers = headersOf(bytes.subarray(start, dataStart)) as MessageFacts['headers'];
    const data = JSON.parse(text(dataStart, start + size));
    const transactionId = txnSize === MINTED_TXN ? id : text(txnStart, txnStart + txnSize);
    const position = entry.index * 2 ** 20 + blockStart + i;
    const facts = { id, transactionId, position, originalOffset: block.originalOffset(i) };
    return { ...facts, headers, data: Array.isArray(data) ? (data as []) : [] };
  });
  MESSAGES.set(effect, messages);
  return messages;
}

/** A lease id as text. */
export function leaseText(id: readonly number[]): string {
  return id.join('.');
}
