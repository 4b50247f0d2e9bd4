// Keeps a node that was started from an older copy of its disk from electing a leader that lacks committed entries
// (ADR 0114). The other members tell the node its floor: a position that every leader's log must reach.

import type { Core } from './core.ts';
import { memberOf } from './membership.ts';
import type { PositionMessage } from './messages.ts';
import type { NodeId } from './node-id.ts';
import { isOlder, newerOf, NO_POSITION } from './position.ts';
import type { Position } from './position.ts';

/** Whether this node may vote for a log that ends at `last`, which may be its own. */
export function mayElect({ floor, inquiry }: Core, last: Position): boolean {
  return !isOlder(last, floor) && inquiry.allows(last);
}

/**
 * Asks the members that have not answered since this node's start. Without a leader, it also asks those that were
 * away: one that returns with an older membership may not know this node, and so would not ask it.
 */
export function tickInquiry(core: Core): void {
  const { inquiry, absent, memberships } = core;
  const tellsAbsent = core.leaderId === 0 && !core.isMirror;
  for (const { id } of memberships.latest.members) {
    if (inquiry.unanswered.has(id) || (tellsAbsent && absent.has(id)))
      sendPosition(core, id, { wantsReply: true });
  }
  inquiry.tick();
}

/**
 * Tells a member where this node's log ends, and the newest entry that is committed or has that member's ack. This
 * node's own floor is not passed on: it may be uncommitted, and would then keep a whole majority from voting.
 */
export function sendPosition(core: Core, to: NodeId, options: { wantsReply: boolean }): void {
  const { log, leadership } = core;
  const peer = leadership?.peers.get(to);
  const floor = peer?.lost ?? log.positionAt(Math.max(log.commitIndex, peer?.matchIndex ?? 0));
  core.send({ kind: 'position', to, floor, last: log.last, ...options });
}

/** Handles another member's position, in any role and of any term. */
export function stepPosition(core: Core, message: PositionMessage): void {
  core.absent.delete(message.from);
  if (isCredible(core, message)) learnPosition(core, message);
  const isVoter = memberOf(core.memberships.latest, message.from)?.role === 'voter';
  core.inquiry.answered(message.from, isVoter ? message.last : NO_POSITION);
  if (message.wantsReply) sendPosition(core, message.from, { wantsReply: false });
}

/**
 * A member with another history must not depose a leader, or give its followers a floor that they never reach. But
 * the first leader that a restored node hears may be one that the node itself has helped to replace.
 */
function isCredible(core: Core, { from, floor }: PositionMessage): boolean {
  if (core.leaderId === from) return true;
  if (core.isMirror || core.log.lastIndex === 0) return false;
  return core.leaderId === 0 || (core.inquiry.isRecent && floor.term > core.term);
}

function learnPosition(core: Core, { from, term, floor }: PositionMessage): void {
  const isFloorNew = isOlder(newerOf(core.log.last, core.floor), floor);
  const isTermNew = term > core.term;
  if (!isFloorNew && !(isTermNew && core.inquiry.unanswered.has(from))) return;
  if (isFloorNew) core.raiseFloor(floor);
  if (isTermNew || core.role !== 'follower') core.becomeFollower(Math.max(term, core.term), 0);
  // The lost part of the disk may have held a vote in this term.
  if (core.votedFor === 0) core.votedFor = core.id;
}
