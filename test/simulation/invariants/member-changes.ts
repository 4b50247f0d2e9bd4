// Members change one voter at a time (dissertation 4.1 with the correction of 2015, ADR 0002): a leader
// appends a membership only after one entry of its term and every earlier membership are committed,
// and its voters differ from those before by one at most. So any two majorities have a node in common.

import { TERM_STEP } from '@queen-ts/cluster';
import { votersOf } from '@queen-ts/raft';
import type { Entry, Membership, Message } from '@queen-ts/raft';
import { membershipIn } from '../facts/memberships.ts';
import type { SimLogStore } from '../nodes/log-store.ts';
import type { Invariant } from './invariant.ts';

/** What is asked of a leader's process. */
interface Sender {
  readonly log: Pick<SimLogStore, 'firstIndex' | 'memberships' | 'term'> | undefined;
}

/**
 * What the leader of a term was seen to hand out. Followers may store it, and so have it committed,
 * before it gets into the leader's own store, whose disk works on something else.
 */
interface HandedOut {
  /** Lowest index of an entry of that term. */
  firstIndex: number;
  /** The newest membership of that term. */
  newest: Entry | undefined;
}

/** Watches membership entries as leaders hand them out. */
export class MemberChanges implements Invariant {
  readonly name = 'members change one at a time';
  readonly #handedOut = new Map<number, HandedOut>();

  sent({ log }: Sender, message: Message): string | undefined {
    if (message.kind !== 'append') return undefined;
    const { term, commitIndex } = message;
    for (const entry of message.entries) {
      if (entry.term !== term) continue;
      const known = this.#handedOutIn(term);
      known.firstIndex = Math.min(known.firstIndex, entry.index);
      if (entry.type !== 'membership' || entry.index <= (known.newest?.index ?? 0)) continue;
      const violation = flawOf(entry, { log, known, commitIndex });
      known.newest = entry;
      if (violation !== undefined) {
        return `leader ${message.from} of term ${term} appends membership ${entry.index}: ${violation}`;
      }
    }
    return undefined;
  }

  #handedOutIn(term: number): HandedOut {
    let known = this.#handedOut.get(term);
    if (known === undefined) {
      known = { firstIndex: Infinity, newest: undefined };
      this.#handedOut.set(term, known);
    }
    return known;
  }
}

/** What a leader goes by: what its store holds and what it handed out, and how far that is committed. */
interface Knowledge extends Sender {
  readonly known: HandedOut;
  readonly commitIndex: number;
}

/** What is wrong with a membership that a leader with this knowledge appends. */
function flawOf(entry: Entry, knowledge: Knowledge): string | undefined {
  // The first entry of all repeats what the group was founded with.
  if (entry.index === 1) return undefined;
  // So does the first own entry of a standby.
  if (entry.term >= TERM_STEP && (knowledge.log?.term(entry.index - 1) ?? Infinity) < TERM_STEP)
    return undefined;
  const { commitIndex } = knowledge;
  const before = membershipBefore(entry, knowledge);
  if (before !== undefined && before.index > commitIndex) {
    return `membership ${before.index} is not committed`;
  }
  if (!hasCommittedIn(entry.term, knowledge)) return 'nothing of this term is committed';
  // The one before may be purged.
  if (before === undefined) return undefined;
  const count = voterChanges(membershipIn(before), membershipIn(entry));
  return count <= 1 ? undefined : `${count} voters change`;
}

/**
 * The membership that an entry replaces, as far as it is still there. What the leader took over from
 * earlier terms is in its store: it asks for votes only after that. One of the archive says nothing:
 * a later one may have been purged.
 */
function membershipBefore({ index }: Entry, { log, known }: Knowledge): Entry | undefined {
  const stored = log?.memberships.findLast((it) => it.index >= log.firstIndex && it.index < index);
  const { newest } = known;
  return newest !== undefined && newest.index > (stored?.index ?? 0) ? newest : stored;
}

/** Whether the commit index of the leader of `term` is at an entry of that term. */
function hasCommittedIn(term: number, { log, known, commitIndex }: Knowledge): boolean {
  // All entries of its log after one of its own are its own. A leader that decides alone need not
  // hand out anything, but commits only what it has stored.
  return commitIndex >= known.firstIndex || log?.term(commitIndex) === term;
}

/** How many nodes have a vote in one membership only. */
function voterChanges(before: Membership, after: Membership): number {
  const [former, later] = [votersOf(before), votersOf(after)];
  const gone = former.filter((id) => !later.includes(id));
  const added = later.filter((id) => !former.includes(id));
  return gone.length + added.length;
}
