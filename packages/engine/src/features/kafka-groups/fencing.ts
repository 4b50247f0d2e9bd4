// Keeps a heartbeat from taking effect after a later one of its member (ADR 0102). Heartbeats have no sequence number,
// so each outcome has a fencing token, which the port adds to the member's next request on the same connection.

import type {
  KafkaConsumerHeartbeat,
  KafkaGroupOutcome,
  KafkaOwnershipRow,
} from '@queen-ts/protocol';
import { outcomeOf } from './planned-group.ts';
import type { PlannedGroup } from './planned-group.ts';
import { isClassic } from './state.ts';

/** Undefined unless this is a member of the consumer protocol. Only the member's own requests change it. */
export function fencingTokenOf(group: PlannedGroup, memberId: string): string | undefined {
  const member = group.membersById.get(memberId);
  if (member === undefined || isClassic(member)) return undefined;
  // A node may send a command twice. The epoch and the counts refuse the copy once the member has moved on.
  const { boundUs, epoch, assigned, revoking, unreported } = group.ownership(member);
  return `${boundUs},${epoch},${assigned.length},${revoking.length},${unreported.length}`;
}

/**
 * Refuses a request without its member's token. Only a client that still waits for the response repeats the request,
 * which moves the token to its connection. Returns undefined if the request may take effect.
 */
export function demandRepeat(
  group: PlannedGroup,
  { memberId, epoch, fencingToken, connectedUs = 0 }: KafkaConsumerHeartbeat,
): KafkaGroupOutcome | undefined {
  const current = fencingTokenOf(group, memberId);
  if (current === undefined || fencingToken === current) return undefined;
  const member = group.membersById.get(memberId)!;
  const row = group.ownership(member);
  // Java does not repeat a leave. One on a connection that is newer than the member's last join was sent after that join.
  if (epoch < 0 && connectedUs >= row.boundUs) return undefined;
  // Clients send a leave, and the join after it, without waiting for a response. Neither may pass for a repeat.
  const forRepeat = `${current} for ${epoch}`;
  if (fencingToken === forRepeat) {
    group.own(member, withNewToken(group, row));
    return undefined;
  }
  // franz-go tries other nodes before it repeats a request here. So a refusal must not void their tokens, and
  // it extends the session of a member that holds up nobody.
  if (epoch > 0 && group.isSettled(row)) group.heard(member);
  return outcomeOf('COORDINATOR_LOAD_IN_PROGRESS', { fencingToken: forRepeat });
}

/** A counter would start again when a removed member joins with its old id, so this uses the time. */
export function withNewToken(group: PlannedGroup, row: KafkaOwnershipRow): KafkaOwnershipRow {
  return { ...row, boundUs: Math.max(row.boundUs + 1, group.state.nowUs) };
}
