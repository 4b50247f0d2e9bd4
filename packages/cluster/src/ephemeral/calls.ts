// The peer calls for ephemeral queues. All of them share one kind of peer request. A member serves
// a call itself and never forwards it.

import type { Shipment, Watch } from '@queen-ts/ephemeral';
import type {
  Access,
  EphemeralAck,
  EphemeralPop,
  EphemeralPush,
  RequestId,
} from '@queen-ts/protocol';
import type { OwnerView } from './ownership.ts';

/** One call. A write that repeats a `requestId` returns the first result and changes nothing. */
export type EphemeralCall =
  | {
      readonly op: 'push';
      readonly push: EphemeralPush;
      readonly requestId?: RequestId | undefined;
    }
  /** `isPatient`: the pop can wait for a fuller batch. The field's name is part of the protocol. */
  | { readonly op: 'pop'; readonly pop: EphemeralPop; readonly isPatient: boolean }
  | { readonly op: 'ack'; readonly ack: EphemeralAck; readonly requestId?: RequestId | undefined }
  /** Subscribes a consumer group to the messages that are pushed from now on. */
  | { readonly op: 'join'; readonly pop: Pick<EphemeralPop, 'queue' | 'group'> }
  /** Lists consumer groups as a {@link GroupsPage}, starting after the queue `after`. */
  | { readonly op: 'groups'; readonly after: string | undefined }
  /** Responds when messages are available, or with false when the caller cancels. */
  | { readonly op: 'watch'; readonly watch: Watch }
  /** Returns a batch that the client never received. */
  | {
      readonly op: 'release';
      readonly pop: Pick<EphemeralPop, 'queue' | 'group'>;
      readonly handed: Float64Array;
    }
  | { readonly op: 'delete'; readonly queue: string; readonly requestId?: RequestId | undefined }
  | { readonly op: 'reset'; readonly queue: string; readonly requestId?: RequestId | undefined }
  | { readonly op: 'list'; readonly access: Pick<Access, 'tenant' | 'grants'> | undefined }
  /** The response is null if the receiver has no part of the queue. */
  | { readonly op: 'depth'; readonly queue: string; readonly group: string | undefined }
  /** Records the result of the sender's reset, so that a retry does not reset the receiver too. */
  | { readonly op: 'wasReset'; readonly requestId: RequestId; readonly count: number }
  /** Removes a bounded number of a tenant's queues; the response is how many of them are left. */
  | {
      readonly op: 'deleteTenant';
      readonly tenant: string;
      readonly requestId?: RequestId | undefined;
    }
  /** Sent once all owners have deleted a queue: the receiver must announce its groups again. */
  | { readonly op: 'forget'; readonly queue: string }
  /** Responds once the receiver has applied the log up to `index`. */
  | { readonly op: 'catchUp'; readonly index: number }
  /**
   * Transfers messages to their new owner; the response is how many of them did not fit. A repeat of the
   * `id` gets the first response.
   */
  | { readonly op: 'adopt'; readonly shipments: readonly Shipment[]; readonly id: TransferId }
  /** A stopping member names the receiver's transfers that it has stored. */
  | { readonly op: 'receipts'; readonly receipts: readonly Receipt[] }
  /** A former owner gives an owner its consumer groups. */
  | { readonly op: 'adoptGroups'; readonly groups: GroupsPage['groups'] }
  /** Gives a new owner the keys of recent pushes. */
  | { readonly op: 'adoptKeys'; readonly keys: PushKeys }
  /** Responds with true once the receiver has nothing left to move, or with false after a wait. */
  | { readonly op: 'hasMoved' }
  /** The leader publishes the owner view; the response is a {@link Presence}. */
  | { readonly op: 'view'; readonly proof: Proof | undefined }
  /** Tells the leader that the sender is shutting down. `leftEpoch` says that this process has finished its handover. */
  | { readonly op: 'leave'; readonly leftEpoch?: string };

/** Names one transfer of messages. */
export interface TransferId {
  /** Identifies the sender's process start. */
  readonly epoch: string;
  /** Rises with each transfer of that process. */
  readonly sequence: number;
}

/** Confirms that a transfer was stored, except for `lostCount` messages that did not fit. */
export interface Receipt {
  readonly id: TransferId;
  readonly lostCount: number;
}

/** The request ids of pushes, four words each, and the age of each push. */
export interface PushKeys {
  readonly ids: Uint32Array;
  readonly agesUs: Float64Array;
}

/** One page of the consumer groups of all queues. */
export interface GroupsPage {
  readonly groups: readonly Pick<EphemeralPop, 'queue' | 'group'>[];
  /** The `after` of the next page; undefined on the last page. */
  readonly next: string | undefined;
}

/** A time, on the receiver's own clock, at which the leader had a quorum and had heard from the receiver. */
export interface Proof {
  /** Identifies the receiver's process start. */
  readonly epoch: string;
  /** The confirmed time, in the receiver's monotonic microseconds. */
  readonly confirmedUs: number;
}

/** The status that a member reports to the leader. */
export interface Presence {
  /** The newest term that the member knows. */
  readonly term: number;
  /** The time of this report, in the member's monotonic microseconds. */
  readonly nowUs: number;
  readonly isLeaving: boolean;
  /** Identifies the member's process start. */
  readonly epoch: string;
  /** Whether the member holds messages. */
  readonly isHolding: boolean;
}

/** A call on the wire. It carries the caller's view, so that both sides use the newer view. */
export interface EphemeralRequest {
  readonly view: OwnerView;
  readonly call: EphemeralCall;
}
