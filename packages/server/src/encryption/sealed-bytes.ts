// Finds sealed payloads in stored bytes, so that the log does not compress them together with plaintext.

import { PayloadCipher } from './payload-cipher.ts';

/** Returns a test for a payload that one of the node's keys has sealed: each begins with the id of its key. */
export function sealedBytesFinder(keys: {
  readonly encryptionKey?: Uint8Array | undefined;
  readonly encryptionReadKeys?: readonly Uint8Array[] | undefined;
}): (bytes: Uint8Array) => boolean {
  const ids = [keys.encryptionKey, ...(keys.encryptionReadKeys ?? [])].flatMap((key) =>
    key === undefined ? [] : [Buffer.from(new PayloadCipher(key).keyIdBytes)],
  );
  return ({ buffer, byteOffset, length }) =>
    ids.some((id) => Buffer.from(buffer, byteOffset, length).includes(id));
}
