// Where the large arrays, objects and numbers of a large body end. The review finds that out once; a parser that
// descends level by level would otherwise scan the same megabytes again at each level.

/** End by start, of values that were found valid. */
export type ValueEnds = ReadonlyMap<number, number>;

/** A smaller value is scanned again. */
export const LARGE_VALUE_BYTES = 16 * 1024;

/** Nothing is kept or looked up for a smaller body, which may also share its buffer with others. */
const LARGE_BODY_BYTES = 1024 * 1024;

interface Known {
  readonly byteOffset: number;
  readonly length: number;
  readonly ends: ValueEnds;
}

/** By buffer, because each reader of a binary body makes its own view of the JSON head. */
const known = new WeakMap<ArrayBufferLike, Known>();

/** Keeps `ends` for as long as the body lives. The body must not change afterwards. */
export function keepValueEnds({ buffer, byteOffset, length }: Uint8Array, ends: ValueEnds): void {
  if (length >= LARGE_BODY_BYTES) known.set(buffer, { byteOffset, length, ends });
}

/** What was kept for exactly these bytes. */
export function valueEndsOf(body: Uint8Array): ValueEnds | undefined {
  if (body.length < LARGE_BODY_BYTES) return undefined;
  const kept = known.get(body.buffer);
  return kept?.byteOffset === body.byteOffset && kept.length === body.length
    ? kept.ends
    : undefined;
}
