// Window definitions: their options, and the windows that a time falls into.

import type { Message } from '../../consume/message.ts';
import { invalidArgument } from '../../errors.ts';
import { knownKeys } from '../../input/arguments.ts';
import type { WindowOptions } from './types.ts';

const COMMON = [
  'gracePeriod',
  'idleFlushMs',
  'eventTime',
  'allowedLateness',
  'onLate',
  'maxFuture',
  'idleTimeout',
];

const MAX_FUTURE_SECONDS = 3600;

/** A stored time that is further ahead of the broker's is from before a reset of the cluster's clock. */
export const CLOCK_SLACK_MS = 5000;

const DAY_MS = 86_400_000;

const PERIODS_MS = { second: 1000, minute: 60_000, hour: 3_600_000, day: DAY_MS, week: 7 * DAY_MS };

/** 1970-01-05 was a Monday. */
const FIRST_MONDAY_MS = 4 * DAY_MS;

/** Windows that one message may fall into. Each is a row of state. */
const OVERLAP_MAX = 10_000;

/** A calendar period, in UTC. */
export type CronPeriod = keyof typeof PERIODS_MS;

/** Windows of one length, which start every `slideMs` from `originMs` on. */
export interface FixedShape {
  readonly kind: 'fixed';
  readonly sizeMs: number;
  readonly slideMs: number;
  readonly originMs: number;
}

type Shape = FixedShape | { readonly kind: 'session'; readonly gapMs: number };

/** A checked definition. */
export interface Window {
  /** The first part of its state keys. */
  readonly tag: string;
  readonly shape: Shape;
  readonly graceMs: number;
  readonly idleFlushMs: number;
  readonly eventTime: ((message: Message) => unknown) | undefined;
  readonly latenessMs: number;
  readonly onLate: 'drop' | 'include';
  /** Infinity turns each of these two off. */
  readonly maxFutureMs: number;
  readonly idleTimeoutMs: number;
}

/** Back-to-back windows. */
export function tumblingWindow(options: WindowOptions<never> & { seconds: number }): Window {
  knownKeys('windowTumbling()', options ?? {}, ['seconds', ...COMMON]);
  const sizeMs = millisOf('seconds', options?.seconds, 1);
  const shape = { kind: 'fixed', sizeMs, slideMs: sizeMs, originMs: 0 } as const;
  return { tag: `tumb:${options.seconds}`, shape, ...readCommon(options, 5000) };
}

/** Overlapping windows. */
export function slidingWindow(
  options: WindowOptions<never> & { size: number; slide: number },
): Window {
  knownKeys('windowSliding()', options ?? {}, ['size', 'slide', ...COMMON]);
  const sizeMs = millisOf('size', options?.size, 1);
  const slideMs = millisOf('slide', options.slide, 1);
  if (sizeMs % slideMs !== 0 || sizeMs / slideMs > OVERLAP_MAX) {
    throw invalidArgument(`size must be a multiple of slide, at most ${OVERLAP_MAX} times as long`);
  }
  const shape = { kind: 'fixed', sizeMs, slideMs, originMs: 0 } as const;
  return { tag: `slide:${options.size}:${options.slide}`, shape, ...readCommon(options, 5000) };
}

/** Windows that end after a pause. */
export function sessionWindow(options: WindowOptions<never> & { gap: number }): Window {
  knownKeys('windowSession()', options ?? {}, ['gap', ...COMMON]);
  const shape = { kind: 'session', gapMs: millisOf('gap', options?.gap, 1) } as const;
  return { tag: `sess:${options.gap}`, shape, ...readCommon(options, 1000) };
}

/** Calendar windows. */
export function cronWindow(options: WindowOptions<never> & { every: CronPeriod }): Window {
  knownKeys('windowCron()', options ?? {}, ['every', ...COMMON]);
  if (!Object.hasOwn(PERIODS_MS, options?.every)) {
    throw invalidArgument(`every must be one of ${Object.keys(PERIODS_MS).join(', ')}`);
  }
  const sizeMs = PERIODS_MS[options.every];
  const shape = { kind: 'fixed', sizeMs, slideMs: sizeMs, originMs: FIRST_MONDAY_MS } as const;
  return { tag: `cron:${options.every}`, shape, ...readCommon(options, 30_000) };
}

/** The starts of the windows that contain a time, ascending. */
export function startsAt({ sizeMs, slideMs, originMs }: FixedShape, timeMs: number): number[] {
  const last = originMs + Math.floor((timeMs - originMs) / slideMs) * slideMs;
  const length = sizeMs / slideMs;
  return Array.from({ length }, (_, i) => last - (length - 1 - i) * slideMs);
}

/** The time of a message in epoch milliseconds; NaN when `eventTime` gives none. */
export function timeOf({ eventTime }: Window, message: Message): number {
  const time = eventTime === undefined ? message.createdAt : eventTime(message);
  const isTime = time instanceof Date || typeof time === 'number' || typeof time === 'string';
  return isTime ? new Date(time).getTime() : Number.NaN;
}

/** Seconds as whole milliseconds, of which there must be at least `minMs`. */
export function millisOf(name: string, seconds: unknown, minMs: 0 | 1): number {
  const ms = typeof seconds === 'number' ? Math.round(seconds * 1000) : Number.NaN;
  if (Number.isSafeInteger(ms) && ms >= minMs) return ms;
  throw invalidArgument(`${name} must be a ${minMs === 0 ? 'non-negative' : 'positive'} number`);
}

function readCommon(options: WindowOptions<never>, flushMs: number): Omit<Window, 'tag' | 'shape'> {
  const { gracePeriod = 0, idleFlushMs = flushMs, allowedLateness = 0, onLate = 'drop' } = options;
  const eventTime = (options.eventTime ?? undefined) as Window['eventTime'];
  if (eventTime !== undefined && typeof eventTime !== 'function') {
    throw invalidArgument('eventTime must be a function of the message');
  }
  if (onLate !== 'drop' && onLate !== 'include') {
    throw invalidArgument('onLate must be drop or include');
  }
  const { maxFuture = MAX_FUTURE_SECONDS, idleTimeout = Infinity } = options;
  if (eventTime === undefined && (options.maxFuture ?? options.idleTimeout) !== undefined) {
    throw invalidArgument('maxFuture and idleTimeout need eventTime');
  }
  if (idleTimeout !== Infinity && idleFlushMs === 0) {
    throw invalidArgument('idleTimeout needs an idleFlushMs above 0');
  }
  return {
    maxFutureMs: maxFuture === Infinity ? Infinity : millisOf('maxFuture', maxFuture, 1),
    idleTimeoutMs: idleTimeout === Infinity ? Infinity : millisOf('idleTimeout', idleTimeout, 1),
    graceMs: millisOf('gracePeriod', gracePeriod, 0),
    idleFlushMs: millisOf('idleFlushMs', idleFlushMs / 1000, 0),
    eventTime,
    latenessMs: millisOf('allowedLateness', allowedLateness, 0),
    onLate,
  };
}
