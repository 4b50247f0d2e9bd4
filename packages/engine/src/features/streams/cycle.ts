// One cycle of a stream: state changes, pushes and an ack in one entry. As in a transaction, everything
// that can fail is decided before the first effect.

import { assert, encodeUtf8, readIdWords, utf8Size } from '@queen-ts/base';
import { ID_WORDS, PUSH_STATUS, STREAM_LIMITS } from '@queen-ts/protocol';
import type { CommandOf, PushCommand, Refused, StreamCycleOutcome } from '@queen-ts/protocol';
import { refusePaused } from '../../messaging/push/paused.ts';
import { checkPush, demandOf, planAdmittedPush } from '../../messaging/push/push.ts';
import { refuseUnsealed } from '../../messaging/push/sealing.ts';
import { addCosts, admitCost, NO_COST, pushCost } from '../../state/cost.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import type { QueueState } from '../../state/queue-state.ts';
import { LEADER_LACKS_KEY, sealsTexts, sealText } from '../../state/sealed-text.ts';
import type { State } from '../../state/state.ts';
import { featureGrowth } from '../../state/state-budget.ts';
import { WORK } from '../../state/work.ts';
import type { Cost } from '../../state/work.ts';
import { refusePushOverQuota } from '../quotas/enforce.ts';
import { refuseOverBudget } from '../quotas/state-growth.ts';
import { letterBytesMax, prepareBatchAck } from './batch-ack.ts';
import type { Source } from './batch-ack.ts';
import { queryIn } from './registry.ts';
import { purposeOf, Streams } from './state.ts';
import type { Place } from './state.ts';

type Cycle = CommandOf<'streamCycle'>;
type Pushed = Pick<NonNullable<StreamCycleOutcome['committed']>, 'firstId' | 'duplicates'>;

/**
 * Upper bounds on the effect bytes of a cycle without its operations, and of one operation without
 * its key and value.
 */
const CYCLE_BYTES = 1024;
const OP_BYTES = 8;

const NOTHING_PUSHED: Pushed = { firstId: undefined, duplicates: [] };

/** Plans a cycle. Without an ack it leaves leases and cursors alone. */
export function planStreamCycle(
  context: PlanContext,
  command: Cycle,
): StreamCycleOutcome | Refused {
  const { state, scope } = context;
  const { partition, push } = command;
  const query = queryIn(scope, command.queryId);
  const partitionRow = scope.partitionRow(partition);
  const queue = scope.queueOf(partitionRow);
  if (query === undefined) return failed('not_found', 'query not found');
  if (queue === undefined) return failed('not_found', 'partition not found');
  if ((command.configHash ?? query.configHash) !== query.configHash) {
    return failed('config_changed', 'the query was reset with another config_hash');
  }
  const ack = command.ack && prepareBatchAck(context, command.ack, { queue, partitionRow });
  if (typeof ack === 'string') return failed('rejected_ack', ack);
  const place = { generation: query.generation, partition };
  const { version } = state.feature(Streams).summaryOf(place);
  if ((command.stateVersion ?? version) !== version) {
    return failed('state_changed', 'the state has changed since it was read: read it again');
  }
  const ops = storedOps(state, queue, place, command.ops);
  if (ops === undefined) return LEADER_LACKS_KEY;
  const stored = { ...command, ops };
  const refusal =
    admitCost(context, costOf(context, stored, { queue, partitionRow })) ??
    (push && refusePush(context, push)) ??
    refuseGrowth(context, place, stored);
  if (refusal !== undefined) return refusal;
  const problem = push && checkPush(context, push, { allowsDuplicates: true });
  if (problem !== undefined) return failed(problem.reason, problem.message);
  if (ops.length > 0) {
    context.emit({
      kind: 'streamState',
      ...place,
      version: Math.max(state.nowUs, version + 1),
      ops,
    });
  }
  const acked = ack?.();
  const pushed = push === undefined ? NOTHING_PUSHED : storePush(context, push);
  const committed = { queue: queue.name, ...pushed, ack: acked };
  const linkIds = push?.links?.map(({ position }) =>
    readIdWords(push.clientIds!, position * ID_WORDS),
  );
  return { kind: 'streamCycle', failure: undefined, committed, ...(linkIds && { linkIds }) };
}

/** Undefined if the values must be sealed, and this node has no key. */
function storedOps(
  state: State,
  queue: QueueState,
  place: Place,
  ops: Cycle['ops'],
): Cycle['ops'] | undefined {
  if (!sealsTexts(state, queue)) return ops;
  const sealed = ops.map(({ key, value }) => ({
    key,
    value: value && sealText(state, queue.tenant, purposeOf(place, key), encodeUtf8(value)),
  }));
  return sealed.every(({ value }, i) => value || !ops[i]!.value) ? sealed : undefined;
}

function failed(reason: string, message: string): StreamCycleOutcome {
  return { kind: 'streamCycle', failure: { reason, message }, committed: undefined };
}

/**
 * The cost of a cycle. One with only an ack costs nothing here, because the ack limits bound it.
 */
function costOf(context: PlanContext, { ops, push, ack }: Cycle, source: Source): Cost {
  if (ops.length === 0 && push === undefined) return NO_COST;
  let bytes = CYCLE_BYTES + (ack === undefined ? 0 : letterBytesMax(context, ack, source));
  // A key that begins with a byte order mark is stored as UTF-16.
  for (const { key, value = '' } of ops) bytes += OP_BYTES + 2 * utf8Size(key) + utf8Size(value);
  const own = { bytes, work: ops.length * WORK.ROW };
  return push === undefined ? own : addCosts(own, pushCost(context, push));
}

function refusePush(context: PlanContext, push: PushCommand): Refused | undefined {
  return (
    refusePaused(context) ??
    refuseUnsealed(context, push) ??
    refusePushOverQuota(context, push, demandOf)
  );
}

function refuseGrowth(
  context: PlanContext,
  place: Place,
  { ops, ack }: Cycle,
): Refused | undefined {
  const streams = context.state.feature(Streams);
  const sizes = ops.map(({ key, value }) => {
    return { key, valueBytes: value === undefined ? undefined : utf8Size(value) };
  });
  const growthBytes = streams.growthOf(place, sizes);
  if (growthBytes <= 0) return undefined;
  if (streams.summaryOf(place).bytes + growthBytes <= STREAM_LIMITS.partitionBytes) {
    const { tenant } = context.scope;
    const growth = featureGrowth('streams', growthBytes, () => streams.bytesOf(tenant));
    return refuseOverBudget(context, { ...growth, isFinishing: ack !== undefined });
  }
  const message =
    `a query may keep ${STREAM_LIMITS.partitionBytes} bytes of state in one partition: ` +
    'use fewer keys or shorter windows, or spread the source over more partitions';
  return { kind: 'refused', code: 'state_full', message };
}

function storePush(context: PlanContext, push: PushCommand): Pushed {
  const { statuses, messageIds } = planAdmittedPush(context, push);
  assert(!statuses.includes(PUSH_STATUS.ERROR), 'a push of a cycle failed after it was checked');
  const duplicates = [...statuses.keys()]
    .filter((position) => statuses[position] === PUSH_STATUS.DUPLICATE)
    .map((position) => ({ position, messageId: readIdWords(messageIds, position * ID_WORDS) }));
  // A link keeps its own id, and leaves its place in the sequence unused.
  if (push.links !== undefined) return { firstId: push.idBase, duplicates };
  const first = push.order.find((position) => statuses[position] === PUSH_STATUS.QUEUED);
  const firstId = first === undefined ? undefined : readIdWords(messageIds, first * ID_WORDS);
  return { firstId, duplicates };
}
