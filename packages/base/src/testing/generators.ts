// The parts of the generators that test codecs. A generator names every field of its type, so a new field fails the
// type check, and then fails the round trip until the codec carries it.

import * as fc from 'fast-check';
import type { Id128 } from '../index.ts';

/** A generator for each field of `T`, including the optional ones. */
export type FieldsOf<T> = { readonly [Name in keyof T]-?: fc.Arbitrary<T[Name]> };

/** A generator for each member of a union, by its `kind`. */
export type KindsOf<T extends { readonly kind: string | number }> = {
  readonly [Member in T as Member['kind']]: fc.Arbitrary<Member>;
};

/**
 * Generates objects. A field whose value is undefined is left out. `T` must be named or follow from the use of the result.
 * @param repair restores the rules that hold between fields.
 */
export function recordOf<T = never>(
  fields: FieldsOf<NoInfer<T>>,
  repair: (value: NoInfer<T>) => NoInfer<T> = (value) => value,
): fc.Arbitrary<T> {
  const model = fields as Record<string, fc.Arbitrary<unknown>>;
  return fc.record(model).map((value) => repair(only(value, value) as T));
}

/** Checks 100 generated cases, with the seed of the test run. */
export async function forAll<T>(values: fc.Arbitrary<T>, check: (value: T) => void): Promise<void> {
  await fc.assert(
    fc.property(values, (value) => {
      check(value);
    }),
  );
}

/** Fields that always have these values. */
export function fixed<const T extends object>(values: T): FieldsOf<T> {
  const entries = Object.entries(values).map(([name, value]) => [name, fc.constant(value)]);
  return Object.fromEntries(entries) as FieldsOf<T>;
}

/** Undefined in half of the cases. */
export function maybe<T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> {
  return fc.option(value, { nil: undefined, freq: 2 });
}

/** A field that never reaches the codec. Say why where you use it. */
export const ABSENT: fc.Arbitrary<undefined> = fc.constant(undefined);

/**
 * Lists in which an optional field is often absent from every item. A fast path for such lists would be too rare if
 * each item chose for itself.
 */
export function similarItems<T extends object>(
  item: fc.Arbitrary<T>,
  size: fc.ArrayConstraints,
): fc.Arbitrary<T[]> {
  return fc
    .tuple(item, fc.array(item, { size: 'max', ...size }))
    .map(([model, items]) => items.map((it) => only(it, model) as T));
}

/** The fields of `value` that `model` defines. */
function only(value: object, model: object): object {
  const isDefined = ([name]: [string, unknown]): boolean => Reflect.get(model, name) !== undefined;
  return Object.fromEntries(Object.entries(value).filter(isDefined));
}

/** Whole numbers below `2 ** bits`, often beside a power of two, where widths change. */
export function uint(bits: number): fc.Arbitrary<number> {
  const beside = fc
    .tuple(fc.nat(bits - 1), fc.nat(1))
    .map(([exponent, less]) => 2 ** exponent - less);
  return fc.oneof(fc.nat(1), beside, fc.integer({ min: 0, max: 2 ** bits - 1 }));
}

/** An offset, index, size or time. Sums of a few are safe integers. */
export const UINT: fc.Arbitrary<number> = uint(51);
export const POSITIVE: fc.Arbitrary<number> = UINT.map((it) => it + 1);
export const U32: fc.Arbitrary<number> = uint(32);

/** Never zero. */
export const ID: fc.Arbitrary<Id128> = fc.tuple(
  U32,
  U32,
  U32,
  uint(31).map((it) => it + 1),
);

const CHARACTER = fc.constantFrom('a', 'b', '\0', '"', 'é', '\uFEFF', '\uFFFD', '😀');

/** Well-formed and not empty. Its size in UTF-8 is on either side of 128, where a varint grows. */
export const NAME: fc.Arbitrary<string> = fc
  .tuple(fc.string({ unit: CHARACTER, minLength: 1, maxLength: 4 }), fc.constantFrom(0, 0, 30, 124))
  .map(([start, padding]) => start + 'x'.repeat(padding));

export const TEXT: fc.Arbitrary<string> = fc.oneof(fc.constant(''), NAME);

/** Not empty, and on either side of 128 bytes. */
export const BYTES: fc.Arbitrary<Uint8Array> = fc
  .tuple(fc.constantFrom(1, 2, 127, 128), fc.nat(255))
  .map(([length, first]) => Uint8Array.from({ length }, (_, i) => first + i));

/** Exactly `length` values. */
export function listOf<T>(length: number, value: fc.Arbitrary<T>): fc.Arbitrary<T[]> {
  return fc.array(value, { minLength: length, maxLength: length });
}

/** A typed array of exactly `length` values. */
export function columnOf<Column>(
  type: new (values: number[]) => Column,
  length: number,
  value: fc.Arbitrary<number>,
): fc.Arbitrary<Column> {
  return listOf(length, value).map((values) => new type(values));
}
