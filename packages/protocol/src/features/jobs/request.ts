// Reads the jobs of `POST /api/v1/jobs` and of a transaction. Every function throws BrokerError.

import { encodeUtf8, utf8Size } from '@queen-ts/base';
import { HEADER_LIMITS_DEFAULT, parseHeaders, withHeader } from '../../block/message-headers.ts';
import { SEALING } from '../../block/sealing.ts';
import { BrokerError } from '../../errors.ts';
import { nameBudgetError } from '../../input/names.ts';
import { nameWarning } from '../../input/odd-names.ts';
import { scanBody } from '../../input/operation-list.ts';
import {
  FieldNames,
  SentObject,
  elementsOf,
  isArrayAt,
  scalarOf,
} from '../../input/sent-object.ts';
import type { JsonSource } from '../../input/sent-object.ts';
import { readBoolean, readInteger, readName, readNumber } from '../../input/values.ts';
import type { Findings } from '../../input/warning.ts';
import { CLOSE_OBJECT, OPEN_OBJECT } from '../../json/characters.ts';
import { FAILED, JsonScanner } from '../../json/scanner.ts';
import { refuseSub } from '../../messaging/push/request.ts';
import { KV_LIMITS } from '../kv/feature.ts';
import { defaultPartition } from '../pools/default-partition.ts';
import { priorityOf } from '../pools/priority.ts';
import { TIMER_LIMITS_DEFAULT } from '../timers/request.ts';
import type { TimersContext } from '../timers/request.ts';
import { JOB_LIFETIMES, JOB_LIMITS, isJobId } from './convention.ts';
import type { JobItem, JobsCommand } from './feature.ts';
import { JobPattern } from './pattern.ts';

const BODY = new FieldNames(['jobs']);
const FIELDS = new FieldNames([
  'queue',
  'partition',
  'group',
  'payload',
  'id',
  'headers',
  'transactionId',
  'key',
  'followUp',
  'delayMs',
  'maxDelayMs',
  'dependsOn',
  'missingDependency',
  'ifIndependent',
  'debounce',
  'deadlineSeconds',
  'ttlSeconds',
  'keepSeconds',
  'priority',
]);

type Name = (typeof FIELDS.names)[number];
type Sent = SentObject<Name>;

const USUAL_START = encodeUtf8('{"jobs":[');
const NO_HEADERS = new Uint8Array(0);
const ID_FORM = '1 to 64 letters, digits, "_" and "-"';

const bad = (message: string): BrokerError => new BrokerError('bad_body', message);

/** Reads a body. The payloads point into it. */
export function parseJobs(
  body: Uint8Array,
  context: TimersContext,
  findings: Findings,
): JobsCommand {
  const usual = readUsual(body, context, findings);
  if (usual !== undefined) return usual;
  const array = SentObject.at(scanBody(body, bad), BODY)?.source('jobs');
  if (array === undefined || !isArrayAt(array))
    throw bad('"jobs" must be an array: send {"jobs":[{"queue":"…","payload":…}]}');
  return reviewed(readJobs(array, context), array, findings);
}

/**
 * Reads a body as the SDK writes it in one pass. Most of its jobs differ from the one before only in id, partition and
 * payload. Undefined for any other form and for any error, which the general reader then names.
 */
function readUsual(
  body: Uint8Array,
  context: TimersContext,
  findings: Findings,
): JobsCommand | undefined {
  const { producerSub } = context;
  if (!USUAL_START.every((byte, i) => body[i] === byte) || refuseSub(producerSub)) return undefined;
  const scanner = new JsonScanner();
  scanner.reset(body);
  const items: JobItem[] = [];
  let sent: Sent | undefined;
  let pattern: JobPattern | undefined;
  let hasOddName = false;
  let at = scanner.firstElement(USUAL_START.length - 1);
  while (at >= 0) {
    if (body[at] !== OPEN_OBJECT || items.length === JOB_LIMITS.perRequest) return undefined;
    sent ??= SentObject.at({ scanner, start: at }, FIELDS)!;
    const end = sent.spans.read(scanner, at);
    if (end < 0) return undefined;
    let item = pattern?.match(sent.spans);
    if (item === undefined) {
      item = validItem(sent, context);
      if (item === undefined || item.dependsOn.length > 0) return undefined;
      hasOddName ||= isOddlyNamed(item);
      pattern = new JobPattern(
        { body, names: FIELDS.names, tenant: context.tenant },
        sent.spans,
        item,
      );
    }
    items.push(item);
    at = scanner.nextElement(end);
  }
  const { position } = scanner;
  if (at === FAILED || body[position] !== CLOSE_OBJECT || position + 1 !== body.length)
    return undefined;
  findings.needsReview = scanner.needsReview || hasOddName;
  return { kind: 'jobs', items, idBase: context.mintIds(Math.max(1, items.length)), producerSub };
}

function validItem(sent: Sent, context: TimersContext): JobItem | undefined {
  try {
    return readItem(sent, context);
  } catch (error) {
    if (error instanceof BrokerError) return undefined;
    throw error;
  }
}

export function isOddlyNamed({ queue, partition }: JobItem): boolean {
  return (nameWarning('queue', queue) ?? nameWarning('partition', partition)) !== undefined;
}

function reviewed(command: JobsCommand, array: JsonSource, findings: Findings): JobsCommand {
  findings.needsReview = array.scanner.needsReview || command.items.some(isOddlyNamed);
  return command;
}

/** Reads an array of jobs. */
export function readJobs(array: JsonSource, context: TimersContext): JobsCommand {
  return readSources(elementsOf(array, JOB_LIMITS.perRequest), context, 'jobs');
}

/** Reads jobs wherever they lie. `elements` is undefined if there are too many. */
export function readSources(
  elements: readonly JsonSource[] | undefined,
  context: TimersContext,
  name: string,
): JobsCommand {
  const { producerSub } = context;
  const { perRequest, dependenciesPerRequest } = JOB_LIMITS;
  const refusal = refuseSub(producerSub);
  if (refusal !== undefined) throw new BrokerError(refusal.code, refusal.message);
  const tooMany = (): BrokerError =>
    new BrokerError(
      'too_large',
      `a request may have ${perRequest} jobs with ${dependenciesPerRequest} dependencies in all: split it`,
    );
  if (elements === undefined) throw tooMany();
  const items: JobItem[] = [];
  let sent: Sent | undefined;
  let dependencies = 0;
  for (const source of elements) {
    if (sent?.moveTo(source.start) !== true) sent = SentObject.at(source, FIELDS);
    if (sent === undefined) throw bad(`${name}[${items.length}] must be an object`);
    try {
      const item = readItem(sent, context);
      // The follow-ups of other parents merge into a child only in the same partition.
      const isUnplaced = name === 'children' && !item.followUp && item.lacksPartition;
      items.push(isUnplaced ? { ...item, isUnplaced } : item);
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error;
      throw new BrokerError(error.code, `${name}[${items.length}].${error.message}`);
    }
    dependencies += items.at(-1)!.dependsOn.length;
    if (dependencies > dependenciesPerRequest) throw tooMany();
  }
  return { kind: 'jobs', items, idBase: context.mintIds(Math.max(1, items.length)), producerSub };
}

function readItem(sent: Sent, context: TimersContext): JobItem {
  const queue = textIn(sent, 'queue');
  if (queue === undefined) throw bad('queue is missing: send the name of a queue');
  const priority = priorityOf(sent) ?? (sent.has('priority') ? 0 : undefined);
  const named = textIn(sent, 'partition');
  const partition = named ?? defaultPartition(priority);
  const group = textIn(sent, 'group');
  const tooLong = nameBudgetError({
    tenant: utf8Size(context.tenant),
    queue: utf8Size(queue),
    partition: utf8Size(partition),
    group: utf8Size(group ?? ''),
  });
  if (tooLong !== undefined) throw new BrokerError('name_too_long', tooLong);
  const id = textIn(sent, 'id');
  if (id !== undefined && !isJobId(id)) throw bad(`id must have ${ID_FORM}`);
  if (id === 'counts' || id === 'read')
    throw bad(`id "${id}" is the name of a route: choose another`);
  const payload = bytesIn(sent, 'payload');
  if (payload === undefined) throw bad('payload is missing: send any JSON value');
  const delayUs = delayIn(sent, context);
  const dependsOn = dependenciesIn(sent);
  const deadlineSeconds = secondsIn(sent, 'deadlineSeconds');
  return {
    id,
    queue,
    partition,
    group,
    transactionId: keyIn(sent, 'transactionId'),
    key: keyIn(sent, 'key'),
    ...followUpIn(sent, dependsOn),
    delayUs,
    ...delayMaxIn(sent, delayUs),
    priority,
    dependsOn,
    ...missingDependencyIn(sent),
    ...ifIndependentIn(sent),
    ...(named === undefined && { lacksPartition: true }),
    ...debounceIn(sent),
    ...(deadlineSeconds !== undefined && { deadlineSeconds }),
    ttlSeconds: secondsIn(sent, 'ttlSeconds') ?? JOB_LIFETIMES.ttlSeconds,
    keepSeconds: secondsIn(sent, 'keepSeconds') ?? JOB_LIFETIMES.keepSeconds,
    ...((sent.has('ttlSeconds') || sent.has('keepSeconds')) && { hasOwnLifetime: true }),
    headers: headersIn(sent, context, dependsOn.length),
    payload,
    sealing: SEALING.NONE,
  };
}

export function bytesIn<N extends string>(sent: SentObject<N>, name: N): Uint8Array | undefined {
  const source = sent.source(name);
  return source?.scanner.bytes.subarray(source.start, source.scanner.skipValue(source.start));
}

/** Undefined when it is absent, null or empty. */
function textIn(sent: Sent, name: Name): string | undefined {
  const value = sent.get(name);
  if (value === undefined || value === '') return undefined;
  const text = readName(value);
  if (text?.isWellFormed() === true) return text;
  throw bad(`${name} must be a string of valid Unicode`);
}

function keyIn(sent: Sent, name: Name): string | undefined {
  const text = textIn(sent, name);
  if (text === undefined || utf8Size(text) <= JOB_LIMITS.keyBytes) return text;
  throw bad(`${name} may have at most ${JOB_LIMITS.keyBytes} bytes`);
}

function secondsIn(sent: Sent, name: Name): number | undefined {
  if (!sent.has(name)) return undefined;
  const seconds = readInteger(sent.get(name)) ?? 0;
  if (seconds >= 1 && seconds <= KV_LIMITS.ttlSeconds) return seconds;
  throw bad(`${name} must be a whole number from 1 to ${KV_LIMITS.ttlSeconds}`);
}

function delayIn(sent: Sent, { timerLimits = TIMER_LIMITS_DEFAULT }: TimersContext): number {
  const delayMs = readNumber(sent.get('delayMs') ?? 0);
  if (delayMs === undefined) throw bad('delayMs must be a number of milliseconds');
  const delayMsMax = timerLimits.horizonSeconds * 1000;
  if (delayMs <= delayMsMax) return Math.max(0, Math.ceil(delayMs * 1000));
  const message = `delayMs may be at most ${delayMsMax}: submit it later, or raise QUEEN_TIMERS_MAX_HORIZON_S`;
  throw new BrokerError('timer_horizon_exceeded', message);
}

function delayMaxIn(sent: Sent, delayUs: number): Pick<JobItem, 'delayUsMax'> | undefined {
  if (!sent.has('maxDelayMs')) return undefined;
  const delayUsMax = Math.ceil((readNumber(sent.get('maxDelayMs')) ?? 0) * 1000);
  if (readBoolean(sent.get('followUp')) !== true) throw bad('maxDelayMs needs followUp: set it');
  if (Number.isSafeInteger(delayUsMax) && delayUsMax >= Math.max(1, delayUs)) return { delayUsMax };
  throw bad('maxDelayMs must be a positive number of milliseconds, and at least delayMs');
}

function dependenciesIn(sent: Sent): string[] {
  if (!sent.has('dependsOn')) return [];
  const source = sent.source('dependsOn')!;
  const elements = isArrayAt(source) ? elementsOf(source, JOB_LIMITS.dependencies) : undefined;
  const ids = elements?.map((it) => readName(scalarOf(it)) ?? '');
  if (ids?.every(isJobId) === true) return ids;
  throw bad(
    `dependsOn must be an array of at most ${JOB_LIMITS.dependencies} job ids, each of ${ID_FORM}`,
  );
}

/** The default adds no field, because members of release 0.5.0 get the command too. */
function missingDependencyIn(sent: Sent): Pick<JobItem, 'missingDependency'> | undefined {
  const choice = sent.get('missingDependency') ?? 'refuse';
  if (choice === 'refuse') return undefined;
  if (choice === 'fail') return { missingDependency: choice };
  throw bad('missingDependency must be "refuse" or "fail"');
}

function ifIndependentIn(sent: Sent): Pick<JobItem, 'ifIndependent'> | undefined {
  const ifIndependent = readBoolean(sent.get('ifIndependent') ?? false);
  if (ifIndependent === undefined) throw bad('ifIndependent must be true or false');
  return ifIndependent ? { ifIndependent } : undefined;
}

function debounceIn(sent: Sent): Pick<JobItem, 'skipsDebounce'> | undefined {
  const debounce = readBoolean(sent.get('debounce') ?? true);
  if (debounce === undefined) throw bad('debounce must be true or false');
  return debounce ? undefined : { skipsDebounce: true };
}

function followUpIn(
  sent: Sent,
  dependsOn: readonly string[],
): Pick<JobItem, 'followUp'> | undefined {
  const followUp = readBoolean(sent.get('followUp') ?? false);
  if (followUp === undefined) throw bad('followUp must be true or false');
  if (!followUp) return undefined;
  if (keyIn(sent, 'key') === undefined) throw bad('followUp needs a key: set one');
  if (dependsOn.length > 0) throw bad('followUp cannot be combined with dependsOn: omit one');
  return { followUp };
}

function headersIn(
  sent: Sent,
  { headerLimits = HEADER_LIMITS_DEFAULT }: TimersContext,
  dependencies: number,
): Uint8Array {
  const json = bytesIn(sent, 'headers');
  const stored = json === undefined ? NO_HEADERS : parseHeaders(json, headerLimits);
  if (typeof stored === 'string') throw bad(`headers ${stored}`);
  return dependencies === 0
    ? stored
    : withHeader(stored, 'queen-job-dependencies', String(dependencies));
}
