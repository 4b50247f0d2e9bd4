// The keys of ordered tables: a tenant and further parts, joined by NUL bytes. They sort by tenant and
// then part by part. The default tenant is spelled as the empty string.
//
// In a text before the last part, NUL is stored as the byte 0xC0, which UTF-8 never uses. So two lists of as many
// texts never share a key, and no name is a prefix of another name's keys.

import { assert, decodeUtf8, putUtf8, utf8Size } from '@queen-ts/base';
import type { Slab } from '@queen-ts/base';
import { DEFAULT_TENANT } from '@queen-ts/protocol';

const ESCAPED_NUL = 0xc0;

/**
 * Builds a key. Strings must be well-formed, and only the last part may be bytes. With `''` as the last
 * part it is the prefix of all keys that share the parts before it.
 */
export function tableKey(tenant: string, ...parts: readonly (string | Uint8Array)[]): Uint8Array {
  return buildKey(tenant, parts, undefined);
}

/** A {@link tableKey} that is cut from a slab: cheaper, for keys that are not kept. */
export function slabKey(
  slab: Slab,
  tenant: string,
  parts: readonly (string | Uint8Array)[],
): Uint8Array {
  return buildKey(tenant, parts, slab);
}

function buildKey(
  tenant: string,
  parts: readonly (string | Uint8Array)[],
  slab: Slab | undefined,
): Uint8Array {
  const owner = tenant === DEFAULT_TENANT ? '' : tenant;
  let size = utf8Size(owner) + parts.length;
  for (const part of parts) size += typeof part === 'string' ? utf8Size(part) : part.length;
  const key = slab?.bytes(size) ?? new Uint8Array(size);
  let at = putUtf8(key, 0, owner);
  let start = 0;
  for (const part of parts) {
    // The previous part is not the last one.
    for (let i = start; i < at; i += 1) if (key[i] === 0) key[i] = ESCAPED_NUL;
    at += 1;
    start = at;
    if (typeof part === 'string') at = putUtf8(key, at, part);
    else {
      key.set(part, at);
      at += part.length;
    }
  }
  return key;
}

/** The bounds of the keys that start with `prefix`, in new memory. `toExclusive` is empty if no byte is below 0xff. */
export function prefixRange(prefix: Uint8Array): { from: Uint8Array; toExclusive: Uint8Array } {
  // The `slice` of a Buffer would be a view.
  const from = new Uint8Array(prefix);
  const toExclusive = from.slice(0, from.findLastIndex((byte) => byte < 0xff) + 1);
  toExclusive[toExclusive.length - 1]! += 1;
  return { from, toExclusive };
}

/** The tenant and the `partCount` parts of a key whose parts are text. */
export function splitTableKey(key: Uint8Array, partCount: number): [string, ...string[]] {
  const texts: string[] = [];
  for (let from = 0; texts.length <= partCount;) {
    const end = texts.length === partCount ? key.length : key.indexOf(0, from);
    const text =
      end < 0 ? undefined : (decodeUtf8(key, from, end) ?? unescaped(key.subarray(from, end)));
    assert(text !== undefined, () => `a table key without ${partCount} parts of text`);
    texts.push(text);
    from = end + 1;
  }
  return [texts[0] || DEFAULT_TENANT, ...texts.slice(1)];
}

function unescaped(part: Uint8Array): string | undefined {
  const bytes = part.map((byte) => (byte === ESCAPED_NUL ? 0 : byte));
  return decodeUtf8(bytes, 0, bytes.length);
}
