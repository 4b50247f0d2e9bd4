// The format of an increment (docs/internals/format/backup.md): a line of JSON, the entries, and a SHA-256.

import { ByteReader, ByteWriter } from '@queen-ts/base';
import type { IncrementHeader } from '@queen-ts/cluster';
import type { Entry } from '@queen-ts/raft';
import { webcrypto } from 'node:crypto';

const FORMAT = 1;
const TYPES = ['command', 'noop', 'membership'] as const;
const DIGEST_BYTES = 32;

/** Encodes one increment. */
export class IncrementEncoder {
  readonly #entries = new ByteWriter({ capacity: 65_536 });

  readonly add = ({ type, term, head, payload }: Entry, dateUs: number): void => {
    for (const number of [TYPES.indexOf(type), term, dateUs, head.length, payload.length])
      this.#entries.varint(number);
    this.#entries.raw(head);
    this.#entries.raw(payload);
  };

  async finish(header: IncrementHeader): Promise<Uint8Array<ArrayBuffer>> {
    const line = Buffer.from(`${JSON.stringify({ format: FORMAT, ...header })}\n`);
    const bytes = Buffer.concat([line, this.#entries.written(), Buffer.alloc(DIGEST_BYTES)]);
    // This form hashes off the core thread.
    const digest = await webcrypto.subtle.digest('SHA-256', bytes.subarray(0, -DIGEST_BYTES));
    bytes.set(new Uint8Array(digest), bytes.length - DIGEST_BYTES);
    return bytes;
  }
}

/** Whether an increment ends with the digest of its bytes. */
export async function isIntact(bytes: Buffer<ArrayBuffer>): Promise<boolean> {
  const digest = await webcrypto.subtle.digest('SHA-256', bytes.subarray(0, -DIGEST_BYTES));
  return bytes.subarray(-DIGEST_BYTES).equals(new Uint8Array(digest));
}

/** Decodes an increment whose digest was checked. */
export function decodeIncrement(bytes: Buffer): {
  header: IncrementHeader;
  entries: (Entry & { readonly dateUs: number })[];
} {
  const lineEnd = bytes.indexOf('\n');
  const header = JSON.parse(bytes.toString('utf8', 0, lineEnd)) as IncrementHeader;
  const reader = new ByteReader(bytes.subarray(lineEnd + 1, -DIGEST_BYTES));
  const entries = Array.from({ length: header.lastIndex - header.afterIndex }, (_, i) => {
    const [type, term, dateUs] = [TYPES[reader.varint()]!, reader.varint(), reader.varint()];
    const [headBytes, payloadBytes] = [reader.varint(), reader.varint()];
    return {
      index: header.afterIndex + 1 + i,
      type,
      term,
      dateUs,
      head: reader.raw(headBytes),
      payload: reader.raw(payloadBytes),
    };
  });
  reader.expectEnd();
  return { header, entries };
}
