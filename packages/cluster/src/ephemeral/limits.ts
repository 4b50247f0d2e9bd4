// The default limits of ephemeral queues (docs/reference/configuration.md).

import type { EphemeralLimits } from './ephemeral-queues.ts';

const MEBIBYTE = 1024 * 1024;

/** The limits that apply unless settings override them. */
export const EPHEMERAL_LIMITS_DEFAULT: EphemeralLimits = {
  bytesMax: 256 * MEBIBYTE,
  queueBytesMax: 16 * MEBIBYTE,
  queueLengthMax: 10_000,
  leaseSeconds: 30,
  retryLimit: 5,
  idleMs: 300_000,
  rate: { perSecond: 0, burst: 10_000 },
  memberTtlUs: 4_000_000,
};
