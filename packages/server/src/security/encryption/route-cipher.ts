// Gives the leader's routes the keys of this node.

import { SEAL_SIZE } from '@queen-ts/protocol';
import type { EngineOptions } from '@queen-ts/engine';
import type { EncryptionSettings } from '../../config/encryption-settings.ts';
import { KeyRing } from './key-ring.ts';
import { tenantCipher } from './tenant-cipher.ts';

/** Undefined without a key. */
export function routeCiphers({
  encryptionKey,
  encryptionReadKeys = [],
}: EncryptionSettings): EngineOptions['routeCipherOf'] {
  if (encryptionKey === undefined) return undefined;
  const keys = new KeyRing(encryptionKey, encryptionReadKeys);
  return (tenant) => {
    const opener = tenantCipher(keys, tenant);
    return {
      opener,
      seal(payload, binding) {
        const sealed = new Uint8Array(payload.length + SEAL_SIZE);
        opener.seal(payload, binding, sealed, 0);
        return sealed;
      },
    };
  };
}
