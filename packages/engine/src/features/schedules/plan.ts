// Creates, changes, pauses, runs and deletes schedules. Every refusal comes before the first effect.

import { cloneBytes, formatUuid } from '@queen-ts/base';
import { isGranted, scheduleTxn, SEALING } from '@queen-ts/protocol';
import type {
  OutcomeFor,
  PutScheduleCommand,
  Refused,
  ScheduleCommand,
  ScheduleDefinition,
  ScheduleProgress,
  ScheduleRow,
  ScheduleTiming,
} from '@queen-ts/protocol';
import { encodeEnvelope } from '../../messaging/envelope/envelope.ts';
import { refusePaused } from '../../messaging/push/paused.ts';
import { encryptionRequired, missingKey } from '../../messaging/push/sealing.ts';
import { derivedId } from '../../messaging/push/derived-id.ts';
import { refuseAnotherQueue } from '../../messaging/queues/create.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { featureGrowth } from '../../state/state-budget.ts';
import { equalBytes } from '../../tables/bytes.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { bindingTask, needsPartition } from '../jobs/submit/task-rules.ts';
import { refuseSuspended } from '../quotas/enforce.ts';
import { admitKvCall, refuseMoreTimers } from '../quotas/feature-limits.ts';
import { refuseSwitchedOff } from '../timers/plan.ts';
import { appendRun } from './fire.ts';
import { occurrenceAfter, cycleDateMs, waitingFor } from './occurrences.ts';
import { noteRun } from './overlap.ts';
import { envelopeOf, Schedules } from './state.ts';

type ScheduleOutcome = OutcomeFor<'schedule'>;

const NEVER_RAN: ScheduleProgress = {
  isPaused: false,
  nextMs: 0,
  dueUs: 0,
  lastMs: 0,
  runCount: 0,
  attempts: 0,
  lastError: '',
};

/** Plans a command. To a caller without a grant for its queue, a schedule is absent, but its name is taken. */
export function planSchedule(
  context: PlanContext,
  command: ScheduleCommand,
): ScheduleOutcome | Refused {
  const { state, scope } = context;
  const key = tableKey(scope.tenant, command.name);
  const old = state.feature(Schedules).get(key);
  const isHidden = old !== undefined && !isGranted(scope.grants, old.definition.queue);
  if (command.op === 'put') {
    if (!isHidden) return put(context, command, { key, old });
    const message = 'a schedule for a queue outside your grants has this name: choose another name';
    return { kind: 'refused', code: 'forbidden', message };
  }
  if (old === undefined || isHidden) return outcomeOf('absent');
  if (command.op === 'run') return runNow(context, command.name, old);
  if (command.op !== 'delete') return setPaused(context, command.op === 'pause', { key, old });
  context.emit({ kind: 'scheduleDelete', key });
  return outcomeOf('deleted');
}

/** A paused schedule stays paused, and one whose timing is the same keeps its next run. */
function put(
  context: PlanContext,
  command: PutScheduleCommand,
  { key, old }: { readonly key: Uint8Array; readonly old: ScheduleRow | undefined },
): ScheduleOutcome | Refused {
  const { state } = context;
  const { definition } = command;
  const unsealed = refuseUnsealed(context, command);
  if (unsealed !== undefined) return unsealed;
  if (definition.lacksPartition && bindingTask(context, definition)?.ordered)
    return needsPartition(definition.queue);
  const keepsTimes = old !== undefined && isSameTiming(old.definition, definition);
  const overlap =
    definition.skipIfUnfinished && (old?.overlap ?? { partition: 0, offset: 0, skipped: 0 });
  const { submitsJob } = definition;
  if (
    keepsTimes &&
    overlap === old.overlap &&
    submitsJob === old.submitsJob &&
    isSameMessage(old.definition, definition)
  )
    return outcomeOf('unchanged', old);
  const nowMs = cycleDateMs(state);
  const progress = keepsTimes
    ? old.progress
    : restarted(context, definition, { ...(old?.progress ?? NEVER_RAN), nextMs: nowMs });
  if ('kind' in progress) return progress;
  const createdUs = old?.createdUs ?? state.nowUs;
  const row = {
    ...old,
    createdUs,
    updatedUs: state.nowUs,
    definition,
    progress,
    overlap,
    submitsJob,
  };
  const schedules = state.feature(Schedules);
  const value = cloneBytes(schedules.encode(row));
  const { tenant } = context.scope;
  const growth = featureGrowth(
    'schedules',
    schedules.table.growthOf(key, value.length),
    () => schedules.usage.get(tenant)?.bytes ?? 0,
  );
  const refusal =
    refuseSwitchedOff(context) ??
    refuseSuspended(context) ??
    refuseAnotherQueue(context, definition.queue) ??
    refuseMoreTimers(context, Number(old === undefined)) ??
    context.quotas.refuseStateGrowth(context, growth) ??
    admitKvCall(context, 'write');
  if (refusal !== undefined) return refusal;
  context.emit({ kind: 'scheduleSet', key, row: value });
  return outcomeOf(old === undefined ? 'created' : 'updated', row);
}

/** Occurrences during a pause never fire, whatever the `missed` policy. */
function setPaused(
  context: PlanContext,
  isPaused: boolean,
  { key, old }: { readonly key: Uint8Array; readonly old: ScheduleRow },
): ScheduleOutcome | Refused {
  if (old.progress.isPaused === isPaused) return outcomeOf('unchanged', old);
  const changed = { ...old.progress, isPaused };
  const progress = isPaused ? changed : restarted(context, old.definition, changed);
  if ('kind' in progress) return progress;
  context.emit({ kind: 'scheduleProgress', key, progress });
  return outcomeOf('updated', { ...old, progress });
}

function runNow(context: PlanContext, name: string, row: ScheduleRow): ScheduleOutcome | Refused {
  const transactionId = scheduleTxn(name, `manual-${formatUuid(derivedId(context, name))}`);
  const run =
    refusePaused(context) ?? appendRun(context, row, transactionId, cycleDateMs(context.state));
  if ('kind' in run) return run;
  noteRun(context, name, row);
  const key = tableKey(context.scope.tenant, name);
  context.emit({
    kind: 'scheduleManualRuns',
    key,
    manualRuns: (row.manualRuns ?? 0) + 1,
    lastManualMs: cycleDateMs(context.state),
  });
  context.mention(row.definition.queue, row.definition.partition);
  return { ...outcomeOf('queued', row), transactionId, jobId: run.jobId };
}

/** The progress that waits for the first occurrence after now. */
function restarted(
  { state }: PlanContext,
  timing: ScheduleTiming,
  progress: ScheduleProgress,
): ScheduleProgress | Refused {
  const times = { knownMs: progress.nextMs, afterMs: cycleDateMs(state) };
  const nextMs = occurrenceAfter(state, timing, times);
  if (nextMs !== undefined) return waitingFor(progress, nextMs);
  const message = `the leader cannot evaluate cron "${timing.cron}" in the zone ${timing.timezone}: run the same Node version on every member`;
  return { kind: 'refused', code: 'bad_request', message };
}

function refuseUnsealed(
  { scope }: PlanContext,
  { definition, sealing }: PutScheduleCommand,
): Refused | undefined {
  const queue = scope.queueNamed(definition.queue);
  if (queue?.options.encryptionEnabled === true && sealing === SEALING.NONE) {
    return encryptionRequired(queue.name);
  }
  const keyless = missingKey(queue, sealing);
  return keyless && { kind: 'refused', ...keyless };
}

function isSameTiming(a: ScheduleTiming, b: ScheduleTiming): boolean {
  return a.cron === b.cron && a.timezone === b.timezone && a.everyMs === b.everyMs;
}

function isSameMessage(a: ScheduleDefinition, b: ScheduleDefinition): boolean {
  return a.queue === b.queue && a.missed === b.missed && isEqual(comparedOf(a), comparedOf(b));
}

/** Without the producer: each instance of a service may have a token of its own. Two seals of one payload differ. */
function comparedOf(definition: ScheduleDefinition): Uint8Array {
  const envelope = envelopeOf(definition);
  const payload = envelope.isSealed ? definition.fingerprint : envelope.payload;
  return encodeEnvelope({ ...envelope, payload, producerSub: null });
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && equalBytes(a, 0, b, 0, a.length);
}

function outcomeOf(status: ScheduleOutcome['status'], row?: ScheduleRow): ScheduleOutcome {
  const outcome = { kind: 'schedule', status, next: undefined, transactionId: undefined } as const;
  if (row === undefined || row.progress.isPaused) return outcome;
  const { cron, timezone, everyMs } = row.definition;
  return { ...outcome, next: { cron, timezone, everyMs, nextMs: row.progress.nextMs } };
}
