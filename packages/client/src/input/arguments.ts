// Checks of what callers pass in. Each failure names the argument and what it must be.

import { invalidArgument } from '../errors.ts';
import { readDuration } from './duration.ts';

/** Returns `value` if it is a whole number of at least `min`. */
export function wholeNumber(name: string, value: number, min: number): number {
  if (Number.isSafeInteger(value) && value >= min) return value;
  const range = min === Number.MIN_SAFE_INTEGER ? 'between -2^53 and 2^53' : `of at least ${min}`;
  const type = typeof value === 'string' || typeof value === 'bigint' ? ` (a ${typeof value})` : '';
  throw invalidArgument(`${name} must be a whole number ${range}, not ${String(value)}${type}`);
}

/** Like {@link wholeNumber}, but `Infinity` is allowed too. */
export function bound(name: string, value: number, min: number): number {
  return value === Infinity ? value : wholeNumber(name, value, min);
}

/** Returns `value` if it is a string that is not empty. */
export function nonEmpty(name: string, value: unknown): string {
  if (typeof value === 'string' && value !== '') return value;
  throw invalidArgument(`${name} must be a string that is not empty`);
}

/** A partition name or transaction id as text: both may be given as numbers. */
export function identifier(name: string, value: unknown): string {
  if (typeof value === 'string' && value !== '') return value;
  if (typeof value === 'bigint' || Number.isFinite(value)) return String(value);
  throw invalidArgument(`${name} must be a number or a string that is not empty`);
}

/** A point in time as the broker reads it. */
export function timestamp(value: string | Date): string {
  if (typeof value === 'string') return value;
  if (value instanceof Date && !Number.isNaN(value.getTime())) return value.toISOString();
  throw invalidArgument('a time must be an ISO 8601 string or a valid Date');
}

/** Refuses keys that are not in `known`, so that a misspelt option does not go unnoticed. */
export function knownKeys(what: string, options: object, known: readonly string[]): void {
  for (const key of Object.keys(options))
    if (!known.includes(key))
      throw invalidArgument(`${what} has no option "${key}"; it has ${known.join(', ')}`);
}

/** One item or a list of them, as a list. */
export function listOf<T>(items: T | readonly T[]): readonly T[] {
  return Array.isArray(items) ? (items as readonly T[]) : [items as T];
}

/** Where a new group starts. `from_beginning` is `all`, and `new-only` is `new`. */
export type SubscriptionMode = 'all' | 'from_beginning' | 'new' | 'new-only';

/** A subscription mode as the broker reads it. */
export function subscriptionMode(mode: SubscriptionMode): 'all' | 'new' {
  if (mode === 'all' || mode === 'from_beginning') return 'all';
  if (mode === 'new' || mode === 'new-only') return 'new';
  throw invalidArgument('subscriptionMode must be all, from_beginning, new or new-only');
}

/** The milliseconds of a duration such as `90s`. */
export function durationMs(name: string, duration: string): number {
  const ms = typeof duration === 'string' ? readDuration(duration) : undefined;
  if (ms !== undefined) return ms;
  throw invalidArgument(
    `${name} must be a duration with a unit (ms, s, m, h, d), such as '90s' or '1h30m'`,
  );
}
