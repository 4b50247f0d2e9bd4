// Held messages that are due, but for whose partition there is no room. They wait in one line for each partition, and
// only the first of a line is tried, so they keep their order and waiting writes nothing (ADR 0103).

import { OrderedTable } from '../../tables/ordered-table.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import type { PlanContext } from '../plan-context.ts';
import { firstKeys } from '../scans.ts';
import type { State } from '../state.ts';
import { chargeWork, COST_BYTES_PER_WORK, WORK } from '../work.ts';
import { byQueue, dueRowOf, dueTenantsOf } from './due-rows.ts';
import type { Owner } from './turn-index.ts';
import type { BackgroundWork, Progress, Task } from './work.ts';

/** The cost of one search for a line that can move, which covers up to 256 partitions. */
const SEARCH_COST_BYTES = 256 * WORK.ROW * COST_BYTES_PER_WORK;

const NO_VALUE = new Uint8Array(0);

/** A message in a line. */
export interface Waiter extends Owner {
  /** A hash of its partition, which has the size of a line's name, then what orders it, then what identifies it. */
  readonly place: Uint8Array;
}

/** The lines of one kind of held message. They are derived, and the attempts are not replicated. */
export class WaitingLines {
  /** By tenant, queue and line: when a line that is searched was last tried. */
  readonly tried = new OrderedTable({ usedBytes: 0 });
  /** By tenant, queue and place. */
  readonly #waiters: OrderedTable;
  readonly #nameSize: number;

  constructor(nameSize: number, budget = { usedBytes: 0 }) {
    this.#nameSize = nameSize;
    this.#waiters = new OrderedTable(budget);
  }

  /** How many messages wait. */
  get count(): number {
    return this.#waiters.count;
  }

  add({ tenant, queue, place }: Waiter): void {
    this.#waiters.set(tableKey(tenant, queue, place), NO_VALUE);
  }

  /** Does nothing if the message does not wait. */
  remove(waiter: Waiter): void {
    if (!this.#waiters.delete(tableKey(waiter.tenant, waiter.queue, waiter.place))) return;
    if (this.firstWith(waiter) === undefined) this.tried.delete(this.#lineOf(waiter));
  }

  /** Has {@link retryLines} try the line of a waiting message after `triedUs`, and after those of its queue that were tried earlier. */
  retry(waiter: Waiter, triedUs: number): void {
    this.tried.set(this.#lineOf(waiter), NO_VALUE, triedUs);
  }

  /** The first in the line of a message's partition, whether or not that message waits. */
  firstWith(waiter: Waiter): Waiter | undefined {
    return this.firstOf(this.#lineOf(waiter));
  }

  /** The first in the line with this key of {@link tried}. */
  firstOf(line: Uint8Array): Waiter | undefined {
    const [key] = firstKeys(this.#waiters, line, 1);
    if (key === undefined) return undefined;
    const [tenant, queue = ''] = splitTableKey(key.subarray(0, byQueue(key)), 2);
    return { tenant, queue, place: key.subarray(byQueue(key)) };
  }

  #lineOf({ tenant, queue, place }: Waiter): Uint8Array {
    return tableKey(tenant, queue, place.subarray(0, this.#nameSize));
  }
}

/** What a feature does with its lines. */
interface LineWork extends Pick<BackgroundWork, 'job' | 'itemsMax'> {
  readonly lines: (state: State) => WaitingLines;
  /** While this holds, no line is tried. */
  readonly isHeld: (state: State) => boolean;
  /** Sends a message, or otherwise takes it out of its line. Returns false, and writes nothing, if there is still no room. */
  readonly release: (context: PlanContext, waiter: Waiter) => boolean;
}

/** The work that moves the lines once there is room. */
export function retryLines(work: LineWork): BackgroundWork {
  const { job, itemsMax, lines, isHeld } = work;
  return {
    job,
    itemsMax,
    nextUs: (state) => (isHeld(state) ? Infinity : lines(state).tried.nextDeadlineUs),
    dueTenants: (state) => dueTenantsOf(lines(state).tried, () => state.nowUs),
    planItem: (context, task) =>
      context.isDiskFull || isHeld(context.state) ? 'blocked' : moveLine(context, task, work),
  };
}

/** Tries the line that has waited longest for an attempt. After a failure, the next queue has its turn. */
function moveLine(context: PlanContext, task: Task, work: LineWork): Progress {
  const { state } = context;
  const lines = work.lines(state);
  const costEnd = state.openBlocks.costBytes + SEARCH_COST_BYTES;
  const turn = { ...task };
  for (let hasFailed = false; state.openBlocks.costBytes < costEnd; hasFailed = true) {
    turn.isNewTurn ||= hasFailed;
    // This leaves out the lines that the cycle has tried.
    const line = dueRowOf(lines.tried, state.nowUs - 1, turn, byQueue)?.key.slice();
    if (line === undefined) return hasFailed ? 'blocked' : 'idle';
    task.keys = turn.keys;
    chargeWork(state, WORK.ROW);
    const first = lines.firstOf(line)!;
    if (work.release(context, first)) return 'planned';
    lines.retry(first, state.nowUs);
  }
  return 'blocked';
}
