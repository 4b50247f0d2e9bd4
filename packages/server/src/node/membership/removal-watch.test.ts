// A node without a leader asks a member whose membership lacks it. After a restart, a node's `membershipIndex` is 0.

import { expect, test, vi } from 'vitest';
import { RemovalWatch } from './removal-watch.ts';

const at = (membershipIndex: number, commitIndex: number) => ({ membershipIndex, commitIndex });

test.each([
  ['believes a committed removal', at(5, 8), at(9, 9), 1],
  ['believes a member that has restarted since the removal', at(5, 8), at(0, 12), 1],
  ['ignores a removal that is not committed', at(5, 8), at(9, 8), 0],
  ['ignores a member that has missed its addition', at(5, 3), at(1, 4), 0],
  ['ignores that member after its own restart too', at(0, 8), at(1, 4), 0],
])('a node %s', async (_, own, other, removals) => {
  const members = [{ nodeId: 1 }];
  const member = {
    transport: {},
    local: { leaderId: 0, raftStatus: { id: 4, ...own } },
    admin: { view: () => ({ members }), viewOf: () => Promise.resolve({ members, ...other }) },
    noteRemoval: vi.fn(),
  };
  const parts = { clock: { monotonicUs: () => 0 }, log: { warn() {} } };
  const after = vi.fn().mockImplementationOnce((_us, check) => check());

  new RemovalWatch(member as never, parts as never).start({ after } as never);
  await Promise.resolve();

  expect(member.noteRemoval).toHaveBeenCalledTimes(removals);
});
