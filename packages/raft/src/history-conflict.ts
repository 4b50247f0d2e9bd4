// The error of a member whose committed entries another member contradicts. Raft rules that out as
// long as disks keep what they acknowledged, so the cause is outside: members were started from older
// copies of their data.

import type { NodeId } from './node-id.ts';

/** Thrown before anything of the other history is written. The node must stop. */
export class HistoryConflictError extends Error {
  override readonly name = 'HistoryConflictError';
  /** The member that has the other history. */
  readonly peer: NodeId;

  /** @param evidence completes the message: what the two logs disagree on. */
  constructor(peer: NodeId, evidence: string) {
    super(`the history of node ${peer} contradicts this node's: ${evidence}`);
    this.peer = peer;
  }
}
