// Pop mode: how a group of a queue consumes, and with which options (docs/reference/pop-mode.md). A group that was
// never told otherwise consumes in order.

import type { QueueOptions } from '../queues/queue-options.ts';

/** How a group consumes; the numbers are on disk. */
export const CONSUMPTION = { ORDERED: 0, POP: 1 } as const;
export type ConsumptionMode = (typeof CONSUMPTION)[keyof typeof CONSUMPTION];

/** The name of a mode, as clients send it. */
export function consumptionName(mode: ConsumptionMode): 'ordered' | 'pop' {
  return mode === CONSUMPTION.POP ? 'pop' : 'ordered';
}

/** Options of pop mode. One that is absent has its default. Durations are in milliseconds. */
export interface PopOptions {
  /** Window of a delivery; default: the queue's `leaseTime`. */
  readonly invisibleMs?: number;
  /** Longest window of one delivery, from its start over all renewals. */
  readonly maxInvisibleMs?: number;
  /** Messages of one partition that may be leased at once. */
  readonly maxInFlight?: number;
  /** Messages of one partition that may be handed out and not settled. Unless it is set, only leased ones count. */
  readonly maxUnsettled?: number;
  /** Workers that may hold messages of one partition at once; 0 means any number. */
  readonly shareWorkers?: number;
  /** Deliveries after which a message ends as a dead letter; 0 means no limit. */
  readonly maxDeliveries?: number;
  /** Failures that are tried again; default: the queue's `retryLimit`. */
  readonly retryLimit?: number;
  /** Wait after the n-th failure; the last value repeats, none means at once. */
  readonly backoffMs?: readonly number[];
  /** The same after a window that ran out. */
  readonly expiryBackoffMs?: readonly number[];
  /** Whether an ack counts whose window is over, as long as the message was not delivered again. */
  readonly lateAck?: 'reject' | 'accept';
  /** Whether messages that end unsuccessfully are filed; `inherit`: as the queue says. */
  readonly deadLetter?: 'inherit' | 'on' | 'off';
}

export type PopOptionName = keyof PopOptions;

/** Longest window: 12 hours. */
export const POP_DURATION_MS_MAX = 43_200_000;

/** Shortest window. */
export const INVISIBLE_MS_MIN = 100;

/** Most receipts of one request. */
export const RECEIPTS_MAX = 10_000;

/** Longest `workerId` and `attemptId`, in bytes of UTF-8. */
export const WORKER_ID_BYTES_MAX = 128;

/** What an option may be. `fallback` is undefined where the queue's options decide. */
export const POP_OPTION_RULES = {
  invisibleMs: { kind: 'integer', min: INVISIBLE_MS_MIN, max: POP_DURATION_MS_MAX },
  maxInvisibleMs: {
    kind: 'integer',
    min: INVISIBLE_MS_MIN,
    max: POP_DURATION_MS_MAX,
    fallback: POP_DURATION_MS_MAX,
  },
  maxInFlight: { kind: 'integer', min: 1, max: 20_000, fallback: 1000 },
  maxUnsettled: { kind: 'integer', min: 1, max: 100_000, fallback: 10_000 },
  shareWorkers: { kind: 'integer', min: 0, max: 20_000, fallback: 0 },
  maxDeliveries: { kind: 'integer', min: 0, max: 1_000_000, fallback: 16 },
  retryLimit: { kind: 'integer', min: 0, max: 1_000_000 },
  backoffMs: { kind: 'waits', fallback: [1000, 5000, 10_000, 30_000, 60_000, 300_000] },
  expiryBackoffMs: { kind: 'waits', fallback: [] },
  lateAck: { kind: 'word', words: ['reject', 'accept'], fallback: 'reject' },
  deadLetter: { kind: 'word', words: ['inherit', 'on', 'off'], fallback: 'inherit' },
} as const satisfies Record<PopOptionName, unknown>;

/** The options in the order in which they are stored: add at the end. */
export const POP_OPTION_NAMES = Object.keys(POP_OPTION_RULES) as readonly PopOptionName[];

/** All options with their values. */
export type ResolvedPopOptions = Required<PopOptions>;

/**
 * The value of every option; the window is never longer than `maxInvisibleMs`.
 * @param queue what the queue says of leases and retries. With a preset, that includes the waits and the delivery limit.
 */
export function resolvePopOptions(
  options: PopOptions,
  queue: Pick<QueueOptions, 'leaseTime' | 'retryLimit' | 'preset' | 'backoffMs' | 'maxDeliveries'>,
): ResolvedPopOptions {
  const leaseMs = Math.min(Math.max(1, queue.leaseTime) * 1000, POP_DURATION_MS_MAX);
  const resolved = {
    invisibleMs: leaseMs,
    maxInvisibleMs: POP_OPTION_RULES.maxInvisibleMs.fallback,
    maxInFlight: POP_OPTION_RULES.maxInFlight.fallback,
    maxUnsettled: Math.max(POP_OPTION_RULES.maxUnsettled.fallback, options.maxInFlight ?? 0),
    shareWorkers: POP_OPTION_RULES.shareWorkers.fallback,
    maxDeliveries: POP_OPTION_RULES.maxDeliveries.fallback,
    retryLimit: Math.min(Math.max(0, queue.retryLimit), POP_OPTION_RULES.retryLimit.max),
    backoffMs: POP_OPTION_RULES.backoffMs.fallback,
    expiryBackoffMs: POP_OPTION_RULES.expiryBackoffMs.fallback,
    lateAck: POP_OPTION_RULES.lateAck.fallback,
    deadLetter: POP_OPTION_RULES.deadLetter.fallback,
    ...(queue.preset !== undefined && {
      maxDeliveries: Math.min(queue.maxDeliveries ?? 0, POP_OPTION_RULES.maxDeliveries.max),
      backoffMs: queue.backoffMs ?? [],
      expiryBackoffMs: queue.backoffMs ?? [],
    }),
    ...options,
  };
  return { ...resolved, invisibleMs: Math.min(resolved.invisibleMs, resolved.maxInvisibleMs) };
}
