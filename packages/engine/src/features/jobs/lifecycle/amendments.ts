// The changes of a record that are no event of its life. It reads the state, and changes nothing.

import type { State } from '../../../state/state.ts';
import { JOB_FLAG, flagsWithPriority } from '../records/record.ts';
import type { Job } from '../records/record.ts';
import { Jobs } from '../records/state.ts';
import { deadlineOf } from './deadlines.ts';
import type { Amendment } from './events.ts';
import type { Next } from './transition.ts';

/** The record of a job after an amendment. */
export function amended(state: State, old: Job, amendment: Amendment): Next {
  const changed = (fields: Partial<Omit<Job, 'phase' | 'state'>>, deadlineUs?: number): Next => {
    const job = { ...old, ...fields };
    return { job, deadlineUs: deadlineUs ?? deadlineOf(job) };
  };
  const keepingDeadline = (fields: Parameters<typeof changed>[0]): Next =>
    changed(fields, state.feature(Jobs).deadlineOf(old));
  const { flags } = old;
  switch (amendment.kind) {
    case 'postponed':
      return changed({ flags: flags & ~JOB_FLAG.PARKED }, amendment.untilUs);
    case 'parked':
      return changed({ flags: flags | JOB_FLAG.PARKED }, Infinity);
    case 'named':
      return keepingDeadline({ flags: flags | JOB_FLAG.NAMED });
    case 'found':
      return keepingDeadline({ flags: flags | JOB_FLAG.FOUND });
    case 'prioritised':
      return keepingDeadline({ flags: flagsWithPriority(flags, amendment.priority) });
    case 'settled':
      return changed({ flags: flags & ~JOB_FLAG.UNACKED });
    case 'lettered':
      return changed({ letter: amendment.letter });
    case 'copied':
      return changed({ places: amendment.places });
    case 'moved':
      // The attempts of a new hand-out count from 1 again.
      return keepingDeadline({ places: amendment.places, acker: undefined });
    case 'dropped':
      return changed({ places: [] });
    case 'relinked':
      return changed({ blockers: amendment.blockers });
    case 'recorded':
      return changed({ history: amendment.history });
  }
}
