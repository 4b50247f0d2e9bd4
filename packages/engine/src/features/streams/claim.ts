// Leases idle partitions without messages, so that only one runner closes their windows. The ack of a cycle ends the lease.

import type { CommandOf, OutcomeFor, Refused } from '@queen-ts/protocol';
import { movedTo, NO_ATTEMPT, readCursor, released } from '../../messaging/groups/cursor-row.ts';
import { putCursor } from '../../messaging/groups/moves.ts';
import { admitCost } from '../../state/cost.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState } from '../../state/queue-state.ts';
import { partitionWork } from '../../state/work.ts';
import { queryIn } from './registry.ts';

type Outcome = OutcomeFor<'claimStream'>;
type Result = NonNullable<Outcome['partitions']>[number];

const US_PER_SECOND = 1_000_000;

/** An upper bound on one partition's cursor effect and result. */
const PARTITION_BYTES = 1024;

/** Plans a claim. */
export function planClaimStream(
  context: PlanContext,
  command: CommandOf<'claimStream'>,
): Outcome | Refused {
  const { state, scope } = context;
  const outcome = { kind: 'claimStream', leaseId: command.leaseId, nowUs: state.nowUs } as const;
  const query = queryIn(scope, command.queryId);
  if (query === undefined) return { ...outcome, partitions: undefined };
  const group = scope.queueNamed(query.sourceQueue, command.group)?.groupByName(command.group);
  if (group?.isPopMode === true || group?.conflation === true) {
    const message = 'the group is in pop mode or conflates: a claim needs a plain ordered group';
    return { kind: 'refused', code: 'bad_request', message };
  }
  const { length } = command.partitions;
  const work = group === undefined ? 0 : length * partitionWork(group.queue);
  const refusal = admitCost(context, { bytes: length * PARTITION_BYTES, work });
  if (refusal !== undefined) return refusal;
  return {
    ...outcome,
    partitions: command.partitions.map((it) => claim(context, command, group, it)),
  };
}

function claim(
  context: PlanContext,
  command: CommandOf<'claimStream'>,
  group: GroupState | undefined,
  partition: number,
): Result {
  const { state, scope } = context;
  const { cursors, partitions, nowUs } = state;
  const row = scope.partitionRow(partition);
  if (group === undefined || scope.queueOf(row) !== group.queue)
    return { status: 'missing', name: undefined };
  const name = partitions.names.nameText(row);
  context.mention(group.queue.name, name);
  const cursorRow = cursors.find(row, group.number);
  const tail = partitions.tail.get(row);
  if (cursorRow === 0 || tail === 0) return { status: 'missing', name };
  const isHeld = cursors.isLeased(cursorRow, nowUs) || cursors.backoffUntilUs(cursorRow) > nowUs;
  if (isHeld || group.consumption.drain !== undefined) return { status: 'busy', name };
  const cursor = readCursor(state, cursorRow);
  if (Math.max(cursor.next, partitions.logStart.get(row)) < tail)
    return { status: 'backlog', name };
  putCursor(context, {
    ...released(movedTo(cursor, tail)),
    ...NO_ATTEMPT,
    leaseId: command.leaseId,
    leaseExpiresUs: nowUs + command.leaseSeconds * US_PER_SECOND,
    leaseFrom: tail,
    leaseToExclusive: tail,
    leasedUs: nowUs,
  });
  return { status: 'claimed', name };
}
