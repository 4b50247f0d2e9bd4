// Tests stored messages against filters. A message is decrypted and scanned only if a filter needs it, and then once.

import { decodeUtf8, encodeUtf8, formatUuid } from '@queen-ts/base';
import { BlockReader } from '../../block/block-reader.ts';
import { hasOriginalId, headersJson, headersSizeAt } from '../../block/message-headers.ts';
import { isSealed, NO_OPENER, SealBindings } from '../../block/sealing.ts';
import type { PayloadOpener } from '../../block/sealing.ts';
import { MINTED_TXN } from '../../commands/commands.ts';
import { Field } from './field-tree.ts';
import { PayloadFields } from './payload-fields.ts';
import type { WantedField } from './payload-fields.ts';
import { wantedValues } from './stored-numbers.ts';
import { textTestOf } from './text-tests.ts';
import type { Condition } from './where-text.ts';
import type { Where } from './where.ts';

const UNREAD = Symbol('unread');
const NULL = encodeUtf8('null');

/** One message at a time. Set the names, open {@link block}, and call {@link moveTo}. */
export class Candidate {
  readonly block = new BlockReader();
  opener: PayloadOpener = NO_OPENER;
  queue = '';
  partition = '';
  /** The log index of the block. */
  position = 0;
  ordinal = 0;
  #payload: Uint8Array | undefined = undefined;
  /** Scans the payloads. */
  fields: PayloadFields;
  #data: PayloadFields | undefined = undefined;
  #headers: unknown = UNREAD;

  constructor(fields: PayloadFields = new PayloadFields()) {
    this.fields = fields;
  }

  /** @param scanned the fields of this message, if they were scanned in steps. */
  moveTo(ordinal: number, scanned?: PayloadFields): void {
    this.block.seek(ordinal);
    this.ordinal = ordinal;
    this.#payload = undefined;
    this.#data = scanned;
    this.#headers = UNREAD;
  }

  /** In their stored form; empty without any. */
  get storedHeaders(): Uint8Array {
    const { bytes, payloadStart, payloadLength } = this.block;
    return bytes.subarray(
      payloadStart,
      payloadStart + headersSizeAt(bytes, payloadStart, payloadLength),
    );
  }

  /** The payload as it was pushed. Throws as {@link PayloadOpener.open} does. */
  get payload(): Uint8Array {
    if (this.#payload !== undefined) return this.#payload;
    const { bytes, payloadStart: start, payloadLength: size } = this.block;
    const stored = bytes.subarray(start + headersSizeAt(bytes, start, size), start + size);
    this.#payload = isSealed(this.block)
      ? this.opener.open(stored, this.bindingIn(this.queue, this.partition))
      : stored;
    return this.#payload;
  }

  /** The fields of the payload. An empty one is null. */
  get data(): PayloadFields {
    if (this.#data === undefined)
      this.fields.reset(this.payload.length === 0 ? NULL : this.payload);
    return (this.#data ??= this.fields);
  }

  get headers(): Readonly<Record<string, string>> | undefined {
    if (this.#headers === UNREAD) {
      const stored = this.storedHeaders;
      const json = headersJson(stored);
      if (!hasOriginalId(stored)) this.#headers = stored.length === 0 ? undefined : parsed(json);
      else this.#headers = JSON.parse(`{"id":${decodeUtf8(json, 0, json.length)!}}`).headers;
    }
    return this.#headers as Record<string, string> | undefined;
  }

  get transactionId(): string {
    const { bytes, txnStart, txnLength } = this.block;
    if (txnLength === MINTED_TXN) return formatUuid(this.block.messageId(this.ordinal));
    return decodeUtf8(bytes, txnStart, txnStart + txnLength) ?? '';
  }

  get offset(): number {
    return this.block.baseOffset + this.ordinal;
  }

  /** The source text of the number in a field of `data`. */
  numberText(field: string): string {
    return this.data.numberText(field);
  }

  /** What the sealed payload is bound to in this partition. */
  bindingIn(queue: string, partition: string): Uint8Array {
    const { bytes, txnStart, txnLength } = this.block;
    const bindings = new SealBindings(queue, partition);
    if (txnLength === MINTED_TXN) return bindings.minted(this.block.messageId(this.ordinal));
    return bindings.given(bytes.subarray(txnStart, txnStart + txnLength));
  }
}

/** What a filter can look at. */
type Fields = Pick<
  Candidate,
  'queue' | 'partition' | 'transactionId' | 'offset' | 'position' | 'data' | 'headers'
>;

export interface Filter {
  (message: Fields): boolean;
  /** What it reads of a payload. */
  readonly fields?: readonly WantedField[];
  /** Tests only the conditions that do not need the payload. */
  readonly mayMatch?: (message: Fields) => boolean;
}

/** Compiles a valid filter. */
export function filterOf(where: Where): Filter {
  const ofData = where.filter(({ field }) => field.startsWith('data'));
  const others = where.filter((it) => !ofData.includes(it));
  const fields = ofData.map((it) => ({
    path: it.field,
    containers: wantedValues(it).filter(isContainer),
  }));
  return Object.assign(allOf([...others, ...ofData]), { fields, mayMatch: allOf(others) });
}

function allOf(where: Where): Filter {
  const tests = where.map(conditionOf);
  return tests.length === 1 ? tests[0]! : (message) => tests.every((test) => test(message));
}

function conditionOf(condition: Condition): Filter {
  const { field: path } = condition;
  const [read, holds] = [fieldReader(path), testOf(condition)];
  const holdsText = path.startsWith('data') ? textTestOf(condition) : undefined;
  if (holdsText === undefined) {
    return (message) => {
      const value = read(message);
      return value !== undefined && holds(value, message);
    };
  }
  return (message) => {
    const { data } = message;
    const field = data.find(path);
    if (field === undefined) return false;
    if (field.isPlainText)
      return holdsText(data.bytes, field.start + 1, field.end - field.start - 2);
    return holds(data.valueAt(field), message);
  };
}

function isContainer(value: unknown): boolean {
  return typeof value === 'object' && value !== null;
}

/** Returns a function that reads a valid field, as {@link PayloadFields.read} does. */
export function fieldReader(field: string): (message: Fields) => unknown {
  if (field.startsWith('headers.')) {
    const name = field.slice('headers.'.length);
    return ({ headers }) => (headers && Object.hasOwn(headers, name) ? headers[name] : undefined);
  }
  if (!field.startsWith('data')) return (message) => message[field as keyof Fields];
  return (message) => message.data.read(field);
}

type Test = (found: unknown, message: Fields) => boolean;

function testOf(condition: Condition): Test {
  const { op, value } = condition;
  const wanted = wantedValues(condition);
  const containers = wanted.filter(isContainer);
  const isWanted: Test = (found, message) =>
    found instanceof Field
      ? containers.some((it) => message.data.isEqual(found, it))
      : wanted.includes(found);
  const tests: Record<Condition['op'], Test> = {
    exists: () => true,
    '=': isWanted,
    '!=': (found, message) => !isWanted(found, message),
    in: isWanted,
    prefix: (found) => typeof found === 'string' && found.startsWith(value as string),
    '!prefix': (found) => typeof found === 'string' && !found.startsWith(value as string),
    '<': (found) => compare(found, value) < 0,
    '<=': (found) => compare(found, value) <= 0,
    '>': (found) => compare(found, value) > 0,
    '>=': (found) => compare(found, value) >= 0,
  };
  return tests[op];
}

/** NaN unless both are numbers or both are strings. Code points have the order of UTF-8. */
function compare(a: unknown, b: unknown): number {
  if (typeof a === 'number' && typeof b === 'number') return a - b;
  if (typeof a !== 'string' || typeof b !== 'string') return NaN;
  let at = 0;
  while (at < a.length && a[at] === b[at]) at += 1;
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1);
}

function parsed(json: Uint8Array): unknown {
  try {
    return JSON.parse(decodeUtf8(json, 0, json.length) ?? '');
  } catch {
    return undefined;
  }
}
