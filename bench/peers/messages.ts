// The messages that other brokers are given: the same as those of our load generator.

import { PayloadMaker, randomBelow } from '../load/message.ts';
import type { PeerLoad } from './peer.ts';

/** Entities of the entity load. */
export const ENTITIES = 100_000;

/** One message; `entity` is absent outside the entity load. */
export interface PeerMessage {
  readonly payload: string;
  readonly entity?: number;
}

/** Returns a function that makes the messages of one push. */
export function batchMaker({ shape, size, batch }: PeerLoad): () => readonly PeerMessage[] {
  if (shape === 'batch') {
    const messages = Array.from({ length: batch }, () => ({ payload: 'x'.repeat(size) }));
    return () => messages;
  }
  const payloads = new PayloadMaker(size, 'events');
  const make = (): PeerMessage => ({ payload: payloads.make(0, 0), entity: randomBelow(ENTITIES) });
  return () => Array.from({ length: batch }, make);
}
