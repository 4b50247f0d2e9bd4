// Telling a member from a node that lost the member's disk and came back under its id (I10).

import type { Core } from './core.ts';
import { memberOf } from './membership.ts';
import type { IdentityConflict, Message } from './messages.ts';

/**
 * Whether a vote or an ack comes from a disk that was never admitted as this voter. It made none of
 * the promises that were counted under the id, so it is not counted at all.
 */
export function isForeignDisk(core: Core, message: Message): boolean {
  const member = memberOf(core.memberships.latest, message.from);
  if (member === undefined || member.role !== 'voter') return false;
  return member.incarnation !== 0 && member.incarnation !== message.incarnation;
}

/** Tells the sender that its answers are not counted. */
export function refuseIdentity(core: Core, message: Message): void {
  core.send({
    kind: 'identityConflict',
    to: message.from,
    refusedIncarnation: message.incarnation,
  });
}

/**
 * Whether this node answers no to every candidate. Once it has a log, a leader has taken it back, and may have
 * promoted it in an entry that is not here yet: then the candidate's record decides whether the vote counts.
 */
export function withholdsVotes(core: Core): boolean {
  return core.isIdentityRefused && core.log.lastIndex === 0;
}

/** This node's answers are not counted: it stops campaigning until it is re-admitted. */
export function stepIdentityConflict(core: Core, message: IdentityConflict): void {
  if (message.refusedIncarnation !== core.incarnation) return;
  const self = memberOf(core.memberships.latest, core.id);
  const isNoVoter = self?.role !== 'voter' && core.log.lastIndex > 0;
  // Old news from before this disk was taken back, or from a node that has not heard of it.
  if (isNoVoter || self?.incarnation === core.incarnation) return;
  core.wasIdentityRefused = true;
  if (core.role !== 'follower') core.becomeFollower(core.term, 0);
}
