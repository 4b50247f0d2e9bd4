// The assignors: complete, balanced and sticky.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { assign } from './assignors.ts';
import { laneIn, partitionOf, without } from './partitions.ts';

const upTo = (length) => Array.from({ length }, (_, i) => i);
const nothing = (count) => upTo(count).map(() => []);
const shared = (sizes, count) =>
  sizes.map((laneCount, number) => ({ number, laneCount, subscribers: upTo(count) }));
const size = fc.integer({ min: 1, max: 30 });

test.each(['uniform', 'range'])(
  '%s gives each partition to one of its subscribers',
  async (name) => {
    const lists = fc.array(
      fc.record({ laneCount: size, subscribers: fc.subarray(upTo(5), { minLength: 1 }) }),
    );
    await fc.assert(
      fc.property(fc.tuple(lists, lists), (both) => {
        const [before, topics] = both.map((list) => list.map((it, number) => ({ ...it, number })));
        const targets = assign(name, topics, assign(name, before, nothing(5)));
        const owners = topics.flatMap((topic) =>
          upTo(topic.laneCount).map(
            (lane) =>
              topic.subscribers.filter((it) => targets[it].includes(partitionOf(topic, lane)))
                .length,
          ),
        );
        expect(owners).toEqual(targets.flat().map(() => 1));
      }),
    );
  },
);

test('uniform stays balanced, and moves only what a new member gets', async () => {
  await fc.assert(
    fc.property(fc.array(size), size, (sizes, count) => {
      const before = assign('uniform', shared(sizes, count), nothing(count));
      const after = assign('uniform', shared(sizes, count + 1), [[], ...before]);
      const loads = after.map((it) => it.length);
      expect(Math.max(...loads) - Math.min(...loads)).toBeLessThan(2);
      expect(before.flatMap((it, i) => without(after[i + 1], it))).toEqual([]);
    }),
  );
});

test('uniform balances across different subscriptions', () => {
  const topics = [
    [0, 1],
    [1, 2],
  ].map((subscribers, number) => ({ number, laneCount: 9, subscribers }));
  const loads = assign('uniform', topics, nothing(3)).map((it) => it.length);
  expect(Math.max(Math.abs(loads[0] - loads[1]), Math.abs(loads[1] - loads[2]))).toBeLessThan(2);
});

test('range splits equal topics alike', () => {
  const lanes = assign('range', shared([3, 3], 2), nothing(2)).map((it) => it.map(laneIn).join(''));
  expect(lanes).toEqual(['0101', '22']);
});
