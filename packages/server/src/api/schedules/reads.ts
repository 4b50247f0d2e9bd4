// Shows schedules. Every read sees each write that was acknowledged before it, on any node.

import { formatTimestampMs, utf8Size } from '@queen-ts/base';
import { readSchedule } from '@queen-ts/engine';
import type { ScheduleView } from '@queen-ts/engine';
import { BrokerError, headersJson, SCHEDULE_LIMITS, shown } from '@queen-ts/protocol';
import type { Calendar, ScheduleTiming } from '@queen-ts/protocol';
import { verbatim } from '../../http/response/paced-json.ts';
import { scheduleBinding } from '../../security/encryption/seal-schedule.ts';
import type { Call, Shown } from '../contract/index.ts';
import { readState } from '../control.ts';
import { nextCronMs } from './cron/cron.ts';
import { cronWarning } from './cron/dialects.ts';
import type { ScheduleDetail, ScheduleRow } from './schemas.ts';

const NEXT_RUNS = 5;

/** Shows the schedule of the path with its message. */
export async function showSchedule({
  edge,
  params,
}: Call<{ name: string }>): Promise<Shown<typeof ScheduleDetail>> {
  const name = checkedName(params.name);
  const schedule = await readState(edge, (view) => readSchedule(view, name), 'leader');
  if (schedule === undefined) throw notFound(name);
  const { definition, progress } = schedule;
  const { fingerprint, headers, payload } = definition;
  const nextRuns = progress.isPaused ? [] : runsFrom({ ...definition, nextMs: progress.nextMs });
  const opened =
    fingerprint.length === 0
      ? payload
      : edge.encryption.opener.open(payload, scheduleBinding(name, definition));
  return {
    ...rowOf(schedule, edge.broker.calendar),
    nextRuns,
    headers: headers.length === 0 ? undefined : verbatim(headersJson(headers)),
    payload: verbatim(opened),
  };
}

/** Throws unless a schedule can have this name. */
export function checkedName(name: string): string {
  const { nameBytesMax } = SCHEDULE_LIMITS;
  if (utf8Size(name) <= nameBytesMax && !/\p{Cc}/u.test(name)) return name;
  const message = `the name ${shown(name)} must have at most ${nameBytesMax} bytes and no control character`;
  throw new BrokerError('bad_request', message);
}

/** The error for a schedule that does not exist. */
export function notFound(name: string): BrokerError {
  return new BrokerError('schedule_not_found', `there is no schedule ${shown(name)}`);
}

/** The run that the leader has planned, and those after it by this node's time zone rules. */
export function runsFrom(next: ScheduleTiming & { readonly nextMs: number }): string[] {
  const { cron, timezone, everyMs } = next;
  const runs: string[] = [];
  let ms: number | undefined = next.nextMs;
  while (ms !== undefined && runs.push(formatTimestampMs(ms * 1000)) < NEXT_RUNS) {
    ms = everyMs > 0 ? ms + everyMs : nextCronMs(cron, timezone, ms);
  }
  return runs;
}

export function rowOf(schedule: ScheduleView, calendar: Calendar): Shown<typeof ScheduleRow> {
  const { definition, progress, lastManualMs } = schedule;
  return {
    name: schedule.name,
    queue: definition.queue,
    partition: definition.partition,
    priority: definition.priority,
    cron: definition.cron || null,
    timezone: definition.timezone || null,
    everyMs: definition.everyMs || null,
    missed: definition.missed,
    ...(schedule.overlap && { skipIfUnfinished: true, skipped: schedule.overlap.skipped }),
    job: schedule.submitsJob,
    paused: progress.isPaused,
    nextRunAt: progress.isPaused ? null : formatTimestampMs(progress.nextMs * 1000),
    lastRunAt: progress.runCount === 0 ? null : formatTimestampMs(progress.lastMs * 1000),
    runs: progress.runCount,
    ...(schedule.manualRuns !== undefined && { manualRuns: schedule.manualRuns }),
    ...(lastManualMs !== undefined && { lastManualRunAt: formatTimestampMs(lastManualMs * 1000) }),
    attempts: progress.attempts,
    lastError: progress.lastError || null,
    encrypted: definition.fingerprint.length > 0,
    createdAt: calendar.formatUs(schedule.createdUs),
    updatedAt: calendar.formatUs(schedule.updatedUs),
    warning: cronWarning(definition.cron),
  };
}
