// What the timer routes and transactions need to read a request for timers.

import { badTimers, shown, timerNameProblem } from '@queen-ts/protocol';
import type { TimerAddress, TimerSettings } from '@queen-ts/protocol';
import * as zlib from 'node:zlib';
import type { HotEdge } from '../../edge.ts';
import type { Exchange } from '../../http/exchange.ts';
import { pathRest, pathSegment } from '../../http/request/target.ts';
import { pathOrQuery } from '../name-in-query.ts';

/** Positions in `/api/v1/timers/:queue/:timerKey`. */
const QUEUE_SEGMENT = 3;
const KEY_SEGMENT = 4;

/** The settings of the parser of timer operations. */
export function timerSettings({ config }: HotEdge): TimerSettings {
  const { headerLimits, timerLimits } = config;
  return { headerLimits, timerLimits, unzstd };
}

/** The queue of the path. Throws `timers_bad_request`. */
export function queueOf(exchange: Exchange): string {
  const name = pathSegment(exchange, QUEUE_SEGMENT);
  return checkedName(name, { field: 'queue', reason: 'timers_queue_required' });
}

/** The timer of the path. Throws `timers_bad_request`. */
export function addressOf(exchange: Exchange): TimerAddress {
  const key = pathOrQuery(exchange, 'key', pathRest(exchange, KEY_SEGMENT));
  const timerKey = checkedName(key, { field: 'timerKey', reason: 'timers_key_required' });
  return { queue: queueOf(exchange), timerKey };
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
