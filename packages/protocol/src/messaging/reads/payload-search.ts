// Decides whether the payload of a stored message contains a text.

import { decodeUtf8, substringTest } from '@queen-ts/base';
import type { BlockReader } from '../../block/block-reader.ts';
import { splitContent } from '../../block/message-headers.ts';
import { isSealed } from '../../block/sealing.ts';
import type { PayloadOpener, SealPlace } from '../../block/sealing.ts';
import { openPayload, storedMessageAt } from '../../block/stored-message.ts';

const BACKSLASH = 0x5c;

/** The characters after a backslash, and what they stand for. */
const ESCAPES = '"\\/bfnrt';
const ESCAPED = '"\\/\b\f\n\r\t';

/** Code units that are converted to a string at a time. */
const CHUNK_LENGTH = 4096;

/**
 * Returns a test that ignores case. It searches the JSON as it was pushed, and again with its escapes
 * resolved, because many encoders write `é` as `\u00e9`. The test returns undefined for a payload whose key
 * this node lacks.
 */
export function containsText(
  text: string,
  opener: PayloadOpener,
): (block: BlockReader, ordinal: number, place: SealPlace) => boolean | undefined {
  const contains = substringTest(text.toLowerCase());
  return (block, ordinal, place) => {
    const payload = plainPayload(block, ordinal, place, opener);
    if (payload === undefined) return undefined;
    const json = decodeUtf8(payload, 0, payload.length)?.toLowerCase() ?? '';
    if (contains(json)) return true;
    return json.includes('\\') && contains(unescaped(json).toLowerCase());
  };
}

function plainPayload(
  block: BlockReader,
  ordinal: number,
  place: SealPlace,
  opener: PayloadOpener,
): Uint8Array | undefined {
  if (isSealed(block)) {
    const message = storedMessageAt(block, ordinal);
    return opener.holdsKeyOf(message.payload) ? openPayload(message, place, opener) : undefined;
  }
  block.seek(ordinal);
  const { bytes, payloadStart, payloadLength } = block;
  return splitContent(bytes.subarray(payloadStart, payloadStart + payloadLength)).payload;
}

/** Resolves the escapes of valid JSON. A replacement by pattern would make one call for each of up to 500,000. */
function unescaped(json: string): string {
  let text = '';
  const units: number[] = [];
  for (let at = 0; at < json.length; at += 1) {
    let unit = json.charCodeAt(at);
    if (unit === BACKSLASH) {
      const letter = json.charAt(at + 1);
      unit =
        letter === 'u'
          ? Number.parseInt(json.slice(at + 2, at + 6), 16)
          : ESCAPED.charCodeAt(ESCAPES.indexOf(letter));
      at += letter === 'u' ? 5 : 1;
    }
    if (units.push(unit) === CHUNK_LENGTH) text += String.fromCharCode(...units.splice(0));
  }
  return text + String.fromCharCode(...units);
}
