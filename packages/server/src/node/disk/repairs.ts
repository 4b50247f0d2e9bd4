// How a member reports the damage and the repair of a segment.

import { RepairPending } from '@queen-ts/cluster';
import type { Repairs } from '@queen-ts/storage';
import type { Logger } from 'pino';

const DAMAGED =
  'a segment is damaged: this node repairs it from the other members; check its disk (docs/operating/runbook.md#queensegmentdamaged)';
const DISCARDED = 'a new segment cannot be read back: this node writes it again; check its disk';

/** Lets the message store repair itself. */
export function repairsOf(log: Logger): Repairs {
  return {
    unavailable: () => new RepairPending(),
    onChange(state, fault) {
      if (state === 'damaged') log.error({ fault }, DAMAGED);
      else if (state === 'discarded') log.error({ fault }, DISCARDED);
      else log.warn({ fault }, 'a damaged segment was repaired');
    },
  };
}
