// Tests stored messages against filters. A message is decrypted and parsed only if a filter needs it, and then once.

import { decodeUtf8, formatUuid } from '@queen-ts/base';
import { BlockReader } from '../../block/block-reader.ts';
import { hasOriginalId, headersJson, headersSizeAt } from '../../block/message-headers.ts';
import { isSealed, NO_OPENER, SealBindings } from '../../block/sealing.ts';
import type { PayloadOpener } from '../../block/sealing.ts';
import { MINTED_TXN } from '../../commands/commands.ts';
import { wantedValues } from './stored-numbers.ts';
import type { Condition } from './where-text.ts';
import type { Where } from './where.ts';

const UNREAD = Symbol('unread');
const INDEX = /^\d+$/;
/** An escape, a quote or a number of JSON. */
const TOKEN = /\\.|"|-?\d[\d.eE+-]*/g;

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
  #data: unknown = UNREAD;
  #headers: unknown = UNREAD;

  moveTo(ordinal: number): void {
    this.block.seek(ordinal);
    this.ordinal = ordinal;
    this.#payload = undefined;
    this.#data = this.#headers = UNREAD;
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

  /** The parsed payload; undefined if it is not JSON. */
  get data(): unknown {
    if (this.#data === UNREAD) this.#data = this.payload.length === 0 ? null : parsed(this.payload);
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

  /** The source text of the number in a field of `data`. It parses the payload again, several times slower. */
  numberText(field: string): unknown {
    // A reviver does not get the source text in Node 20, so this puts every number in quotes.
    let isInString = false;
    const json = decodeUtf8(this.payload, 0, this.payload.length)!.replace(TOKEN, (token) => {
      if (token === '"') isInString = !isInString;
      return isInString || token === '"' ? token : `"${token}"`;
    });
    return field.split('.').slice(1).reduce(member, JSON.parse(json));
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
      return value !== undefined && holds(value);
    };
  });
  return tests.length === 1 ? tests[0]! : (message) => tests.every((test) => test(message));
}

/** Returns a function that reads a valid field. It returns undefined where the field is missing. */
export function fieldReader(field: string): (message: Fields) => unknown {
  if (field.startsWith('headers.')) {
    const name = field.slice('headers.'.length);
    return (message) => member(message.headers, name);
  }
  const [root, ...steps] = field.split('.');
  if (root !== 'data') return (message) => message[root as keyof Fields];
  return (message) => steps.reduce(member, message.data);
}

function member(value: unknown, key: string): unknown {
  if (typeof value !== 'object' || value === null) return undefined;
  if (Array.isArray(value)) return INDEX.test(key) ? value[Number(key)] : undefined;
  return Object.hasOwn(value, key) ? (value as Record<string, unknown>)[key] : undefined;
}

function testOf(condition: Condition): (found: unknown) => boolean {
  const { op, value } = condition;
  const wanted = wantedValues(condition);
  const isWanted = (found: unknown): boolean => wanted.some((it) => areEqual(it, found));
  const tests: Record<Condition['op'], (found: unknown) => boolean> = {
    exists: () => true,
    '=': isWanted,
    '!=': (found) => !isWanted(found),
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

/** The depth of `wanted` bounds the recursion. */
function areEqual(wanted: unknown, found: unknown): boolean {
  if (typeof wanted !== 'object' || wanted === null) return wanted === found;
  if (typeof found !== 'object' || found === null) return false;
  const members = Object.entries(wanted);
  return (
    Array.isArray(wanted) === Array.isArray(found) &&
    members.every(([key, it]) => areEqual(it, member(found, key))) &&
    members.length === Object.keys(found).length
  );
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
