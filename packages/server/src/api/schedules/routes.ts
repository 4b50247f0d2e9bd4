// Routes that define, show, pause, run and delete schedules.

import { readSchedules } from '@queen-ts/engine';
import { KEY_ERRORS, STORE_ERRORS } from '../../http/operation.ts';
import { feature, parameter, returns, route, takesBytes } from '../contract/index.ts';
import { readState } from '../control.ts';
import { PAGE } from '../timers/reads.ts';
import { rowOf, showSchedule } from './reads.ts';
import * as schemas from './schemas.ts';
import { act, putSchedule } from './writes.ts';
const READ = { role: 'read-only' } as const;
const WRITE = { ...READ, role: 'read-write' } as const;

const NAME = 'daily-report';
const SENT = { queue: 'reports', cron: '0 9 * * *', timezone: 'Europe/Rome' };
const PAYLOAD = { kind: 'daily' };
const NEXT_RUNS = [1, 2, 3, 4, 5].map((day) => `2026-01-0${day}T08:00:00.000Z`);
const ROW = {
  name: NAME,
  ...SENT,
  partition: 'daily-report',
  everyMs: null,
  missed: 'latest',
  paused: false,
  nextRunAt: NEXT_RUNS[0],
  lastRunAt: null,
  runs: 0,
  attempts: 0,
  lastError: null,
  encrypted: false,
  createdAt: '2026-01-01T00:00:00.000000Z',
  updatedAt: '2026-01-01T00:00:00.000000Z',
};

const result = (description: string, fields: object) => ({
  200: returns(schemas.ScheduleResult, { name: NAME, nextRuns: NEXT_RUNS, ...fields }, description),
});

export const SCHEDULES_API = feature({ section: 'Schedules', scope: 'tenant', schemas }, [
  route({
    ...WRITE,
    on: 'PUT /api/v1/schedules/:name',
    id: 'putSchedule',
    input: { createsNames: true, unsupported: ['expectedOffset'] },
    summary: 'Creates a schedule, or replaces its definition.',
    description:
      'A schedule appends a message to its queue at each occurrence, exactly once. ' +
      'Repeating a request changes nothing, and a paused schedule stays paused.',
    body: takesBytes(schemas.ScheduleBody, {
      cron: { ...SENT, payload: PAYLOAD },
      interval: { queue: 'reports', everyMs: 3_600_000, missed: 'none', payload: PAYLOAD },
    }),
    responses: result('`created`, `updated` or `unchanged`.', { status: 'created' }),
    errors: [
      ...STORE_ERRORS,
      'payload_too_large',
      'encryption_key_missing',
      'timers_disabled',
      'state_full',
    ],
    handle: putSchedule,
  }),
  route({
    ...READ,
    on: 'GET /api/v1/schedules',
    id: 'listSchedules',
    summary: 'Lists schedules by name.',
    query: {
      prefix: parameter.text('Only schedules whose name starts with it.'),
      queue: parameter.filter('Only schedules that append to this queue.'),
      ...PAGE,
    },
    responses: {
      200: returns(
        schemas.ScheduleList,
        { schedules: [ROW], truncated: false, nextAfter: null },
        'A page without payloads.',
      ),
    },
    async handle({ edge, query }) {
      const page = { ...query, prefix: query.prefix ?? '' };
      const { schedules, isTruncated } = await readState(
        edge,
        (view) => readSchedules(view, page),
        'leader',
      );
      const nextAfter = isTruncated ? schedules.at(-1)!.name : null;
      return {
        schedules: schedules.map((it) => rowOf(it, edge.broker.calendar)),
        truncated: isTruncated,
        nextAfter,
      };
    },
  }),
  route({
    ...READ,
    on: 'GET /api/v1/schedules/:name',
    id: 'showSchedule',
    summary: 'Shows a schedule with its message and its next runs.',
    responses: {
      200: returns(schemas.ScheduleDetail, { ...ROW, nextRuns: NEXT_RUNS, payload: PAYLOAD }),
    },
    errors: [...KEY_ERRORS, 'schedule_not_found'],
    handle: showSchedule,
  }),
  route({
    ...WRITE,
    on: 'DELETE /api/v1/schedules/:name',
    id: 'deleteSchedule',
    summary: 'Deletes a schedule.',
    description: 'The messages that it has appended stay.',
    responses: result('`deleted` or `absent`.', { status: 'deleted', nextRuns: [] }),
    handle: (call) => act(call, 'delete'),
  }),
  route({
    ...WRITE,
    on: 'POST /api/v1/schedules/:name/pause',
    id: 'pauseSchedule',
    summary: 'Stops a schedule from firing.',
    responses: result('`updated` or `unchanged`.', { status: 'updated', nextRuns: [] }),
    errors: ['schedule_not_found'],
    handle: (call) => act(call, 'pause'),
  }),
  route({
    ...WRITE,
    on: 'POST /api/v1/schedules/:name/resume',
    id: 'resumeSchedule',
    summary: 'Lets a paused schedule fire again.',
    description: 'It continues with the first occurrence after now.',
    responses: result('`updated` or `unchanged`.', { status: 'updated' }),
    errors: ['schedule_not_found'],
    handle: (call) => act(call, 'resume'),
  }),
  route({
    ...WRITE,
    on: 'POST /api/v1/schedules/:name/run',
    id: 'runSchedule',
    summary: "Appends a schedule's message now.",
    description: 'It also works while the schedule is paused, and does not move the next run.',
    responses: result('The message is in its queue.', {
      status: 'queued',
      transactionId: `schedule:${NAME}@manual-019b76da-a800-7000-8000-000000000000`,
    }),
    errors: [...STORE_ERRORS, 'maintenance', 'schedule_not_found'],
    handle: (call) => act(call, 'run'),
  }),
]);
