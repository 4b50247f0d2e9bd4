// The check of membership changes itself: what it must find, and what it must not take for a flaw.

import { beforeEach, expect, it } from 'vitest';
import { encodeMembership, membershipOf, toNodeId } from '@queen-ts/raft';
import type { Entry } from '@queen-ts/raft';
import { MemberChanges } from './member-changes.ts';

const NO_BYTES = new Uint8Array(0);
const TERM = 3;

let check: MemberChanges;
/** What the leader's store holds. */
let stored: Entry[];
let firstIndex: number;

beforeEach(() => {
  firstIndex = 1;
  check = new MemberChanges();
  stored = [membership(1, 1, [1, 2, 3, 4]), noop(2, 2)];
});

function noop(index: number, term = TERM): Entry {
  return { index, term, type: 'noop', head: NO_BYTES, payload: NO_BYTES };
}

function membership(index: number, term: number, voters: number[], learners: number[] = []): Entry {
  const address = '';
  const head = encodeMembership(
    membershipOf([
      ...voters.map((id) => ({
        id: toNodeId(id),
        role: 'voter' as const,
        incarnation: id,
        address,
      })),
      ...learners.map((id) => ({
        id: toNodeId(id),
        role: 'learner' as const,
        incarnation: 0,
        address,
      })),
    ]),
  );
  return { index, term, type: 'membership', head, payload: NO_BYTES };
}

/** Node 2, the leader, hands out entries with this commit index. */
function handOut(commitIndex: number, ...entries: Entry[]): string | undefined {
  const log = {
    firstIndex,
    memberships: stored.filter(({ type }) => type === 'membership'),
    term: (index: number) => stored.find((entry) => entry.index === index)?.term,
  };
  const prevIndex = (entries[0]?.index ?? 1) - 1;
  const place = { prevIndex, prevTerm: TERM, entries, commitIndex };
  return check.sent(
    { log },
    { kind: 'append', from: toNodeId(2), to: toNodeId(1), incarnation: 2, term: TERM, ...place },
  );
}

it('takes a commit for one that the followers decided before the leader stored the entry', () => {
  expect(handOut(2, noop(3))).toBeUndefined();
  expect(handOut(3, membership(4, TERM, [1, 2, 3, 4], [5]))).toBeUndefined();
  expect(handOut(4, membership(5, TERM, [1, 3, 4], [5]))).toBeUndefined();
});

it('compares with a membership that the leader has not stored yet', () => {
  expect(handOut(2, noop(3))).toBeUndefined();
  expect(handOut(3, membership(4, TERM, [1, 2, 3]))).toBeUndefined();
  expect(handOut(4, membership(5, TERM, [1, 2]))).toBeUndefined();
});

it('knows what a leader that decides alone committed and handed out to nobody', () => {
  stored.push(noop(3));
  expect(handOut(3, membership(4, TERM, [1, 2, 3, 4], [5]))).toBeUndefined();
});

it('lets the first entry of all repeat the founders', () => {
  stored = [];
  expect(handOut(0, membership(1, TERM, [1, 2, 3]))).toBeUndefined();
});

it('finds a change before an entry of the term is committed', () => {
  stored.push(noop(3));
  expect(handOut(2, noop(3))).toBeUndefined();
  expect(handOut(2, membership(4, TERM, [1, 2, 3]))).toMatch(
    /4: nothing of this term is committed/,
  );
});

it('finds it also where the membership before is purged', () => {
  stored.shift();
  expect(handOut(2, noop(3), membership(4, TERM, [1, 2, 3]))).toMatch(
    /4: nothing of this term is committed/,
  );
});

it.each([true, false])('finds overlapping changes, the first one stored: %s', (isStored) => {
  const first = membership(4, TERM, [1, 2, 3]);
  if (isStored) stored.push(noop(3), first);
  expect(handOut(3, noop(3), first)).toBeUndefined();
  expect(handOut(3, membership(5, TERM, [1, 2]))).toMatch(/5: membership 4 is not committed/);
});

it('does not compare with an archived membership, whose successors may be purged', () => {
  firstIndex = 9;
  expect(handOut(9, noop(9), membership(10, TERM, [1, 2]))).toBeUndefined();
});

it('finds a change of two voters', () => {
  expect(handOut(3, noop(3), membership(4, TERM, [1, 2, 3, 5]))).toMatch(/4: 2 voters change/);
});

it('judges a membership once, by what was committed when it was handed out first', () => {
  expect(handOut(3, noop(3), membership(4, TERM, [1, 2, 3]))).toBeUndefined();
  expect(handOut(4, membership(5, TERM, [1, 2]))).toBeUndefined();
  expect(handOut(3, membership(4, TERM, [1, 2, 3]), membership(5, TERM, [1, 2]))).toBeUndefined();
});
