// Mints UUIDv7 ids for messages and requests. The random source is slow, so many ids share their
// random bits and differ in a counter.

const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));
const COUNTER_MAX = 0xffff;

let random = '';
let prefix = '';
let prefixMs = -1;
let counter = COUNTER_MAX;
let jobRandom = '';
let jobCounter = -1;
let jobTime = '';
let jobTimeMs = -1;

/** A new id: 48 bits of time, 58 random bits and a 16-bit counter. */
export function mintId(): string {
  if (counter === COUNTER_MAX) {
    random = randomPart();
    prefixMs = -1;
    counter = 0;
  }
  const nowMs = Date.now();
  if (nowMs !== prefixMs) {
    const time = nowMs.toString(16).padStart(12, '0');
    prefix = `${time.slice(0, 8)}-${time.slice(8)}-${random}`;
    prefixMs = nowMs;
  }
  counter += 1;
  return `${prefix}${HEX[counter >> 8]}${HEX[counter & 0xff]}`;
}

/** A short id for a job: the time, inverted so that later ids sort first, 45 random bits and a 15-bit counter. */
export function mintJobId(): string {
  jobCounter = (jobCounter + 1) % 2 ** 15;
  if (jobCounter === 0)
    jobRandom = Array.from(crypto.getRandomValues(new Uint8Array(9)), (byte) =>
      (byte & 31).toString(32),
    ).join('');
  const nowMs = Date.now();
  if (nowMs !== jobTimeMs) jobTime = (2 ** 48 - 1 - nowMs).toString(16);
  jobTimeMs = nowMs;
  return jobTime + jobRandom + jobCounter.toString(32).padStart(3, '0');
}

function randomPart(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(8));
  bytes[0] = 0x70 | (bytes[0]! & 0x0f);
  bytes[2] = 0x80 | (bytes[2]! & 0x3f);
  const hex = Array.from(bytes, (byte) => HEX[byte]).join('');
  return `${hex.slice(0, 4)}-${hex.slice(4, 8)}-${hex.slice(8)}`;
}
