// Reads the body of `PUT /api/v1/schedules/:name`. The receiving node checks the cron expression and its zone.

import { encodeUtf8, utf8Size } from '@queen-ts/base';
import { parseHeaders } from '../../block/message-headers.ts';
import type { HeaderLimits } from '../../block/message-headers.ts';
import { BrokerError } from '../../errors.ts';
import { nameBudgetError } from '../../input/names.ts';
import { FieldNames } from '../../input/sent-object.ts';
import type { SentObject } from '../../input/sent-object.ts';
import { badRequest, bodyObject, optionalText, requiredText } from '../../input/text-field.ts';
import { readBoolean, readInteger } from '../../input/values.ts';
import { shown } from '../../json/shown.ts';
import { refuseSub } from '../../messaging/push/request.ts';
import { priorityOf } from '../pools/priority.ts';
import { MISSED_POLICIES } from './feature.ts';
import type { PutScheduleCommand, ScheduleDefinition, ScheduleTiming } from './feature.ts';

/** The limits of one schedule. Every node keeps its payload in memory. */
export const SCHEDULE_LIMITS = {
  nameBytesMax: 256,
  cronBytesMax: 256,
  payloadBytesMax: 64 * 1024,
  everyMsMin: 1000,
  everyMsMax: 3650 * 86_400_000,
} as const;

const ZONE_BYTES_MAX = 64;
const NO_BYTES = new Uint8Array(0);

const FIELDS = new FieldNames([
  'queue',
  'partition',
  'payload',
  'headers',
  'priority',
  'cron',
  'timezone',
  'everyMs',
  'missed',
  'skipIfUnfinished',
  'job',
]);

type Body = SentObject<(typeof FIELDS.names)[number]>;

/** What parsing depends on besides the body. */
export interface ScheduleContext {
  readonly tenant: string;
  /** The partition unless the body names one. */
  readonly partition: string;
  readonly producerSub: string | null;
  readonly headerLimits: HeaderLimits;
}

/** Reads a definition with a plain payload. Keeps nothing of the body. Throws BrokerError. */
export function parseSchedule(
  body: Uint8Array,
  context: ScheduleContext,
): PutScheduleCommand['definition'] {
  const refusal = refuseSub(context.producerSub);
  if (refusal !== undefined) throw new BrokerError(refusal.code, refusal.message);
  const sent = bodyObject(body, FIELDS);
  return {
    ...readDestination(sent, context),
    ...readTiming(sent),
    missed: readMissed(sent),
    ...(readFlag(sent, 'skipIfUnfinished') && { skipIfUnfinished: true }),
    ...(readFlag(sent, 'job') && { submitsJob: true }),
    headers: readHeaders(sent, context.headerLimits),
    payload: readPayload(sent),
    priority: priorityOf(sent),
    fingerprint: NO_BYTES,
    producerSub: context.producerSub?.toWellFormed(),
  };
}

function readDestination(
  sent: Body,
  context: ScheduleContext,
): Pick<PutScheduleCommand['definition'], 'queue' | 'partition' | 'lacksPartition'> {
  const queue = requiredText(sent.get('queue'), 'queue', Infinity);
  const named = optionalText(sent.get('partition'), 'partition', Infinity);
  const partition = named ?? context.partition;
  const tooLong = nameBudgetError({
    tenant: utf8Size(context.tenant),
    queue: utf8Size(queue),
    partition: utf8Size(partition),
    group: 0,
  });
  if (tooLong !== undefined) throw new BrokerError('name_too_long', tooLong);
  return { queue, partition, ...(named === undefined && { lacksPartition: true }) };
}

function readTiming(sent: Body): ScheduleTiming {
  const { cronBytesMax, everyMsMin, everyMsMax } = SCHEDULE_LIMITS;
  const cron = optionalText(sent.get('cron'), 'cron', cronBytesMax);
  const timezone = optionalText(sent.get('timezone'), 'timezone', ZONE_BYTES_MAX);
  if ((cron !== undefined) === sent.has('everyMs')) {
    throw badRequest('send either cron, such as "0 9 * * MON-FRI", or everyMs, and not both');
  }
  if (cron !== undefined) {
    const fields = cron.trim().split(/\s+/).join(' ');
    if (fields === '') throw badRequest('cron is blank: send an expression such as "0 9 * * *"');
    return { cron: fields, timezone: timezone?.trim() ?? 'UTC', everyMs: 0 };
  }
  if (timezone !== undefined) {
    throw badRequest('timezone has no effect on everyMs: leave it out, or send cron instead');
  }
  const everyMs = readInteger(sent.get('everyMs')) ?? 0;
  if (everyMs >= everyMsMin && everyMs <= everyMsMax) return { cron: '', timezone: '', everyMs };
  throw badRequest(
    `everyMs must be a whole number of milliseconds from ${everyMsMin} to ${everyMsMax}, not ${shown(sent.get('everyMs'))}`,
  );
}

function readFlag(sent: Body, name: 'skipIfUnfinished' | 'job'): boolean {
  const raw = sent.get(name) ?? false;
  const value = readBoolean(raw);
  if (value !== undefined) return value;
  throw badRequest(`${name} must be true or false, not ${shown(raw)}`);
}

function readMissed(sent: Body): ScheduleDefinition['missed'] {
  const text = optionalText(sent.get('missed'), 'missed', Infinity) ?? 'latest';
  const missed = MISSED_POLICIES.find((it) => it === text.trim().toLowerCase());
  if (missed !== undefined) return missed;
  throw badRequest(`missed must be "latest", "all" or "none", not ${shown(text)}`);
}

function readHeaders(sent: Body, limits: HeaderLimits): Uint8Array {
  const source = sent.source('headers');
  if (source === undefined) return NO_BYTES;
  const { scanner, start } = source;
  const stored = parseHeaders(scanner.bytes.subarray(start, scanner.skipValue(start)), limits);
  if (typeof stored === 'string') throw badRequest(`headers ${stored}`);
  return stored;
}

/** White space between tokens is dropped, so that reformatting a request does not change the schedule. */
function readPayload(sent: Body): Uint8Array {
  if (sent.source('payload') === undefined) {
    throw badRequest('payload is required: send any JSON value');
  }
  const { payloadBytesMax } = SCHEDULE_LIMITS;
  const json = sent.json('payload', payloadBytesMax);
  if (json !== undefined) return encodeUtf8(json);
  const message = `the payload of a schedule may have at most ${payloadBytesMax} bytes: send a reference to the data instead`;
  throw new BrokerError('payload_too_large', message);
}
