// Turns one value of the input of `push` into a message.

import { JsonText } from '@queen-ts/client';
import { CliError } from '../conventions/exit.ts';
import { isObject, membersOf } from '../conventions/json.ts';
import { columnNamed } from './csv/columns.ts';

const ENVELOPE_FIELDS = ['data', 'payload', 'partition', 'transactionId', 'headers'];

/** Further fields in the output of `pop`, `tail`, `watch` and `dlq list`, so that it can be pushed again. */
const OUTPUT_FIELDS = [
  'id queue offset messageId partitionId traceId producerSub createdAt consumerGroup leaseId',
  'deliveryAttempt receipt failureCount redelivered deliveredAt visibleAt remainingMs errorMessage',
  'retryCount failedAt mode reason firstDeliveredAt lastDeliveredAt lastError lastWorker errorStack',
  'originalTransactionId position',
].flatMap((names) => names.split(' '));

/** The options that shape a message. */
export interface ItemOptions {
  readonly envelope?: boolean;
  readonly partition?: string;
  readonly partitionKey?: string;
  readonly idKey?: string;
  /** In milliseconds. */
  readonly delay?: number;
  readonly deliverAt?: string;
  readonly priority?: number;
  readonly header?: Readonly<Record<string, string>>;
}

/** A message. */
export interface Item {
  readonly data: JsonText;
  readonly partition: string | undefined;
  readonly transactionId: string | undefined;
  readonly headers: Readonly<Record<string, string>> | undefined;
  readonly delayMs: number | undefined;
  readonly deliverAt: string | undefined;
  readonly priority: number | undefined;
}

/** JSON that its reader has checked, and that is not parsed again. */
class CheckedJson extends JsonText {
  override readonly text: string;

  constructor(text: string) {
    super('0');
    this.text = text;
  }
}

/** Takes valid JSON text. Throws a CliError that says what is wrong with it. Options win over the envelope. */
export function readItem(text: string, options: ItemOptions, isCsv: boolean): Item {
  const envelope = options.envelope === true ? readEnvelope(text) : undefined;
  const payload = envelope?.get('data') ?? envelope?.get('payload') ?? text;
  const name = (key: string | undefined, field: string): string | undefined => {
    if (key !== undefined)
      return nameOf(fieldAt(payload, key) ?? (isCsv ? cellOf(payload, key) : undefined), key);
    const given = envelope?.get(field) ?? 'null';
    return given === 'null' ? undefined : nameOf(given, field);
  };
  const given = envelope?.get('headers');
  const headers =
    given === undefined
      ? options.header
      : { ...readHeaders(JSON.parse(given) ?? {}), ...options.header };
  return {
    data: new CheckedJson(payload),
    partition: options.partition ?? name(options.partitionKey, 'partition'),
    transactionId: name(options.idKey, 'transactionId'),
    headers: headers === undefined || Object.keys(headers).length === 0 ? undefined : headers,
    delayMs: options.delay,
    deliverAt: options.deliverAt,
    priority: options.priority,
  };
}

function readEnvelope(text: string): Map<string, string> {
  const members = membersOf(text);
  if (!members.has('data') && !members.has('payload')) {
    throw new CliError('with --envelope, a line must be an object with the field "data"');
  }
  const isKnown = (key: string): boolean =>
    ENVELOPE_FIELDS.includes(key) || OUTPUT_FIELDS.includes(key);
  const unknown = [...members.keys()].find((key) => !isKnown(key));
  if (unknown === undefined) return members;
  throw new CliError(`an envelope has no field "${unknown}": use ${ENVELOPE_FIELDS.join(', ')}`);
}

function readHeaders(value: unknown): Record<string, string> {
  if (isObject(value) && Object.values(value).every((it) => typeof it === 'string')) {
    return value as Record<string, string>;
  }
  throw new CliError('"headers" must be an object of strings');
}

/** The text of a field, by its name or by a path such as `customer.id`. */
function fieldAt(text: string, path: string): string | undefined {
  const member = (owner: string | undefined, key: string): string | undefined =>
    membersOf(owner ?? '').get(key);
  return member(text, path) ?? path.split('.').reduce(member, text);
}

function cellOf(row: string, column: string): string | undefined {
  const cells = membersOf(row);
  return cells.get(columnNamed(column, [...cells.keys()]) ?? column);
}

function nameOf(text: string | undefined, field: string): string {
  if (text === undefined) throw new CliError(`the field "${field}" is missing`);
  const value: unknown = JSON.parse(text);
  // 7.0 is the name 7, but a number that JavaScript may round keeps its digits.
  if (typeof value === 'number')
    return /[\d.]{16}|[eE][+-]?\d{3}/.test(text) ? text : String(value);
  if (typeof value === 'string' && value !== '') return value;
  throw new CliError(`the field "${field}" must be a number or a string that is not empty`);
}
