// A joining node against a leader that shows it a series of memberships.

import { BrokerError } from '@queen-ts/protocol';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { beforeAll, expect, test, vi } from 'vitest';
import { autoJoin } from './auto-join.ts';

const SELF = { id: 2, raft: 'b:7400', http: 'b:6632' };

// The pause between two steps takes one turn. Fake timers do not reach this module's named exports.
beforeAll(() => {
  const pause = vi.spyOn(timers, 'setTimeout').mockImplementation(() => timers.setImmediate());
  syncBuiltinESMExports();
  return () => {
    pause.mockRestore();
    syncBuiltinESMExports();
  };
});

/** Each view is the node's role, the index of that membership, and the commit index. Returns the changes that it asks for. */
async function changesAfter(views, own = {}, { others = [], sizes = [], ...cluster } = {}) {
  const [asked, running] = [[], new AbortController()];
  let index = 0;
  const admin = {
    view: () => ({ leaderId: 1, clusterId: 'c', isIdentityRefused: false, lastIndex: 0, ...own }),
    viewOf() {
      const [role, membershipIndex, commitIndex = membershipIndex] = views.shift();
      if (views.length === 0) running.abort();
      index = membershipIndex + 1;
      const members =
        role === 'none'
          ? []
          : [{ nodeId: 2, role, isIdentityRefused: role === 'refused' }, ...others];
      return Promise.resolve({
        role: 'leader',
        nodeId: 1,
        clusterVersion: 6,
        members,
        membershipIndex,
        commitIndex,
      });
    },
    readKvAt() {
      const value = sizes.shift();
      if (value instanceof Error) return Promise.reject(value);
      return Promise.resolve({ kind: 'kvRead', results: [{ rows: value ? [{ value }] : [] }] });
    },
    change({ kind }) {
      asked.push(kind);
      return Promise.resolve(
        kind === 'promote' ? { ok: false, refusal: 'learnerBehind' } : { ok: true, index },
      );
    },
  };
  const parts = {
    member: { admin, local: {} },
    cluster: { self: SELF, peers: [], ...cluster },
    clock: { monotonicUs: () => 0 },
    log: { info() {}, warn() {} },
  };
  await autoJoin(parts as never, running.signal);
  return asked.join(' ');
}

const viewsOf = (series) =>
  series.split(', ').map((it) => it.split(' ').map((word) => Number(word) || word));

test.each([
  ['stays out if it is removed right after it was added', 'none 1, none 3', 'addLearner'],
  ['stays out if it is removed while it catches up', 'learner 2, none 3', 'promote'],
  ['comes back after its own removal', 'refused 1, none 2', 'remove addLearner'],
  ['asks again if its addition was not committed', 'learner 2 1, none 3', 'promote addLearner'],
  ['outlasts a deposed leader', 'learner 2, none 1, learner 2', 'promote promote'],
  ['outlasts a removal that is lost', 'learner 2, none 3 2, learner 2', 'promote promote'],
])('a joining node %s', async (_, series, changes) => {
  expect(await changesAfter(viewsOf(series))).toBe(changes);
});

test.each([
  ['stays out if it was removed', { lastIndex: 2, commitIndex: 2 }, ''],
  ['stays out if it has logged its own removal', { lastIndex: 3, commitIndex: 3 }, ''],
  [
    'goes on replacing a lost disk',
    { lastIndex: 2, commitIndex: 2, isIdentityRefused: true },
    'addLearner',
  ],
])('a node that restarts with data %s', async (_, own, changes) => {
  expect(await changesAfter([['none', 3]], own)).toBe(changes);
});

test.each([
  ['waits for the third of three', [1], 3, true, ''],
  ['does not wait unless it is told to', [1], 3, undefined, 'promote'],
  ['votes once the third is a learner', [1, 3], 3, true, 'promote'],
  ['votes as the second of two', [1], 2, true, 'promote'],
])('a learner %s', async (_, ids, peerCount, waitsForThird, changes) => {
  const others = ids.map((nodeId) => ({ nodeId }));
  // The same id, so that the leader is asked once for each step.
  const peers = Array.from({ length: peerCount }, () => ({ id: 1 }));
  expect(await changesAfter([['learner', 2]], {}, { others, peers, waitsForThird })).toBe(changes);
});

const DATA = { lastIndex: 2, commitIndex: 2 };

test.each([
  ['keeps a node above it out', 'none 1', {}, ['1'], ''],
  ['keeps a learner above it from voting', 'none 1, learner 2', {}, ['', '1'], 'addLearner'],
  ['lets a node in once it has expired', 'none 1, none 1', {}, ['1', ''], 'addLearner'],
  ['lets a removed node with data return', 'none 3, none 3', DATA, ['1', '2'], 'addLearner'],
  ['does not undo the removal of a running node', 'none 1, none 3', {}, ['2', '2'], 'addLearner'],
  ['that is no number keeps a node out', 'none 1', {}, ['"x"'], ''],
  ['must be read first', 'none 1', {}, [new BrokerError('no_leader', '')], ''],
  ['is not needed behind a fence', 'none 1', {}, [new BrokerError('standby', '')], 'addLearner'],
])('a planned size %s', async (_, series, own, sizes, changes) => {
  expect(await changesAfter(viewsOf(series), own, { sizes })).toBe(changes);
});
