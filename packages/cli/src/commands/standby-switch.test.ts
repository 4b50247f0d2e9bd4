// A second operator may lift the fence between its commit and the response.

import { expect, it, vi } from 'vitest';
import { EXIT } from '../conventions/exit.ts';
import { switchSites } from './standby-switch.ts';

const FENCED = { fence: { index: 5, successors: [] } };

it.each([
  ['the first fence', [{}], 'The source takes writes again'],
  ['the handover', [FENCED, {}], 'repeat this command'],
])('a switch says so, and promotes nothing, if %s was lifted', async (_step, responses, advice) => {
  const link = { id: 'a', source: 'c', role: 'standby', follower: { error: null, scanned: 5 } };
  const promoteStandby = vi.fn<() => void>();
  const left = [...responses];
  const switched = switchSites({
    source: {
      admin: { getMembers: async () => ({ clusterId: 'c' }) },
      cluster: { link: async () => ({}), fence: async () => left.shift(), unfence: async () => {} },
    },
    standby: {
      admin: { getMembers: async () => ({ members: [{ link }] }) },
      cluster: { promoteStandby },
    },
    waitMs: 0,
    nowMs: () => 0,
    pause: async () => {},
    ask: async () => {},
  });
  await expect(switched).rejects.toThrow('another command has lifted the fence');
  await expect(switched).rejects.toThrow(advice);
  await expect(switched).rejects.toMatchObject({ exitCode: EXIT.BROKER });
  expect(promoteStandby).not.toHaveBeenCalled();
});
