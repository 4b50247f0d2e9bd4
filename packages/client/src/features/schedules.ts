// Schedules: messages that the broker appends again and again, by a cron expression or at an interval.

import type { ScheduleDetail, ScheduleList, ScheduleResult } from '../admin/responses.ts';
import { invalidArgument } from '../errors.ts';
import type { HttpClient } from '../http/http-client.ts';
import { api } from '../http/paths.ts';
import { identifier, knownKeys, nonEmpty, durationMs } from '../input/arguments.ts';
import { readHeaders } from '../input/headers.ts';
import { refuseExtra } from '../input/narrowing.ts';
import { readPriority } from '../input/priority.ts';
import { encodePayload } from '../produce/items.ts';
import type { PushEnvelope } from '../produce/push-types.ts';
import { findDefinition, PLAIN_SUBMITTER, readJob } from './tasks/definition.ts';
import { prepareQueue } from './tasks/queues.ts';
import type { TaskRef } from './tasks/types.ts';

/** It binds each run to the group of tasks, also before a worker has started. */
const TASK_HEADER = 'runs-task';

const OPTION_NAMES = [
  'queue',
  'payload',
  'partition',
  'headers',
  'priority',
  'cron',
  'timezone',
  'every',
  'missed',
  'skipIfUnfinished',
  'job',
];

/** What a schedule sends, and when: by `cron` or by `every`. */
export type ScheduleOptions<T = unknown> = {
  /** With a task, each run is a job of it, which is not debounced. */
  readonly queue: string | TaskRef<T>;
  /** Any JSON value of at most 64 KiB. */
  readonly payload: NoInfer<T>;
  readonly partition?: string | number | undefined;
  /** Each run also gets `scheduled-for`, the time for which it was due. */
  readonly headers?: PushEnvelope['headers'];
  /** From 0, the default, to 9. */
  readonly priority?: number | undefined;
  /** Which occurrences fire after an outage of more than a minute. Default: `latest`. */
  readonly missed?: 'latest' | 'all' | 'none' | undefined;
  /** Skips a run while the message of the last one is not settled. */
  readonly skipIfUnfinished?: boolean | undefined;
  /** Each run submits a job, which has a status and a result, and may have steps. */
  readonly job?: boolean | undefined;
} & (
  | {
      /** Five fields, such as `0 9 * * MON-FRI`, or six with seconds in front. */
      readonly cron: string;
      /** An IANA name, such as `Europe/Rome`. Default: `UTC`. */
      readonly timezone?: string | undefined;
      readonly every?: undefined;
    }
  | {
      /** Milliseconds, or a duration such as `'15m'`; at least a second. */
      readonly every: number | string;
      readonly cron?: undefined;
      readonly timezone?: undefined;
    }
);

/** Which schedules to list. `limit` defaults to 100 and is at most 1000. */
export interface ScheduleListOptions {
  readonly prefix?: string | undefined;
  readonly queue?: string | undefined;
  readonly after?: string | null | undefined;
  readonly limit?: number | undefined;
}

/** The schedules of the caller's tenant. A call for one that does not exist rejects with `schedule_not_found`. */
export class Schedules {
  readonly #http: HttpClient;

  constructor(http: HttpClient) {
    this.#http = http;
  }

  /**
   * Creates a schedule, or replaces its definition. Every instance of a service may call it at every start.
   *
   * @example
   * await queen.schedules.put('daily-report', { queue: 'reports', cron: '0 9 * * *', payload: {} });
   */
  async put<T>(name: string, options: ScheduleOptions<T>): Promise<ScheduleResult> {
    knownKeys('schedules.put()', options, OPTION_NAMES);
    const { cron, timezone, every, missed, skipIfUnfinished } = options;
    const task = findDefinition(options.queue);
    if (task !== undefined && (options.partition !== undefined || options.job === false))
      throw invalidArgument(
        'a task has jobs, and chooses their partition: remove job and partition',
      );
    const run = task && (await readJob(task, options.payload, undefined, PLAIN_SUBMITTER));
    const { queue, partition } = run ?? options;
    const headers = readHeaders(options.headers);
    const fields = JSON.stringify({
      queue: nonEmpty('queue', queue),
      partition: partition === undefined ? undefined : identifier('partition', partition),
      headers: task ? { ...headers, ...run?.options.headers, [TASK_HEADER]: '1' } : headers,
      priority: readPriority(options.priority),
      cron,
      timezone,
      everyMs: typeof every === 'string' ? Math.round(durationMs('every', every)) : every,
      missed,
      skipIfUnfinished,
      job: run === undefined ? options.job : true,
    });
    const body = `${fields.slice(0, -1)},"payload":${run?.payload ?? encodePayload(options.payload)}}`;
    if (task !== undefined) await prepareQueue(this.#http, task.policy);
    return this.#http.send<ScheduleResult>({
      method: 'PUT',
      path: api`/schedules/${name}`,
      body,
      repeat: 'keyed',
    });
  }

  /** Reads a schedule with its message and its next runs. */
  async get(name: string): Promise<ScheduleDetail> {
    return this.#http.call('GET /api/v1/schedules/:name', { params: { name } });
  }

  /** Lists schedules by name, without their payloads. */
  async list(options: ScheduleListOptions = {}): Promise<ScheduleList> {
    knownKeys('schedules.list()', options, ['prefix', 'queue', 'after', 'limit']);
    return this.#http.call('GET /api/v1/schedules', { query: options });
  }

  /** Stops a schedule from firing. A later `put()` leaves it paused. */
  async pause(name: string): Promise<ScheduleResult> {
    return this.#http.call('POST /api/v1/schedules/:name/pause', { params: { name } });
  }

  /** Continues with the first occurrence after now. */
  async resume(name: string): Promise<ScheduleResult> {
    return this.#http.call('POST /api/v1/schedules/:name/resume', { params: { name } });
  }

  /** Appends the schedule's message now, also while it is paused. The next run stays as it is. */
  async run(name: string): Promise<ScheduleResult> {
    return this.#http.call('POST /api/v1/schedules/:name/run', { params: { name } });
  }

  /** Removes a schedule. The status is `absent` if there was none. */
  async delete(name: string, ...extra: never[]): Promise<ScheduleResult> {
    refuseExtra('schedules.delete()', extra, 'it takes only the name of a schedule');
    return this.#http.call('DELETE /api/v1/schedules/:name', { params: { name } });
  }
}
