import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DeadlineHeap } from './deadline-heap.ts';

test('shows the earliest deadline after any additions and removals', async () => {
  const steps = fc.array(fc.tuple(fc.nat(2), fc.nat(50)), { maxLength: 200, size: 'max' });
  await fc.assert(
    fc.property(steps, (operations) => {
      const heap = new DeadlineHeap();
      const items = [];
      for (const [kind, value] of operations) {
        if (kind > 0 || items.length === 0) {
          items.push({ deadline: value, heapPosition: 0 });
          heap.add(items.at(-1));
        } else heap.remove(items.splice(value % items.length, 1)[0]);
        const earliest = Math.min(...items.map((item) => item.deadline));
        expect(heap.first?.deadline ?? Infinity).toBe(earliest);
      }
    }),
  );
});
