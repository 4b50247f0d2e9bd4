// The common case of an ack: adjacent items complete the whole leased batch of a partition, in the order of
// delivery. One loop over the command's columns checks that and emits one effect (ADR 0058). The items of every
// other partition are left for `settleTarget`.

import { ACK_STATUS, ID_WORDS } from '@queen-ts/protocol';
import type { AckCommand } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { PREFETCH_ROWS, prefetchNumbered } from '../../state/prefetch.ts';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { mix32 } from '../../tables/hash.ts';
import { Completions } from '../groups/completions.ts';
import { holdsLease } from '../pop/leases.ts';
import type { AckBudget } from './ack-budget.ts';
import type { AckVerdicts } from './ack-work.ts';
import { namesInOrder } from './compare-block.ts';
import { isSameLease } from './targets.ts';

/** Where appends have more messages than this, comparing with their blocks is cheaper than a look-up for each id. */
const LOOKED_UP_APPEND_SIZE_MAX = 4;

/** The loop over one command. It may take several steps. */
export class WholeBatches {
  /** The items before {@link position} that the loop has not settled, ascending. */
  readonly others: number[] = [];
  /** The next item. */
  position = 0;
  /** How often an item belonged to another queue than the item before it, the first item included. */
  queueChanges = 0;
  readonly #command: AckCommand;
  readonly #verdicts: AckVerdicts;
  /** Partitions whose items are not all adjacent. They must be decided together. */
  readonly #scattered: ReadonlySet<number> | undefined;
  /** Becomes false when the dedup index misses an id. It does not hold generated or old ids. */
  #usesIndex = true;

  constructor(context: PlanContext, command: AckCommand, verdicts: AckVerdicts) {
    this.#command = command;
    this.#verdicts = verdicts;
    this.#scattered = scatteredPartitions(context, command);
  }

  /** Goes on until all items have been seen or the step is over. */
  run(context: PlanContext, budget: AckBudget): void {
    const { partitions, cursors } = context.state;
    const { itemCount, partitions: numbers, group: name } = this.#command;
    const completions = new Completions(context);
    let queueNumber = 0;
    let group: GroupState | undefined;
    let prefetchedTo = 0;
    while (this.position < itemCount && budget.mayGoOn) {
      const first = this.position;
      if (first >= prefetchedTo) prefetchedTo = this.#prefetch(context.state, first, group);
      const partition = numbers[first]!;
      while (this.position < itemCount && numbers[this.position] === partition) this.position += 1;
      const row = partitions.numbers.get(partition);
      if (row !== 0 && partitions.queue.get(row) !== queueNumber) {
        queueNumber = partitions.queue.get(row);
        this.queueChanges += 1;
        group = context.scope.queueOf(row)?.groupByName(name);
      }
      const cursorRow = row === 0 || group === undefined ? 0 : cursors.find(row, group.number);
      const isWhole =
        cursorRow !== 0 &&
        this.#scattered?.has(partition) !== true &&
        completions.accepts(group!, cursorRow) &&
        this.#completesBatch(context, first, row, cursorRow);
      if (!isWhole) {
        for (let item = first; item < this.position; item += 1) this.others.push(item);
        continue;
      }
      budget.beginTarget();
      const named =
        group!.queue.jobCount > 0 ? { first, reports: this.#command.reports } : undefined;
      completions.add(group!, cursorRow, named);
      for (let item = first; item < this.position; item += 1)
        this.#verdicts.leaseReleased[item] = 1;
    }
    completions.flush();
  }

  /** Prefetches for the items from `first` on, unless they seem to be of few partitions. Returns their end. */
  #prefetch(state: State, first: number, group: GroupState | undefined): number {
    const { itemCount, partitions, txnHashes } = this.#command;
    const end = Math.min(itemCount, first + PREFETCH_ROWS);
    const probe = Math.min(end - 1, first + 4 * LOOKED_UP_APPEND_SIZE_MAX);
    if (partitions[first] === partitions[probe]) return probe + 1;
    prefetchNumbered(state, partitions, first, group);
    if (!this.#usesIndex || state.dedup.count === 0) return end;
    const ids = {
      count: end - first,
      partitions: partitions.slice(first, end),
      words: txnHashes.subarray(first * ID_WORDS),
    };
    state.dedup.prefetch(ids, false);
    return end;
  }

  /** Whether the items from `first` to {@link position} complete the messages of a cursor's lease, one by one. */
  #completesBatch(context: PlanContext, first: number, row: number, cursorRow: number): boolean {
    const { state } = context;
    const command = this.#command;
    const from = state.cursors.next.get(cursorRow);
    const toExclusive = state.cursors.deliveries.leaseToExclusive.get(cursorRow);
    if (toExclusive - from !== this.position - first) return false;
    if (from < state.partitions.logStart.get(row)) return false;
    for (let item = first; item < this.position; item += 1) {
      if (command.statuses[item] !== ACK_STATUS.COMPLETED) return false;
      if (item > first && !isSameLease(command, first, item)) return false;
    }
    if (!holdsLease(state, command, first, cursorRow)) return false;
    const isSmall = state.blocks.tails.count(row) <= LOOKED_UP_APPEND_SIZE_MAX;
    // Old ids may have been spilled to disk, while the pop has just cached the pages of their blocks.
    if (this.#usesIndex && isSmall && !state.blocks.isCold(row, from)) {
      this.#usesIndex = this.#areIndexedFrom(context, first, from);
      if (this.#usesIndex) return true;
    }
    return namesInOrder(context, command, first, { partitionRow: row, from, toExclusive });
  }

  /** Whether the dedup index has the ids of these items at consecutive offsets. It reads no block. */
  #areIndexedFrom({ state: { dedup } }: PlanContext, first: number, from: number): boolean {
    const { partitions, txnHashes } = this.#command;
    for (let item = first; item < this.position; item += 1) {
      const count = dedup.findInTable(partitions[first]!, txnHashes, item * ID_WORDS, 0);
      if (count === 0 || dedup.candidate(count - 1) !== from + item - first) return false;
    }
    return true;
  }
}

/** The partitions that a command names in more than one run of adjacent items, or undefined if there are none. */
function scatteredPartitions(
  context: PlanContext,
  { itemCount, partitions }: AckCommand,
): Set<number> | undefined {
  if (itemCount < 3) return undefined;
  const size = 4 << (31 - Math.clz32(itemCount));
  // A slot holds 1 + the position of an item, because a partition number may exceed 32 bits.
  const seen = context.items(size).fill(0, 0, size);
  let scattered: Set<number> | undefined;
  for (let item = 0; item < itemCount; item += 1) {
    const partition = partitions[item]!;
    if (item > 0 && partition === partitions[item - 1]) continue;
    let slot = mix32(partition ^ context.state.tableSeed) & (size - 1);
    while (seen[slot] !== 0 && partitions[seen[slot]! - 1] !== partition)
      slot = (slot + 1) & (size - 1);
    if (seen[slot] !== 0) (scattered ??= new Set()).add(partition);
    seen[slot] = item + 1;
  }
  return scattered;
}
