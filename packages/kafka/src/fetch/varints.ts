// The zigzag varints of records, exact for every integer of at most 2^53 in size.

/** How many bytes {@link putZigzag} writes. */
export function zigzagSize(value: number): number {
  const magnitude = value < 0 ? -1 - value : value;
  let size = 1;
  for (let limit = 0x40; limit <= magnitude; limit *= 0x80) size += 1;
  return size;
}

/** Writes `value` at `target[at]`, and returns the position after it. */
export function putZigzag(target: Uint8Array, at: number, value: number): number {
  // Doubling the value first, as the definition does, would round beyond 2^52.
  const magnitude = value < 0 ? -1 - value : value;
  let byte = ((magnitude & 0x3f) << 1) | (value < 0 ? 1 : 0);
  let to = at;
  for (let rest = Math.floor(magnitude / 0x40); rest > 0; rest = Math.floor(rest / 0x80)) {
    target[to++] = byte | 0x80;
    byte = rest & 0x7f;
  }
  target[to] = byte;
  return to + 1;
}
