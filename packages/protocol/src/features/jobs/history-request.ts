// Reads the bodies of `POST /jobs/steps` and `POST /jobs/:id/events`. Every function throws BrokerError.

import { concatBytes, encodeUtf8, utf8Size } from '@queen-ts/base';
import { BrokerError } from '../../errors.ts';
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
import type { TimersContext } from '../timers/request.ts';
import { JOB_LIMITS, STACK_MARK } from './convention.ts';
import type { JobsCommand } from './feature.ts';
import type { HistoryWrite, JobEventCommand, SentEntry } from './history.ts';
import { bytesIn, isOddlyNamed, readSources } from './request.ts';

const BODY = new FieldNames(['jobs']);
const WRITE = new FieldNames([
  'id',
  'leaseId',
  'receipt',
  'from',
  'epoch',
  'entries',
  'dueMs',
  'suspend',
  'undos',
]);
const ENTRY = new FieldNames([
  'kind',
  'name',
  'event',
  'events',
  'undo',
  'input',
  'error',
  'skipped',
  'delayMs',
  'job',
  'final',
  'cancellable',
  'idempotencyKey',
]);
const ERROR = new FieldNames(['name', 'code', 'message', 'stack']);
const EVENT = new FieldNames(['name', 'data', 'id']);

const WAKE_EVENT = 'queen:wake';

/** Ten years. */
const DELAY_MS_MAX = 3650 * 86_400_000;

const ID_LENGTH_MAX = 128;
const KEY_LENGTH_MAX = 2048;
const INPUT_LENGTH_MAX = 64;

/** What the error of a job keeps of each part of a worker's error. */
const ERROR_LENGTH_MAX = 4096;

type Entry = SentObject<typeof ENTRY extends FieldNames<infer Name> ? Name : never>;

const bad = (message: string): BrokerError => new BrokerError('bad_body', message);

/** An item of the request. `holder` is its receipt or lease id, and `children` has one job for each `call` entry. */
export interface SentWrite {
  readonly write: HistoryWrite;
  readonly holder: string | undefined;
  readonly children: JobsCommand | undefined;
  /** Whether it only reads, for a worker that would go on past an `abort`. */
  readonly ignoresAbort: boolean;
}

/** The entries point into the body. */
export function parseWrites(
  body: Uint8Array,
  context: TimersContext,
  findings: Findings,
): SentWrite[] {
  const source = scanBody(body, bad);
  const items = listIn(SentObject.at(source, BODY)?.source('jobs'), 'jobs');
  const room = { entries: JOB_LIMITS.entriesPerRequest, children: JOB_LIMITS.perRequest };
  const writes = items.map((it, i) => at(`jobs[${i}]`, () => readWrite(it, context, room)));
  findings.needsReview =
    source.scanner.needsReview || writes.some((it) => it.children?.items.some(isOddlyNamed));
  return writes;
}

function readWrite(
  source: JsonSource,
  context: TimersContext,
  room: { entries: number; children: number },
): SentWrite {
  const sent = objectAt(source, WRITE);
  const id = readName(sent.get('id'));
  if (id === undefined || id.length > ID_LENGTH_MAX) throw bad('id must be the id of a job');
  const suspends = flagIn(sent, 'suspend');
  const jobs: JsonSource[] = [];
  const sources = sent.has('entries') ? listIn(sent.source('entries'), 'entries') : [];
  const entries = sources.map((it, i) => at(`entries[${i}]`, () => readEntry(it, jobs)));
  if ((room.entries -= entries.length) < 0 || (room.children -= jobs.length) < 0) {
    const limits = `${JOB_LIMITS.entriesPerRequest} entries and ${JOB_LIMITS.perRequest} calls`;
    throw new BrokerError('too_large', `entries: a request may have ${limits}: split it`);
  }
  const blockedAt = entries.findIndex(({ kind }) => kind === 'blocked');
  if (blockedAt >= 0 && !(suspends && blockedAt === entries.length - 1))
    throw bad(`entries[${blockedAt}] blocks the job: send it last, and with "suspend": true`);
  const dueMs = countIn(sent, 'dueMs');
  const holder = sent.get('receipt') ?? sent.get('leaseId');
  const isWrite = suspends || entries.length > 0 || dueMs !== undefined;
  if (isWrite && typeof holder !== 'string')
    throw bad('leaseId is missing: send the "leaseId" or "receipt" of the job\'s message');
  return {
    write: {
      id,
      from: countIn(sent, 'from') ?? 0,
      epoch: countIn(sent, 'epoch'),
      entries,
      dueMs,
      suspends,
    },
    holder: isWrite ? (holder as string) : undefined,
    ignoresAbort: !flagIn(sent, 'undos') && !isWrite,
    children: jobs.length > 0 ? readSources(jobs, context, 'children') : undefined,
  };
}

/** Adds the job of a `call` to `jobs`. */
function readEntry(source: JsonSource, jobs: JsonSource[]): SentEntry {
  const sent = objectAt(source, ENTRY);
  const { scanner, start } = source;
  const json = scanner.bytes.subarray(start, scanner.skipValue(start));
  const kind = sent.get('kind');
  const plain = { json, delayMs: undefined };
  switch (kind) {
    case 'run':
    case 'sleep':
    case 'wait': {
      nameIn(sent, 'name');
      if (kind === 'wait') checkEvents(sent);
      const delayMs = kind === 'sleep' || sent.has('delayMs') ? delayIn(sent) : undefined;
      return { kind: kind === 'run' && delayMs !== undefined ? 'attempt' : 'step', json, delayMs };
    }
    case 'call':
      return readCall(sent, jobs);
    case 'start':
      nameIn(sent, 'name');
      return { kind, ...plain, ...marksOfStep(sent) };
    case 'undo':
      nameIn(sent, 'name');
      if (sent.has('delayMs')) return { kind: 'undoAttempt', json, delayMs: delayIn(sent) };
      if (sent.has('error')) return { kind: 'undoAttempt', ...plain };
      return { kind, ...plain, isSkipped: flagIn(sent, 'skipped') || undefined };
    case 'failure':
      return { kind: flagIn(sent, 'final') ? 'final' : kind, ...plain };
    case 'abort':
      return { kind, ...plain, error: sent.has('error') ? errorIn(sent) : undefined };
    case 'blocked':
      return { kind, json, delayMs: delayIn(sent), error: errorIn(sent) };
    case 'cancelCalls':
      return { kind, ...plain };
    case 'interrupt':
    case 'input':
      return { kind: 'note', ...plain };
    default:
      throw bad(
        'kind must be run, sleep, wait, call, start, undo, failure, abort, cancelCalls, blocked, interrupt or input',
      );
  }
}

function readCall(sent: Entry, jobs: JsonSource[]): SentEntry {
  const name = nameIn(sent, 'name');
  if (!sent.has('job')) throw bad('job is missing: send the child, as in a submit');
  jobs.push(sent.source('job')!);
  const marks = marksOfStep(sent);
  const input = textIn(sent, 'input', INPUT_LENGTH_MAX);
  const cancellable = marks.isSpared && false;
  const stored = JSON.stringify({ kind: 'call', name, cancellable, input, undo: marks.hasUndo });
  return {
    kind: 'call',
    json: encodeUtf8(stored),
    delayMs: undefined,
    idempotencyKey: textIn(sent, 'idempotencyKey', KEY_LENGTH_MAX),
    hasInput: input !== undefined || undefined,
    ...marks,
  };
}

function marksOfStep(sent: Entry): Pick<SentEntry, 'isSpared' | 'hasUndo'> {
  return {
    isSpared: !flagIn(sent, 'cancellable', true) || undefined,
    hasUndo: flagIn(sent, 'undo') || undefined,
  };
}

function checkEvents(sent: Entry): void {
  if (!sent.has('events')) return void nameIn(sent, 'event');
  if (sent.has('event')) throw bad('event and events exclude each other: omit one');
  const { eventsPerWait, stepNameBytes } = JOB_LIMITS;
  const source = sent.source('events')!;
  const names = isArrayAt(source) ? elementsOf(source, eventsPerWait) : undefined;
  if (!names?.length || !names.every((it) => isName(readName(scalarOf(it)))))
    throw bad(`events must have 1 to ${eventsPerWait} strings of 1 to ${stepNameBytes} bytes`);
}

function delayIn(sent: Entry): number {
  const delayMs = readNumber(sent.get('delayMs')) ?? Infinity;
  if (delayMs <= DELAY_MS_MAX) return Math.max(0, Math.ceil(delayMs));
  throw bad('delayMs must be a number of milliseconds, up to ten years');
}

function errorIn(sent: Entry): string {
  const error = sent.has('error') ? SentObject.at(sent.source('error')!, ERROR) : undefined;
  const [name, code, message, stack] = (['name', 'code', 'message', 'stack'] as const).map((it) => {
    const value = error?.get(it);
    return typeof value === 'string' ? value.slice(0, ERROR_LENGTH_MAX) : undefined;
  });
  if (name === undefined || message === undefined)
    throw bad('error must be an object with the strings "name" and "message"');
  return `${name}${code ? ` [${code}]` : ''}: ${message}${stack ? STACK_MARK + stack : ''}`;
}

/** Reads an event for job `id`. `sender` is the caller's subject. */
export function parseEvent(
  body: Uint8Array,
  id: string,
  sender: string | null = null,
): JobEventCommand {
  const sent = SentObject.at(scanBody(body, bad), EVENT);
  if (sent === undefined) throw bad('the body must be an object: send {"name":"…","data":…}');
  const event = nameIn(sent, 'name');
  const isWake = event === WAKE_EVENT || undefined;
  if (event.startsWith('queen:') && !isWake)
    throw bad('name starts with "queen:", which is reserved: choose another');
  const head = JSON.stringify({ kind: 'event', event, sender: sender ?? undefined }).slice(0, -1);
  const data = bytesIn(sent, 'data');
  const json = data
    ? concatBytes([encodeUtf8(`${head},"data":`), data, encodeUtf8('}')])
    : encodeUtf8(`${head}}`);
  const eventId = sent.has('id') ? nameIn(sent, 'id') : undefined;
  return { kind: 'jobEvent', id, json, eventId, isWake };
}

/** Puts the place of a value in front of its error. */
function at<T>(place: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    const joint = error.message.startsWith('must') ? ' ' : '.';
    throw new BrokerError(error.code, `${place}${joint}${error.message}`);
  }
}

function objectAt<N extends string>(source: JsonSource, fields: FieldNames<N>): SentObject<N> {
  const sent = SentObject.at(source, fields);
  if (sent === undefined) throw bad('must be an object');
  return sent;
}

function listIn(source: JsonSource | undefined, name: string): JsonSource[] {
  const list = source && isArrayAt(source) ? elementsOf(source, JOB_LIMITS.perRequest) : undefined;
  if (list !== undefined) return list;
  throw bad(`${name} must be an array of at most ${JOB_LIMITS.perRequest} objects`);
}

function nameIn<N extends string>(sent: SentObject<N>, field: N): string {
  const name = readName(sent.get(field));
  if (isName(name)) return name;
  throw bad(`${field} must be a string of 1 to ${JOB_LIMITS.stepNameBytes} bytes`);
}

function isName(name: string | undefined): name is string {
  return (
    Boolean(name?.isWellFormed()) && name !== '' && utf8Size(name!) <= JOB_LIMITS.stepNameBytes
  );
}

function textIn(sent: Entry, field: 'input' | 'idempotencyKey', max: number): string | undefined {
  const text = readName(sent.get(field));
  if (!sent.has(field) || (text?.length ?? Infinity) <= max) return text;
  throw bad(`${field} must be a text of 1 to ${max} characters`);
}

function flagIn<N extends string>(sent: SentObject<N>, field: N, fallback = false): boolean {
  const flag = readBoolean(sent.get(field) ?? fallback);
  if (flag === undefined) throw bad(`${field} must be true or false`);
  return flag;
}

function countIn<N extends string>(sent: SentObject<N>, field: N): number | undefined {
  if (!sent.has(field)) return undefined;
  const count = readInteger(sent.get(field)) ?? -1;
  if (count >= 0 && count < 2 ** 43) return count;
  throw bad(`${field} must be a whole number that is not negative`);
}
