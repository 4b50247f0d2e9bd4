// A test of a family's rows may walk a million timers, so the compactor asks for one only after data has died.

import { expect, it } from 'vitest';

import { StoreHistory } from '../../testing/store-history.ts';
import { StoreNode } from '../../testing/store-node.ts';

it('tests the segments of a move only once data of their family has died', async () => {
  const history = new StoreHistory({ seed: 1, entries: 40, partitions: 6, blockBytesMax: 90 });
  const node = await new StoreNode(history, { mergeCount: 1000 }).start();
  const { judge } = node.host;
  const tested = new Set<number>();
  let dying: number | undefined;
  node.host.judge = () => {
    const own = judge();
    return {
      ...own,
      releasesOf: (family) => Number(family === dying),
      testFor: (family) => (tested.add(family), own.testFor(family)),
    };
  };
  await node.applyTo(40, Infinity);
  await node.until(() => node.store.blocks.movedIndex === 40);
  for (let i = 0; i < 20; i += 1) await node.host.tick();
  expect([...tested]).toEqual([]);
  dying = 1;
  for (let i = 0; i < 20; i += 1) await node.host.tick();
  expect([...tested]).toEqual([1]);
});
