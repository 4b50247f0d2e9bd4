// Seeds that once showed a bug of the product, with what it was. A seed means another history as soon as
// the simulator changes, so each fixed bug also has a test of its own in its package; these keep the
// neighbourhood of the bug in every run.

import type { ProfileName } from '../world/profiles.ts';

/** One seed that failed once. */
export interface Regression {
  readonly seed: number;
  /** The profile under which it failed; `recorded` if absent. */
  readonly profile?: ProfileName;
  /** The property that it violated. */
  readonly property: string;
  /** What was wrong. */
  readonly what: string;
}

/** All of them, oldest first. */
export const REGRESSIONS: readonly Regression[] = [
  {
    seed: 16,
    property: 'nodes stop for a reason',
    what: 'the hash key was unknown while a deposed leader rebuilt its engine',
  },
  {
    seed: 20186,
    property: 'I7 no answer from old state',
    what: 'a waiting pop was told «empty» by a leader that had been asleep, and on a claim that never committed',
  },
  {
    seed: 89,
    property: 'none: 775,000 timers in one run',
    what: 'the timer of the parked pops fired without end while a sync kept the planner waiting',
  },
  {
    seed: 61036,
    property: 'leases last',
    what: 'a deposed leader whose wall clock had jumped took the wall time for the log time',
  },
  {
    seed: 61769,
    property: 'leases last',
    what: 'entries that arrived late set back what a follower knew of the log time',
  },
  {
    seed: 61006,
    property: 'leases last',
    what: 'entries of the own log, read at the start, were taken for news of the time',
  },
  {
    seed: 1027,
    property: "the log's time keeps pace",
    what: 'a follower let the stamps of a leader run on that let the time stand still',
  },
  {
    seed: 1346,
    property: 'I4 leases last',
    what: 'a leader set the time back although it was behind by a change of leaders already',
  },
  {
    seed: 1412,
    property: "the log's time keeps pace",
    what: 'a node did not hear of a leader that set the time back and whose entries were lost',
  },
  {
    seed: 103537,
    property: "the log's time keeps pace",
    what: 'a follower believed itself rather than a leader that had learned of the time late',
  },
  {
    seed: 7373,
    property: 'liveness',
    what: 'the timer of the parked pops fired without end while a transfer kept the planner waiting',
  },
  {
    seed: 311127,
    property: 'I7 no answer from old state',
    what: 'a partition was offered to nobody whose lease timer had fired before the time was set back',
  },
  {
    seed: 388146195,
    property: 'liveness',
    what: 'a node with a new disk believed a removed member that refused it, and withheld the vote that was needed',
  },
  {
    seed: 797062900,
    property: 'entries and peer messages fit their limits',
    what: 'a pop filed dead letters beyond their limit',
  },
  {
    seed: 747918263,
    property: 'entries and peer messages fit their limits',
    what: 'the sweep of expired leases filed dead letters beyond their limit',
  },
  {
    seed: 1847921718,
    property: 'I7 no answer from old state',
    what: 'the check took a long poll that timed out during its search for a stale read',
  },
  {
    seed: 130539401,
    profile: 'impatient',
    property: 'nodes stop for a reason',
    what: 'two writes failed at once, and the check knew only the first error',
  },
  {
    seed: 17,
    profile: 'impatient',
    property: 'timers fire exactly once',
    what: 'the check did not let a timer wait for the repair of its segment',
  },
  {
    seed: 90,
    profile: 'impatient',
    property: 'pop mode: one live receipt a message, none after its end',
    what: 'the observer missed an entry that committed while its leader rebuilt its state',
  },
  {
    seed: 1284,
    profile: 'impatient',
    property: 'nodes stop for a reason',
    what: 'a pop waited for a repair until a snapshot was installed, and the client took its error `retry` for a crash',
  },
  {
    seed: 1373,
    profile: 'impatient',
    property: 'liveness',
    what: 'at every offer of a snapshot, a member waited for a blocked move until the sender had given up',
  },
  {
    seed: 5167,
    profile: 'impatient',
    property: 'liveness',
    what: 'to resume a catch-up, a new leader waited for a checkpoint of entries that it could not commit without that member',
  },
  {
    seed: 1255574357,
    profile: 'current',
    property: 'totals equal a full count',
    what: 'the full count looked for a filtered group in its source',
  },
  {
    seed: 25,
    profile: 'routes',
    property: 'liveness',
    what: 'a repair did not ask the member with the only good copy, whose removal could not commit without that repair',
  },
  {
    seed: 20_272,
    profile: 'routes',
    property: 'liveness',
    what: 'a member that the quorum needed put a snapshot off until its turn to convert',
  },
  {
    seed: 252,
    profile: 'current',
    property: 'liveness',
    what: 'one simulated worker drained 205 messages, one for each pop, on a slow network',
  },
  {
    seed: 20_375,
    profile: 'current',
    property: 'totals equal a full count',
    what: 'the full count did not find a deleted filtered group that had dead letters',
  },
  {
    seed: 20_580,
    profile: 'current',
    property: 'I1 nothing acknowledged is lost',
    what: 'the check wanted segments to keep the messages of an entity that was erased in a topic',
  },
  {
    seed: 374_129_005,
    profile: 'current',
    property: 'I1 nothing acknowledged is lost',
    what: 'the final check read a damaged segment while the write of its repaired manifest was ending',
  },
];
