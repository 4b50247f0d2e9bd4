// Turns one line of the input of `push` into a message.

import { JsonText } from '@queen-ts/client';
import { CliError } from '../conventions/exit.ts';
import { ExactNumber, isObject, stringifyJson } from '../conventions/json.ts';
import type { Line } from './lines.ts';

const ENVELOPE_FIELDS = ['data', 'payload', 'partition', 'transactionId', 'headers'];

/** Further fields in the output of `pop`, `tail` and `dlq list`, so that it can be pushed again. */
const OUTPUT_FIELDS = [
  'id queue offset messageId partitionId traceId producerSub createdAt consumerGroup leaseId',
  'deliveryAttempt receipt failureCount redelivered deliveredAt visibleAt remainingMs errorMessage',
  'retryCount failedAt mode reason firstDeliveredAt lastDeliveredAt lastError lastWorker',
].flatMap((names) => names.split(' '));

/** The options that shape a message. */
export interface ItemOptions {
  readonly envelope?: boolean;
  readonly partition?: string;
  readonly partitionKey?: string;
  readonly idKey?: string;
  readonly header?: Readonly<Record<string, string>>;
}

/** A message, and the line that it came from. */
export interface LineItem {
  readonly line: Line;
  readonly item: {
    readonly data: JsonText;
    readonly partition: string | undefined;
    readonly transactionId: string | undefined;
    readonly headers: Readonly<Record<string, string>> | undefined;
  };
}

/** Throws a CliError that says what is wrong with the line. Options win over the envelope. */
export function readItem(value: unknown, line: Line, options: ItemOptions): LineItem {
  const envelope = options.envelope === true ? readEnvelope(value) : undefined;
  const payload =
    envelope === undefined ? value : envelope['data' in envelope ? 'data' : 'payload'];
  const name = (key: string | undefined, field: string): string | undefined => {
    if (key !== undefined) return nameOf(fieldAt(payload, key), key);
    const given = envelope?.[field] ?? undefined;
    return given === undefined ? undefined : nameOf(given, field);
  };
  const headers = { ...readHeaders(envelope?.['headers'] ?? {}), ...options.header };
  const item = {
    data: new JsonText(envelope === undefined ? line.text : stringifyJson(payload)),
    partition: options.partition ?? name(options.partitionKey, 'partition'),
    transactionId: name(options.idKey, 'transactionId'),
    headers: Object.keys(headers).length === 0 ? undefined : headers,
  };
  return { line, item };
}

function readEnvelope(value: unknown): Record<string, unknown> {
  if (!isObject(value) || !('data' in value || 'payload' in value)) {
    throw new CliError('with --envelope, a line must be an object with the field "data"');
  }
  const isKnown = (key: string): boolean =>
    ENVELOPE_FIELDS.includes(key) || OUTPUT_FIELDS.includes(key);
  const unknown = Object.keys(value).find((key) => !isKnown(key));
  if (unknown === undefined) return value;
  throw new CliError(`an envelope has no field "${unknown}": use ${ENVELOPE_FIELDS.join(', ')}`);
}

function readHeaders(value: unknown): Record<string, string> {
  if (isObject(value) && Object.values(value).every((it) => typeof it === 'string')) {
    return value as Record<string, string>;
  }
  throw new CliError('"headers" must be an object of strings');
}

/** A field by its name, or by a path such as `customer.id`. */
function fieldAt(value: unknown, path: string): unknown {
  const member = (owner: unknown, key: string): unknown =>
    isObject(owner) && Object.hasOwn(owner, key) ? owner[key] : undefined;
  return member(value, path) ?? path.split('.').reduce(member, value);
}

function nameOf(value: unknown, field: string): string {
  if (value instanceof ExactNumber) return value.text;
  if (typeof value === 'number' || (typeof value === 'string' && value !== ''))
    return String(value);
  if (value === undefined) throw new CliError(`the field "${field}" is missing`);
  throw new CliError(`the field "${field}" must be a number or a string that is not empty`);
}
