// A target with the chains of cluster 3 and of its successor 5 meets other clusters.

import { expect, test } from 'vitest';
import { BackupSimulation } from '../../../testing/backup-simulation.ts';
import { digestOf, lengthOf } from './pieces.ts';

const idOf = (number: number) => `00000000-0000-0000-0000-00000000000${number}`;
const cluster = (number: number, term: number, lineage = 'ours') => ({
  clusterId: idOf(number),
  term,
  lineage,
});
const [SOURCE, PROMOTED] = [cluster(3, 1), cluster(5, 1_000_001)];

async function afterPromotion() {
  const simulation = new BackupSimulation();
  for (const it of [SOURCE, PROMOTED]) {
    simulation.cluster = it;
    await simulation.follow(20_000);
  }
  return simulation;
}

test.each([
  ['the old source', SOURCE, 'is older than'],
  ['an earlier restore', cluster(4, 1_000_001), 'is older than'],
  ['an empty cluster', cluster(6, 1, 'other'), 'does not descend from'],
  ['a restore of other data', cluster(6, 1_000_001, 'other'), 'does not descend from'],
])('%s is refused, and no file changes', async (_, other, message) => {
  const simulation = await afterPromotion();
  const files = new Map(simulation.files);
  simulation.cluster = other;

  await expect(simulation.follow(20_000, { keepMs: 1000 })).rejects.toThrow(message);

  expect(simulation.files).toEqual(files);
});

test('a running backup ends when its address leads to an empty cluster, and later goes on without a gap', async () => {
  const simulation = new BackupSimulation();
  simulation.cluster = SOURCE;
  const show = (line: string) => {
    if (line.startsWith('stored up to')) simulation.cluster = cluster(9, 1, 'other');
  };
  await expect(simulation.follow(60_000, { show })).rejects.toThrow('does not descend from');

  simulation.cluster = SOURCE;
  await simulation.follow(20_000);

  expect((await simulation.openReader()).spans()).toMatchObject([{ untilMs: simulation.nowMs }]);
});

test.each([
  ['a successor', cluster(6, 2_000_001)],
  ['a restore from the older chain', cluster(6, 1_000_001)],
])('%s starts a new chain', async (_, successor) => {
  const simulation = await afterPromotion();
  simulation.cluster = successor;

  await simulation.follow(20_000);

  expect((await simulation.openReader()).spanAt().chain.clusterId).toBe(idOf(6));
});

test('a successor has the newest chain even if the clock of its source was ahead', async () => {
  const simulation = new BackupSimulation();
  Object.assign(simulation, { cluster: SOURCE, clockErrorMs: 3_600_000 });
  await simulation.follow(20_000);
  Object.assign(simulation, { cluster: PROMOTED, clockErrorMs: 0 });
  await simulation.follow(20_000);

  expect((await simulation.openReader()).spanAt().chain.clusterId).toBe(PROMOTED.clusterId);
  simulation.cluster = SOURCE;
  await expect(simulation.follow(20_000)).rejects.toThrow('is older than');
});

test('a backup of release 0.4.0 is judged by the key in its checkpoint, even if that spans pieces', async () => {
  const simulation = new BackupSimulation();
  const id = Buffer.alloc(16).fill(3, 12, 13);
  const state = [...Buffer.alloc(50), 1, 1, ...id, ...Buffer.alloc(16, 7)];
  simulation.snapshot = Buffer.from(state.flatMap((it) => [...lengthOf(6), 0, 0, 0, 0, 3, it]));
  simulation.cluster = { clusterId: idOf(3), term: 1 };
  await simulation.follow(20_000);

  simulation.cluster = cluster(4, 1_000_001, 'other');
  await expect(simulation.follow(20_000)).rejects.toThrow('does not descend from');
  const words = Array(4).fill(0x07070707);
  simulation.cluster = cluster(5, 2_000_001, digestOf(`backup lineage ${words.join()}`));
  await simulation.follow(20_000);

  expect((await simulation.openReader()).spanAt().chain.clusterId).toBe(idOf(5));
});

test('a damaged full backup lets no other cluster in', async () => {
  const simulation = await afterPromotion();
  const parts = [...simulation.files.keys()].filter((it) => it.endsWith('.0000000'));
  simulation.cluster = cluster(6, 1_000_001, 'other');

  for (const message of ['does not descend from', 'its origin is unknown']) {
    simulation.files.set(parts.pop()!, Buffer.from('damaged'));
    await expect(simulation.follow(20_000)).rejects.toThrow(message);
  }
});
