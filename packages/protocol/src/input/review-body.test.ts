import { expect, it, onTestFinished, vi } from 'vitest';
import { JsonScanner } from '../json/scanner.ts';
import { valueEndsOf } from '../json/value-ends.ts';
import { reviewBody } from './review-body.ts';

const MIB = 2 ** 20;
const LIST_OF_SCALARS = { element: { isTyped: true } };
const listOf = (size: number) => `["${'a'.repeat(size)}"]`;
const review = (...elements: string[]) =>
  reviewBody(Buffer.from(`[${elements.join()}]`), LIST_OF_SCALARS, {});

it('bounds each misplaced value by its own size', () => {
  expect(review(...Array(4).fill(listOf(7 * MIB)))).toBe(true);
  expect(review('{}', '[1,]', listOf(9 * MIB))).toBe(false);
  expect(() => review('{}', listOf(9 * MIB))).toThrow('more than 8388608 bytes');
});

it('makes no view of the body for each small misplaced value', () => {
  const reset = vi.spyOn(JsonScanner.prototype, 'reset');
  onTestFinished(() => reset.mockRestore());
  expect(review(...Array(1000).fill('{}'), `"${'a'.repeat(9 * MIB)}"`)).toBe(true);
  expect(reset.mock.calls.length).toBeLessThan(10);
});

it('saves the parser a second scan of a long number', () => {
  const body = Buffer.from(`[${'1'.repeat(MIB)}]`);
  reviewBody(body, LIST_OF_SCALARS, {});
  expect(valueEndsOf(body).get(1)).toBe(MIB + 1);
});
