// I1: what is committed is durable on a majority of the voters' disks, whatever was acknowledged is
// committed, and in the end it is on every member and has reached every group, or is a dead letter.

import { ROW, RowList } from '@queen-ts/base';
import type { Engine } from '@queen-ts/engine';
import { collectRows } from '@queen-ts/engine';
import { ErasureMarks, liveRanges } from '@queen-ts/engine/testing';
import { EFFECT, EntryHeadReader, singleEffects } from '@queen-ts/protocol';
import type { AppendEffect } from '@queen-ts/protocol';
import type { Entry, Membership, Message } from '@queen-ts/raft';
import { isMajority } from '../facts/memberships.ts';
import type { Process } from '../nodes/process.ts';
import type { SimNode } from '../nodes/sim-node.ts';
import type { Facts, Invariant } from './invariant.ts';
import { isSameEntry } from './log-matching.ts';

/** Counts copies, and looks for what is missing at the end. */
export class NothingAcknowledgedIsLost implements Invariant {
  readonly name = 'I1 nothing acknowledged is lost';
  readonly #facts: Facts;
  /** The highest commit index that the leader of a term spoke of. */
  readonly #commitIndexes = new Map<number, number>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  /** A leader that commits: a majority of the voters that it counts must hold the newest entry. */
  sent(process: Process, message: Message): string | undefined {
    if (message.kind !== 'append') return undefined;
    const { term, commitIndex } = message;
    const before = this.#commitIndexes.get(term);
    if (before !== undefined && commitIndex <= before) return undefined;
    this.#commitIndexes.set(term, commitIndex);
    const entry = process.log?.peek(commitIndex);
    // What it knew when it took office it learned as a follower.
    if (before === undefined || entry === undefined) return undefined;
    // The newest membership may have been appended after it counted, in the same breath.
    const memberships = this.#facts.memberships.newestOf(process);
    return this.#isOnMajority(entry, memberships)
      ? undefined
      : `leader ${message.from} of term ${term} commits up to ${commitIndex}, which is not durable on a majority`;
  }

  committed(entry: Entry): string | undefined {
    return this.#isOnMajority(entry, this.#facts.memberships.possible())
      ? undefined
      : `entry ${entry.index} of term ${entry.term} counts as committed and is not durable on a majority`;
  }

  finished(): string | undefined {
    return this.#missingEntry() ?? this.#missingAtCheckpoint() ?? this.#missingMessage();
  }

  /** Whether the voters of one of the memberships decided for an entry. */
  #isOnMajority(entry: Entry, memberships: readonly Membership[]): boolean {
    return memberships.some(({ members }) => {
      const voters = members.filter(({ role }) => role === 'voter');
      const holders = voters.filter(({ id, incarnation }) => this.#holds(id, incarnation, entry));
      return isMajority(holders.length, voters.length);
    });
  }

  /** Whether a voter's disk holds an entry, or held it when it was lost. 0 stands for any disk. */
  #holds(id: number, incarnation: number, entry: Entry): boolean {
    const disks = this.#facts.nodes[id - 1]?.disks ?? [];
    return disks.some((disk) => {
      if (incarnation !== 0 && disk.incarnation !== incarnation) return false;
      // What its log does not reach back to is part of its state.
      if (entry.index <= disk.startIndex) return true;
      const written = disk.written(entry.index);
      return written !== undefined && isSameEntry(written, entry);
    });
  }

  #missingEntry(): string | undefined {
    const { memberships, committed } = this.#facts;
    for (const node of memberships.members()) {
      const { startIndex } = node.disk;
      for (let index = 1; index <= startIndex; index += 1) {
        const missing = this.#missingCompacted(node, committed.entry(index)!);
        if (missing !== undefined) return missing;
      }
      for (let index = startIndex + 1; index <= committed.lastIndex; index += 1) {
        const written = node.disk.written(index);
        if (written === undefined || !isSameEntry(written, committed.entry(index)!)) {
          return `node ${node.id} does not hold entry ${index} in the end`;
        }
      }
    }
    return undefined;
  }

  /** A node may have to start from its older checkpoint, so its segments must hold what that state retains. */
  #missingAtCheckpoint(): string | undefined {
    const { memberships, committed } = this.#facts;
    const engineAt = committed.replay();
    const olderIndexOf = ({ disk }: SimNode): number => disk.checkpoints[0]?.meta.index ?? 0;
    for (const node of memberships
      .members()
      .toSorted((a, b) => olderIndexOf(a) - olderIndexOf(b))) {
      const {
        droppedIndex,
        checkpoints: [older],
      } = node.disk;
      if (droppedIndex === 0 || older === undefined) continue;
      const { state } = engineAt(older.meta.index);
      for (let index = 1; index <= droppedIndex; index += 1) {
        const entry = committed.entry(index)!;
        const missing = entry.type === 'command' && this.#missingMoved(node, entry, state);
        if (missing) return `${missing}, which its checkpoint at ${older.meta.index} retains`;
      }
    }
    return undefined;
  }

  /** What the state refers to must be readable, also where the log was cut. */
  #missingCompacted(node: SimNode, entry: Entry): string | undefined {
    if (entry.type !== 'command') return undefined;
    const { state } = this.#facts.committed.engine;
    if (entry.index <= node.disk.droppedIndex) return this.#missingMoved(node, entry, state);
    const isLost =
      node.disk.written(entry.index) === undefined && liveRanges(state, entry).length > 0;
    return isLost ? `node ${node.id} has lost entry ${entry.index}, which is in use` : undefined;
  }

  /** The segments must return every byte that the state refers to, except those of erased entities. */
  #missingMoved(node: SimNode, entry: Entry, state: Engine['state']): string | undefined {
    const { index, payload } = entry;
    const rows = new RowList();
    Array.from(collectRows(state, entry, rows));
    const found = new Uint8Array(payload.length);
    for (let i = 0; i < found.length; i += 1) found[i] = ~payload[i]!;
    for (let row = 0; row < rows.count; row += 1) {
      const [stream, from] = [rows.get(row, ROW.SERIES), rows.get(row, ROW.FROM)];
      const toExclusive = from + (rows.get(row, ROW.LENGTH) || rows.get(row, ROW.BLOCK_SIZE));
      const bytes = node.process?.log?.messages.blocks.read({ index, from, toExclusive, stream });
      if (bytes === undefined)
        return `node ${node.id} has no segment with series ${stream} of entry ${index}`;
      found.set(bytes, from);
    }
    for (const { blockStart, blockSize } of erasedBlocks(state, entry))
      found.set(payload.subarray(blockStart, blockStart + blockSize), blockStart);
    const wrong = liveRanges(state, entry).find(
      ({ from, toExclusive }) =>
        Buffer.compare(found.subarray(from, toExclusive), payload.subarray(from, toExclusive)) !==
        0,
    );
    return (
      wrong &&
      `the segments of node ${node.id} lack bytes ${wrong.from} to ${wrong.toExclusive} of entry ${index}`
    );
  }

  #missingMessage(): string | undefined {
    const { acknowledged, ledger, groups, delivered } = this.#facts;
    for (const [value, queue] of acknowledged) {
      const place = ledger.placeOf(value);
      if (place === undefined) return `message ${value} was acknowledged and is nowhere`;
      for (const group of groups.get(queue) ?? []) {
        const isDelivered = delivered.get(`${queue}/${group}`)?.has(value) === true;
        const isDead = place.partition.deadLetters.get(group)?.has(value) === true;
        if (!isDelivered && !isDead) {
          return `message ${value} of queue ${queue} never reached group ${group}`;
        }
      }
    }
    return undefined;
  }
}

/** The blocks of an entry that were erased in a topic. A lane still points to them, but no file may keep them. */
function erasedBlocks(state: Engine['state'], { head }: Entry): AppendEffect[] {
  const marks = state.feature(ErasureMarks);
  return [...singleEffects(new EntryHeadReader(head))]
    .filter((effect) => effect.kind === EFFECT.APPEND)
    .filter(({ partition }) => marks.hasPartition(partition));
}
