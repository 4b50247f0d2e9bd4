// Writes the side rows of jobs (`SIDE`).

import type { EffectOf } from '@queen-ts/protocol';
import type { PlanContext } from '../../../state/plan-context.ts';
import type { State } from '../../../state/state.ts';
import { WORK, chargeWork } from '../../../state/work.ts';
import { BEYOND, SIDE, numbersKey, sideKey } from './keys.ts';
import type { Job } from './record.ts';
import { Jobs } from './state.ts';

const US_PER_SECOND = 1_000_000;

/** Writes a side row, or without a value removes it. */
export function setSide(
  context: PlanContext,
  key: Uint8Array,
  value?: Uint8Array,
  dueUs?: number,
): void {
  emitSide(context, sideEffect(key, value, dueUs));
}

export function sideEffect(
  key: Uint8Array,
  value?: Uint8Array,
  dueUs?: number,
): EffectOf<'jobSideSet'> {
  return { kind: 'jobSideSet', key, value, dueUs };
}

export function emitSide(context: PlanContext, effect: EffectOf<'jobSideSet'>): void {
  chargeWork(context.state, WORK.ROW);
  context.emit(effect);
}

/** Writes a side row whose value ends with a job's serial. It is checked again when the job may be gone. */
export function keepLink(
  context: PlanContext,
  key: Uint8Array,
  job: Job,
  value = numbersKey(job.serial),
): void {
  const { nowUs, tenants } = context.state;
  const keptUs = (Math.min(job.keepSeconds, job.ttlSeconds) * US_PER_SECOND) / 2;
  const mayGoSooner = tenants.queuesOf(job.tenant).get(job.queue)?.options.keepFinishedJobs;
  const waitUs = mayGoSooner ? Math.min(keptUs, nowUs - job.submittedUs) : keptUs;
  setSide(context, key, value, nowUs + Math.max(60 * US_PER_SECOND, waitUs));
}

/** Makes a `KEEPER` row due, and after it the later ones of its parent. */
export function keeperReview({ nowUs }: State, key: Uint8Array): EffectOf<'jobSideSet'> {
  return sideEffect(key, numbersKey(1), nowUs);
}

/** Schedules the cancellation of a job's open children, up to the serial `last`, and so of their descendants. */
export function descendantsCancellation(
  { nowUs }: State,
  { tenant, serial }: Job,
  last = BEYOND,
): EffectOf<'jobSideSet'> {
  return sideEffect(sideKey(tenant, SIDE.ABORT, serial), numbersKey(last), nowUs);
}

/** Schedules the cancellation of the children that an open job has called so far. Those that it calls later compensate. */
export function cancelChildren(context: PlanContext, job: Job): void {
  const { state } = context;
  emitSide(context, descendantsCancellation(state, job, state.feature(Jobs).lastSerial));
}
