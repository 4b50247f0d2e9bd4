// Members that come back from older copies of their disks, under virtual time.

import { HistoryConflictError } from '@queen-ts/raft';
import { MemoryCheckpointStore, MemoryHardStateStore } from '@queen-ts/raft/testing';
import { MemoryLog } from '@queen-ts/storage/memory-stores';
import { expect, test } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';

const ALL = [1, 2, 3];

function entriesOf(log) {
  return log.entries({ from: 1, toExclusive: log.lastIndex + 1, maxBytes: Infinity });
}

/** What a disk holds now, as another disk. */
async function copyOf(cluster, id, changes = {}) {
  const disk = cluster.disks.get(id);
  const isRunning = cluster.members.has(id);
  const log = new MemoryLog();
  await log.append(entriesOf(isRunning ? disk.log : disk.log.crash()));
  const hardState = new MemoryHardStateStore(disk.hardState.incarnation);
  await hardState.save({ ...disk.hardState.current, ...changes });
  return { ...disk, log, hardState, checkpoints: new MemoryCheckpointStore((i) => log.term(i)) };
}

async function start(cluster, id, disk) {
  const { start: started } = await cluster.add(id, ALL, { disk });
  started.catch(() => {});
}

async function stopAll(cluster) {
  await cluster.finish(Promise.all(ALL.map((id) => cluster.member(id).stop())), 10_000_000);
  cluster.members.clear();
}

async function pushAll(cluster, name, count) {
  for (let i = 0; i < count; i++) {
    await cluster.finish(cluster.push(cluster.leader, `${name}-${i}`), 10_000);
  }
}

/** Restarts everybody, which begins a term. */
async function restartAll(cluster) {
  const ids = [...cluster.members.keys()];
  await cluster.finish(Promise.all(ids.map((id) => cluster.member(id).stop())), 10_000_000);
  cluster.members.clear();
  for (const id of ids) await start(cluster, id, await copyOf(cluster, id));
  await cluster.time.pass(5_000_000);
}

test.each([
  { name: 'a later term and a shorter log', ownTerms: 0, otherTerms: 1, pushes: 2 },
  { name: 'a later term and a longer log', ownTerms: 0, otherTerms: 1, pushes: 30 },
  { name: 'the same term and a shorter log', ownTerms: 1, otherTerms: 1, pushes: 0 },
  { name: 'the same term and a longer log', ownTerms: 1, otherTerms: 1, pushes: 30 },
  { name: 'an earlier term', ownTerms: 3, otherTerms: 1, pushes: 2 },
  { name: 'a later term, after a crash', ownTerms: 0, otherTerms: 2, pushes: 30, isCrashed: true },
])('a survivor stops before a leader with $name @slow', async (shape) => {
  const { ownTerms, otherTerms, pushes, isCrashed } = shape;
  const cluster = await TestMembers.start();
  await pushAll(cluster, 'old', 3);
  await cluster.time.pass(1_000_000);
  const copies = [await copyOf(cluster, 2), await copyOf(cluster, 3)];
  const { commitIndex } = copies[0].hardState.current;
  for (let i = 0; i < ownTerms; i++) await restartAll(cluster);
  await pushAll(cluster, 'recent', 15);
  await stopAll(cluster);
  const survivor = await copyOf(cluster, 1, isCrashed ? { commitIndex } : {});
  const entries = entriesOf(survivor.log);

  await start(cluster, 2, copies[0]);
  await start(cluster, 3, copies[1]);
  await cluster.time.pass(5_000_000);
  for (let i = 1; i < otherTerms; i++) await restartAll(cluster);
  await pushAll(cluster, 'diverged', pushes);
  const { term } = cluster.leader.local.raftStatus;
  await start(cluster, 1, survivor);
  await cluster.time.pass(5_000_000);

  expect(cluster.failures).toEqual([expect.any(HistoryConflictError)]);
  expect(cluster.member(1).local.failure).toBe(cluster.failures[0]);
  expect(entriesOf(survivor.log)).toEqual(entries);
  expect(cluster.leader.local.raftStatus.term).toBe(term);
});

test.each([
  { name: 'has kept an earlier one', isRestarted: true, keptCount: 5 },
  { name: 'has run since its copy was started', isRestarted: false, keptCount: 0 },
])(
  'a survivor stops before a leader that has purged the entries but $name @slow',
  async (shape) => {
    const cluster = await TestMembers.start();
    await pushAll(cluster, 'old', 3);
    await cluster.time.pass(1_000_000);
    const copies = [await copyOf(cluster, 2), await copyOf(cluster, 3)];
    await pushAll(cluster, 'recent', 15);
    await stopAll(cluster);
    const survivor = await copyOf(cluster, 1);
    await start(cluster, 2, copies[0]);
    await start(cluster, 3, copies[1]);
    const keptUpTo = copies[0].log.lastIndex + shape.keptCount;
    await cluster.time.pass(5_000_000);
    await pushAll(cluster, 'diverged', 30);
    if (shape.isRestarted) await restartAll(cluster);
    await cluster.time.pass(1_000_000);

    const { id, lastIndex } = cluster.leader.local.raftStatus;
    const { log } = cluster.disks.get(id);
    const purged = entriesOf(log).filter(({ index }) => index > keptUpTo);
    log.compactNow(lastIndex);
    log.purgeNow(purged.map(({ index }) => index));
    await start(cluster, 1, survivor);
    await cluster.time.pass(5_000_000);
    expect(cluster.failures).toEqual([expect.any(HistoryConflictError)]);
  },
);

test('a deposed leader with uncommitted entries follows again', async () => {
  const cluster = await TestMembers.start();
  await pushAll(cluster, 'old', 12);
  const deposed = cluster.leader;
  cluster.isolate(deposed);
  cluster.push(deposed, 'uncommitted').catch(() => {});
  await cluster.time.pass(5_000_000);
  await pushAll(cluster, 'new', 3);
  cluster.heal(deposed);
  await cluster.time.pass(5_000_000);
  expect(cluster.failures).toEqual([]);
  expect(deposed.local.raftStatus.commitIndex).toBe(cluster.leader.local.raftStatus.commitIndex);
});

test('the commit index is saved while a member runs', async () => {
  const cluster = await TestMembers.start();
  await pushAll(cluster, 'one', 1);
  await cluster.time.pass(1_000_000);
  const saved = ALL.map((id) => cluster.disks.get(id).hardState.current.commitIndex);
  expect(saved).toEqual(ALL.map(() => cluster.leader.local.raftStatus.commitIndex));
});
