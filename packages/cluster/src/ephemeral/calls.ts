// What members ask each other about ephemeral queues. All of it goes as one kind of peer request; a request
// that came from a member is answered where it arrives and never sent on.

import type { Shipment, Watch } from '@queen-ts/ephemeral';
import type { EphemeralAck, EphemeralPop, EphemeralPush, RequestId } from '@queen-ts/protocol';
import type { OwnerView } from './ownership.ts';

/** One request. A write with the `requestId` of an earlier one gets its result and changes nothing. */
export type EphemeralCall =
  | {
      readonly op: 'push';
      readonly push: EphemeralPush;
      readonly requestId?: RequestId | undefined;
    }
  | { readonly op: 'pop'; readonly pop: EphemeralPop; readonly isPatient: boolean }
  | { readonly op: 'ack'; readonly ack: EphemeralAck; readonly requestId?: RequestId | undefined }
  /** A group wants what comes from now on. */
  | { readonly op: 'join'; readonly pop: Pick<EphemeralPop, 'queue' | 'group'> }
  /** Which groups there are, answered with {@link GroupsPage}; goes on behind the queue `after`. */
  | { readonly op: 'groups'; readonly after: string | undefined }
  /** Answered when there is something, or with false when the asker gave up. */
  | { readonly op: 'watch'; readonly watch: Watch }
  /** A batch was not received. */
  | {
      readonly op: 'release';
      readonly pop: Pick<EphemeralPop, 'queue' | 'group'>;
      readonly handed: Float64Array;
    }
  | { readonly op: 'delete'; readonly queue: string; readonly requestId?: RequestId | undefined }
  /** The sender has reset its part of a queue: a repeat of that request must not reset the receiver's. */
  | { readonly op: 'wasReset'; readonly requestId: RequestId; readonly count: number }
  /** Removes a bounded number of a tenant's queues; the response is how many of them are left. */
  | {
      readonly op: 'deleteTenant';
      readonly tenant: string;
      readonly requestId?: RequestId | undefined;
    }
  /** All owners have removed a queue: none of them knows its groups any more. */
  | { readonly op: 'forget'; readonly queue: string }
  /** Answered once the receiver has applied the log up to `index`. The first release answers at once. */
  | { readonly op: 'catchUp'; readonly index: number }
  /** Messages that the receiver owns now; answered with how many had no room. */
  | { readonly op: 'adopt'; readonly shipments: readonly Shipment[] }
  /** The leader tells who owns; answered with {@link Presence}. */
  | { readonly op: 'view'; readonly proof: Proof | undefined }
  /** To the leader: this member is about to stop. */
  | { readonly op: 'leave' };

/** Groups of some queues. */
export interface GroupsPage {
  readonly groups: readonly Pick<EphemeralPop, 'queue' | 'group'>[];
  /** What to go on behind; undefined after the last one. */
  readonly next: string | undefined;
}

/** That the leader had a quorum and had heard the receiver, at a time of the receiver's own clock. */
export interface Proof {
  /** Names the start of the receiver. */
  readonly epoch: string;
  /** In its monotonic microseconds. */
  readonly confirmedUs: number;
}

/** What a member tells the leader of itself. */
export interface Presence {
  /** The newest term that it knows. */
  readonly term: number;
  /** When it says so, in monotonic microseconds of its own. */
  readonly nowUs: number;
  readonly isLeaving: boolean;
  /** Names its start. */
  readonly epoch: string;
  /** Whether it holds messages. */
  readonly isHolding: boolean;
}

/** What travels: every request brings the asker's view, so that both decide by the newer one. */
export interface EphemeralRequest {
  readonly view: OwnerView;
  readonly call: EphemeralCall;
}
