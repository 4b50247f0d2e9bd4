// A schedule in a configuration file.

import { JsonText, QueenError } from '@queen-ts/client';
import type { Queen, ScheduleOptions } from '@queen-ts/client';
import { readDuration } from '@queen-ts/client/internal';
import { compact, stringifyJson } from '../conventions/json.ts';
import { BODY_SCHEMAS } from './body-schemas.ts';
import { changesOf, checkValues, present } from './changes.ts';
import type { Plan } from './changes.ts';
import { fieldsOf } from './schema-fields.ts';
import { mapping, text } from './yaml-fields.ts';
import type { Field, Reading } from './yaml-fields.ts';

const STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/g;

const interval: Field<number> = (reading, node, name) => {
  const ms = readDuration(text(reading, node, name));
  if (ms !== undefined && ms >= 1000) return Math.round(ms);
  throw reading.fail(node, `${name} must be a duration of at least a second, such as 15m`);
};

const { everyMs: _everyMs, ...FIELDS } = fieldsOf(BODY_SCHEMAS.schedule);
const SCHEDULE = mapping(
  { kind: text, name: text, ...FIELDS, every: interval },
  'name',
  'queue',
  'payload',
);

/** The definition of a schedule. `payload` is JSON text, and `every` is in milliseconds. */
type Definition = Omit<ReturnType<typeof SCHEDULE>, 'kind' | 'name'>;

/** One schedule as the file wants it. */
export type ScheduleManifest = Definition & { readonly kind: 'schedule'; readonly name: string };

const DEFAULTS: Readonly<Record<string, unknown>> = {
  timezone: 'UTC',
  missed: 'latest',
  skipIfUnfinished: false,
  job: false,
  priority: 0,
};

/** Reads a schedule of a file. */
export function readSchedule(reading: Reading, node: unknown): ScheduleManifest {
  const schedule = SCHEDULE(reading, node, 'a schedule');
  const { cron, every, timezone } = schedule;
  if ((cron === undefined) === (every === undefined))
    throw reading.fail(node, 'a schedule needs either cron or every');
  if (timezone !== undefined && cron === undefined) throw reading.fail(node, 'timezone needs cron');
  return { ...schedule, kind: 'schedule' };
}

/** Reads a schedule from the broker; undefined if there is none. */
export async function fetchSchedule(queen: Queen, name: string): Promise<Definition | undefined> {
  try {
    const stored = await queen.schedules.get(name);
    const fields = Object.keys(BODY_SCHEMAS.schedule.properties).map((it) => [
      it === 'everyMs' ? 'every' : it,
      Reflect.get(stored, it),
    ]);
    return normalized({ ...Object.fromEntries(fields), payload: stringifyJson(stored.payload) });
  } catch (error) {
    if (error instanceof QueenError && error.code === 'schedule_not_found') return undefined;
    throw error;
  }
}

/** Compares a schedule with the file. */
export async function planSchedule(queen: Queen, manifest: ScheduleManifest): Promise<Plan> {
  const { kind: _kind, name, ...wanted } = manifest;
  const before = await fetchSchedule(queen, name);
  // A schedule keeps its partition unless the file names one.
  const after = normalized({
    ...(before?.partition && { partition: before.partition }),
    ...wanted,
  });
  // A payload may be large or secret.
  const changes = changesOf(before ?? {}, after).map((it) =>
    it.startsWith('payload:') ? 'payload' : it,
  );
  const options = {
    ...wanted,
    payload: new JsonText(wanted.payload),
  } as unknown as ScheduleOptions;
  const schedule = {
    ...wanted,
    everyMs: wanted.every,
    every: undefined,
    payload: JSON.parse(wanted.payload) as unknown,
  };
  return {
    isNew: before === undefined,
    changes,
    check: () => checkValues(queen, { name, schedule }),
    execute: () => queen.schedules.put(name, options),
  };
}

/** Leaves out the defaults, and spells equal values in one way. */
function normalized(definition: Definition): Definition {
  const { cron, headers, payload } = definition;
  const fields = present({
    ...definition,
    cron: cron?.trim().replaceAll(/\s+/g, ' '),
    headers: present(headers ?? {}),
    payload: compact(payload).replace(STRING, (it) => JSON.stringify(JSON.parse(it))),
  });
  return Object.fromEntries(
    Object.entries(fields!).filter(([name, value]) => value !== DEFAULTS[name]),
  ) as Definition;
}
