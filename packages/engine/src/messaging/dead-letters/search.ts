// One bounded step of a search for dead letters. Their numbers grow with the failure time, so a
// range of numbers both tracks the search's position and excludes later failures.

import { substringTest } from '@queen-ts/base';
import type { DeadLetterRange, Id128 } from '@queen-ts/protocol';
import { BLOCK_READ_UNITS } from '../../state/view.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { deadLetterId } from './id.ts';
import { keptDeadLetter } from './list.ts';
import type { DeadLetterView } from './list.ts';
import { readDeadLetterError } from './record.ts';
import { errorSignature } from './signature.ts';

/** The cost of visiting a row, and the budget of a step, in the units of `EngineView`. */
const ROW_UNITS = 8;
const STEP_UNITS = 4096 * BLOCK_READ_UNITS;

/** Which dead letters to find. An undefined field does not filter. */
export interface DeadLetterSearch {
  readonly queue?: string | undefined;
  readonly group?: string | undefined;
  readonly partition?: string | undefined;
  /** A substring of the error text, case-insensitive. */
  readonly error?: string | undefined;
  readonly signature?: string | undefined;
  /** Time of the failure in microseconds, both inclusive. */
  readonly fromUs?: number | undefined;
  readonly toUs?: number | undefined;
  /** Default: all that exist now. */
  readonly range?: DeadLetterRange | undefined;
  readonly isNewestFirst?: boolean;
}

/** The progress of one search step. */
export interface SearchStep {
  readonly searched: DeadLetterRange;
  /** The range for the next step; undefined when the search is complete. */
  readonly rest: DeadLetterRange | undefined;
}

/**
 * Finds up to `limit` dead letters, ending with the one whose content reaches `bytesMax`. Payloads
 * are borrowed views.
 */
export function* findDeadLetters(
  view: EngineView,
  search: DeadLetterSearch,
  { limit, bytesMax }: { readonly limit: number; readonly bytesMax: number },
): Read<SearchStep & { readonly deadLetters: readonly DeadLetterView[] }> {
  const deadLetters: DeadLetterView[] = [];
  let bytes = 0;
  const step = yield* scan(view, search, (row) => {
    const letter = keptDeadLetter(view, row);
    view.charge(BLOCK_READ_UNITS);
    bytes += letter.payload.length + letter.headers.length + letter.transactionId.length;
    return deadLetters.push(letter) < limit && bytes < bytesMax;
  });
  return { ...step, deadLetters };
}

/** Finds the ids of up to `limit` dead letters. */
export function* findDeadLetterIds(
  view: EngineView,
  search: DeadLetterSearch,
  limit: number,
): Read<SearchStep & { readonly ids: readonly Id128[] }> {
  const ids: Id128[] = [];
  const step = yield* scan(view, search, (row) => ids.push(deadLetterId(view.state, row)) < limit);
  return { ...step, ids };
}

/** Counts the matches of one step. */
export function* countDeadLetters(
  view: EngineView,
  search: DeadLetterSearch,
): Read<SearchStep & { readonly count: number }> {
  let count = 0;
  const step = yield* scan(view, search, () => {
    count += 1;
    return true;
  });
  return { ...step, count };
}

/** Visits matching rows until `visit` returns false or the step has used up its budget. */
function* scan(
  view: EngineView,
  search: DeadLetterSearch,
  visit: (row: number) => boolean,
): Read<SearchStep> {
  const { state } = view;
  const { numbers } = state.deadLetters;
  const searched = search.range ?? { after: 0, before: state.nextDeadLetter };
  const queue = search.queue === undefined ? undefined : view.queueNamed(search.queue);
  const hasText = textMatcher(search);
  let { after, before } = searched;
  let unitsLeft = STEP_UNITS;
  while (search.queue === undefined || (queue?.allDeadLetters ?? 0) > 0) {
    const number = search.isNewestFirst === true ? numbers.previous(before) : numbers.next(after);
    if (number <= after || number >= before) break;
    if (unitsLeft <= 0) return { searched, rest: { after, before } };
    if (search.isNewestFirst === true) before = number;
    else after = number;
    const row = numbers.get(number);
    const isCandidate = hasColumns(view, search, row);
    const isMatch = isCandidate && (hasText?.(readDeadLetterError(state, row)) ?? true);
    const units = isCandidate && hasText !== undefined ? BLOCK_READ_UNITS : ROW_UNITS;
    unitsLeft = isMatch && !visit(row) ? 0 : unitsLeft - units;
    if (view.spend(units)) yield;
  }
  return { searched, rest: undefined };
}

/** Whether a row passes the filters that need no read from the log. */
function hasColumns({ state, scope }: EngineView, search: DeadLetterSearch, row: number): boolean {
  const { deadLetters, groups, partitions } = state;
  const { queue, group, partition, fromUs = -Infinity, toUs = Infinity } = search;
  const partitionRow = deadLetters.partitionRow.get(row);
  const owner = scope.queueOf(partitionRow);
  const failedUs = state.calendar.dateUs(deadLetters.failedUs.get(row));
  return (
    owner !== undefined &&
    (queue === undefined || owner.name === queue) &&
    failedUs >= fromUs &&
    failedUs <= toUs &&
    (group === undefined || groups.get(deadLetters.group.get(row))?.name === group) &&
    (partition === undefined || partitions.names.nameText(partitionRow) === partition)
  );
}

function textMatcher(search: DeadLetterSearch): ((error: string) => boolean) | undefined {
  if (search.error === undefined && search.signature === undefined) return undefined;
  const hasPart = substringTest(search.error?.toLowerCase() ?? '');
  // A whole error text works as a signature too.
  const signature = search.signature === undefined ? undefined : errorSignature(search.signature);
  return (error) =>
    hasPart(error.toLowerCase()) &&
    (signature === undefined || errorSignature(error) === signature);
}
