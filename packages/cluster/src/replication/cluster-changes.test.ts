import { expect, test } from 'vitest';
import { ClusterChanges } from './cluster-changes.ts';

const PROPOSED = { ok: true, index: 5, term: 2 };

function commitWith(status) {
  const changes = new ClusterChanges({
    raft: { proposeMembership: () => PROPOSED, status },
    log: { firstIndex: 1, term: () => PROPOSED.term },
    lifecycle: { isAccepting: true, isActive: true, deferPump: () => {} },
  });
  return changes.commitMembers({}, Infinity);
}

test('a change has succeeded when its own entry is committed', async () => {
  expect(await commitWith({ firstIndex: 1, commitIndex: 9, persistedIndex: 9 })).toBe(PROPOSED);
});

test('an entry in a log that a snapshot is about to replace proves nothing', async () => {
  await expect(commitWith({ firstIndex: 10, commitIndex: 9, persistedIndex: 9 })).rejects.toThrow(
    'the leader changed',
  );
});
