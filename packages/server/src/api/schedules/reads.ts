// Shows schedules. Every read sees each write that was acknowledged before it, on any node.

import { formatTimestampMs, utf8Size } from '@queen-ts/base';
import { readSchedule, readSchedules } from '@queen-ts/engine';
import type { ScheduleView } from '@queen-ts/engine';
import { BrokerError, headersJson, SCHEDULE_LIMITS, shown } from '@queen-ts/protocol';
import type { Calendar, ScheduleTiming } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json, jsonBytes } from '../../http/response/responses.ts';
import { queryOf, readState } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { pathSegment } from '../../http/request/target.ts';
import { scheduleBinding } from '../../security/encryption/seal-schedule.ts';
import { pageOf } from '../timers/reads.ts';
import { nextCronMs } from './cron/cron.ts';
import { cronWarning } from './cron/dialects.ts';

/** The position in `/api/v1/schedules/:name`. */
const NAME_SEGMENT = 3;

const NEXT_RUNS = 5;

/** Shows the schedule of the path with its message. */
export async function showSchedule(edge: Edge, exchange: Exchange): Promise<Response> {
  const name = nameOf(exchange);
  const schedule = await readState(edge, (view) => readSchedule(view, name), 'leader');
  if (schedule === undefined) throw notFound(name);
  const { definition, progress } = schedule;
  const { fingerprint, headers, payload } = definition;
  const nextRuns = progress.isPaused ? [] : runsFrom({ ...definition, nextMs: progress.nextMs });
  const fields = JSON.stringify({ ...rowOf(schedule, edge.broker.calendar), nextRuns });
  // The payload is spliced in, because parsing it would round large numbers.
  const parts = [
    Buffer.from(fields.slice(0, -1)),
    ...(headers.length === 0 ? [] : [Buffer.from(',"headers":'), headersJson(headers)]),
    Buffer.from(',"payload":'),
    fingerprint.length === 0
      ? payload
      : edge.encryption.opener.open(payload, scheduleBinding(name, definition)),
    Buffer.from('}'),
  ];
  return jsonBytes(Buffer.concat(parts));
}

/** Lists schedules by name. */
export async function listSchedules(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const filter = { prefix: query.text('prefix') ?? '', queue: query.text('queue') || undefined };
  const page = { ...filter, ...pageOf(query) };
  const { schedules, isTruncated } = await readState(
    edge,
    (view) => readSchedules(view, page),
    'leader',
  );
  return json({
    schedules: schedules.map((schedule) => rowOf(schedule, edge.broker.calendar)),
    truncated: isTruncated,
    nextAfter: isTruncated ? schedules.at(-1)!.name : null,
  });
}

/** The schedule of the path. Throws `bad_request`. */
export function nameOf(exchange: Exchange): string {
  return checkedName(pathSegment(exchange, NAME_SEGMENT));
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

function rowOf(schedule: ScheduleView, calendar: Calendar): object {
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
