// Finds the deliveries of a repeated pop, by its lease id or by the client's attempt id.

import type { Claim, Id128, PopCommand, PopOutcome } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import type { State } from '../../state/state.ts';
import { putHandout } from '../groups/moves.ts';
import { takeSpans } from '../pop/spans.ts';
import { runsOf, receiptFieldsOf } from './claim.ts';
import { isLeased, readHandout } from './handout-row.ts';

/**
 * Returns the messages still leased under a pop's attempt id; undefined when there are none. They
 * move to this pop's lease, so that they are released if this client disconnects, and kept if the
 * earlier one does.
 */
export function recallAttempt(context: PlanContext, command: PopCommand): PopOutcome | undefined {
  const attemptId = command.shared?.attemptId;
  if (attemptId === undefined || command.autoAck) return undefined;
  const { state } = context;
  const { handouts } = state;
  const rows: number[] = [];
  for (let row = handouts.firstNamed(attemptId); row !== 0; row = handouts.nextNamed(row)) {
    // Clients choose attempt ids, so a caller in another scope may use the same one.
    const queue = context.scope.queueOf(state.cursors.index.partitionOf(handouts.cursorOf(row)));
    if (queue !== undefined && isLeased(state, row)) rows.push(row);
  }
  for (const row of rows) {
    putHandout(context, { ...readHandout(state, row), claimId: command.leaseId });
  }
  return rows.length === 0 ? undefined : recallHandouts(state, command, command.leaseId);
}

/** The messages that a claim still has leased, as they were delivered; undefined when there are none. */
export function recallHandouts(
  state: State,
  command: PopCommand,
  claimId: Id128,
): PopOutcome | undefined {
  const claims = claimsOf(state, command, claimId);
  if (claims.length === 0) return undefined;
  return {
    kind: 'pop',
    leaseId: command.leaseId,
    autoAck: false,
    group: command.group,
    claims,
    messageCount: claims.reduce((sum, { handouts }) => sum + handouts!.attempts.length, 0),
    emptyReason: undefined,
    isCut: false,
    conflation: false,
    conflationConflict: command.conflation === true,
    receipts: receiptsOf(state, claims),
  };
}

/** The key that signs the claims' receipts; undefined when no claim has receipts. */
export function receiptsOf(
  { receiptKeys, nowUs }: State,
  claims: readonly Claim[],
): PopOutcome['receipts'] {
  const [key] = receiptKeys;
  const hasReceipts = claims.some((claim) => claim.handouts !== undefined);
  return hasReceipts && key !== undefined ? { key, nowUs } : undefined;
}

function claimsOf(state: State, command: PopCommand, claimId: Id128): Claim[] {
  const { handouts, cursors, partitions, groups } = state;
  const offsetsOf = new Map<number, number[]>();
  for (let row = handouts.firstOf(claimId); row !== 0; row = handouts.nextOf(row)) {
    const cursorRow = handouts.cursorOf(row);
    const partitionRow = cursors.index.partitionOf(cursorRow);
    const offset = handouts.offset.get(row);
    const isHeld =
      isLeased(state, row) &&
      offset >= partitions.logStart.get(partitionRow) &&
      state.queueOf(partitionRow) !== undefined &&
      groups.get(cursors.index.groupOf(cursorRow))?.name === command.group;
    if (!isHeld) continue;
    const offsets = offsetsOf.get(cursorRow);
    if (offsets === undefined) offsetsOf.set(cursorRow, [offset]);
    else offsets.push(offset);
  }
  return [...offsetsOf].map(([cursorRow, offsets]) => claimOf(state, cursorRow, offsets));
}

function claimOf(state: State, cursorRow: number, found: readonly number[]): Claim {
  const { cursors, partitions } = state;
  const row = cursors.index.partitionOf(cursorRow);
  const offsets = found.toSorted((a, b) => a - b);
  const spans = [...runsOf(offsets, () => true)].flatMap(({ from, count }) => {
    // Read the whole range, or the rest would wait for the visibility timeout.
    const range = { row, from, toExclusive: from + count, headersReadMax: Infinity };
    return takeSpans(state, range, Infinity).spans;
  });
  const handouts = receiptFieldsOf(state, cursorRow, offsets);
  return {
    queue: state.queueOf(row)?.name ?? '',
    partition: partitions.names.nameText(row),
    partitionNumber: partitions.number.get(row),
    deliveryAttempt: handouts.attempts[0]!,
    spans,
    handouts,
  };
}
