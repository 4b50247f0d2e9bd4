// A state machine for the simple elements of a compact JSON array: numbers without an exponent, ASCII strings without
// an escape, and empty containers. It costs one table lookup per byte, where the scanner takes several calls per element.

/** Each state is the offset of its row in the table. */
const [STOP, ELEMENT, END, MINUS, ZERO, INTEGER, DOT, FRACTION, STRING, OBJECT, ARRAY] = [
  0x000, 0x100, 0x200, 0x300, 0x400, 0x500, 0x600, 0x700, 0x800, 0x900, 0xa00,
];

const TRANSITIONS: readonly (readonly [from: number[], byte: RegExp, to: number])[] = [
  [[END, ZERO, INTEGER, FRACTION], /,/, ELEMENT],
  [[ELEMENT], /-/, MINUS],
  [[ELEMENT, MINUS], /0/, ZERO],
  [[ELEMENT, MINUS], /[1-9]/, INTEGER],
  [[INTEGER], /\d/, INTEGER],
  [[ZERO, INTEGER], /\./, DOT],
  [[DOT, FRACTION], /\d/, FRACTION],
  [[ELEMENT], /"/, STRING],
  [[STRING], /[^"\\]/, STRING],
  [[STRING], /"/, END],
  [[ELEMENT], /\{/, OBJECT],
  [[OBJECT], /\}/, END],
  [[ELEMENT], /\[/, ARRAY],
  [[ARRAY], /\]/, END],
];

/** The scanner is faster for a longer string, because it reads eight bytes at a time. */
const ELEMENT_BYTES_MAX = 24;

const NEXT = new Uint16Array(ARRAY + 0x100);
for (const [states, pattern, to] of TRANSITIONS) {
  for (let byte = 0x20; byte < 0x80; byte += 1) {
    if (!pattern.test(String.fromCharCode(byte))) continue;
    for (const from of states) NEXT[from + byte] = to;
  }
}

/** From the end of an element, skips the simple elements that have a comma after them. Returns the end of the last one. */
export function skipPlainElements(bytes: Uint8Array, start: number): number {
  const size = bytes.length;
  let end = start;
  let state = END;
  for (let at = start; at < size && state !== STOP && at - end <= ELEMENT_BYTES_MAX; at += 1) {
    state = NEXT[state + bytes[at]!]!;
    if (state === ELEMENT) end = at;
  }
  return end;
}
