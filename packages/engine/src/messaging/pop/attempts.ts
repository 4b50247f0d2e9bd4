// Adds each message's own attempt to the outcome of a pop. It is read from the state after the claim, so a repeated
// pop reports the same. Messages at a first attempt that is not their last are left out, and cost nothing.

import type { Claim, PopOutcome } from '@queen-ts/protocol';
import type { GroupState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import { Failures } from '../ack/failures.ts';
import { readCursor } from '../groups/cursor-row.ts';
import { handoutExpiriesLeft, isSuspect } from '../pop-mode/delivery-limit.ts';
import { expiriesLeft, mustBeAlone } from './expiries.ts';

type Run = NonNullable<PopOutcome['attempts']>[number];
type Attempt = Pick<Run, 'attempt' | 'isLastAttempt'>;

/** The outcome with `attempts`, if a message is redelivered or has only one attempt. */
export function withAttempts(state: State, outcome: PopOutcome): PopOutcome {
  if (outcome.autoAck) return outcome;
  const { cursors, partitions } = state;
  let runs: Run[] | undefined;
  let group: GroupState | undefined;
  for (const claim of outcome.claims) {
    const { partitionNumber, handouts } = claim;
    if (group?.queue.name !== claim.queue) {
      group = state.queueOf(partitions.numbers.get(partitionNumber))!.groupByName(outcome.group)!;
    }
    const { retryLimit, maxDeliveries } = handouts ? group.popOptions : group.options;
    const isRepeat = handouts?.attempts.some((it) => it > 1) ?? claim.deliveryAttempt > 1;
    // A message that failed in the same ack as a dead letter before it comes back as a first delivery.
    const hasRecord =
      cursors.retries.count > 0 && cursors.retries.get(cursorOf(state, group, claim)) !== undefined;
    if (isRepeat || hasRecord || retryLimit <= 0 || maxDeliveries === 1) {
      addRuns((runs ??= []), state, group, claim);
    }
  }
  if (runs === undefined) return outcome;
  const suspect =
    outcome.claims.length === 1 ? suspectOf(state, group!, outcome.claims[0]!) : undefined;
  return { ...outcome, attempts: suspect ? [{ ...suspect, ...runs[0] }] : runs };
}

/** The run of a pop's only message, if that may have crashed a worker. */
function suspectOf(state: State, group: GroupState, claim: Claim): Run | undefined {
  const [span, other] = claim.spans;
  if (span?.count !== 1 || other !== undefined) return undefined;
  const offset = span.baseOffset + span.first;
  const cursorRow = cursorOf(state, group, claim);
  const cursor = readCursor(state, cursorRow);
  const row = claim.handouts ? state.handouts.find(cursorRow, offset) : 0;
  const isFound = claim.handouts
    ? isSuspect(state, group, row)
    : mustBeAlone(group, cursor, offset);
  if (!isFound) return undefined;
  const left = claim.handouts
    ? handoutExpiriesLeft(state, group, row)
    : expiriesLeft(group, cursor, offset);
  const place = { partition: claim.partitionNumber, fromOffset: offset, toOffset: offset };
  return { ...place, attempt: 1, isLastAttempt: false, isSuspect: true, expiriesLeft: left };
}

function cursorOf({ cursors, partitions }: State, group: GroupState, claim: Claim): number {
  return cursors.find(partitions.numbers.get(claim.partitionNumber), group.number);
}

function addRuns(runs: Run[], state: State, group: GroupState, claim: Claim): void {
  const partition = claim.partitionNumber;
  const offsets: number[] = [];
  for (const { baseOffset, first, count } of claim.spans) {
    for (let i = 0; i < count; i += 1) offsets.push(baseOffset + first + i);
  }
  const attemptAt = attemptsOf(state, group, claim, offsets);
  let run: Run | undefined;
  for (const [i, offset] of offsets.entries()) {
    const { attempt, isLastAttempt } = attemptAt(i);
    if (attempt === 1 && !isLastAttempt) continue;
    if (
      run?.toOffset === offset - 1 &&
      run.attempt === attempt &&
      run.isLastAttempt === isLastAttempt
    ) {
      run.toOffset = offset;
    } else {
      run = { partition, fromOffset: offset, toOffset: offset, attempt, isLastAttempt };
      runs.push(run);
    }
  }
}

/** Returns the attempt of the claim's message at a position. */
function attemptsOf(
  state: State,
  group: GroupState,
  claim: Claim,
  offsets: readonly number[],
): (position: number) => Attempt {
  if (claim.handouts !== undefined) {
    const { failures, attempts } = claim.handouts;
    const { retryLimit, maxDeliveries } = group.popOptions;
    return (i) => ({
      attempt: failures[i]! + 1,
      isLastAttempt:
        failures[i]! >= retryLimit || (maxDeliveries > 0 && attempts[i]! >= maxDeliveries),
    });
  }
  const cursor = readCursor(state, cursorOf(state, group, claim));
  const failures = new Failures(cursor, group.options, offsets);
  return (i) => ({
    attempt: failures.before(offsets[i]!) + 1,
    isLastAttempt: failures.isLast(offsets[i]!),
  });
}
