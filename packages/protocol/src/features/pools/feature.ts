// Pools and priorities: their commands, outcomes and effects (ADR 0106).

import { PAUSE, RATE } from '../../messaging/flow-control/feature.ts';
import type { Rate, SetPauseCommand } from '../../messaging/flow-control/feature.ts';
import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** Lengths are in UTF-16 code units. */
export const POOL_LIMITS = {
  nameLengthMax: 128,
  patternLengthMax: 256,
  keyLengthMax: 1024,
  groupsMax: 100,
  weightMax: 1000,
  keysListedMax: 1000,
  priorityMax: 9,
} as const;

/** Undefined means unlimited. */
export interface PoolLimits {
  readonly concurrency?: number | undefined;
  readonly rate?: Rate | undefined;
}

/** A group of a pool. Its `key` replaces the pool's. */
export interface PoolGroup {
  readonly queue: string;
  readonly group: string;
  readonly key?: string | undefined;
}

/** It is stored as JSON. */
export interface PoolDefinition {
  readonly key: string;
  readonly groups: readonly PoolGroup[];
  readonly perKey: PoolLimits;
  readonly total: PoolLimits;
}

/** What one key has in place of the pool's `perKey` and of the weight 1. It is stored as JSON. */
export interface KeyOverride extends PoolLimits {
  readonly weight?: number | undefined;
}

/** Creates or replaces a pool, or without a definition removes it with its overrides and pauses. */
export interface SetPoolCommand {
  readonly kind: 'setPool';
  readonly pool: string;
  readonly definition: PoolDefinition | undefined;
}

/** Replaces or removes the override of a key. */
export interface SetPoolKeyCommand {
  readonly kind: 'setPoolKey';
  readonly pool: string;
  readonly key: string;
  readonly override: KeyOverride | undefined;
}

/** Starts or ends the pause of a key. A worker names the key by a partition that it consumes. */
export interface PausePoolKeyCommand extends Pick<SetPauseCommand, 'pause'> {
  readonly kind: 'pausePoolKey';
  readonly target:
    | { readonly pool: string; readonly key: string }
    | { readonly queue: string; readonly group: string; readonly partition: string };
}

const RESULT = field.oneOf('changed', 'unchanged', 'noPool');
const SET_POOL_OUTCOME = storedRecord('setPool', { result: RESULT });
const SET_KEY_OUTCOME = storedRecord('setPoolKey', { result: RESULT });
const PAUSE_KEY_OUTCOME = storedRecord('pausePoolKey', {
  result: RESULT,
  pool: field.text,
  key: field.text,
});

const KEY_USE = field.struct({
  key: field.text,
  slots: field.uint,
  /** Its partitions that wait for a pop. */
  ready: field.uint,
  /** For how long it has had such partitions without a delivery. */
  waitUs: field.uint,
  heldBy: field.optional(
    field.oneOf('paused', 'concurrency', 'rate', 'totalConcurrency', 'totalRate'),
  ),
  concurrency: field.optional(field.uint),
  rate: field.optional(RATE),
  weight: field.uint,
  hasOverride: field.boolean,
  pause: field.optional(PAUSE),
});

/** A key, with the limits that are in force for it. */
export type KeyUse = ReturnType<typeof KEY_USE.load>;

const HOLDER = field.struct({
  queue: field.text,
  group: field.text,
  partition: field.text,
  slots: field.uint,
});

/** A partition whose lease or receipts take slots. */
export type SlotHolder = ReturnType<typeof HOLDER.load>;

/** A group in which a key has ready partitions, and which its own pause or limit holds back. */
const GROUP_HOLD = field.struct({
  key: field.text,
  queue: field.text,
  group: field.text,
  reason: field.oneOf('groupPause', 'groupConcurrency', 'groupRate'),
});

const READ_KEYS_OUTCOME = storedRecord(
  'readPoolKeys',
  {
    isFound: field.boolean,
    slots: field.uint,
    /** The keys that have slots or ready partitions. */
    activeKeys: field.uint,
    /** False while the leader is still finding the ready partitions. */
    isComplete: field.boolean,
    keys: field.list(KEY_USE),
    /** Only for one key: some of its holders. */
    holders: field.list(HOLDER),
    /** Where the search goes on, and the rows of the busiest keys so far. */
    next: field.optional(field.struct({ row: field.uint, best: field.list(field.uint) })),
  },
  { groupHolds: field.list(GROUP_HOLD) },
);

/** Reads the busiest keys of a pool, or one key. It is a command because only the leader knows what is ready. */
export interface ReadPoolKeysCommand {
  readonly kind: 'readPoolKeys';
  readonly pool: string;
  readonly key: string | undefined;
  readonly limit: number;
  /** Reads the paused keys instead, in the order of their names. */
  readonly paused?: { readonly after: string | undefined } | undefined;
  readonly from?: RecordOf<typeof READ_KEYS_OUTCOME>['next'];
}

const READ_MEMORY_OUTCOME = storedRecord('readPoolMemory', {
  /** What the keys of all tenants' pools take. */
  bytes: field.uint,
  /** The pools whose keys take the most. */
  pools: field.list(field.struct({ tenant: field.text, name: field.text, bytes: field.uint })),
});

/** Reads the memory of pools' keys, which only the leader keeps. */
export interface ReadPoolMemoryCommand {
  readonly kind: 'readPoolMemory';
  /** Lists only the pools of this tenant. */
  readonly only: string | undefined;
}

const TRAITS = {
  // An operator must be able to stop consumers whose pops fill the `pop` queue.
  priority: 'settle',
  growsDisk: false,
  // The planner checks the grants for the pool's queues.
  namedQueues: (): string[] => [],
} as const;

const SET_POOL: FeatureCommandTraits<SetPoolCommand, RecordOf<typeof SET_POOL_OUTCOME>> = {
  ...TRAITS,
  kind: 'setPool',
  outcome: SET_POOL_OUTCOME,
};

const SET_KEY: FeatureCommandTraits<SetPoolKeyCommand, RecordOf<typeof SET_KEY_OUTCOME>> = {
  ...TRAITS,
  kind: 'setPoolKey',
  outcome: SET_KEY_OUTCOME,
};

const PAUSE_KEY: FeatureCommandTraits<PausePoolKeyCommand, RecordOf<typeof PAUSE_KEY_OUTCOME>> = {
  ...TRAITS,
  kind: 'pausePoolKey',
  outcome: PAUSE_KEY_OUTCOME,
  checksOwnGrants: true,
  namedQueues: ({ target }) => ('queue' in target ? [target.queue] : []),
};

const READ_KEYS: FeatureCommandTraits<ReadPoolKeysCommand, RecordOf<typeof READ_KEYS_OUTCOME>> = {
  ...TRAITS,
  kind: 'readPoolKeys',
  outcome: READ_KEYS_OUTCOME,
  priority: 'store',
  nextStep: (command, { next }) => next && { ...command, from: next },
};

const READ_MEMORY: FeatureCommandTraits<
  ReadPoolMemoryCommand,
  RecordOf<typeof READ_MEMORY_OUTCOME>
> = {
  ...TRAITS,
  kind: 'readPoolMemory',
  outcome: READ_MEMORY_OUTCOME,
  priority: 'store',
};

/** The feature, as `features.ts` lists it. */
export const POOLS = {
  commands: [SET_POOL, SET_KEY, PAUSE_KEY, READ_KEYS, READ_MEMORY],
  effects: [
    // A pool, an override or a pause. Without a value it removes the row, and with a pool all its other rows.
    storedRecord('poolRowSet', {
      key: field.bytes,
      value: field.optional(field.bytes),
      dueUs: field.optional(field.uint),
    }),
    // The newest message of a partition that has this priority. Without an offset it removes the row.
    storedRecord('prioritySet', {
      partition: field.uint,
      priority: field.uint,
      offset: field.optional(field.uint),
      /** When the row is checked for whether every group has passed that message, and how long it has waited for that. */
      dueUs: field.uint,
      waitSeconds: field.uint,
    }),
    // Only checkpoints have these: a page of each table.
    storedRecord('poolRows', { rows: field.bytes }),
    storedRecord('priorityRows', { rows: field.bytes }),
  ],
} as const satisfies ProtocolFeature;
