// Conditions on a string without escapes, tested on its bytes. Decoding it would cost more than scanning the payload.

import { encodeUtf8 } from '@queen-ts/base';
import type { Condition } from './where-text.ts';

/** Receives the UTF-8 between the quotes. */
export type TextTest = (bytes: Uint8Array, from: number, size: number) => boolean;

/** Undefined if a string of the condition has no UTF-8. */
export function textTestOf({ op, value }: Condition): TextTest | undefined {
  const strings = (op === 'in' ? (value as unknown[]) : [value]).filter(
    (it) => typeof it === 'string',
  );
  if (!strings.every((it) => it.isWellFormed())) return undefined;
  if (strings.length === 0) return () => op === 'exists' || op === '!=';
  const texts = strings.map((it) => encodeUtf8(it)).sort((a, b) => compare(a, 0, a.length, b));
  const [text] = texts as [Uint8Array];
  if (op.endsWith('prefix'))
    return (bytes, from, size) =>
      (compare(bytes, from, Math.min(size, text.length), text) === 0) === (op === 'prefix');
  if (/^[<>]/.test(op)) {
    const [sign, orEqual] = [op.startsWith('<') ? -1 : 1, op.endsWith('=') ? 1 : 0];
    return (bytes, from, size) => sign * compare(bytes, from, size, text) + orEqual > 0;
  }
  const isWanted = op !== '!=';
  return (bytes, from, size) => has(texts, bytes, from, size) === isWanted;
}

function has(
  sorted: readonly Uint8Array[],
  bytes: Uint8Array,
  from: number,
  size: number,
): boolean {
  let low = 0;
  for (let high = sorted.length - 1; low < high;) {
    const middle = (low + high) >>> 1;
    if (compare(bytes, from, size, sorted[middle]!) > 0) low = middle + 1;
    else high = middle;
  }
  const text = sorted[low]!;
  // Ids and paths tend to differ at their end.
  if (text.length !== size || (size > 0 && text[size - 1] !== bytes[from + size - 1])) return false;
  return compare(bytes, from, size, text) === 0;
}

function compare(bytes: Uint8Array, from: number, size: number, text: Uint8Array): number {
  const common = Math.min(size, text.length);
  for (let at = 0; at < common; at += 1)
    if (bytes[from + at] !== text[at]) return bytes[from + at]! - text[at]!;
  return size - text.length;
}
