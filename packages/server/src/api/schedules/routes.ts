// Routes that define, show, pause, run and delete schedules.

import {
  BAD_QUERY,
  KEY_ERRORS,
  READ_ERRORS,
  STORE_ERRORS,
  textFilter,
  WRITE_ERRORS,
} from '../../http/operation.ts';
import type { Operation } from '../../http/operation.ts';
import type { Feature, RouteRecord } from '../route.ts';
import { PAGE } from '../timers/routes.ts';
import { listSchedules, showSchedule } from './reads.ts';
import { ScheduleBody, ScheduleDetail, ScheduleList, ScheduleResult, SCHEMAS } from './schemas.ts';
import { actionHandler, putScheduleHandler } from './writes.ts';

const PATH = '/api/v1/schedules';
const READ = { scope: 'tenant', section: 'Schedules', method: 'GET', role: 'read-only' } as const;
const WRITE = { ...READ, role: 'read-write', takesIdempotencyKey: true } as const;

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

function result(description: string, fields: object): Operation['responses'] {
  const example = { name: NAME, nextRuns: NEXT_RUNS, ...fields };
  return { 200: { description, schema: ScheduleResult, example } };
}

const ROUTES: readonly RouteRecord[] = [
  {
    ...WRITE,
    method: 'PUT',
    path: `${PATH}/:name`,
    input: { createsNames: true, unsupported: ['expectedOffset'] },
    id: 'putSchedule',
    summary: 'Creates a schedule, or replaces its definition.',
    description:
      'A schedule appends a message to its queue at each occurrence, exactly once. ' +
      'Repeating a request changes nothing, and a paused schedule stays paused.',
    body: {
      schema: ScheduleBody,
      isRequired: true,
      examples: {
        cron: { ...SENT, payload: PAYLOAD },
        interval: { queue: 'reports', everyMs: 3_600_000, missed: 'none', payload: PAYLOAD },
      },
    },
    responses: result('`created`, `updated` or `unchanged`.', { status: 'created' }),
    errors: [
      ...STORE_ERRORS,
      'payload_too_large',
      'encryption_key_missing',
      'timers_disabled',
      'state_full',
    ],
    handler: putScheduleHandler,
  },
  {
    ...READ,
    path: PATH,
    id: 'listSchedules',
    summary: 'Lists schedules by name.',
    query: [
      textFilter('prefix', 'Only schedules whose name starts with it.'),
      textFilter('queue', 'Only schedules that append to this queue.'),
      ...PAGE,
    ],
    responses: {
      200: {
        description: 'A page without payloads.',
        schema: ScheduleList,
        example: { schedules: [ROW], truncated: false, nextAfter: null },
      },
      400: BAD_QUERY,
    },
    errors: READ_ERRORS,
    handler: (edge) => (exchange) => listSchedules(edge, exchange),
  },
  {
    ...READ,
    path: `${PATH}/:name`,
    id: 'showSchedule',
    summary: 'Shows a schedule with its message and its next runs.',
    responses: {
      200: {
        description: 'The schedule.',
        schema: ScheduleDetail,
        example: { ...ROW, nextRuns: NEXT_RUNS, payload: PAYLOAD },
      },
    },
    errors: [...READ_ERRORS, ...KEY_ERRORS, 'schedule_not_found'],
    handler: (edge) => (exchange) => showSchedule(edge, exchange),
  },
  {
    ...WRITE,
    method: 'DELETE',
    path: `${PATH}/:name`,
    id: 'deleteSchedule',
    summary: 'Deletes a schedule.',
    description: 'The messages that it has appended stay.',
    responses: result('`deleted` or `absent`.', { status: 'deleted', nextRuns: [] }),
    errors: WRITE_ERRORS,
    handler: (edge) => actionHandler(edge, 'delete'),
  },
  {
    ...WRITE,
    method: 'POST',
    path: `${PATH}/:name/pause`,
    id: 'pauseSchedule',
    summary: 'Stops a schedule from firing.',
    responses: result('`updated` or `unchanged`.', { status: 'updated', nextRuns: [] }),
    errors: [...WRITE_ERRORS, 'schedule_not_found'],
    handler: (edge) => actionHandler(edge, 'pause'),
  },
  {
    ...WRITE,
    method: 'POST',
    path: `${PATH}/:name/resume`,
    id: 'resumeSchedule',
    summary: 'Lets a paused schedule fire again.',
    description: 'It continues with the first occurrence after now.',
    responses: result('`updated` or `unchanged`.', { status: 'updated' }),
    errors: [...WRITE_ERRORS, 'schedule_not_found'],
    handler: (edge) => actionHandler(edge, 'resume'),
  },
  {
    ...WRITE,
    method: 'POST',
    path: `${PATH}/:name/run`,
    id: 'runSchedule',
    summary: "Appends a schedule's message now.",
    description: 'It also works while the schedule is paused, and does not move the next run.',
    responses: result('The message is in its queue.', {
      status: 'queued',
      transactionId: `schedule:${NAME}@manual-019b76da-a800-7000-8000-000000000000`,
    }),
    errors: [...STORE_ERRORS, 'maintenance', 'schedule_not_found'],
    handler: (edge) => actionHandler(edge, 'run'),
  },
];

export const SCHEDULES_API: Feature = { routes: ROUTES, schemas: SCHEMAS };
