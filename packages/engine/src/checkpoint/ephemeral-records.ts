// Declared ephemeral queues, in the order of their last change.

import { CodecError } from '@queen-ts/base';
import type { ByteReader, ByteWriter } from '@queen-ts/base';
import { EFFECT, readEffect, writeEffect } from '@queen-ts/protocol';
import { applyEphemeralQueue } from '../ephemeral/feature.ts';
import type { State } from '../state/state.ts';
import { RECORD } from './format.ts';

/** Writes one declaration. */
export function writeEphemeralQueue(
  writer: ByteWriter,
  queue: { readonly name: string; readonly options: string },
): void {
  writer.u8(RECORD.EPHEMERAL_QUEUE);
  writeEffect(writer, { kind: EFFECT.EPHEMERAL_QUEUE, ...queue }, 0);
}

/** Reads the fields of a declaration after the kind byte. */
export function readEphemeralQueue(reader: ByteReader, state: State): void {
  const effect = readEffect(reader, 0);
  if (effect.kind !== EFFECT.EPHEMERAL_QUEUE) {
    throw new CodecError(`ephemeral queue of kind ${effect.kind}`);
  }
  applyEphemeralQueue(state, effect);
}
