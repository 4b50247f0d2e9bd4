// The phases of a job, and the changes between them. `storeJob` asserts each change. The state that clients see says
// less about an open job, and more about a finished one: how it has ended.

import type { JobState } from '@queen-ts/protocol';
import { JOB_FLAG, awaitsResult, hasFlag, isHeldJob, isOpenState } from './record.ts';
import type { Job } from './record.ts';

/**
 * - `held`: it waits for its delay or its dependencies, outside its partition.
 * - `queued`: its message waits for a worker.
 * - `running`: a worker has got it. The lease may have expired.
 * - `suspended`: it waits for a child, an event or a timer.
 * - `acked`: its message is settled, and its result may still come.
 * - `finished`: its waits and dependents go on.
 */
export type Phase = 'held' | 'queued' | 'running' | 'suspended' | 'acked' | 'finished';

/** By phase, the other phases that may follow. A record may also be removed, in any phase. */
const NEXT_PHASES: Readonly<Record<Phase, readonly Phase[]>> = {
  held: ['queued', 'finished'],
  // A worker whose lease has ended may still ack it, or end its step.
  queued: ['running', 'suspended', 'acked', 'finished'],
  running: ['queued', 'suspended', 'acked', 'finished'],
  suspended: ['queued', 'finished'],
  // The worker may still fail a message that the ack of a later one has completed.
  acked: ['queued', 'finished'],
  // It opens again only as `NEXT_ENDS` allows.
  finished: ['held', 'queued', 'running', 'suspended', 'acked'],
};

/** By the end of a finished job, the states that may follow beside `erased`. */
const NEXT_ENDS: Readonly<Partial<Record<JobState, readonly JobState[]>>> = {
  // A retry, a replay or a seek opens it again. A worker of release 0.4.0 may report a success late.
  failed: ['waiting', 'completed'],
  // Its message was only skipped, so a seek can bring it back.
  removed: ['running', 'completed', 'failed'],
};

export function phaseOf(job: Job): Phase {
  if (awaitsResult(job)) return 'acked';
  if (!isOpenState(job.state)) return 'finished';
  if (job.state === 'running') return 'running';
  return isHeldJob(job) ? 'held' : hasFlag(job, JOB_FLAG.SUSPENDED) ? 'suspended' : 'queued';
}

export function mayBecome(old: Job, job: Job): boolean {
  const [from, to] = [phaseOf(old), phaseOf(job)];
  if (from !== to && !NEXT_PHASES[from].includes(to)) return false;
  if (from !== 'finished' || old.state === job.state || job.state === 'erased') return true;
  return NEXT_ENDS[old.state]?.includes(job.state) === true;
}
