// One life of a store, with a conversion, moves, merges, rewrites and an erasure, is repeated with a fault at each of
// its operations on the disk.

import { beforeAll, describe, expect, it } from 'vitest';

import { systemError } from '../testing/memory-segments.ts';
import { StoreHistory } from '../testing/store-history.ts';
import { StoreNode } from '../testing/store-node.ts';

const [ARCHIVED, ENTRIES] = [10, 22];
const history = new StoreHistory({ seed: 3, entries: ENTRIES, partitions: 4, blockBytesMax: 400 });
const LIMITS = { moveBytes: 1024, pageBytes: 256, directoryRows: 16 };

/** Runs the life until it ends or the node is down. `fault` gets the number of each write. */
async function live(fault: (step: number, node: StoreNode) => void): Promise<StoreNode> {
  const node = await new StoreNode(history, LIMITS).start(ARCHIVED);
  let step = 0;
  node.onOperation = (operation) => {
    if (operation !== 'read') fault(step++, node);
  };
  await node.applyTo(ENTRIES);
  await node.erase();
  node.onOperation = () => undefined;
  return node;
}

async function recover(node: StoreNode): Promise<void> {
  const { index } = node.host;
  await node.start();
  node.check();
  node.check(index);
  await node.applyTo(ENTRIES);
  await node.erase();
  checkEnd(node);
}

function checkEnd(node: StoreNode): void {
  expect(node.latch.failure).toBeUndefined();
  expect(node.log.droppedIndex).toBe(ENTRIES);
  node.check();
  node.checkErased();
}

describe('a fault at every step', () => {
  const steps: number[] = [];

  beforeAll(async () => {
    const ratios: number[] = [];
    const node = await live((step, { store }) => {
      steps.push(step);
      ratios.push(store.status().convertedRatio);
    });
    checkEnd(node);
    expect(ratios.some((ratio) => ratio > 0 && ratio < 1)).toBe(true);
    expect(Object.values(node.store.status().writtenBytesTotal)).not.toContain(0);
  });

  it.each<[string, (node: StoreNode) => unknown]>([
    ['a kill', () => undefined],
    ['a power cut', ({ disk }) => disk.cutPower(() => true)],
    ['a power cut that keeps the manifest', ({ disk }) => disk.cutPower((it) => it !== 'manifest')],
    [
      'a kill, and a power cut after the next start',
      async (node) => (await node.start()).disk.cutPower((it) => it === 'manifest'),
    ],
  ])('loses nothing: %s', async (_, afterwards) => {
    for (const at of steps) {
      const node = await live((step, victim) => (victim.isKilled = step === at));
      expect(node.isKilled).toBe(true);
      await afterwards(node);
      await recover(node);
    }
  });

  // A copy-on-write file system needs room even to remove a file.
  it.each([1, 7])(
    'goes on without a restart after %i operations found the disk full',
    async (count) => {
      for (const at of steps) {
        const node = await live((step) => {
          if (step >= at && step < at + count) throw systemError('ENOSPC');
        });
        // A merge after the erasure may have left a file for the next poll.
        await node.host.tick();
        checkEnd(node);
        node.disk.cutPower(() => true);
        checkEnd(await node.start());
      }
    },
  );

  it('stops at an I/O error, and loses nothing', async () => {
    for (const at of steps) {
      const node = await live((step) => {
        if (step === at) throw systemError('EIO');
      });
      expect(node.latch.failure?.message).toContain('EIO');
      await recover(node);
    }
  });
});
