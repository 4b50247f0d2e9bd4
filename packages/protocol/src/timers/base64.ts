// Decodes base64 strictly. `Buffer` is not available to this package, and skips invalid characters.

const INVALID = 0xff;
const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/** By character code; the URL-safe alphabet is read too. */
const SEXTETS = Uint8Array.from({ length: 128 }, (_, code) => {
  const character = String.fromCharCode(code).replace('-', '+').replace('_', '/');
  return ALPHABET.indexOf(character) & INVALID;
});

const LINE_BREAKS = /[\r\n]/g;

/** The bytes of base64 text, with or without padding and line breaks; undefined when it is not base64. */
export function decodeBase64(sent: string): Uint8Array | undefined {
  const text = sent.replace(LINE_BREAKS, '');
  const length = text.length - (text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0);
  if (length % 4 === 1 || (length < text.length && text.length % 4 !== 0)) return undefined;
  const bytes = new Uint8Array((length * 3) >> 2);
  let bits = 0;
  let bitCount = 0;
  let size = 0;
  for (let i = 0; i < length; i += 1) {
    const sextet = SEXTETS[text.charCodeAt(i)] ?? INVALID;
    if (sextet === INVALID) return undefined;
    bits = (bits << 6) | sextet;
    bitCount += 6;
    if (bitCount < 8) continue;
    bitCount -= 8;
    bytes[size++] = bits >> bitCount;
  }
  return bytes;
}
