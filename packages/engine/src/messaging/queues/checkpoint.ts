// Checkpoint records of queues, each followed by its groups, in order of their numbers. These are
// plain objects, so freezing the state copies them. Totals are stored too, to be checked against
// the restored rows.

import { assert, CodecError } from '@queen-ts/base';
import type { ByteReader, ByteWriter } from '@queen-ts/base';
import { EFFECT, readEffect, tenantField, writeEffect } from '@queen-ts/protocol';
import type { GroupPutEffect, QueuePutEffect } from '@queen-ts/protocol';
import { RECORD } from '../../state/checkpoint-format.ts';
import { GroupState, QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { freezeMode, writeMode } from '../pop-mode/checkpoint.ts';
import type { FrozenMode } from '../pop-mode/checkpoint.ts';
import { publishQueue } from './apply.ts';

/** The totals over a queue's rows. */
export interface QueueSums {
  readonly retainedMessages: number;
  readonly retainedBlocks: number;
  readonly retainedBytes: number;
  readonly deadLetters: number;
}

/**
 * A queue as it was when the state was frozen. It is kept small, because a million may be created
 * at once.
 */
export interface FrozenQueue extends QueueSums {
  /** The live queue, for its immutable fields. */
  readonly queue: Pick<QueueState, 'number' | 'tenant' | 'key' | 'id' | 'createdUs'>;
  readonly options: QueueState['options'];
  /** 1 for the queue that was deleted first, and so on; 0 for a live one. */
  readonly deletedPosition: number;
  readonly groups: readonly FrozenGroup[];
}

/** A group as it was when the state was frozen. */
export interface FrozenGroup {
  readonly effect: GroupPutEffect;
  /** Undefined if the group's mode was never set. */
  readonly mode: FrozenMode | undefined;
}

/** Copies the queues and groups of a state. */
export function freezeQueues(state: State): FrozenQueue[] {
  const deletedPositions = new Map(state.deletedQueues.map((queue, i) => [queue, i + 1]));
  // Queues and groups are created and restored in the order of their numbers.
  const frozen: FrozenQueue[] = [];
  for (const queue of state.queues.values()) {
    frozen.push({
      queue,
      options: queue.options,
      deletedPosition: queue.isDeleted ? deletedPositions.get(queue)! : 0,
      retainedMessages: queue.retainedMessages,
      retainedBlocks: queue.retainedBlocks,
      retainedBytes: queue.retainedBytes,
      deadLetters: queue.deadLetters,
      groups: queue.groups.length === 0 ? NO_GROUPS : queue.groups.map(freezeGroup),
    });
  }
  return frozen;
}

const NO_GROUPS: readonly FrozenGroup[] = [];

function freezeGroup(group: GroupState): FrozenGroup {
  return { effect: groupPut(group), mode: freezeMode(group) };
}

/** Writes one queue. */
export function writeQueue(writer: ByteWriter, frozen: FrozenQueue, nowUs: number): void {
  const { number, tenant, key: name, id, createdUs } = frozen.queue;
  const effect: QueuePutEffect = {
    kind: EFFECT.QUEUE_PUT,
    queue: number,
    name,
    id,
    createdUs,
    options: frozen.options,
    ...tenantField(tenant),
  };
  writer.u8(RECORD.QUEUE);
  writeEffect(writer, effect, nowUs);
  writer.varint(frozen.deletedPosition);
  writer.varint(frozen.retainedMessages);
  writer.varint(frozen.retainedBlocks);
  writer.varint(frozen.retainedBytes);
  writer.varint(frozen.deadLetters);
}

/** Writes one group, after its queue. */
export function writeGroup(writer: ByteWriter, group: FrozenGroup, nowUs: number): void {
  writer.u8(RECORD.GROUP);
  writeEffect(writer, group.effect, nowUs);
  if (group.mode !== undefined) writeMode(writer, group.mode, nowUs);
}

/** Reads queues and groups into a state. */
export class QueueReader {
  readonly #state: State;
  readonly #sums = new Map<QueueState, QueueSums>();
  readonly #deleted: QueueState[] = [];

  constructor(state: State) {
    this.#state = state;
  }

  /** Reads the fields of a queue after the kind byte. */
  queue(reader: ByteReader): void {
    const state = this.#state;
    const effect = readEffect(reader, state.nowUs);
    if (effect.kind !== EFFECT.QUEUE_PUT) throw new CodecError(`queue of kind ${effect.kind}`);
    const queue = new QueueState({ ...effect, number: effect.queue });
    const deletedPosition = reader.varint();
    this.#sums.set(queue, {
      retainedMessages: reader.varint(),
      retainedBlocks: reader.varint(),
      retainedBytes: reader.varint(),
      deadLetters: reader.varint(),
    });
    state.queues.set(queue.number, queue);
    queue.isDeleted = deletedPosition > 0;
    if (queue.isDeleted) this.#deleted[deletedPosition - 1] = queue;
    else publishQueue(state, queue);
  }

  /** Reads the fields of a group after the kind byte. */
  group(reader: ByteReader): void {
    const state = this.#state;
    const effect = readEffect(reader, state.nowUs);
    const isGroup = effect.kind === EFFECT.GROUP_PUT;
    const queue = isGroup ? state.queues.get(effect.queue) : undefined;
    if (!isGroup || queue === undefined) throw new CodecError('group of no queue');
    // The group starts with an empty ready ring, and will scan all partitions of its queue.
    const group = new GroupState({ number: effect.group, queue, name: effect.name });
    group.isRegistered = effect.registered;
    group.registeredUs = effect.registeredUs;
    group.mode = effect.mode;
    group.fromUs = effect.fromUs;
    group.conflation = effect.conflation;
    group.activeUs = state.nowUs;
    state.groups.set(group.number, group);
    queue.addGroup(group);
  }

  /** Checks and completes the queues once all their rows are in. */
  finish(): void {
    for (const queue of this.#state.queues.values()) {
      queue.partitions.endRestore();
      const stored = JSON.stringify(this.#sums.get(queue));
      const found = JSON.stringify(sumsOf(queue));
      assert(found === stored, () => `queue ${queue.number} has ${found} where ${stored} was`);
    }
    for (const queue of this.#deleted) {
      this.#state.deletedQueues.push(queue);
      this.#state.deletedTurns.add(queue);
    }
  }
}

function sumsOf(queue: QueueState): QueueSums {
  const { retainedMessages, retainedBlocks, retainedBytes, deadLetters } = queue;
  return { retainedMessages, retainedBlocks, retainedBytes, deadLetters };
}

function groupPut(group: GroupState): GroupPutEffect {
  return {
    kind: EFFECT.GROUP_PUT,
    group: group.number,
    queue: group.queue.number,
    name: group.name,
    registered: group.isRegistered,
    registeredUs: group.registeredUs,
    mode: group.mode,
    fromUs: group.fromUs,
    conflation: group.conflation,
  };
}
