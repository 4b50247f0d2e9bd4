// Encrypts a forwarded command and its outcome as a whole, if they concern an encrypted job. The node that receives an
// ack cannot seal its result for storage, because only the leader knows the job.

import { mustSealCommand, peerCipher } from '@queen-ts/engine';
import { NO_OPENER } from '@queen-ts/protocol';
import type { NodeBroker } from '../broker/node-interface.ts';
import type { SubmitCall } from '../transport/calls/peer-calls.ts';
import { decodeValue, encodeValue } from '../transport/calls/peer-values.ts';

/** The bindings of stored data start with 1 to 4. */
const BINDING = Uint8Array.of(5);

/** A submit call or its outcome, encrypted. */
export interface Sealed {
  readonly sealed: Uint8Array;
}

/** The form in which a call travels. */
export function sealedIfSecret(local: NodeBroker, call: SubmitCall): SubmitCall | Sealed {
  return mustSealCommand(local.replica.engine.state, call.command) ? sealValue(local, call) : call;
}

/** The node must have a key. */
export function sealValue({ replica }: NodeBroker, value: unknown): Sealed {
  const plain = encodeValue(value);
  return { sealed: peerCipher(replica.engine.state)!.seal(plain, BINDING) };
}

/** Throws `encryption_key_mismatch`. */
export function openValue({ replica }: NodeBroker, { sealed }: Sealed): unknown {
  const opener = peerCipher(replica.engine.state)?.opener ?? NO_OPENER;
  // The value points into these bytes, and its columns need them aligned.
  return decodeValue(new Uint8Array(opener.open(sealed, BINDING)));
}
