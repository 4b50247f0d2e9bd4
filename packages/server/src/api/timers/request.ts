// What the timer routes and transactions need to read a request for timers.

import { badTimers, shown, timerNameProblem } from '@queen-ts/protocol';
import type { TimerAddress, TimerSettings } from '@queen-ts/protocol';
import * as zlib from 'node:zlib';
import type { HotEdge } from '../../edge.ts';

/** The settings of the parser of timer operations. */
export function timerSettings({ config }: HotEdge): TimerSettings {
  const { headerLimits, timerLimits } = config;
  return { headerLimits, timerLimits, unzstd };
}

/** Throws `timers_bad_request` unless a queue can have timers. */
export function checkedQueue(name: string): string {
  return checkedName(name, { field: 'queue', reason: 'timers_queue_required' });
}

/** Throws `timers_bad_request` unless a timer can have this address. */
export function checkedAddress({ queue, timerKey }: TimerAddress): TimerAddress {
  checkedName(timerKey, { field: 'timerKey', reason: 'timers_key_required' });
  return { queue: checkedQueue(queue), timerKey };
}

/** Returns `name` if a timer's address may contain it. Throws `timers_bad_request`. */
export function checkedName(
  name: string,
  { field, reason }: { readonly field: string; readonly reason: string },
): string {
  const problem = timerNameProblem(name);
  if (problem === undefined) return name;
  throw badTimers(reason, `${field} ${shown(name)} ${problem}`);
}

function unzstd(bytes: Uint8Array, sizeMax: number): Uint8Array | 'invalid' | 'too_large' {
  try {
    return zlib.zstdDecompressSync(bytes, { maxOutputLength: sizeMax });
  } catch (error) {
    return (error as { code?: string }).code === 'ERR_BUFFER_TOO_LARGE' ? 'too_large' : 'invalid';
  }
}
