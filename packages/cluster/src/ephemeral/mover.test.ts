import { expect, test } from 'vitest';
import { Mover } from './mover.ts';
import type { MoverParts } from './mover.ts';

test('a move that is asked for while another ends gets a pass of its own', async () => {
  for (let microtasks = 0; microtasks < 20; microtasks += 1) {
    let passes = 0;
    const values = () => {
      passes += 1;
      return [];
    };
    const parts = { local: { store: { queues: { values } } }, ownership: { members: [] } };
    const mover = new Mover(parts as unknown as MoverParts);
    void mover.move();
    for (let i = 0; i < microtasks; i += 1) await Promise.resolve();
    await mover.move();
    expect({ microtasks, passes }).toEqual({ microtasks, passes: 2 });
    expect(mover.isMoving).toBe(false);
  }
});
