// A node that falls quiet takes no checkpoints by itself, so the mover must ask for those that free the log.

import { describe, expect, it } from 'vitest';

import { StoreHistory } from '../../testing/store-history.ts';
import { StoreNode } from '../../testing/store-node.ts';

const ENTRIES = 40;

/** A node whose moves are never due by age, and whose compactor asks for no checkpoints. */
function quietNode() {
  const history = new StoreHistory({ seed: 1, entries: ENTRIES, partitions: 6, blockBytesMax: 90 });
  return new StoreNode(history, { moveBytes: 2 ** 20, surveyUs: Infinity }).start();
}

async function tick(node, count) {
  for (let i = 0; i < count; i += 1) await node.host.tick();
}

describe.each([false, true])('with a restart after the last move: %s', (restarts) => {
  it.each([
    ['the start of the log', (node) => (node.host.covered = 10)],
    ['the repair of a peer', (node) => node.store.serve({ kind: 'list', lastIndex: ENTRIES })],
    ['their size', (node) => node.store.committed(2 ** 21)],
  ])('deletes the entries that were moved because of %s', async (_, cause) => {
    const node = await quietNode();
    await node.applyTo(ENTRIES, Infinity);
    await tick(node, 10);
    expect(node.store.blocks.movedIndex).toBe(0);
    await cause(node);
    await tick(node, 2);
    expect(node.store.blocks.movedIndex).toBe(ENTRIES);
    if (restarts) {
      await node.start();
      // A real host ignores a request for entries that it has not applied again.
      await tick(node, 2);
      expect(node.host.wantedIndex).toBe(0);
      await node.applyTo(ENTRIES, Infinity);
    }
    await node.until(() => node.log.droppedIndex === ENTRIES);
    node.check();
  });
});
