// The listing of dead letters (wire contract §8.1): newest first, with the number of all matches.

import { DeadlineHeap } from '@queen-ts/base';
import type { Id128 } from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { BLOCK_READ_UNITS, eachDeadLetter, consumedQueues } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { deadLetterId, deadLetterRow } from './id.ts';
import { readDeadLetter } from './record.ts';
import type { DeadLetterRecord } from './record.ts';

/** Which dead letters to list; absent and empty names do not filter. */
export interface DeadLetterFilter {
  readonly queue?: string;
  readonly group?: string;
  readonly limit: number;
  readonly offset?: number;
  /**
   * Limit on the payload bytes of a page. The dead letter that reaches it is included. Default: no
   * limit.
   */
  readonly bytesMax?: number;
}

/** One dead letter. */
export interface DeadLetterView extends DeadLetterRecord {
  readonly id: Id128;
  readonly queue: string;
  readonly partition: string;
  readonly partitionNumber: number;
  readonly group: string;
  readonly offset: number;
  readonly retryCount: number;
  readonly failedUs: number;
}

/** One page of dead letters. */
export interface DeadLetterList {
  readonly deadLetters: readonly DeadLetterView[];
  /** All matches, on this page or not. */
  readonly total: number;
}

/** The next dead letter to look at in one queue. */
interface Head {
  readonly queue: QueueState;
  /** Its number, negated. Numbers grow with the time of the failure, so the newest comes first. */
  readonly deadline: number;
  heapPosition: number;
}

/**
 * Lists dead letters; reads the records of the page only. Payloads are borrowed views. It merges the lists of the queues
 * that have matches, so the dead letters of other queues cost nothing.
 */
export function* readDeadLetters(view: EngineView, filter: DeadLetterFilter): Read<DeadLetterList> {
  const { state } = view;
  const { deadLetters: table, deadLetterExpiry: lists } = state;
  const { queue = '', group = '', limit, offset = 0, bytesMax = Infinity } = filter;
  const heads = new DeadlineHeap<Head>();
  const addHead = (owner: QueueState, row: number): void => {
    if (row !== 0) heads.add({ queue: owner, deadline: -table.number.get(row), heapPosition: 0 });
  };
  let before = state.nextDeadLetter;
  let total = 0;
  for (const owner of yield* consumedQueues(view, queue)) {
    const count = (group === '' ? owner : owner.groupByName(group))?.deadLetters ?? 0;
    total += count;
    if (count > 0) addHead(owner, lists.newestOf(owner));
    if (view.spend(count > 0 ? 8 : 2)) yield;
  }
  const deadLetters: DeadLetterView[] = [];
  let skip = offset;
  let bytes = 0;
  // Stop at the last match, to avoid scanning dead letters that cannot match.
  const countMax = Math.min(limit, total - offset);
  while (heads.first !== undefined && deadLetters.length < countMax && bytes < bytesMax) {
    const { queue: owner, deadline } = heads.first;
    heads.remove(heads.first);
    const row = table.numbers.get(-deadline);
    // A queue whose next dead letter was removed meanwhile starts again, and passes those that were seen.
    if (!owner.isDeleted)
      addHead(owner, row === 0 ? lists.newestOf(owner) : lists.olderOf(owner, row));
    const isNew = row !== 0 && -deadline < before && !owner.isDeleted;
    const isMatch = isNew && matches(view, row, group);
    if (isNew) before = -deadline;
    const isOnPage = isMatch && skip === 0;
    if (isMatch && skip > 0) skip -= 1;
    if (isOnPage) {
      const letter = keptDeadLetter(view, row);
      deadLetters.push(letter);
      bytes += letter.payload.length;
    }
    if (view.spend(isOnPage ? BLOCK_READ_UNITS : 8)) yield;
  }
  return { deadLetters, total };
}

/** Reads one dead letter by its id; undefined when there is none, or none any more. */
// oxlint-disable-next-line require-yield -- one record is one slice
export function* readDeadLetterById(
  { state, scope }: EngineView,
  id: Id128,
): Read<DeadLetterView | undefined> {
  const row = deadLetterRow(state, id);
  const isInScope =
    row !== 0 && scope.queueOf(state.deadLetters.partitionRow.get(row)) !== undefined;
  return isInScope ? deadLetterView(state, row) : undefined;
}

/** Finds the dead letter that was filed first for a message; undefined when there is none. */
export function* readDeadLetterId(
  view: EngineView,
  address: { readonly partition: number; readonly transactionId: string },
): Read<Id128 | undefined> {
  const { state } = view;
  if (view.scope.partitionRow(address.partition) === 0) return undefined;
  let id: Id128 | undefined;
  for (const letter of eachDeadLetter(view, address.partition)) {
    if (letter === undefined) {
      yield;
      continue;
    }
    const { transactionId } = readDeadLetter(state, letter);
    if (transactionId === address.transactionId) id = deadLetterId(state, letter);
    if (view.spend(BLOCK_READ_UNITS)) yield;
  }
  return id;
}

function matches({ state, scope }: EngineView, row: number, group: string): boolean {
  if (scope.queueOf(state.deadLetters.partitionRow.get(row)) === undefined) return false;
  return group === '' || groupName(state, row) === group;
}

/** Reads the dead letter of a row for a page. */
export function keptDeadLetter(view: EngineView, row: number): DeadLetterView {
  const letter = deadLetterView(view.state, row);
  const { payload, headers, transactionId, error } = letter;
  // A response has the payload twice, as `data` and as `payload`.
  view.keep(2 * payload.length + headers.length + transactionId.length + error.length);
  return letter;
}

/** Reads the dead letter of a row. */
function deadLetterView(state: State, row: number): DeadLetterView {
  const { deadLetters, partitions } = state;
  const partitionRow = deadLetters.partitionRow.get(row);
  return {
    ...readDeadLetter(state, row),
    id: deadLetterId(state, row),
    queue: state.queueOf(partitionRow)?.name ?? '',
    partition: partitions.names.nameText(partitionRow),
    partitionNumber: partitions.number.get(partitionRow),
    group: groupName(state, row),
    offset: deadLetters.offset.get(row),
    retryCount: deadLetters.retryCount.get(row),
    failedUs: deadLetters.failedUs.get(row),
  };
}

function groupName(state: State, row: number): string {
  return state.groups.get(state.deadLetters.group.get(row))?.name ?? '';
}
