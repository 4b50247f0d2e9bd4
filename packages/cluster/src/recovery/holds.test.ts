// Holds on complete members: who keeps the entries, and what the holds write.

import { expect, it } from 'vitest';
import { TestMembers } from '../testing/test-members.ts';

async function start() {
  const cluster = await TestMembers.start();
  const finish = (response) => cluster.finish(response, 100_000);
  const deadline = () => cluster.time.monotonicUs() + 5_000_000;
  const read = (id, hold, afterIndex) =>
    finish(
      cluster.member(id).increments.read({ afterIndex, hold, deadlineUs: deadline() }, () => {}),
    );
  const push = () => finish(cluster.push(cluster.leader, `m${deadline()}`));
  const lastIndex = () => cluster.leader.local.log.lastIndex;
  const holdsAt = (id) => cluster.member(id).local.status().log.holds;
  const open = (hold) => finish(cluster.member(1).backups.open(deadline(), hold));
  const erase = () => cluster.members.forEach(({ local }) => local.eraseFiles(lastIndex()));
  const erasedAt = (id) => cluster.member(id).local.status().log.store.erasedIndex;
  await push();
  return { cluster, read, push, lastIndex, holdsAt, open, erase, erasedAt };
}

it('every member keeps the entries through restarts, and for a minute against an erasure @slow', async () => {
  const { cluster, read, push, lastIndex, holdsAt, erase, erasedAt } = await start();
  const held = lastIndex();
  await read(1, 'a', held);
  await push();
  await cluster.restartTogether([1, 2, 3]);
  await push();
  erase();
  await cluster.time.pass(45_000_000);
  for (const id of [1, 2, 3]) expect((await read(id, 'a', held)).lastIndex).toBe(lastIndex());
  await cluster.time.pass(25_000_000);
  for (const id of [1, 2, 3]) {
    expect(erasedAt(id)).toBe(lastIndex());
    expect(holdsAt(id)).toMatchObject([{ name: 'a', afterIndex: held, isLost: true }]);
  }

  // A lost hold makes room for another.
  for (let i = 0; i < 16; i++) await read(2, `h${i}`, lastIndex());
  expect(holdsAt(2).map(({ name }) => name)).not.toContain('a');
  await expect(read(2, 'more', lastIndex())).rejects.toThrow('16 holds already');
  expect(cluster.failures).toEqual([]);
});

it('readers move their holds after a write, and then leave an idle cluster alone', async () => {
  const { cluster, read, push, lastIndex, holdsAt } = await start();
  const readers = ['a', 'b', 'c', 'c'].map((name, i) => ({
    name,
    id: 1 + (i % 3),
    index: lastIndex(),
  }));
  const poll = async (rounds) => {
    for (let round = 0; round < rounds; round++) {
      for (const it of readers) it.index = (await read(it.id, it.name, it.index)).lastIndex;
      await cluster.time.pass(700_000);
    }
    return lastIndex();
  };
  await poll(1);
  await push();
  const written = lastIndex();
  expect(await poll(4)).toBe(await poll(3));
  expect(holdsAt(3).map(({ afterIndex }) => afterIndex >= written)).toEqual([true, true, true]);
});

it('a backup creates its hold, never moves it, and renews it until it is closed', async () => {
  const { cluster, push, holdsAt, open } = await start();
  const first = await open('seed');
  await first.close();
  const [{ afterIndex }] = holdsAt(1);
  expect(afterIndex).toBeLessThanOrEqual(first.position.index);
  await push();
  const second = await open('seed');
  const [opened] = holdsAt(1);
  await cluster.time.pass(11_000_000);
  await second.close();
  const [renewed] = holdsAt(2);
  expect(renewed.renewedAtUs).toBeGreaterThan(opened.renewedAtUs);
  await cluster.time.pass(11_000_000);
  expect(holdsAt(3)).toEqual([{ ...renewed, afterIndex }]);
});
