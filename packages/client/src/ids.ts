// Mints UUIDv7 ids for messages and requests, with one call to the random source per millisecond.

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));
const COUNTER_MAX = 0xffff;

let prefix = '';
let prefixMs = -1;
let counter = 0;

/** A new id: 48 bits of time, 58 random bits and a 16-bit counter. */
export function mintId(): string {
  const nowMs = Date.now();
  if (nowMs !== prefixMs || counter === COUNTER_MAX) {
    prefix = prefixAt(nowMs);
    prefixMs = nowMs;
    counter = 0;
  }
  counter += 1;
  return `${prefix}${HEX[counter >> 8]}${HEX[counter & 0xff]}`;
}

function prefixAt(nowMs: number): string {
  const time = nowMs.toString(16).padStart(12, '0');
  const bytes = crypto.getRandomValues(new Uint8Array(8));
  bytes[0] = 0x70 | (bytes[0]! & 0x0f);
  bytes[2] = 0x80 | (bytes[2]! & 0x3f);
  const random = Array.from(bytes, (byte) => HEX[byte]).join('');
  const parts = [time.slice(0, 8), time.slice(8), random.slice(0, 4), random.slice(4, 8)];
  return `${parts.join('-')}-${random.slice(8)}`;
}
