// Logs the stalls of a node, at a bounded rate.

import type { Clock } from '@queen-ts/base';
import type { Stall } from '@queen-ts/cluster';
import type { Logger } from 'pino';

/** Shorter stalls show only in the metrics. */
const LOGGED_US_MIN = 100_000;

/** For this time after a line, only a stall of twice the length gets another. */
const QUIET_US = 10_000_000;

const MESSAGES = { core: 'the core thread stalled', append: 'an append to the log stalled' };

/** Returns the function that logs a stall. */
export function stallLogger(log: Pick<Logger, 'info'>, clock: Clock): (stall: Stall) => void {
  let last = { atUs: -Infinity, durationUs: 0 };
  let suppressed = 0;
  return ({ site, durationUs, tasks }) => {
    if (durationUs < LOGGED_US_MIN) return;
    const atUs = clock.monotonicUs();
    if (atUs - last.atUs < QUIET_US && durationUs < 2 * last.durationUs) {
      suppressed += 1;
      return;
    }
    log.info(
      { ms: Math.round(durationUs / 1000), during: tasks.join() || 'none', suppressed },
      MESSAGES[site],
    );
    last = { atUs, durationUs };
    suppressed = 0;
  };
}
