// Administrative commands for groups and dead letters. A command that may touch every partition of a queue runs in
// bounded steps, each in its own entry. The planner returns where to resume, and the broker resubmits the command
// until it is complete.

import type { Sealing } from '../block/sealing.ts';
import type { Id128 } from './ids.ts';

/** The progress of a multi-step command. The sender omits these fields, and the broker sets them between steps. */
export interface Step {
  /** `next` of the step before; absent at the first one. */
  readonly from?: number;
  /** The most rows to visit. The default comes from the engine's limits. */
  readonly budget?: number;
  /** The count of the earlier steps, which this step's outcome includes. */
  readonly countedBefore?: number;
}

/** Where a seek goes: the tail, or the first append at or after an instant. */
export type SeekTarget =
  { readonly kind: 'end' } | { readonly kind: 'instant'; readonly atUs: number };

/** The deliveries of a pop-mode group that a seek discarded. */
export interface EndedDeliveries {
  /** Deliveries in flight, whose receipts are now invalid. */
  readonly revoked: number;
  /** Messages that were settled out of order, and no longer count as settled. */
  readonly clearedSettled: number;
}

/** Moves a group's cursors in one partition or in all of a queue (wire contract §9). */
export interface SeekCommand extends Step {
  readonly kind: 'seek';
  readonly queue: string;
  /** Undefined means all. */
  readonly partition: string | undefined;
  readonly group: string;
  readonly target: SeekTarget;
  /** The deliveries that earlier steps discarded. */
  readonly endedBefore?: EndedDeliveries | undefined;
}

/** Removes a group from a queue (wire contract §9). */
export interface DeleteGroupCommand extends Step {
  readonly kind: 'deleteGroup';
  readonly queue: string;
  readonly group: string;
  /** False keeps the registration: only the cursors go. */
  readonly withRegistration: boolean;
}

/** Rewrites a group's stored subscription on every queue where it is registered (wire contract §9). */
export interface SubscribeCommand {
  readonly kind: 'subscribe';
  readonly group: string;
  readonly fromUs: number;
  /** `next` of the step before; absent at the first one. */
  readonly from?: object;
}

/** Moves a dead letter to the tail of a partition, under the transaction id `dlq:<id>` (wire contract §8.2). */
export interface ReplayDeadLetterCommand {
  readonly kind: 'replayDeadLetter';
  readonly id: Id128;
  /** Destination; undefined means where it came from. */
  readonly queue: string | undefined;
  readonly partition: string | undefined;
  /** Only the group that failed gets the copy, which must stay in its queue. Default: true if it does. */
  readonly onlyFailedGroup?: boolean | undefined;
  /** The job that is retried. While an open job has its key, nothing is replayed, and the result is `gone`. */
  readonly job?: string;
  /** Id of the new message. */
  readonly messageId: Id128;
  /** SEALED if `payload` is encrypted for the destination. The default is NONE. */
  readonly sealing?: Sealing;
  /** The payload if it was edited, or sealed for the destination; absent: as the dead letter holds it. */
  readonly payload?: Uint8Array;
}

/** Removes the dead letters of one queue, of one group if named (wire contract §8.3). */
export interface PurgeDeadLettersCommand extends Step {
  readonly kind: 'purgeDeadLetters';
  readonly queue: string;
  readonly group: string | undefined;
}

/** Removes all dead letters of one message (wire contract §8.3). */
export interface DeleteDeadLettersCommand extends Step {
  readonly kind: 'deleteDeadLetters';
  /** Wire number. */
  readonly partition: number;
  readonly transactionId: string;
}

/**
 * Pauses or resumes pushes, pops or ephemeral queues of the whole cluster. A paused push
 * is refused with `maintenance`; a paused pop finds nothing, and a waiting one waits on.
 */
export interface MaintenanceCommand {
  readonly kind: 'maintenance';
  readonly requests: 'push' | 'pop' | 'ephemeral';
  readonly paused: boolean;
}

/** Adds or removes the declaration of an ephemeral queue. Its messages never enter the log. */
export interface DeclareEphemeralCommand {
  readonly kind: 'declareEphemeral';
  readonly queue: string;
  /** The options as they were sent, as JSON text; undefined takes the declaration back. */
  readonly options: string | undefined;
}

/** Every command of the control plane. */
export type AdminCommand =
  | SeekCommand
  | DeleteGroupCommand
  | SubscribeCommand
  | ReplayDeadLetterCommand
  | PurgeDeadLettersCommand
  | DeleteDeadLettersCommand
  | MaintenanceCommand
  | DeclareEphemeralCommand;
