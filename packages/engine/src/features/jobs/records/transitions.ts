// The changes of state that a job may make. `storeJob` asserts them, and every change of a record passes there.

import { JOB_STATES } from '@queen-ts/protocol';
import type { JobState } from '@queen-ts/protocol';

/** By state, the other states that may follow. A record may also be removed, in any state. */
const NEXT_STATES: Readonly<Record<JobState, readonly JobState[]>> = {
  // A waiting job is completed by a late ack, or by the ack of a later message.
  waiting: JOB_STATES,
  // It waits again when it is given back, or has failed and will be retried.
  running: JOB_STATES,
  // While its result is due, it counts as running.
  completed: ['erased'],
  // A retry, a replay or a seek opens it again. A worker of release 0.4.0 may report a success late.
  failed: ['waiting', 'completed', 'erased'],
  cancelled: ['erased'],
  purged: ['erased'],
  expired: ['erased'],
  erased: [],
  // Its message was only skipped, so a seek can bring it back.
  removed: ['running', 'completed', 'failed', 'erased'],
};

export function mayBecome(from: JobState, to: JobState): boolean {
  return from === to || NEXT_STATES[from].includes(to);
}
