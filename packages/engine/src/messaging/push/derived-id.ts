// The id of a message that the engine sends itself.

import { encodeUtf8, hash128, HASH_WORDS } from '@queen-ts/base';
import type { Id128 } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';

/** A UUID of version 7. The engine has no randomness, so a keyed hash of the entry's position stands in for it. */
export function derivedId({ state, head, payload }: PlanContext, salt: string): Id128 {
  const seed = encodeUtf8(`${state.nowUs} ${head.effectCount} ${payload.length} ${salt}`);
  const words = new Uint32Array(HASH_WORDS);
  hash128(state.identity!.hashKey, seed, 0, seed.length, words, 0);
  const ms = Math.floor(state.calendar.dateUs(state.nowUs) / 1000);
  return [
    Math.floor(ms / 2 ** 16),
    (ms % 2 ** 16) * 2 ** 16 + 0x7000 + (words[0]! >>> 20),
    0x8000_0000 + (words[1]! >>> 2),
    words[2]! >>> 1,
  ];
}
