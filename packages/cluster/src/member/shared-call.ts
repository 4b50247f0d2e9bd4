// Lets a follower's worker thread encode a push for the leader, so that the core thread neither encodes nor copies it.

import type { Rng, SharedRing } from '@queen-ts/base';
import type { PushCommand, RequestId } from '@queen-ts/protocol';
import { CALL, decodeCall, encodeCall } from '../transport/calls/peer-calls.ts';
import type { SubmitCall } from '../transport/calls/peer-calls.ts';

/** A push whose body is a part of its encoded call. */
interface SharedCall {
  readonly command: PushCommand;
  /** See `RequestOptions.encodedCall`. */
  readonly encodedCall: Uint8Array;
}

/** Encodes the call into the ring, with one reference. Returns undefined if the ring does not take it. */
export function shareCall(
  command: PushCommand,
  requestId: RequestId,
  ring: SharedRing,
): SharedCall | undefined {
  if (!ring.takes(command.body.length)) return undefined;
  const call = encodeCall({ kind: CALL.SUBMIT, body: { command, requestId } satisfies SubmitCall });
  const encodedCall = ring.copyOf(call.bytes);
  if (encodedCall === undefined) return undefined;
  // Decoded bytes are views, which shows where the body is.
  const { body } = decodeCall<{ command: PushCommand }>(call).command;
  const start = body.byteOffset - call.bytes.byteOffset;
  return {
    command: { ...command, body: encodedCall.subarray(start, start + body.length) },
    encodedCall,
  };
}

/** Returns the id under which a node retries a request. `rng` must be unpredictable. */
export function mintRequestId(rng: Rng): RequestId {
  // The id is never zero, which means "no id".
  return { words: [rng.u32(), rng.u32(), rng.u32(), (rng.u32() | 1) >>> 0], isClientKey: false };
}
