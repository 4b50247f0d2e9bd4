// Locks and semaphores: their command and outcome. A permit is a KV row, so they have no effects of their own.

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** The KV namespace of permits. A permit's key is `<name>#<slot>`, and its token is the row's version. */
export const LOCKS_NAMESPACE = 'queen-locks';

/** Limits of locks. Sizes are bytes of UTF-8. */
export const LOCK_LIMITS = {
  nameBytes: 256,
  ownerBytes: 256,
  permits: 1024,
  ops: 64,
  /** Slots that one call may look at: an acquire counts its limit, a get counts {@link slotsOfGet}. */
  slots: 4096,
  slotsOfGet: 1000,
} as const;

interface Lease {
  readonly ttlSeconds: number;
  readonly owner: string | undefined;
}

interface Permit {
  readonly slot: number;
  readonly token: number;
}

/** One validated operation. */
export type LockOp = { readonly name: string } & (
  | (Lease & { readonly op: 'acquire'; readonly limit: number })
  | (Lease & Permit & { readonly op: 'renew' })
  | (Permit & { readonly op: 'release' })
  | { readonly op: 'get' }
);

/** Operations on different locks, applied in one entry. */
export interface LocksCommand {
  readonly kind: 'locks';
  readonly ops: readonly LockOp[];
}

const HOLDER = field.struct({
  slot: field.uint,
  owner: field.optional(field.text),
  token: field.uint,
  sinceUs: field.uint,
  renewedUs: field.uint,
  expiresUs: field.optional(field.uint),
});

const RESULT = field.struct({
  /** `again`: the owner held the permit already. */
  verdict: field.oneOf('done', 'again', 'refused'),
  /** The caller's permit after an acquire or renew; otherwise the current holders. */
  holders: field.list(HOLDER),
});

/** The holder of one permit. */
export type LockHolder = ReturnType<typeof HOLDER.load>;
/** The result of one operation. */
export type LockResult = ReturnType<typeof RESULT.load>;

const OUTCOME = storedRecord('locks', { results: field.list(RESULT) });

const LOCKS_CALL: FeatureCommandTraits<LocksCommand, RecordOf<typeof OUTCOME>> = {
  kind: 'locks',
  outcome: OUTCOME,
  // A renewal must not wait behind pushes, or be refused while a disk is full.
  priority: 'settle',
  growsDisk: ({ ops }) => ops.some(({ op }) => op === 'acquire'),
  // Grants apply to lock names, which the planner checks.
  namedQueues: () => [],
};

export const LOCKS = { commands: [LOCKS_CALL], effects: [] } as const satisfies ProtocolFeature;
