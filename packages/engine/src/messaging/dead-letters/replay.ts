// Replay: a copy of the message goes to the tail of its destination and the dead letter is removed,
// in one entry. The copy's transaction id is `dlq:<id>`, so a repeated replay is a duplicate. The original
// id travels with the headers.

import { encodeUtf8, formatUuid, utf8Size } from '@queen-ts/base';
import {
  DEFAULT_TENANT,
  EFFECT,
  nameBudgetError,
  NO_LANE,
  originalIdOf,
  PUSH_STATUS,
  SEALING,
  splitTenantKey,
  withOriginalId,
} from '@queen-ts/protocol';
import type {
  PushCommand,
  Refused,
  ReplayDeadLetterCommand,
  ReplayDeadLetterOutcome,
} from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { GroupState, QueueState } from '../../state/queue-state.ts';
import { featureGrowth } from '../../state/state-budget.ts';
import type { Envelope } from '../envelope/envelope.ts';
import { passNextSkipped } from '../groups/skipping.ts';
import { pushOfEnvelopes } from '../envelope/push.ts';
import { planPush } from '../push/push.ts';
import { encryptionRequired } from '../push/sealing.ts';
import { deadLetterRow } from './id.ts';
import { readDeadMessage } from './record.ts';
import { RUN_BYTES, Reservations } from './reservations.ts';

const HAS_STEPS: Refused = {
  kind: 'refused',
  code: 'bad_request',
  message:
    'the job of this dead letter has steps, which another task would take for its own: replay it to its own queue, or submit a new job',
};

/** Plans a replay. */
export function planReplayDeadLetter(
  context: PlanContext,
  command: ReplayDeadLetterCommand,
): ReplayDeadLetterOutcome | Refused {
  const { state } = context;
  const row = deadLetterRow(state, command.id);
  const partitionRow = row === 0 ? 0 : state.deadLetters.partitionRow.get(row);
  const source = context.scope.queueOf(partitionRow);
  if (source === undefined) return gone(command);
  const record = readDeadMessage(state, row);
  const queue = command.queue ?? source.name;
  const home = state.partitions.names.nameText(partitionRow);
  const partition = command.partition ?? home;
  const number = state.deadLetters.number.get(row);
  const offset = state.deadLetters.offset.get(row);
  const groupNumber = state.deadLetters.group.get(row);
  const isReserved = command.onlyFailedGroup ?? queue === source.name;
  const headers = withOriginalId(record.headers, record.transactionId);
  const transactionId = originalIdOf(record.headers) ?? record.transactionId;
  const letter = { number, row: partitionRow, offset, transactionId };
  const job = context.jobs.replaying(letter, command.job);
  if (job === undefined) return gone(command);
  const refusal =
    refuseLongNames(command, queue, partition) ??
    (queue !== source.name && job.hasSteps ? HAS_STEPS : undefined) ??
    (isReserved ? refuseReservation(context, source, queue, job.priority) : undefined) ??
    (isReserved ? refuseGuessedGroup(command, state.groups.get(groupNumber)!) : undefined);
  if (refusal !== undefined) return refusal;
  // A sealed payload is bound to its origin, so the copy must be sealed again.
  if (record.isEncrypted && command.sealing !== SEALING.SEALED) return encryptionRequired(queue);
  const envelope = {
    partition,
    headers,
    payload: command.payload ?? record.payload,
    priority: job.priority ?? record.priority,
    producerSub: null,
    isSealed: record.isEncrypted,
  };
  const isReturn = queue === source.name && partition === home;
  // Kafka consumers are other groups, so they do not get a reserved copy.
  const reservation = isReserved && { lanes: Uint32Array.of(NO_LANE), queues: [source.key] };
  const sent = { ...pushOfCopy(context, command, queue, envelope), isReturn, ...reservation };
  // The grant for a queue covers the hidden queues of its filtered groups.
  const push =
    isReserved && source.isHidden
      ? context.within({ ...sent, access: { tenant: source.tenant } }, planPush)
      : planPush(context, sent);
  if (push.kind === 'refused') return push;
  const isMoved = push.statuses[0] === PUSH_STATUS.QUEUED;
  if (isMoved) context.emit({ kind: EFFECT.DEAD_LETTER_DELETE, deadLetter: number });
  const target = isReserved ? source : context.scope.queueNamed(queue)!;
  if (isMoved) job.onCopied(target, partition);
  if (isMoved && isReserved) {
    const name = encodeUtf8(partition);
    const copyRow = state.partitions.names.find(source.number, name, 0, name.length);
    reserveNewest(context, copyRow, groupNumber);
  }
  context.mention(source.name, home);
  context.mention(queue, partition);
  return {
    kind: 'replayDeadLetter',
    id: command.id,
    result: isMoved ? 'moved' : 'duplicate',
    queue,
    partition,
    group: state.groups.get(groupNumber)?.name ?? '',
    originalTransactionId: record.transactionId,
    push,
  };
}

/** Unlike a held message, the copy must meet its queue's demand for encryption. */
function pushOfCopy(
  context: PlanContext,
  { id, messageId, sealing = SEALING.NONE }: ReplayDeadLetterCommand,
  queue: string,
  envelope: Envelope,
): PushCommand {
  const push = pushOfEnvelopes(
    context,
    [{ queue, txn: `dlq:${formatUuid(id)}`, envelope }],
    messageId,
  );
  return Object.assign(push, { sealings: Uint8Array.of(sealing) });
}

/** The receiving node has checked only the names in the request, and not those that the copy keeps. */
function refuseLongNames(
  command: ReplayDeadLetterCommand,
  key: string,
  partition: string,
): Refused | undefined {
  if (command.queue === undefined && command.partition === undefined) return undefined;
  const message = nameBudgetError({
    tenant: DEFAULT_TENANT.length,
    queue: utf8Size(splitTenantKey(key).name),
    partition: utf8Size(partition),
    group: 0,
  });
  return message === undefined ? undefined : { kind: 'refused', code: 'name_too_long', message };
}

function refuseReservation(
  context: PlanContext,
  source: QueueState,
  queue: string,
  jobPriority: number | undefined,
): Refused | undefined {
  if (source.routing?.retiredFrom !== undefined) {
    const message =
      'the filtered group of this dead letter was deleted: create it again, or send onlyFailedGroup: false for every group';
    return { kind: 'refused', code: 'bad_request', message };
  }
  if (queue === source.name) {
    const { table } = context.state.feature(Reservations);
    const growth = featureGrowth('replays', RUN_BYTES, () => table.count * RUN_BYTES);
    // A retry lets a job finish. A token could take that part of the reserve from its tenant's servers.
    const isFinishing = jobPriority !== undefined && context.scope.narrowing === undefined;
    return context.quotas.refuseStateGrowth(context, { ...growth, isFinishing });
  }
  const message = 'onlyFailedGroup needs the queue of that group: omit it or the destination queue';
  return { kind: 'refused', code: 'bad_request', message };
}

/** A copy for a deleted group would reach nobody. */
function refuseGuessedGroup(
  command: ReplayDeadLetterCommand,
  group: GroupState,
): Refused | undefined {
  if (
    command.onlyFailedGroup !== undefined ||
    group.isRegistered ||
    group.cursors > 0 ||
    group.queue.isHidden
  )
    return undefined;
  const message =
    'the group of this dead letter was deleted: send onlyFailedGroup: false for every group, or true to keep the copy for it';
  return { kind: 'refused', code: 'bad_request', message };
}

function gone({ id }: ReplayDeadLetterCommand): ReplayDeadLetterOutcome {
  return {
    kind: 'replayDeadLetter',
    id,
    result: 'gone',
    queue: '',
    partition: '',
    group: '',
    originalTransactionId: '',
    push: undefined,
  };
}

/** Reserves the newest message of a partition for one group, and moves idle groups past it. */
export function reserveNewest(context: PlanContext, row: number, owner: number): void {
  const { state } = context;
  const { cursors, partitions } = state;
  const partition = partitions.number.get(row);
  context.emit({ kind: 'reserved', partition, offset: partitions.tail.get(row) - 1, group: owner });
  for (const group of state.queueOf(row)!.groups) {
    const cursorRow = cursors.find(row, group.number);
    const isIdle = cursorRow === 0 ? group.isRegistered : !cursors.hasLease(cursorRow);
    if (isIdle) passNextSkipped(context, { group, row });
  }
}
