// Counts the times at which requests had to wait for the core thread or for the disk, and what ran meanwhile.

import type { TaskName } from '@queen-ts/base';

/** A shorter delay is no stall. */
export const STALL_US_MIN = 50_000;

/** A late timer of the core thread, or a slow append to the log. */
export interface Stall {
  readonly site: 'core' | 'append';
  readonly durationUs: number;
  /** The housekeeping that ran at some moment of it. */
  readonly tasks: readonly TaskName[];
}

/** The stalls at one site during one task. */
export interface StallTotal {
  readonly site: Stall['site'];
  readonly during: TaskName | 'none';
  count: number;
  us: number;
}

/** The stalls of one node. A stall counts once for each of its tasks. */
export class Stalls {
  readonly totals: StallTotal[] = [
    { site: 'core', during: 'none', count: 0, us: 0 },
    { site: 'append', during: 'none', count: 0, us: 0 },
  ];

  add({ site, durationUs, tasks }: Stall): void {
    for (const during of tasks.length > 0 ? tasks : (['none'] as const)) {
      let total = this.totals.find((it) => it.site === site && it.during === during);
      if (total === undefined) this.totals.push((total = { site, during, count: 0, us: 0 }));
      total.count += 1;
      total.us += durationUs;
    }
  }
}
