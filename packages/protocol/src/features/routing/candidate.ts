// Tests stored messages against filters. A message is decrypted and scanned only if a filter needs it, and then once.

import { decodeUtf8, encodeUtf8, formatUuid } from '@queen-ts/base';
import { BlockReader } from '../../block/block-reader.ts';
import { hasOriginalId, headersJson, headersSizeAt } from '../../block/message-headers.ts';
import { isSealed, NO_OPENER, SealBindings } from '../../block/sealing.ts';
import type { PayloadOpener } from '../../block/sealing.ts';
import { MINTED_TXN } from '../../commands/commands.ts';
import { Container, pathOf, PayloadFields } from './payload-fields.ts';
import { wantedValues } from './stored-numbers.ts';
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
  #data: PayloadFields | undefined = undefined;
  #hasData = false;
  #headers: unknown = UNREAD;

  moveTo(ordinal: number): void {
    this.block.seek(ordinal);
    this.ordinal = ordinal;
    this.#payload = undefined;
    this.#hasData = false;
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
    this.#data ??= new PayloadFields();
    if (!this.#hasData) this.#data.reset(this.payload.length === 0 ? NULL : this.payload);
    this.#hasData = true;
    return this.#data;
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
    return this.data.numberText(pathOf(field));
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

export type Filter = (message: Fields) => boolean;

/** Compiles a valid filter. */
export function filterOf(where: Where): Filter {
  const tests = where.map((condition): Filter => {
    const [read, holds] = [fieldReader(condition.field), testOf(condition)];
    return (message) => {
      const value = read(message);
      return value !== undefined && holds(value, message);
    };
  });
  return tests.length === 1 ? tests[0]! : (message) => tests.every((test) => test(message));
}

/** Returns a function that reads a valid field, as {@link PayloadFields.read} does. */
export function fieldReader(field: string): (message: Fields) => unknown {
  if (field.startsWith('headers.')) {
    const name = field.slice('headers.'.length);
    return ({ headers }) => (headers && Object.hasOwn(headers, name) ? headers[name] : undefined);
  }
  if (!field.startsWith('data')) return (message) => message[field as keyof Fields];
  const path = pathOf(field);
  return (message) => message.data.read(path);
}

type Test = (found: unknown, message: Fields) => boolean;

function testOf(condition: Condition): Test {
  const { op, value } = condition;
  const wanted = wantedValues(condition);
  const isWanted: Test = (found, message) =>
    found instanceof Container
      ? wanted.some((it) => message.data.isEqual(found, it))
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
