// Reads the items of a push and encodes them. A payload is serialized during the call, so a later
// change to the caller's object does not change the message.

import type { Settings } from '../core/options.ts';
import { invalidArgument, messageOf, QueenError } from '../errors.ts';
import { identifier, listOf } from '../input/arguments.ts';
import { payloadParser, stringifyExact } from '../input/exact-json.ts';
import { readHeaders } from '../input/headers.ts';
import type { MessageHeaders } from '../input/headers.ts';
import { otherKeys, wouldIgnore } from '../input/ignored-input.ts';
import { defaultPartition, readPriority } from '../input/priority.ts';
import { invalidPayload } from '../input/schema.ts';
import type { SchemaResult, StandardSchema } from '../input/schema.ts';
import { mintId } from '../platform/ids.ts';
import { readCondition, refuseCondition } from './condition.ts';
import { DELAY_KEYS, readDelay } from './delay.ts';
import type { Delay } from './delay.ts';
import type { PushEnvelope } from './push-types.ts';

/** An item that has been read. */
export interface Item {
  readonly queue: string;
  /** Undefined if the caller has named none; see {@link partitionOf}. */
  readonly partition: string | undefined;
  readonly payload: unknown;
  readonly transactionId: string;
  readonly isIdMinted: boolean;
  readonly traceId: string | undefined;
  readonly headers: MessageHeaders | undefined;
  readonly delay?: Delay;
  readonly expectedOffset?: number;
  /** Absent for 0. */
  readonly priority?: number;
}

/** Where the items of a call go unless they say otherwise. */
export interface Destination {
  readonly queue: string;
  readonly partition: string | undefined;
}

const ITEM_FRAME_LENGTH = '{"queue":"","partition":"","transactionId":"","payload":}'.length;

const ENVELOPE_KEYS = [
  'partition',
  'transactionId',
  'headers',
  ...DELAY_KEYS,
  'expectedOffset',
  'priority',
];

/** The keys of an envelope that are sent, by its payload key. Only a transaction stores a trace id. */
const SENT_KEYS = {
  push: {
    data: ['data', ...ENVELOPE_KEYS],
    payload: ['payload', ...ENVELOPE_KEYS],
  },
  transaction: {
    data: ['data', 'traceId', ...ENVELOPE_KEYS],
    payload: ['payload', 'traceId', ...ENVELOPE_KEYS],
  },
};

/** What to do about the keys of an envelope that cannot be stored. */
export const ENVELOPE_ADVICE =
  'an object with "data" or "payload" is an envelope; use send(payload, options) to store all of it, or remove these keys';

/** Reads the arguments of a `push()`. Throws `invalid_argument`, also for input that would not be stored. */
export function readItems(
  [input, extra]: readonly unknown[],
  destination: Destination,
  kind: keyof typeof SENT_KEYS,
): Item[] {
  if (extra !== undefined) {
    refuseCondition(extra, 'the second argument of push()');
    const advice = 'put options into each item, or use send(payload, options)';
    throw wouldIgnore('push()', ['its second argument'], advice);
  }
  return listOf(input).map((it) => {
    const item = readItem(it, destination);
    const envelope = it as PushEnvelope;
    if (item.payload === envelope) return item;
    const keys = otherKeys(envelope, SENT_KEYS[kind]['data' in envelope ? 'data' : 'payload']);
    if (keys !== undefined) throw wouldIgnore('push()', keys, ENVELOPE_ADVICE);
    return withPriority(withPlacement(item, readDelay(it as object), envelope), envelope.priority);
  });
}

/** Adds the priority, if it is above 0. Throws `invalid_argument`. */
export function withPriority(item: Item, given: unknown): Item {
  const priority = readPriority(given);
  return priority === undefined ? item : { ...item, priority };
}

/** Adds the delay or the condition, if there is one. Throws `invalid_argument`. */
export function withPlacement(item: Item, delay: Delay | undefined, options: PushEnvelope): Item {
  const expectedOffset = readCondition(options, delay !== undefined);
  if (expectedOffset !== undefined) return { ...item, expectedOffset };
  return delay === undefined ? item : { ...item, delay };
}

/** The partition of a message, by the broker's rule. An expected offset is one of `Default`. */
export function partitionOf(item: Item): string {
  return item.partition ?? defaultPartition(isConditional(item) ? undefined : item.priority);
}

/** Whether an item has an `expectedOffset`. */
export function isConditional({ expectedOffset }: Item): boolean {
  return expectedOffset !== undefined;
}

/** Reads one item of a call. Throws `invalid_argument`. */
export function readItem(input: unknown, destination: Destination): Item {
  if (typeof input !== 'object' || input === null || Array.isArray(input)) {
    throw invalidArgument('a push item must be an object: wrap other values as { data: value }');
  }
  return new ReadItem(input as Record<string, unknown>, destination);
}

/** A class, because V8 may allocate the objects of a literal in the old generation (ADR 0021). */
class ReadItem implements Item {
  readonly queue: string;
  readonly partition: string | undefined;
  readonly payload: unknown;
  readonly transactionId: string;
  readonly isIdMinted: boolean;
  readonly traceId: string | undefined;
  readonly headers: MessageHeaders | undefined;

  constructor(fields: Record<string, unknown>, destination: Destination) {
    const isEnvelope = 'data' in fields || 'payload' in fields;
    const partition = isEnvelope ? (fields['partition'] ?? undefined) : undefined;
    const id = fields['transactionId'] ?? '';
    const { traceId } = fields;
    this.queue = destination.queue;
    this.partition =
      partition === undefined ? destination.partition : identifier('partition', partition);
    this.payload = isEnvelope ? fields['data' in fields ? 'data' : 'payload'] : fields;
    this.transactionId = id === '' ? mintId() : identifier('transactionId', id);
    this.isIdMinted = id === '';
    this.traceId = typeof traceId === 'string' ? traceId : undefined;
    this.headers = isEnvelope ? readHeaders(fields['headers']) : undefined;
  }
}

/** A payload as JSON. Throws `invalid_payload`. */
export function encodePayload(payload: unknown): string {
  let text: string | undefined;
  try {
    text = stringifyExact(payload);
  } catch (cause) {
    const message = `the payload cannot be sent as JSON: ${messageOf(cause)}`;
    throw new QueenError('invalid_payload', message, { cause });
  }
  if (text !== undefined) return text;
  const message = `the payload cannot be sent as JSON: it is ${typeof payload}`;
  throw new QueenError('invalid_payload', message);
}

/** An item as JSON. `extra` is further members, each with a comma in front. */
export function encodeItem(item: Item, payloadText: string, extra = ''): string {
  const queue = JSON.stringify(item.queue);
  const partition = JSON.stringify(partitionOf(item));
  const id = item.isIdMinted ? `"${item.transactionId}"` : JSON.stringify(item.transactionId);
  const headers = item.headers === undefined ? '' : `,"headers":${JSON.stringify(item.headers)}`;
  const delay = item.delay === undefined ? '' : `,${JSON.stringify(item.delay).slice(1, -1)}`;
  const condition = isConditional(item) ? `,"expectedOffset":${item.expectedOffset}` : '';
  const priority = item.priority === undefined ? '' : `,"priority":${item.priority}`;
  return `{"queue":${queue},"partition":${partition},"transactionId":${id},"payload":${payloadText}${headers}${delay}${condition}${priority}${extra}}`;
}

/** The length of {@link encodeItem}, apart from escapes in names. */
export function encodedSize(item: Item, payloadText: string): number {
  const { queue, transactionId, headers } = item;
  const partition = partitionOf(item);
  const size =
    ITEM_FRAME_LENGTH + queue.length + partition.length + transactionId.length + payloadText.length;
  return headers === undefined ? size : size + `,"headers":${JSON.stringify(headers)}`.length;
}

/**
 * Validates payloads in the form that consumers will get, which is after a trip through JSON.
 * Throws `invalid_payload`; returns a promise only if the validator does.
 */
export function validatePayloads(
  schema: StandardSchema,
  payloadTexts: readonly string[],
  { parseJson }: Settings,
): Promise<void> | undefined {
  const parse = payloadParser(parseJson);
  const results = payloadTexts.map((text) => schema['~standard'].validate(parse(text)));
  if (results.some((result) => 'then' in result)) {
    return Promise.all(results.map(async (result) => result)).then(throwFirstIssue);
  }
  throwFirstIssue(results as SchemaResult<unknown>[]);
  return undefined;
}

function throwFirstIssue(results: readonly SchemaResult<unknown>[]): void {
  for (const { issues } of results) if (issues) throw invalidPayload(issues);
}
