// Random valid Raft messages, for round-trip and corruption tests.

import { FORMAT_LIMITS } from '../transport-limits.ts';
import { fixed, POSITIVE, recordOf, U32, UINT } from '@queen-ts/base/testing/generators';
import type { KindsOf } from '@queen-ts/base/testing/generators';
import { membershipOf, toNodeId } from '@queen-ts/raft';
import type {
  AppendMessage,
  Entry,
  Member,
  Message,
  NodeId,
  Position,
  SnapshotMeta,
} from '@queen-ts/raft';
import * as fc from 'fast-check';

/** The connection that the messages belong to. */
export const PARTIES = { from: toNodeId(2), to: toNodeId(1), incarnation: 77 };

const bytes = fc.oneof(
  fc.uint8Array({ maxLength: 40 }),
  // Large enough for data frames of their own.
  fc.nat({ max: 40_000 }).map((size) => new Uint8Array(size).fill(size % 251)),
);

const HEADER = { ...fixed(PARTIES), term: UINT };
const BOOLEAN = fc.boolean();

export const NODE_ID: fc.Arbitrary<NodeId> = U32.map((id) => toNodeId(id || 1));

const ENTRY = recordOf<Entry>({
  // `consistentAppend` numbers the entries, and takes this term as the distance from the one before.
  ...fixed({ index: 0 }),
  term: fc.nat({ max: 3 }),
  type: fc.constantFrom('command', 'noop', 'membership'),
  head: bytes,
  payload: bytes,
});

function consistentAppend(append: AppendMessage): AppendMessage {
  const { prevIndex } = append;
  const prevTerm = prevIndex === 0 ? 0 : append.prevTerm;
  let term = prevTerm;
  const entries = append.entries.map((entry, i) => {
    term = Math.max(1, term + entry.term);
    return { ...entry, term, index: prevIndex + 1 + i };
  });
  return { ...append, term: Math.max(append.term, term, 1), prevTerm, entries };
}

const MEMBER = recordOf<Member>({
  id: NODE_ID,
  role: fc.constantFrom('voter', 'learner'),
  incarnation: UINT,
  address: fc.string({ unit: 'grapheme', maxLength: 30 }),
});

const SNAPSHOT = recordOf<SnapshotMeta>({
  index: POSITIVE,
  term: POSITIVE,
  membership: fc.uniqueArray(MEMBER, { selector: ({ id }) => id, maxLength: 8 }).map(membershipOf),
});

const POSITION = recordOf<Position>({ index: UINT, term: UINT });

const MESSAGES: KindsOf<Message> = {
  append: recordOf(
    {
      ...HEADER,
      ...fixed({ kind: 'append' }),
      prevIndex: UINT,
      prevTerm: POSITIVE,
      commitIndex: UINT,
      entries: fc.array(ENTRY, { maxLength: 12 }),
    },
    consistentAppend,
  ),
  voteRequest: recordOf({
    ...HEADER,
    ...fixed({ kind: 'voteRequest' }),
    preVote: BOOLEAN,
    transfer: BOOLEAN,
    lastIndex: UINT,
    lastTerm: UINT,
  }),
  voteReply: recordOf({
    ...HEADER,
    ...fixed({ kind: 'voteReply' }),
    preVote: BOOLEAN,
    granted: BOOLEAN,
  }),
  appendReply: recordOf({
    ...HEADER,
    ...fixed({ kind: 'appendReply' }),
    rejected: BOOLEAN,
    index: UINT,
    hintIndex: UINT,
    hintTerm: UINT,
  }),
  heartbeat: recordOf({ ...HEADER, ...fixed({ kind: 'heartbeat' }), readRound: UINT }),
  heartbeatReply: recordOf({
    ...HEADER,
    ...fixed({ kind: 'heartbeatReply' }),
    readRound: UINT,
    commitIndex: UINT,
  }),
  snapshot: recordOf({ ...HEADER, ...fixed({ kind: 'snapshot' }), snapshot: SNAPSHOT }),
  timeoutNow: recordOf({ ...HEADER, ...fixed({ kind: 'timeoutNow' }) }),
  identityConflict: recordOf({
    ...HEADER,
    ...fixed({ kind: 'identityConflict' }),
    refusedIncarnation: UINT,
  }),
  position: recordOf({
    ...HEADER,
    ...fixed({ kind: 'position' }),
    floor: POSITION,
    last: POSITION,
    wantsReply: BOOLEAN,
  }),
};

/** Any message from {@link PARTIES}.from to {@link PARTIES}.to. */
export const arbitraryMessage: fc.Arbitrary<Message> = fc.oneof(...Object.values(MESSAGES));

/** One entry of the given sizes, its payload a pattern. */
export function entryOf(place: {
  readonly index: number;
  readonly term?: number;
  readonly headSize?: number;
  readonly payloadSize: number;
}): Entry {
  const { index, term = 1, headSize = 8, payloadSize } = place;
  const head = new Uint8Array(headSize).fill(index % 251);
  const payload = new Uint8Array(payloadSize);
  for (let i = 0; i < payloadSize; i += 997) payload[i] = (i + index) % 256;
  return { index, term, type: 'command', head, payload };
}

/** More entries than one message may carry. */
export const TOO_MANY_ENTRIES = FORMAT_LIMITS.appendEntriesMax * 2 + 5;
