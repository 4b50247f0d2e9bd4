// Keeps a node without a key from turning encryption on, after which every push to the queue would fail.

import { BrokerError, quoted } from '@queen-ts/protocol';
import type { ConfigureCommand } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';

/** Throws `encryption_key_missing`. A queue that encrypts already may keep the option. */
export function refuseEncryptionWithoutKey(edge: Edge, { queue, options }: ConfigureCommand): void {
  const { encryptionKey, storesPlaintextWithoutKey } = edge.config;
  if (!options.encryptionEnabled || encryptionKey !== undefined || storesPlaintextWithoutKey)
    return;
  if (edge.broker.encrypts(queue)) return;
  throw new BrokerError(
    'encryption_key_missing',
    `this node has no key, so every push to queue ${quoted(queue)} would fail: set QUEEN_ENCRYPTION_KEY on every node first`,
  );
}
