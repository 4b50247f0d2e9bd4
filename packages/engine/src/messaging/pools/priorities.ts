// Writes and removes the rows that give partitions a priority.

import type { EffectOf } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { Priorities, decodeMark, unpassedFrom } from '../../state/pools/priorities.ts';
import { isBehind } from '../../state/routing/routes.ts';
import type { State } from '../../state/state.ts';
import { WORK, chargeWork, partitionWork } from '../../state/work.ts';
import type { Row } from '../../tables/page.ts';

const US_PER_SECOND = 1_000_000;

/** A row is checked after the first of these times, and then after waits that double up to the second. */
const WAIT_SECONDS = { MIN: 60, MAX: 86_400 } as const;

/** A message whose partition has its priority until a group has passed it. */
export interface Urgent {
  readonly row: number;
  readonly offset: number;
  readonly priority: number;
}

/** Those of the messages appended to one partition that no later one with as high a priority follows. */
export function urgentOf(
  priorities: Uint8Array,
  positions: Uint32Array,
  { row, offset }: Pick<Urgent, 'row' | 'offset'>,
): Urgent[] {
  const found: Urgent[] = [];
  for (let i = positions.length - 1; i >= 0; i -= 1) {
    const priority = priorities[positions[i]!]!;
    if (priority > (found.at(-1)?.priority ?? 0)) found.push({ row, offset: offset + i, priority });
  }
  return found;
}

/** Call it after the message's append. */
export function markPriority(context: PlanContext, { row, offset, priority }: Urgent): void {
  const { state } = context;
  if (priority === 0) return;
  chargeWork(state, WORK.ROW);
  const partition = state.partitions.number.get(row);
  const waitSeconds = WAIT_SECONDS.MIN;
  const dueUs = state.nowUs + waitSeconds * US_PER_SECOND;
  context.emit({ kind: 'prioritySet', partition, priority, offset, dueUs, waitSeconds });
}

/** The append has offered the partition with its former priority, so each group that keeps flows moves it. */
export function applyPriority(state: State, effect: EffectOf<'prioritySet'>): void {
  state.feature(Priorities).set(effect);
  if (effect.offset === undefined) return;
  const row = state.partitions.numbers.get(effect.partition);
  for (const group of state.queueOf(row)?.groups ?? [])
    if (group.seat?.isActive === true) group.offer(state.partitions.ordinal.get(row));
}

/** Removes a row that is due, unless a group may still get its message, or a route may still copy it. */
export function reviewPriority(context: PlanContext, stored: Row): void {
  const { state } = context;
  const mark = decodeMark(stored);
  const row = state.partitions.numbers.get(mark.partition);
  const queue = state.queueOf(row);
  const groups = queue?.groups.filter((it) => it.isRegistered || it.cursors > 0) ?? [];
  const routes = queue?.routing?.readers ?? [];
  const sourceCount = routes.reduce((sum, it) => sum + it.sources.length, 0);
  chargeWork(state, sourceCount + (queue ? partitionWork(queue) : WORK.ROW));
  const isAwaited =
    queue !== undefined &&
    mark.offset >= state.partitions.logStart.get(row) &&
    (groups.length === 0 ||
      routes.some(isBehind) ||
      groups.some((it) => unpassedFrom(state, it, row) <= mark.offset));
  const waitSeconds = Math.min(2 * mark.waitSeconds, WAIT_SECONDS.MAX);
  const dueUs = state.nowUs + waitSeconds * US_PER_SECOND;
  context.emit({ ...mark, offset: isAwaited ? mark.offset : undefined, dueUs, waitSeconds });
}
