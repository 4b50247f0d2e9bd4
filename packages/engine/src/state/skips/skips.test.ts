// The table of skips against a plain list of offsets.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { StateBudget } from '../state-budget.ts';
import { Skips } from './skips.ts';

const GROUPS = [
  { name: 'g', number: 1 },
  { name: 'h', number: 2 },
];
const LENGTH = 2200;

const change = fc.record({
  from: fc.oneof(fc.nat(70), fc.nat(LENGTH - 1), fc.integer({ min: 1000, max: 1060 })),
  length: fc.constantFrom(1, 1, 2, 31, 70, 1100),
  owner: fc.constantFrom(undefined, undefined, undefined, 0, 1, 2, 'none'),
});

test.each([0, 2 ** 15 - 1000, 2 ** 45 - 1030])(
  'answers as a list does, from offset %i on',
  async (base) => {
    const point = fc.nat(LENGTH);
    const queries = fc.array(fc.tuple(point, point), { minLength: 10 });
    const audiences = fc.constantFrom(undefined, 'g', 'h', 2);
    const property = fc.property(
      fc.array(change, { maxLength: 30, size: 'max' }),
      audiences,
      queries,
      (changes, audience, ranges) => {
        const budget = new StateBudget();
        const partitions = {
          number: { get: () => 7 },
          tail: { get: () => base + LENGTH },
          numbers: { get: () => 0 },
        };
        const skips = new Skips(partitions, budget, () => {});
        const list = Array.from({ length: LENGTH }, () => ({ reasons: 0, owner: undefined }));
        const spans = changes.map(({ from, length, owner }) => {
          const span = {
            partition: 7,
            from: base + from,
            toExclusive: base + Math.min(LENGTH, from + length),
          };
          const group = owner === 'none' ? undefined : owner;
          if (owner === undefined) skips.skip(span, audience, 1);
          else skips.reserve(span, group);
          for (const it of list.slice(from, from + length))
            if (owner === undefined) it.reasons += 1;
            else it.owner = group;
          return span;
        });
        for (const group of GROUPS) {
          const at = { group, row: 1 };
          const isMeant = [undefined, group.name, group.number].includes(audience);
          const foreign = list.map(({ owner = group.number }) => owner !== group.number);
          const skipped = list.map(({ reasons }, i) => foreign[i] || (reasons > 0 && isMeant));
          for (const [from, to] of ranges.map((it) => it.toSorted((a, b) => a - b))) {
            const [part, range] = [skipped.slice(from, to), [base + from, base + to]];
            expect([
              skips.count(at, ...range),
              skips.countForeign(at, ...range),
              skips.nextSkipped(at, ...range) - base,
              skips.nextKept(at, base + from) - base,
              skips.keptEnd(at, ...range) - base,
            ]).toEqual([
              part.filter(Boolean).length,
              foreign.slice(from, to).filter(Boolean).length,
              from + [...part, true].indexOf(true),
              [...skipped, false].indexOf(false, from),
              from + part.lastIndexOf(false) + 1,
            ]);
          }
        }
        for (const [i, span] of spans.entries())
          if (changes[i].owner === undefined) skips.skip(span, audience, -1);
          else skips.reserve(span, undefined);
        expect([skips.has(1), budget.usedBytes]).toEqual([false, 0]);
      },
    );
    await fc.assert(property, { numRuns: 30 });
  },
);
