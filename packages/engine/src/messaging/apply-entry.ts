// Starts and ends an entry, identically on the leader and on replicas, and applies an entry on a
// replica.

import { assert } from '@queen-ts/base';
import { EntryHeadReader } from '@queen-ts/protocol';
import type { DigestHistory } from '../state/digest-history.ts';
import type { EntryParts, EntryPayloads } from '../state/entry-payloads.ts';
import { widenNumbers } from '../state/numbers.ts';
import { advanceTimers } from '../state/readiness.ts';
import type { State } from '../state/state.ts';
import { applyEffect } from './apply-effect.ts';
import { memoryOf } from './requests/repeats.ts';

/** Timers that applying an entry may fire, plus one per effect. */
const TIMERS_PER_ENTRY = 64;

/** An effect may set a timer for each of its rows, and such a row has at least this size. */
const HEAD_BYTES_PER_TIMER = 3;

/** Starts an entry of the log, and applies its effects and outcomes. Throws CodecError on damage. */
export function applyEntry(
  state: State,
  payloads: EntryPayloads,
  entry: { readonly index: number } & EntryParts,
): void {
  const reader = new EntryHeadReader(entry.head);
  // A follower has no pops to wake, but must still fire timers so that its timing wheels stay
  // bounded.
  state.isSignalling = false;
  const timers = TIMERS_PER_ENTRY + Math.ceil(entry.head.length / HEAD_BYTES_PER_TIMER);
  // Compare with `closedUs`: if this node led, cycles without effects may have advanced `nowUs`
  // further.
  const afterUs = state.closedUs;
  startEntry(state, { index: entry.index, nowUs: reader.nowUs, afterUs, timers });
  assert(
    reader.firstPartition === state.nextPartition,
    () => `entry ${entry.index} starts at partition ${reader.firstPartition}`,
  );
  payloads.openApplied(entry.index, entry.payload);
  for (let effect = reader.next(); effect !== undefined; effect = reader.next()) {
    applyEffect(state, effect);
  }
  payloads.close();
  for (const { request, owner, bytes } of reader.outcomes()) {
    memoryOf(state, request).insert(request.words, bytes, state.nowUs, owner);
  }
}

/** Advances the index and the time, and processes what has expired by then. */
export function startEntry(
  state: State,
  entry: {
    readonly index: number;
    readonly nowUs: number;
    /** `nowUs` must be later than this. */
    readonly afterUs: number;
    readonly timers: number;
  },
): void {
  const { index, nowUs, afterUs } = entry;
  // The index of a cycle without effects is reused by the next cycle.
  assert(index > state.closedIndex, () => `entry ${index} after entry ${state.closedIndex}`);
  assert(
    Number.isSafeInteger(nowUs) && nowUs > afterUs,
    () => `entry ${index} at ${nowUs} us, the one before was at ${afterUs} us`,
  );
  state.entryIndex = index;
  state.nowUs = nowUs;
  advanceTimers(state, nowUs, entry.timers);
  state.dedup.expire(state.nowUs);
  state.totals.flushWaiting();
  state.mintedRequests.forget(nowUs);
  state.clientRequests.forget(nowUs);
}

/** Closes the entry and adds it to the digest. */
export function endEntry(state: State, digests: DigestHistory, head: Uint8Array): void {
  const { digest, entryIndex, partitions, cursors, deadLetters, groups, queues } = state;
  const { handouts } = state;
  state.features.entryEnded(state);
  widenNumbers(state);
  digests.add(state.closedIndex, digest);
  state.closedIndex = entryIndex;
  state.closedUs = state.nowUs;
  digest.number(entryIndex);
  digest.bytes(head);
  // Row counts are included, so that replicas that diverge on equal entry heads are detected too.
  digest.number(queues.size);
  digest.number(groups.size);
  digest.number(partitions.count);
  digest.number(cursors.count);
  digest.number(deadLetters.count);
  if (handouts.count > 0) digest.number(handouts.count);
  state.features.updateDigest(state);
}
