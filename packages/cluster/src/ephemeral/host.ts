// What ephemeral queues need from the member that runs them.

import type { NodeId } from '@queen-ts/raft';

/** The member's Raft state, and the events that it handles. */
export interface EphemeralHost {
  /** The newest term that the member knows. */
  term(): number;
  /** 0 while no leader is known. */
  leaderId(): NodeId | 0;
  voters(): readonly NodeId[];
  /** The highest index that the member knows to be committed. */
  commitIndex(): number;
  /** Resolves when the member has applied `index`, or at the deadline. */
  applied(index: number, deadlineUs: number): Promise<boolean> | undefined;
  /** Serves the call `leave`. */
  onLeave(member: NodeId, leftEpoch: string | undefined): void;
  /** Called with the number of this member's messages that no owner took. */
  onDropped(messageCount: number): void;
  /** Called with an unexpected error of the handover's background work. */
  onError(error: unknown): void;
}

/** The host of ephemeral queues that run without a member. */
export const NO_HOST: EphemeralHost = {
  term: () => 0,
  leaderId: () => 0,
  voters: () => [],
  commitIndex: () => 0,
  applied: () => undefined,
  onLeave: () => {},
  onDropped: () => {},
  onError: (error) => {
    throw error;
  },
};
