// Reads timer operations: the body of `POST /api/v1/timers`, and the `timers` of a transaction.

import { ByteWriter, utf8Size } from '@queen-ts/base';
import { HEADER_LIMITS_DEFAULT, parseHeaders } from '../../block/message-headers.ts';
import type { HeaderLimits } from '../../block/message-headers.ts';
import { SEALING } from '../../block/sealing.ts';
import type { Id128 } from '../../commands/ids.ts';
import { BrokerError } from '../../errors.ts';
import { InputError } from '../../input/input-error.ts';
import { nameBudgetError } from '../../input/names.ts';
import { nameWarning } from '../../input/odd-names.ts';
import { operationsOf, scanBody } from '../../input/operation-list.ts';
import { elementsOf, FieldNames, SentObject } from '../../input/sent-object.ts';
import type { JsonSource } from '../../input/sent-object.ts';
import { readBoolean, readName, readNumber } from '../../input/values.ts';
import type { Findings } from '../../input/warning.ts';
import { JsonScanner } from '../../json/scanner.ts';
import { shown } from '../../json/shown.ts';
import { stringAt } from '../../json/strings.ts';
import { refuseSub } from '../../messaging/push/request.ts';
import { defaultPartition } from '../pools/default-partition.ts';
import { priorityOf } from '../pools/priority.ts';
import { decodeBase64 } from './base64.ts';
import type { ScheduleOperation, TimerAddress, TimerOperation, TimersCommand } from './feature.ts';

/** The limits that an operator may change. */
export interface TimerLimits {
  readonly horizonSeconds: number;
  /** Of one payload, decoded and decompressed. */
  readonly payloadBytesMax: number;
  readonly operationsMax: number;
}

/** Defaults of the `QUEEN_TIMERS_MAX_*` variables. */
export const TIMER_LIMITS_DEFAULT: TimerLimits = {
  horizonSeconds: 90 * 86_400,
  payloadBytesMax: 1024 * 1024,
  operationsMax: 256,
};

/** All payloads of one request, decoded and decompressed. */
export const TIMER_REQUEST_BYTES_MAX = 16 * 1024 * 1024;

const KEY_BYTES_MAX = 512;
const TXN_BYTES_MAX = 1024;

const [LF, CR] = [0x0a, 0x0d];
const NO_HEADERS = new Uint8Array(0);

const FIELDS = new FieldNames([
  'op',
  'queue',
  'timerKey',
  'partition',
  'delayMs',
  'txn',
  'payload',
  'payloadZstd',
  'encrypted',
  'headers',
  'priority',
]);

type Field = (typeof FIELDS.names)[number];

/** Fields that the broker sets. */
const SERVER_OWNED = /^(_|(producerSub|messageId|deliverAt|attempts|tenant|tenantId)$)/;

/** The settings of a node that parsing depends on. */
export interface TimerSettings {
  readonly headerLimits?: HeaderLimits | undefined;
  readonly timerLimits?: TimerLimits | undefined;
  /** Decompresses a payload with `payloadZstd`. Absent: such payloads are refused. */
  readonly unzstd?:
    ((bytes: Uint8Array, sizeMax: number) => Uint8Array | 'invalid' | 'too_large') | undefined;
}

/** What parsing depends on besides the body. */
export interface TimersContext extends TimerSettings {
  readonly mintIds: (count: number) => Id128;
  readonly producerSub: string | null;
  readonly tenant: string;
}

/** The 400 of a request for timers. */
export function badTimers(reason: string, detail: string): InputError {
  return new InputError('timers_bad_request', reason, detail);
}

/** Reads a body: an array of operations, or an object with `operations`. Throws BrokerError. */
export function parseTimers(
  body: Uint8Array,
  context: TimersContext,
  findings?: Findings,
): TimersCommand {
  const fail = (detail: string): InputError => badTimers('timers_bad_body', detail);
  const array = operationsOf(scanBody(body, fail), fail);
  const command = readTimerOperations(array, 'operations', context);
  if (findings !== undefined) {
    findings.needsReview = array.scanner.needsReview || command.operations.some(hasOddName);
  }
  return command;
}

/** Reads an array of operations that errors call `field`. Keeps nothing of the body. Throws BrokerError. */
export function readTimerOperations(
  array: JsonSource,
  field: string,
  context: TimersContext,
): TimersCommand {
  const { producerSub, timerLimits = TIMER_LIMITS_DEFAULT } = context;
  const refusal = refuseSub(producerSub);
  if (refusal !== undefined) throw new BrokerError(refusal.code, refusal.message);
  const elements = elementsOf(array, timerLimits.operationsMax);
  if (elements === undefined) {
    const detail = `${field} may have at most ${timerLimits.operationsMax} elements: split the request`;
    throw badTimers('timers_too_many_ops', detail);
  }
  const shared: OperationContext = {
    tenantBytes: utf8Size(context.tenant),
    headerLimits: context.headerLimits ?? HEADER_LIMITS_DEFAULT,
    timerLimits,
    unzstd: context.unzstd,
    payloadScanner: new JsonScanner(),
    payloads: new ByteWriter({
      capacity: Math.ceil((array.scanner.position - array.start) * 0.75),
    }),
  };
  const reader = new OperationReader(field, shared);
  const keysByQueue = new Map<string, Set<string>>();
  let payloadBytes = 0;
  const operations = elements.map((source, i) => {
    const operation = reader.read(source, i);
    const keys = keysByQueue.get(operation.queue) ?? new Set<string>();
    if (keys.size === 0) keysByQueue.set(operation.queue, keys);
    if (keys.has(operation.timerKey)) {
      const detail = `${field}[${i}] repeats a queue and timerKey: send only one operation for each`;
      throw badTimers('timers_duplicate_key', detail);
    }
    keys.add(operation.timerKey);
    if (operation.op === 'schedule') payloadBytes += operation.payload.length;
    if (payloadBytes <= TIMER_REQUEST_BYTES_MAX) return operation;
    const detail = `the payloads of ${field} may total ${TIMER_REQUEST_BYTES_MAX} bytes: split the request`;
    throw new InputError('payload_too_large', 'timers_call_too_large', detail);
  });
  const idBase = context.mintIds(Math.max(1, operations.length));
  return { kind: 'timers', operations, idBase, producerSub };
}

/** Why a queue name or timer key can never name a timer, as the rest of a sentence; else undefined. */
export function timerNameProblem(name: string): string | undefined {
  if (name.includes('\0')) return 'must not contain the character NUL';
  if (!name.isWellFormed()) return 'has an unpaired surrogate: send valid Unicode';
  const size = utf8Size(name);
  return size > KEY_BYTES_MAX
    ? `has ${size} bytes: at most ${KEY_BYTES_MAX} are allowed`
    : undefined;
}

/** What the operations of one request share. */
interface OperationContext extends Pick<TimerSettings, 'unzstd'> {
  readonly tenantBytes: number;
  readonly headerLimits: HeaderLimits;
  readonly timerLimits: TimerLimits;
  readonly payloadScanner: JsonScanner;
  /** One buffer for the decoded payloads, which are at most three quarters of the array. */
  readonly payloads: ByteWriter;
}

/** Reads the operations of one array, one after the other. Every method throws InputError. */
class OperationReader {
  readonly #field: string;
  readonly #context: OperationContext;
  /** The operation that is being read. */
  #sent!: SentObject<Field>;
  #position = 0;

  constructor(field: string, context: OperationContext) {
    this.#field = field;
    this.#context = context;
  }

  get #place(): string {
    return `${this.#field}[${this.#position}]`;
  }

  /** To be called with positions 0, 1, 2, … */
  read(source: JsonSource, position: number): TimerOperation {
    this.#position = position;
    const isMoved = position > 0 && this.#sent.moveTo(source.start);
    const sent = isMoved ? this.#sent : SentObject.at(source, FIELDS);
    if (sent === undefined) throw badTimers('timers_bad_op', `${this.#place} must be an object`);
    this.#sent = sent;
    if (source.scanner.needsReview) refuseServerOwned(source, this.#place);
    const op = readName(this.#sent.get('op'))?.trim().toLowerCase();
    if (op !== 'schedule' && op !== 'reschedule' && op !== 'cancel') {
      throw this.#invalid('timers_bad_op', 'op', 'must be "schedule", "reschedule" or "cancel"');
    }
    const address = {
      queue: this.#name('queue', 'timers_queue_required'),
      timerKey: this.#name('timerKey', 'timers_key_required'),
    };
    const txn = this.#optionalText('txn');
    if (txn !== undefined && utf8Size(txn) > TXN_BYTES_MAX) {
      throw this.#invalid('timers_bad_op', 'txn', `may have at most ${TXN_BYTES_MAX} bytes`);
    }
    return op === 'cancel' ? { op, ...address, txn } : this.#schedule(address, txn);
  }

  #schedule({ queue, timerKey }: TimerAddress, txn: string | undefined): ScheduleOperation {
    const partition = this.#optionalText('partition') ?? defaultPartition(priorityOf(this.#sent));
    const tooLong = nameBudgetError({
      tenant: this.#context.tenantBytes,
      queue: utf8Size(queue),
      partition: utf8Size(partition),
      group: 0,
    });
    if (tooLong !== undefined) {
      throw new InputError('name_too_long', 'name_too_long', `${this.#place}.${tooLong}`);
    }
    if (this.#flag('encrypted')) {
      const text = 'is not supported: send the plain payload, and enable encryption on the queue';
      throw this.#invalid('timers_bad_op', 'encrypted', text);
    }
    return {
      op: 'schedule',
      queue,
      timerKey,
      partition,
      txn,
      delayUs: this.#delayUs(),
      priority: priorityOf(this.#sent),
      headers: this.#headers(),
      payload: this.#payload(),
      sealing: SEALING.NONE,
    };
  }

  #delayUs(): number {
    const delayMs = readNumber(this.#sent.get('delayMs'));
    if (delayMs === undefined) {
      const text = 'must be a number: the milliseconds from now until the timer fires';
      throw this.#invalid('timers_delay_required', 'delayMs', text);
    }
    const delayMsMax = this.#context.timerLimits.horizonSeconds * 1000;
    if (delayMs <= delayMsMax) return Math.max(0, Math.ceil(delayMs * 1000));
    const detail = `${this.#place}.delayMs may be at most ${delayMsMax}: schedule it later, or raise QUEEN_TIMERS_MAX_HORIZON_S`;
    throw new InputError('timer_horizon_exceeded', 'timer_horizon_exceeded', detail);
  }

  #headers(): Uint8Array {
    const source = this.#sent.source('headers');
    if (source === undefined) return NO_HEADERS;
    const { scanner, start } = source;
    const json = scanner.bytes.subarray(start, scanner.skipValue(start));
    const stored = parseHeaders(json, this.#context.headerLimits);
    if (typeof stored === 'string') throw this.#invalid('timers_bad_op', 'headers', stored);
    return stored;
  }

  /** A pop splices the payload into its response, so it must be JSON. */
  #payload(): Uint8Array {
    const text = this.#sent.utf8('payload');
    if (!this.#sent.has('payload') || text?.length === 0) {
      const what = 'is missing: send the JSON of the message in base64';
      throw this.#invalid('timers_payload_required', 'payload', what);
    }
    const sent = text && decodeBase64(dropLineBreaks(text), this.#context.payloads);
    if (sent === undefined) {
      const what = 'must be a string: the JSON of the message in base64';
      throw this.#invalid('timers_payload_not_base64', 'payload', what);
    }
    const payload = this.#flag('payloadZstd') ? this.#decompress(sent) : sent;
    const { timerLimits, payloadScanner: scanner } = this.#context;
    if (payload.length > timerLimits.payloadBytesMax) throw this.#payloadTooLarge();
    scanner.reset(payload);
    const start = scanner.skipSpace(0);
    const end = scanner.skipValue(start);
    if (end >= 0 && scanner.expectEnd(end)) {
      return end - start === payload.length ? payload : payload.subarray(start, end);
    }
    const what = `must decode to JSON, like the payload of a push: ${scanner.problem}`;
    throw this.#invalid('timers_payload_not_json', 'payload', what);
  }

  #decompress(sent: Uint8Array): Uint8Array {
    const payload = this.#context.unzstd?.(sent, this.#context.timerLimits.payloadBytesMax);
    if (payload instanceof Uint8Array) return payload;
    if (payload === 'too_large') throw this.#payloadTooLarge();
    const cause =
      payload === 'invalid' ? 'the payload is not Zstandard' : 'this node has no Zstandard';
    throw this.#invalid(
      'timers_bad_op',
      'payloadZstd',
      `is true, but ${cause}: send it uncompressed`,
    );
  }

  #payloadTooLarge(): InputError {
    const { payloadBytesMax } = this.#context.timerLimits;
    const detail = `${this.#place}.payload may decode to at most ${payloadBytesMax} bytes`;
    return new InputError('payload_too_large', 'timers_payload_too_large', detail);
  }

  #name(field: Field, reason: string): string {
    const name = readName(this.#sent.get(field)) ?? '';
    const problem = name === '' ? 'must be a non-empty string' : timerNameProblem(name);
    if (problem !== undefined) throw this.#invalid(reason, field, problem);
    return name;
  }

  /** Undefined when it is absent, null or empty. */
  #optionalText(field: Field): string | undefined {
    const value = this.#sent.get(field);
    if (value === undefined || value === '') return undefined;
    const text = readName(value);
    if (text?.isWellFormed() === true) return text;
    throw this.#invalid('timers_bad_op', field, 'must be a string of valid Unicode');
  }

  #flag(field: Field): boolean {
    const flag = readBoolean(this.#sent.get(field) ?? false);
    if (flag === undefined) throw this.#invalid('timers_bad_op', field, 'must be true or false');
    return flag;
  }

  #invalid(reason: string, field: Field, text: string): InputError {
    return badTimers(reason, `${this.#place}.${field} ${text}`);
  }
}

/** Works in place: a string with a line break had escapes, so `text` is a copy. */
function dropLineBreaks(text: Uint8Array): Uint8Array {
  if (!text.includes(LF) && !text.includes(CR)) return text;
  let size = 0;
  for (let at = 0; at < text.length; at++) {
    if (text[at] !== LF && text[at] !== CR) text[size++] = text[at]!;
  }
  return text.subarray(0, size);
}

function hasOddName(operation: TimerOperation): boolean {
  if (nameWarning('queue', operation.queue) !== undefined) return true;
  return operation.op === 'schedule' && nameWarning('partition', operation.partition) !== undefined;
}

function refuseServerOwned({ scanner, start }: JsonSource, place: string): void {
  for (
    let at = scanner.firstMember(start);
    at >= 0;
    at = scanner.nextMember(scanner.skipValue(at))
  ) {
    const name = stringAt(scanner.bytes, scanner.nameStart - 1, scanner.nameEnd + 1);
    if (!SERVER_OWNED.test(name)) continue;
    const remedy = name === 'deliverAt' ? 'send delayMs instead' : 'leave it out';
    const detail = `${place} has the field ${shown(name)}, which the broker sets: ${remedy}`;
    throw badTimers('timers_server_owned_field', detail);
  }
}
