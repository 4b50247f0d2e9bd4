// Plans an erasure. Timers go first, because one that fires meanwhile lands in the partition. Traces and stream state
// go last, because none can be added once the partition is gone.

import { encodeUtf8 } from '@queen-ts/base';
import { EFFECT } from '@queen-ts/protocol';
import type { CommandOf, OutcomeFor } from '@queen-ts/protocol';
import { clearDeadLetters, clearPartition } from '../../messaging/partitions/remove-deleted.ts';
import { hasDirectMessages } from '../../messaging/push/direct-messages.ts';
import { trimPartition } from '../../messaging/retention/retention.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { firstKeys } from '../../state/scans.ts';
import { chargeWork, partitionWork, WORK } from '../../state/work.ts';
import { eraseJobs, eraseJobsOfCopies } from '../jobs/removal.ts';
import { removeState } from '../streams/registry.ts';
import { partitionPrefix, Streams } from '../streams/state.ts';
import { delayedKey } from '../timers/key.ts';
import { readHead } from '../timers/record.ts';
import { decodeRow, Timers } from '../timers/state.ts';
import { eventPrefix, Traces } from '../traces/state.ts';
import { markErased } from './marks.ts';
import { planResultErasure } from './results.ts';
import type { QueueState } from '../../state/queue-state.ts';

type Command = CommandOf<'erase'>;
type Progress = NonNullable<Command['from']>;

const START: Progress = { after: undefined, removed: undefined, traced: 0, page: undefined };

/** Trace events removed in one step. Each has up to a hundred rows. */
const TRACES_MAX = 128;

/** Plans one step. Timers and traces can exist without their queue. */
export function planErase(context: PlanContext, command: Command): OutcomeFor<'erase'> {
  const { counts, from = START } = command;
  if (command.copiesOf !== undefined && from.removed === undefined && isShared(context, command))
    return { kind: 'erase', counts: undefined, next: undefined };
  return { kind: 'erase', counts, next: counts && step(context, command, from) };
}

function isShared({ state, scope }: PlanContext, command: Command): boolean {
  const queue = scope.queueNamed(command.queue);
  const name = encodeUtf8(command.partition);
  const row = queue ? state.partitions.names.find(queue.number, name, 0, name.length) : 0;
  return row !== 0 && hasDirectMessages(state, row, scope.queueNamed(command.copiesOf!));
}

function step(context: PlanContext, command: Command, from: Progress): Progress | undefined {
  let { removed } = from;
  if (removed === undefined) {
    const { after, isDone } = removeTimers(context, command, from.after);
    const at = { page: from.page ?? 0 };
    const isClear =
      isDone &&
      eraseJobsOfCopies(context, command.queue, command.partition) &&
      (command.copiesOf !== undefined || eraseJobs(context, command, at));
    removed = isClear ? removePartition(context, command) : undefined;
    if (removed === undefined) return { ...from, after, ...at };
  }
  // Number 0 holds the events that name no partition.
  const partitions = removed === 0 ? command.inTraces : [removed, ...command.inTraces];
  const traced = removeTraces(context, partitions, from.traced);
  const streams = context.state.feature(Streams);
  if (streams.hasState(removed))
    removeState(context, partitionPrefix(removed), context.limits.stepRowsMax);
  const isDone = traced === partitions.length && !streams.hasState(removed);
  if (isDone) planResultErasure(context, command.queue, command.partition);
  return isDone ? undefined : { ...START, removed, traced };
}

/** Only a timer's record names its partition, so this reads the records of the whole queue. */
function removeTimers(
  context: PlanContext,
  { queue, partition, counts }: Command,
  from: Progress['after'],
): Pick<Progress, 'after'> & { readonly isDone: boolean } {
  const { state, scope, limits } = context;
  const timers = state.feature(Timers);
  const prefix = delayedKey(scope.tenant, queue, '');
  let after = from;
  for (let left = limits.stepRowsMax; left > 0; left -= 1) {
    const [stored] = timers.table.rows({ prefix, after });
    if (stored === undefined || counts?.timers === 0) return { after, isDone: true };
    const row = decodeRow(stored);
    after = row.key;
    chargeWork(state, WORK.LOG_READ + row.headSize * WORK.BYTE);
    if (timers.ownerOf(row.key).queue === queue && readHead(state, row).partition === partition) {
      context.emit({ kind: 'timerDelete', key: row.key });
    }
  }
  return { after, isDone: false };
}

/** Returns the number of the removed partition, 0 if there was none, and undefined if it needs another step. */
function removePartition(context: PlanContext, command: Command): number | undefined {
  const queue = context.scope.queueNamed(command.queue);
  if (queue === undefined) return 0;
  const [, ...hidden] = queue.withHidden;
  // The source goes last and in the same step, because the result names its partition.
  if (hidden.some((it) => removeFrom(context, it, { ...command, inLanes: [] }) === undefined))
    return undefined;
  return removeFrom(context, queue, command);
}

function removeFrom(context: PlanContext, queue: QueueState, command: Command): number | undefined {
  const { state, limits } = context;
  const name = encodeUtf8(command.partition);
  const row = state.partitions.names.find(queue.number, name, 0, name.length);
  const partition = row === 0 ? 0 : state.partitions.number.get(row);
  const inLanes = new Set(command.inLanes);
  if (row !== 0) {
    chargeWork(state, 2 * partitionWork(queue));
    // Without messages, the partition gets no new hand-outs or dead letters between the steps.
    trimPartition(context, queue, row, { anyUs: Infinity, completedUs: 0, cause: 'erased' });
    const isClear =
      clearDeadLetters(context, { queue, row }) &&
      clearPartition(context, { queue, row }, { left: limits.stepRowsMax });
    if (!isClear) return undefined;
    context.emit({ kind: EFFECT.PARTITION_DELETE, partition });
    inLanes.add(partition);
  }
  markErased(context, queue, command.partition, inLanes);
  return partition;
}

/** Returns the position of the first partition that may still have events. */
function removeTraces(context: PlanContext, partitions: readonly number[], from: number): number {
  const { table } = context.state.feature(Traces);
  let at = from;
  for (let left = TRACES_MAX; left > 0 && at < partitions.length; left -= 1) {
    const [key] = firstKeys(table, eventPrefix(context.scope.tenant, partitions[at]!), 1);
    if (key === undefined) at += 1;
    else context.emit({ kind: 'traceRemove', key });
  }
  return at;
}
