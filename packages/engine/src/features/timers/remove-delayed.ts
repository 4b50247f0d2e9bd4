// Removes the delayed messages of a queue in steps, for a purge or a deletion. Timers fire and pushes arrive between
// the steps, so the leader keeps each removal's progress. A new leader starts the command again.

import { DELAYED_KEY_PREFIX, delayedTimerKey } from '@queen-ts/protocol';
import type { QueueMessages } from '../../state/feature.ts';
import type { Removal, RemovalStep } from '../../state/feature-types.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { chargeWork, WORK } from '../../state/work.ts';
import { addressOf, delayedKey } from './key.ts';
import { readHead } from './record.ts';
import { decodeRow, Timers } from './state.ts';
import type { TimerRow } from './state.ts';

/** A purge without a step for this long has ended with its leader's term. */
const ABANDONED_US = 30_000_000;

/** The progress of one pass over a queue's rows. */
interface Scan {
  /** The cutoff of a purge; undefined for a deletion. */
  readonly beforeUs: number | undefined;
  /** The last key that was visited. */
  after: Uint8Array | undefined;
  steppedUs: number;
  /** Rows that were added since the last step. The next one visits as many more, so that producers cannot prolong the scan. */
  added: number;
  /** Rows that fell due and were dropped since the last step. */
  dropped: number;
}

/** The unfinished scans. Commands of one kind for one queue share that of the newest. Not replicated. */
class Scans {
  readonly purges = new WeakMap<QueueState, Scan>();
  readonly deletions = new WeakMap<QueueState, Scan>();
}

/** The timers that count as messages of their queue. */
export const DELAYED_MESSAGES: QueueMessages = {
  count: (state, queue) => state.feature(Timers).table.countOf(prefixOf(queue)),
  remove: removeDelayed,
};

/** Tells the scans of a queue about a new delayed message. */
export function noteDelayed(state: State, queue: QueueState, key: Uint8Array): void {
  const { purges, deletions } = state.feature(Scans);
  const purge = purges.get(queue);
  if (purge !== undefined) purge.added += 1;
  const deletion = deletions.get(queue);
  if (deletion?.after === undefined) return;
  deletion.added += 1;
  // The id comes from the clock of the receiving node, so the scan may have passed it.
  const isPassed = addressOf(key).timerKey <= addressOf(deletion.after).timerKey;
  if (isPassed) deletion.after = key.slice(0, -1);
}

/** Whether a running purge takes a due timer, which it then counts. Once fired, the message would be newer than the purge. */
export function dropsForPurge(state: State, row: TimerRow): boolean {
  const owner = state.feature(Timers).ownerOf(row.key);
  const queue = state.tenants.queuesOf(owner.tenant).get(owner.queue);
  const scan = queue && state.feature(Scans).purges.get(queue);
  if (scan === undefined || state.nowUs - scan.steppedUs > ABANDONED_US) return false;
  if (!takes(state, scan, owner.queue, row)) return false;
  scan.dropped += 1;
  return true;
}

function removeDelayed(
  context: PlanContext,
  queue: QueueState,
  { beforeUs, isFirstStep }: Removal,
): RemovalStep {
  const { state, limits } = context;
  const scans = state.feature(Scans)[beforeUs === undefined ? 'deletions' : 'purges'];
  if (isFirstStep)
    scans.set(queue, { beforeUs, after: undefined, steppedUs: 0, added: 0, dropped: 0 });
  const scan = scans.get(queue);
  if (scan === undefined) return { removed: 0, isDone: true };
  const { table } = state.feature(Timers);
  const rowsMax = limits.stepRowsMax + scan.added;
  const rows: TimerRow[] = [];
  for (const row of table.rows({ prefix: prefixOf(queue), after: scan.after })) {
    if (rows.push(decodeRow(row)) === rowsMax) break;
  }
  chargeWork(state, rows.length * WORK.ROW);
  const taken = rows.filter((row) => takes(state, scan, queue.name, row));
  for (const { key } of taken) context.emit({ kind: 'timerDelete', key });
  const isDone = rows.length < rowsMax;
  if (isDone) scans.delete(queue);
  else
    scans.set(queue, {
      ...scan,
      after: rows.at(-1)!.key,
      steppedUs: state.nowUs,
      added: 0,
      dropped: 0,
    });
  return { removed: taken.length + scan.dropped, isDone };
}

/** A purge takes every older timer with the prefix. A deletion keeps those that a client has named so. */
function takes(state: State, { beforeUs }: Scan, queue: string, row: TimerRow): boolean {
  const { queue: owner, timerKey } = addressOf(row.key);
  if (owner !== queue || !timerKey.startsWith(DELAYED_KEY_PREFIX)) return false;
  if (beforeUs !== undefined) return row.createdUs < beforeUs;
  if (row.dedupKey !== undefined) return true;
  chargeWork(state, WORK.LOG_READ);
  return timerKey === delayedTimerKey(readHead(state, row).messageId);
}

function prefixOf({ tenant, name }: QueueState): Uint8Array {
  return delayedKey(tenant, name, DELAYED_KEY_PREFIX);
}
