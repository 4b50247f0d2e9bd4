// The dates by which a restore decides which entries belong to a moment (ADR 0077).

import type { Clock } from '@queen-ts/base';
import { EntryHeadReader } from '@queen-ts/protocol';
import type { Entry } from '@queen-ts/raft';
import type { NodeBroker } from '../broker/node-interface.ts';
import { HANDOVER_GRACE_US } from '../replication/leader-clock.ts';

/** Returns a function that dates, in microseconds, the command entries that this node has applied by now. */
export function entryDates(
  local: Pick<NodeBroker, 'replica'>,
  clock: Clock,
): (command: Entry) => number {
  const { calendar } = local.replica.settings;
  const wallUs = Math.ceil(clock.wallUs());
  return (command) => {
    const { nowUs, dateUs } = new EntryHeadReader(command.head);
    // A date in the future would end every restore at this entry. The entry is older than this read, and than
    // every later correction of the cluster's clock.
    let latestUs = wallUs;
    for (const step of calendar.steps)
      if (step.fromUs > nowUs) latestUs = Math.min(latestUs, step.dateUs);
    // An entry from below cluster version 5 has only its log time, which a new leader sets back. Assuming the largest
    // lag keeps a restore from including a write from after its moment.
    return Math.min(latestUs, dateUs ?? calendar.dateUs(nowUs) + HANDOVER_GRACE_US);
  };
}
