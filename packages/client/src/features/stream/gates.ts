// Ready-made gates that limit a rate for each key.

import { invalidArgument } from '../../errors.ts';
import { knownKeys } from '../../input/arguments.ts';
import type { Gate } from './types.ts';
import { CLOCK_SLACK_MS, millisOf } from './windows.ts';

/** Options of {@link tokenBucketGate}. */
export interface TokenBucketOptions<Value> {
  /** The largest burst. A bucket starts full. */
  readonly capacity: number;
  readonly refillPerSec: number;
  /** Default: 1 for each value. */
  readonly costFn?: ((value: Value) => number) | undefined;
  /** False charges 1 for a value whose cost is 0. Default: true. */
  readonly allowZeroCost?: boolean | undefined;
}

/** Options of {@link slidingWindowGate}. */
export interface SlidingGateOptions<Value> {
  readonly limit: number;
  readonly windowSec: number;
  /** Default: 1 for each value. */
  readonly costFn?: ((value: Value) => number) | undefined;
}

/**
 * Allows bursts of `capacity`, and `refillPerSec` on average.
 *
 * @example
 * Stream.from(queen.queue('emails')).gate(tokenBucketGate({ capacity: 100, refillPerSec: 10 }));
 */
export function tokenBucketGate<Value = unknown>(options: TokenBucketOptions<Value>): Gate<Value> {
  knownKeys('tokenBucketGate()', options ?? {}, [
    'capacity',
    'refillPerSec',
    'costFn',
    'allowZeroCost',
  ]);
  const capacity = positive('capacity', options?.capacity);
  const refillPerSec = positive('refillPerSec', options.refillPerSec);
  const costOf = costs(options.costFn, capacity);
  return (value, { state, streamTimeMs }) => {
    const cost = costOf(value) || (options.allowZeroCost === false ? 1 : 0);
    const bucket = state as { tokens?: number; lastRefillAt?: number };
    const wasReset = (bucket.lastRefillAt ?? 0) > streamTimeMs + CLOCK_SLACK_MS;
    const { tokens = capacity, lastRefillAt = streamTimeMs } = wasReset ? {} : bucket;
    const elapsedMs = Math.max(0, streamTimeMs - lastRefillAt);
    const available = Math.min(capacity, tokens + (elapsedMs * refillPerSec) / 1000);
    if (available < cost) return false;
    Object.assign(bucket, { tokens: available - cost, lastRefillAt: lastRefillAt + elapsedMs });
    return true;
  };
}

/** Allows a total cost of `limit` within any `windowSec` seconds. Its state has an entry for each batch. */
export function slidingWindowGate<Value = unknown>(
  options: SlidingGateOptions<Value>,
): Gate<Value> {
  knownKeys('slidingWindowGate()', options ?? {}, ['limit', 'windowSec', 'costFn']);
  const limit = positive('limit', options?.limit);
  const windowMs = millisOf('windowSec', options.windowSec, 1);
  const costOf = costs(options.costFn, limit);
  return (value, { state, streamTimeMs }) => {
    const cost = costOf(value);
    const log = state as { spent?: [atMs: number, cost: number][] };
    const spent = (log.spent ?? []).filter(
      ([atMs]) => atMs > streamTimeMs - windowMs && atMs <= streamTimeMs + CLOCK_SLACK_MS,
    );
    if (spent.reduce((sum, entry) => sum + entry[1], cost) > limit) return false;
    const last = spent.at(-1);
    if (last?.[0] === streamTimeMs) last[1] += cost;
    else spent.push([streamTimeMs, cost]);
    log.spent = spent;
    return true;
  };
}

function positive(name: string, value: number): number {
  if (Number.isFinite(value) && value > 0) return value;
  throw invalidArgument(`${name} must be a positive number`);
}

/** A value that could never pass is an error: it would hold up its partition without a word. */
function costs<Value>(
  costFn: ((value: Value) => number) | undefined,
  max: number,
): (value: Value) => number {
  if (costFn !== undefined && typeof costFn !== 'function') {
    throw invalidArgument('costFn must be a function');
  }
  return (value) => {
    const cost = costFn === undefined ? 1 : costFn(value);
    if (cost >= 0 && cost <= max) return Number(cost);
    throw invalidArgument(`the cost of a value must be from 0 to ${max}, not ${cost}`);
  };
}
