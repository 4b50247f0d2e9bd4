import { SharedRing } from '@queen-ts/base';
import { forAll } from '@queen-ts/base/testing/generators';
import { packPop, unpackPop } from '@queen-ts/protocol';
import { POP_OUTCOME } from '@queen-ts/protocol/testing';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { BatchReader, BatchWriter, JoinedBytes } from './batch-codec.ts';

const readers = new WeakMap();

function readAll(writer) {
  if (!readers.has(writer)) readers.set(writer, new BatchReader());
  const batch = writer.finish();
  const values = [];
  const received = structuredClone(batch, { transfer: [batch[0]] });
  readers.get(writer).read(received, (value) => values.push(value));
  return values;
}

const { value: anyValue } = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.constantFrom(undefined, null, true, false, '\ufeff\ud800', Infinity, 2 ** 53 - 1),
    fc.integer(),
    fc.double().filter((it) => !Object.is(it, -0)),
    fc.string(),
    fc.uint8Array().map((it) => it.subarray(1)),
    fc.uint32Array(),
    fc.float64Array(),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(fc.string(), tie('value'), { maxKeys: 4, noNullPrototype: true }),
    fc.array(fc.tuple(fc.integer(), tie('value')), { maxLength: 4 }).map((it) => new Map(it)),
  ),
}));

test('values arrive unchanged and in order, batch after batch', async () => {
  const writer = new BatchWriter();
  await fc.assert(
    fc.property(fc.array(anyValue), fc.boolean(), (values, isLongLived) => {
      for (const value of values) writer.add(value, isLongLived);
      expect(readAll(writer)).toEqual(values);
    }),
    { seed: 1 },
  );
});

test('the outcome of a pop arrives unchanged, with its claims packed or not', async () => {
  const writer = new BatchWriter();
  const forms = new Set();
  await forAll(POP_OUTCOME, (pop) => {
    const sent = packPop(pop);
    forms.add(sent === pop);
    writer.add(sent);
    expect(readAll(writer).map(unpackPop)).toEqual([pop]);
  });
  expect(forms.size).toBe(2);
});

test('a batch grows, and a field named __proto__ stays a field', () => {
  const writer = new BatchWriter();
  const long = Array.from({ length: 100_000 }, (_, i) => i);
  writer.add(long);
  writer.add(JSON.parse('{"__proto__":{"a":1}}'));
  const [numbers, object] = readAll(writer);
  expect(numbers.join()).toBe(long.join());
  expect(JSON.stringify(object)).toBe('{"__proto__":{"a":1}}');
});

test('names travel once, and their number is bounded', () => {
  const writer = new BatchWriter();
  const stringsOf = (value) => (writer.add(value), writer.finish().slice(2));
  expect(stringsOf({ kind: 'push', queue: 'q' })).toEqual([['q'], ['kind', 'push', 'queue']]);
  expect(stringsOf({ kind: 'push', queue: 'q' })).toEqual([['q'], []]);
  const wide = Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`field${i}`, i]));
  expect(stringsOf(wide).map(({ length }) => length)).toEqual([491, 509]);
});

test('names of a refused value and beyond the bound arrive too', () => {
  const writer = new BatchWriter();
  expect(() => writer.add({ first: 1n })).toThrow('another thread');
  const wide = Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`field${i}`, i]));
  for (const value of [{ first: 1 }, wide, wide]) {
    writer.add(value);
    expect(readAll(writer)).toEqual([value]);
  }
});

test('a long-lived value does not keep its batch alive', () => {
  const writer = new BatchWriter();
  writer.add({ key: new Uint8Array(8) }, true);
  writer.add(new Uint8Array(1000));
  const [{ key }, body] = readAll(writer);
  expect(key.buffer.byteLength).toBe(8);
  expect(body.buffer.byteLength).toBeGreaterThan(1008);
});

test.each([() => {}, 1n, new Set([1]), new Int16Array(1)])('refuses %s and adds nothing', (bad) => {
  const writer = new BatchWriter();
  expect(() => writer.add([Uint8Array.of(1), bad])).toThrow('another thread');
  writer.add(Uint8Array.of(2));
  expect(readAll(writer)).toEqual([Uint8Array.of(2)]);
});

test.each([true, false])(
  'shared bytes cross by reference, and are released once read (borrowed: %s)',
  (borrows) => {
    const ring = SharedRing.ofSize(2 ** 20);
    const sharing = { rings: [SharedRing.ofSize(4096), ring], borrows };
    const writer = new BatchWriter(sharing);
    const view = ring.allocate(8192).fill(7);
    expect(() => writer.add([view, 1n])).toThrow('another thread');
    writer.add([view, new JoinedBytes([Uint8Array.of(1), view.subarray(-2), Uint8Array.of(2)])]);
    ring.release(view);
    const batch = writer.finish();
    expect(batch[0].byteLength).toBeLessThan(256);
    let seen;
    new BatchReader(sharing).read(batch, (value) => (seen = [...value, ring.usedBytes]));
    view.fill(9);
    expect(seen).toEqual([
      new Uint8Array(8192).fill(borrows ? 9 : 7),
      Uint8Array.of(1, 7, 7, 2),
      8192,
    ]);
    expect(ring.usedBytes).toBe(0);
  },
);
