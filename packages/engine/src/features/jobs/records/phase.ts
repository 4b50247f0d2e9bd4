// The phase of a job and the cause of its cancellation, and how a record's bytes spell them (docs/internals/format/jobs.md).
// They share the number that holds the flags, and no other file reads their bits.

import type { JobState } from '@queen-ts/protocol';

/** The folder's README describes them. The state that clients see says less about an open job, and more about a finished one. */
export const PHASES = [
  'held',
  'queued',
  'running',
  'suspended',
  'acked',
  'overtaken',
  'finished',
] as const;

export type Phase = (typeof PHASES)[number];

export type CancelCause = 'request' | 'deadline';

interface Bits {
  readonly flags: number;
  readonly phase: Phase;
  readonly state: JobState;
  readonly result: Uint8Array | undefined;
}

const BIT = {
  /** Only release 0.7.0 reads it. */
  NO_RESULT: 2,
  ACKED: 8,
  /** With the state `completed`, the job is not finished yet. */
  PENDING: 128,
  SUSPENDED: 2048,
  REQUESTED: 2 ** 27,
  DEADLINE: 2 ** 28,
} as const;

const PHASE_BITS = BIT.NO_RESULT | BIT.ACKED | BIT.PENDING | BIT.SUSPENDED;

const CAUSE_BITS: Readonly<Record<CancelCause, number>> = {
  request: BIT.REQUESTED,
  deadline: BIT.REQUESTED | BIT.DEADLINE,
};

/** The phase that a record's bytes state. */
export function readPhase(
  state: JobState,
  flags: number,
  places: readonly { readonly partition: number }[],
): Phase {
  if (state === 'waiting')
    return places[0]?.partition === 0 ? 'held' : flags & BIT.SUSPENDED ? 'suspended' : 'queued';
  if (state === 'running') return flags & BIT.ACKED ? 'acked' : 'running';
  if (state !== 'completed' || (flags & BIT.PENDING) === 0) return 'finished';
  return flags & BIT.ACKED ? 'acked' : 'overtaken';
}

/** The flags of a record with the bits that {@link readPhase} needs. */
export function flagsWithPhase({ flags, phase, state, result }: Bits): number {
  return (
    (flags & ~PHASE_BITS) |
    (state === 'completed' && result === undefined ? BIT.NO_RESULT : 0) |
    (phase === 'acked' ? BIT.ACKED : 0) |
    (state === 'completed' && phase !== 'finished' ? BIT.PENDING : 0) |
    (phase === 'suspended' ? BIT.SUSPENDED : 0)
  );
}

/** A job that was cancelled at once on request has no cause. */
export function cancelCauseOf({ flags }: Bits): CancelCause | undefined {
  if (flags & BIT.DEADLINE) return 'deadline';
  return flags & BIT.REQUESTED ? 'request' : undefined;
}

export function flagsWithCause(flags: number, cause: CancelCause): number {
  return flags | CAUSE_BITS[cause];
}
