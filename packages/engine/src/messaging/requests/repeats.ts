// Makes requests idempotent. Every node remembers the outcome of a request that had effects, by
// request id. A repeat gets that outcome instead of being planned again, even from another leader.
// A leasing pop is recognised by its lease instead.

import { idsEqual, shareOf } from '@queen-ts/base';
import { callerOfAccess, readOutcome } from '@queen-ts/protocol';
import type {
  BlockSpan,
  Claim,
  Command,
  Outcome,
  PopCommand,
  PopOutcome,
  Refused,
  RequestId,
} from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { ownerOf } from '../../state/tenancy/owner.ts';
import type { RecentRequests } from '../../tables/recent-requests.ts';
import { splitSubjects, withSubjects } from '../../tables/result-subjects.ts';
import { recallHandouts } from '../pop-mode/recall.ts';
import { leasedOffsets, spansAt } from '../pop/gaps.ts';
import { isConflated, liveLeases } from '../pop/leases.ts';
import { completeRecalled } from '../pop/recalled.ts';
import { takeSpans } from '../pop/spans.ts';
import { withRecalledFilter } from '../routing/filtered-groups.ts';
import { resultMemoryFactor } from './reserve.ts';

/** Stands for an outcome that was too large to keep, or was erased. No outcome has this tag. */
const NOT_KEPT = Uint8Array.of(0);

/** What is remembered of an encoded outcome. */
export function rememberedForm({ limits, subjects }: PlanContext, outcome: Uint8Array): Uint8Array {
  const bytes = subjects.length === 0 ? outcome : withSubjects(subjects, outcome);
  return bytes.length > limits.outcomeBytesMax ? NOT_KEPT : bytes;
}

/** The table that remembers a request's outcome. */
export function memoryOf(state: State, request: RequestId): RecentRequests {
  return request.isClientKey ? state.clientRequests : state.mintedRequests;
}

/** The original outcome of a repeated request; undefined for a new request. */
export function recall(
  context: PlanContext,
  command: Command,
  request: RequestId,
): Outcome | undefined {
  const { state } = context;
  if (command.kind === 'pop' && !command.autoAck) {
    const claimed = recallClaim(context, command);
    return claimed && completeRecalled(context, command, claimed);
  }
  const bytes = memoryOf(state, request).find(request.words);
  if (bytes === undefined) return undefined;
  if (bytes[0] === NOT_KEPT[0]) {
    const message =
      'this request was applied before, and its result was too large to keep or was erased: do not send it again';
    return { kind: 'refused', code: 'result_not_kept', message };
  }
  const outcome = readOutcome(splitSubjects(bytes).outcome, command);
  if (outcome?.kind === 'pop' && command.kind === 'pop')
    return withRecalledFilter(state, command, withoutRemoved(state, outcome));
  if (outcome !== undefined) return outcome;
  const message = 'this Idempotency-Key was already used for a different request';
  return { kind: 'refused', code: 'bad_request', message };
}

/** Refuses a resend that {@link recall} does not know, if its outcome may have been evicted. */
export function refuseResend(state: State, { sinceUs }: RequestId): Refused | undefined {
  if (sinceUs === undefined || !state.mintedRequests.mayHaveEvicted(sinceUs)) return undefined;
  const message = 'the outcome is unknown: the response was lost, and the leader no longer has it';
  return { kind: 'refused', code: 'outcome_unknown', message };
}

/**
 * Refuses a new idempotency key beyond its caller's share. Evicting older keys instead would let
 * their repeats be applied twice.
 */
export function refuseNewKey(
  { state, limits }: PlanContext,
  command: Command,
): Refused | undefined {
  const { access } = command;
  const { clientRequests } = state;
  const owner = ownerOf(state, access);
  const own = clientRequests.bytesOf(owner);
  const caller = owner === 0 ? undefined : callerOfAccess(access);
  const others = Math.max(0, clientRequests.bytes - own);
  if (own < shareOf(caller, limits.clientRequestBytesMax, others)) return undefined;
  const withReserve = limits.clientRequestBytesMax * resultMemoryFactor(command);
  if (own < shareOf(caller, withReserve, others)) return undefined;
  const message =
    'too many requests had an Idempotency-Key in the last ten minutes: nothing was changed';
  return { kind: 'refused', code: 'overloaded', message };
}

/** The pop's outcome without the messages that were deleted since, which must no longer be read. */
function withoutRemoved(state: State, outcome: PopOutcome): PopOutcome {
  const { numbers, names, logStart } = state.partitions;
  const claims = outcome.claims.flatMap((claim) => {
    const row = numbers.get(claim.partitionNumber);
    if (row === 0 || state.queueOf(row) === undefined) return [];
    const spans = claim.spans.flatMap((span) => retainedPart(span, logStart.get(row)));
    return spans.length === 0 ? [] : [{ ...claim, partition: names.nameText(row), spans }];
  });
  const counts = claims.flatMap(({ spans }) => spans.map(({ count }) => count));
  return { ...outcome, claims, messageCount: counts.reduce((sum, count) => sum + count, 0) };
}

function retainedPart(span: BlockSpan, logStart: number): BlockSpan[] {
  const removed = Math.max(0, logStart - span.baseOffset - span.first);
  if (removed >= span.count) return [];
  return [{ ...span, first: span.first + removed, count: span.count - removed }];
}

/**
 * Rebuilds a repeated pop's outcome from its lease. If the lease has expired, or was released
 * because the response could not be delivered, the pop claims anew.
 */
function recallClaim(context: PlanContext, command: PopCommand): PopOutcome | undefined {
  const { state } = context;
  const rows = liveLeases(state, command.leaseId);
  // One pop may have claimed for ordered groups and for those in pop mode.
  const shared = recallHandouts(state, command, command.leaseId);
  if (rows.length === 0) return shared;
  const claims = rows.flatMap((row) => claimOf(context, command, row)).concat(shared?.claims ?? []);
  const spans = claims.flatMap((claim) => claim.spans);
  if (spans.length === 0) return undefined;
  const groupOf = (row: number) => state.groups.get(state.cursors.index.groupOf(row));
  return {
    ...shared,
    kind: 'pop',
    leaseId: command.leaseId,
    autoAck: false,
    group: command.group,
    claims: claims.toSorted((a, b) => a.partitionNumber - b.partitionNumber),
    messageCount: spans.reduce((sum, span) => sum + span.count, 0),
    emptyReason: undefined,
    isCut: false,
    conflation: rows.some((row) => groupOf(row)?.conflation === true),
    conflationConflict: rows.some(
      (row) => command.conflation !== undefined && command.conflation !== groupOf(row)?.conflation,
    ),
  };
}

/** One partition of a claim; none when the lease is another group's or its messages are gone. */
function claimOf(context: PlanContext, command: PopCommand, row: number): Claim[] {
  const { state } = context;
  const { cursors, partitions } = state;
  const group = state.groups.get(cursors.index.groupOf(row));
  const partitionRow = cursors.index.partitionOf(row);
  const isHeld = idsEqual(cursors.leaseId(row), command.leaseId);
  if (group === undefined || group.name !== command.group || !isHeld) return [];
  const toExclusive = cursors.deliveries.leaseToExclusive.get(row);
  const first = isConflated(state, group, row)
    ? toExclusive - 1
    : cursors.deliveries.leaseFrom.get(row);
  const from = Math.max(first, partitions.logStart.get(partitionRow));
  if (from >= toExclusive) return [];
  // Read the whole range, or the rest would wait for the lease to end. The header reads need no
  // limit here, because the original pop's appends were bounded.
  const range = { row: partitionRow, from, toExclusive, headersReadMax: Infinity };
  const whole = takeSpans(state, range, Infinity).spans;
  const at = { group, row: partitionRow };
  const spans =
    group.queue.jobCount === 0
      ? whole
      : spansAt(whole, leasedOffsets(context, at, from, toExclusive));
  return [
    {
      queue: group.queue.name,
      partition: partitions.names.nameText(partitionRow),
      partitionNumber: partitions.number.get(partitionRow),
      deliveryAttempt: Math.max(1, cursors.deliveries.attemptCount.get(row)),
      spans,
    },
  ];
}
