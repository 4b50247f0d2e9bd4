// The unions of all commands, outcomes and effects. They have their own file so that any member may
// contain another one without an import cycle.

import type { CoreEffect } from '../entry/effects.ts';
import type { FeatureCommand, FeatureEffect, FeatureOutcome } from '../features/feature-records.ts';
import type { ReceiptCommand } from '../messaging/pop-mode/receipt-commands.ts';
import type { ReceiptOutcome } from '../messaging/pop-mode/receipt-outcomes.ts';
import type { Scoped } from './access.ts';
import type { AdminCommand } from './admin-commands.ts';
import type { AdminOutcome } from './admin-outcomes.ts';
import type {
  AckCommand,
  ConfigureCommand,
  DeleteQueueCommand,
  ExtendCommand,
  PopCommand,
  PushCommand,
  ReleaseCommand,
  TransactionCommand,
} from './commands.ts';
import type {
  AckOutcome,
  ConfigureOutcome,
  DeleteQueueOutcome,
  ExtendOutcome,
  PopOutcome,
  PushOutcome,
  Refused,
  ReleaseOutcome,
  RolledBack,
  TransactionOutcome,
} from './outcomes.ts';

/** A change that is refused unless this queue, and this group of it, exist. */
interface Conditional {
  readonly ifExists?: {
    readonly queue: string;
    readonly group: string | undefined;
    /** The id that the queue must have, as a UUID in lower case. */
    readonly queueId: string | undefined;
  };
}

/** Every prepared command. */
export type Command = Scoped &
  Conditional &
  (
    | PushCommand
    | PopCommand
    | AckCommand
    | TransactionCommand
    | ExtendCommand
    | ReleaseCommand
    | ConfigureCommand
    | DeleteQueueCommand
    | AdminCommand
    | ReceiptCommand
    | FeatureCommand
  );

/** The command of a kind. */
export type CommandOf<K extends Command['kind']> = Extract<Command, { kind: K }>;

/** Every outcome. */
export type Outcome =
  | Refused
  | PushOutcome
  | PopOutcome
  | AckOutcome
  | TransactionOutcome
  | RolledBack
  | ExtendOutcome
  | ReleaseOutcome
  | ConfigureOutcome
  | DeleteQueueOutcome
  | AdminOutcome
  | ReceiptOutcome
  | FeatureOutcome;

/** The outcome of a kind. */
export type OutcomeOf<K extends Outcome['kind']> = Extract<Outcome, { kind: K }>;

/** Every effect. */
export type Effect = CoreEffect | FeatureEffect;

/** The effect of a kind. */
export type EffectOf<K extends Effect['kind']> = Extract<Effect, { kind: K }>;
