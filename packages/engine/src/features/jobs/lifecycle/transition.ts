// The state machine of a job. It reads the state, and changes nothing.

import { assert } from '@queen-ts/base';
import type { JobState } from '@queen-ts/protocol';
import type { State } from '../../../state/state.ts';
import {
  JOB_FLAG,
  awaitsResult,
  flagsWithPriority,
  hasMessageRow,
  heldPlace,
  isDurable,
  isOpenState,
  isSuspended,
  isWithheld,
} from '../records/record.ts';
import type { Job, JobDraft } from '../records/record.ts';
import { plainError } from '../records/secrets.ts';
import { Jobs } from '../records/state.ts';
import type { Phase } from '../records/phase.ts';
import { cancelCauseOf, flagsWithCause, flagsWithPhase } from '../records/phase.ts';
import { deadlineOf } from './deadlines.ts';
import type { JobEvent } from './events.ts';

/** A record, and when the leader must look at it next. */
export interface Next {
  readonly job: Job;
  readonly deadlineUs: number;
}

/** A phase, or for a finished job how it has ended. */
type Source = Exclude<Phase, 'finished'> | Exclude<JobState, 'waiting'>;

/** A worker whose lease has ended may still report, and a seek can bring a skipped message back. */
const DELIVERED: readonly Source[] = ['queued', 'running', 'removed'];
const OPEN: readonly Source[] = ['held', 'queued', 'running', 'suspended', 'acked'];

/** By event, the jobs that take it. An erasure ends any job. */
const SOURCES: Readonly<Record<JobEvent['kind'], readonly Source[]>> = {
  entered: ['held'],
  rescheduled: ['held'],
  dependencyEnded: OPEN,
  delivered: DELIVERED,
  returned: ['running'],
  reported: [...OPEN, 'overtaken'],
  attemptFailed: ['queued', 'running', 'suspended'],
  stepped: ['queued', 'running'],
  suspended: ['queued', 'running'],
  notified: OPEN,
  aborted: ['queued', 'suspended'],
  cancelRequested: OPEN,
  acked: [...DELIVERED, 'overtaken', 'acked'],
  overtaken: DELIVERED,
  withdrawn: ['overtaken'],
  resultOverdue: ['acked', 'overtaken'],
  completed: [...DELIVERED, 'suspended', 'acked', 'overtaken', 'completed'],
  failed: [...OPEN, 'removed'],
  cancelled: OPEN,
  ended: OPEN,
  retried: ['failed'],
  recalled: ['failed'],
  redelivered: ['failed'],
  replayed: ['failed', 'cancelled'],
};

const OVERDUE = 'its deadline has passed';
const RESULT_LOST = 'its worker acked it, and then sent no result for a minute';

/** The record of a job after an event. */
export function transition(state: State, old: Job, event: JobEvent): Next {
  const source = (old.phase === 'finished' ? old.state : old.phase) as Source;
  assert(
    SOURCES[event.kind].includes(source) || (event.kind === 'ended' && event.state === 'erased'),
    () => `a job that is ${source} gets the event ${event.kind}`,
  );
  const job: JobDraft = { ...old };
  job.updatedUs = state.nowUs;
  change(job, event, state.nowUs);
  const isOpen = isOpenState(job.state);
  job.finishedUs = isOpen ? 0 : old.finishedUs || state.nowUs;
  job.flags = flagsWithPhase(job);
  const jobs = state.feature(Jobs);
  // A job that opens again leaves its key to the one that has taken it meanwhile.
  if (isOpen && !isOpenState(old.state) && jobs.lists.keyHolders(job).length > 0)
    job.key = undefined;
  if (!isOpen && hasMessageRow(job) && job.state !== 'failed') job.places = [];
  // Its children are cancelled, so its next step must not run if its message is delivered after all.
  if (job.state === 'removed' && isSuspended(old)) job.places = [];
  if (event.kind === 'overtaken') return { job, deadlineUs: event.untilUs };
  // A progress never shortens the wait for a result.
  const promisedUs = event.kind === 'reported' && awaitsResult(old) ? jobs.deadlineOf(old) : 0;
  return { job, deadlineUs: Math.max(promisedUs, deadlineOf(job)) };
}

function enter(job: JobDraft, phase: Phase, state: JobState = 'waiting'): void {
  job.phase = phase;
  job.state = state;
}

function change(job: JobDraft, event: JobEvent, nowUs: number): void {
  switch (event.kind) {
    case 'entered':
      job.places = [event.place];
      job.enteredUs = nowUs;
      return enter(job, 'queued');
    case 'rescheduled':
      job.flags = flagsWithPriority(job.flags, event.priority) & ~JOB_FLAG.PARKED;
      job.dueUs = event.dueUs;
      job.endByUs = event.endByUs;
      return;
    case 'dependencyEnded':
      job.blockers -= 1;
      return;
    case 'delivered':
      if (job.state === 'removed') job.error = undefined;
      job.attempts += 1;
      job.runner = event.runner;
      job.startedUs = (job.step > 0 && job.startedUs) || nowUs;
      return enter(job, 'running', 'running');
    case 'returned':
      job.attempts = Math.max(0, job.attempts - Number(event.isRefunded));
      if (job.attempts === 0) job.startedUs = 0;
      return enter(job, 'queued');
    case 'reported':
    case 'attemptFailed':
      job.error = event.error;
      job.progress = event.progress;
      if (event.kind === 'attemptFailed' && job.phase === 'running') enter(job, 'queued');
      return;
    case 'stepped':
    case 'suspended':
    case 'cancelRequested':
    case 'notified':
    case 'aborted':
      return append(job, event);
    case 'acked':
      job.acker = event.acker;
      job.progress = event.progress;
      job.error = undefined;
      // Clients have seen that an overtaken job is completed, and nothing may cancel it any more.
      return enter(job, 'acked', job.state === 'completed' ? 'completed' : 'running');
    case 'overtaken':
      job.acker = event.acker;
      job.error = undefined;
      return enter(job, 'overtaken', 'completed');
    case 'withdrawn':
      job.acker = undefined;
      return enter(job, 'queued');
    case 'retried':
    case 'recalled':
    case 'redelivered':
    case 'replayed':
      return reopen(job, event);
    default:
      return finish(job, event);
  }
}

type EventOf<Kind> = Extract<JobEvent, { kind: Kind }>;

function append(
  job: JobDraft,
  event: EventOf<'stepped' | 'suspended' | 'cancelRequested' | 'notified' | 'aborted'>,
): void {
  job.history = event.history;
  if ('group' in event) makeDurable(job, event.group);
  if (event.kind === 'aborted') job.flags |= JOB_FLAG.COMPENSATED;
  if (event.kind === 'cancelRequested') job.flags = flagsWithCause(job.flags, event.cause);
  if ('isCompensated' in event)
    job.flags = withFlag(job.flags, JOB_FLAG.COMPENSATED, event.isCompensated);
  if (event.kind === 'suspended') {
    job.step += 1;
    job.acker = event.acker;
    job.error = event.error;
    enter(job, 'suspended');
  } else if (job.phase === 'suspended') enter(job, 'queued');
}

function finish(
  job: JobDraft,
  event: EventOf<'resultOverdue' | 'completed' | 'failed' | 'cancelled' | 'ended'>,
): void {
  switch (event.kind) {
    case 'resultOverdue':
      if (job.phase === 'acked') job.error = plainError(RESULT_LOST);
      return enter(job, 'finished', 'completed');
    case 'completed':
      job.result = event.result;
      job.error = event.error;
      job.progress = event.progress;
      job.acker = event.acker;
      if (event.unsettledBy !== undefined) {
        job.runner = event.unsettledBy;
        job.flags |= JOB_FLAG.UNACKED;
      }
      return enter(job, 'finished', 'completed');
    case 'failed':
      job.error = event.error;
      job.letter = event.letter;
      return enter(job, 'finished', 'failed');
    case 'cancelled':
      if (event.cause === 'force') job.flags |= JOB_FLAG.FORCED;
      if (event.cause === 'deadline') job.flags = flagsWithCause(job.flags, event.cause);
      job.error = cancelCauseOf(job) === 'deadline' ? plainError(OVERDUE) : event.error;
      return enter(job, 'finished', 'cancelled');
    case 'ended':
      job.error = plainError(event.cause);
      if (event.state === 'erased') {
        if (!isWithheld(job)) job.places = [];
        job.progress = job.result = job.extra = job.history = job.key = undefined;
        job.letter = 0;
      }
      return enter(job, 'finished', event.state);
  }
}

function reopen(
  job: JobDraft,
  event: EventOf<'retried' | 'recalled' | 'redelivered' | 'replayed'>,
): void {
  job.endByUs = event.endByUs;
  job.history = event.history;
  job.letter = 0;
  if (event.kind === 'redelivered') return enter(job, 'queued');
  job.error = undefined;
  if (event.kind === 'retried') {
    job.blockers = event.blockers;
    return enter(job, 'held');
  }
  job.flags |= JOB_FLAG.REPLAYED;
  job.progress = undefined;
  if (event.kind === 'recalled') {
    job.flags = withFlag(job.flags, JOB_FLAG.SEALED, event.isSealed);
    job.dueUs = event.dueUs;
    job.places = [heldPlace(event.queue, job.serial)];
    return enter(job, 'held');
  }
  if (event.isTenantListed) job.flags |= JOB_FLAG.TENANT_LISTED;
  if (job.step === 0) job.extra = undefined;
  job.queue = event.queue;
  job.partition = event.partition;
  job.places = [event.place];
  if (job.state === 'failed') enter(job, 'queued');
}

/** From its first stored entry on, a job belongs to the group that runs it, because no other could go on with it. */
function makeDurable(job: JobDraft, group: string | undefined): void {
  if (isDurable(job)) return;
  job.flags |= JOB_FLAG.DURABLE;
  job.step = 1;
  job.group = group;
}

function withFlag(flags: number, flag: number, isSet: boolean): number {
  return isSet ? flags | flag : flags & ~flag;
}
