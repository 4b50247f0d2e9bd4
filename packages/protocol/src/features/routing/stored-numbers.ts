// Release 0.4.0 stored the number 9.99 of a filter in list form as the object `{"text":"9.99"}`, exactly as it stored
// that object. Such a stored value stands for both. A newer condition that means only the object has its `value`
// before its `op`, which older releases read as before.

import type { Condition } from './where-text.ts';

/** A JSON number with a fraction or an exponent. */
const NUMBER = /^-?(?:0|[1-9]\d*)(?=[.e])(?:\.\d+)?(?:e[+-]?\d+)?$/i;

/** A new condition, in the form that means only what it says. */
export function unambiguous(condition: Condition): Condition {
  const { field, op, value } = condition;
  return hasStoredNumber(value) ? { field, value, op } : condition;
}

/** The values that a field is compared with by `=`, `!=` or `in`. */
export function wantedValues(condition: Condition): readonly unknown[] {
  const values = condition.op === 'in' ? (condition.value as unknown[]) : [condition.value];
  if (Object.keys(condition)[1] === 'value') return values;
  return [...values, ...values.filter(hasStoredNumber).map(withStoredNumbers)];
}

/** A stored filter with the numbers that were nearly always meant, for showing and exporting it. */
export function withMeantNumbers(where: readonly Condition[]): Condition[] {
  return where.map((it) =>
    Object.keys(it)[1] === 'value' || !hasStoredNumber(it.value)
      ? it
      : { ...it, value: withStoredNumbers(it.value) },
  );
}

/** Copies an array or object with changed members. Other values stay as they are. */
export function mapMembers(value: unknown, change: (member: unknown) => unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(change);
  return Object.fromEntries(Object.entries(value).map(([key, it]) => [key, change(it)]));
}

function hasStoredNumber(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return storedNumber(value) !== undefined || Object.values(value).some(hasStoredNumber);
}

function withStoredNumbers(value: unknown): unknown {
  return storedNumber(value) ?? mapMembers(value, withStoredNumbers);
}

/** Numbers from 2^53 on stay objects, because they would also equal their neighbours. */
function storedNumber(value: unknown): number | undefined {
  const text = (value as { text?: unknown } | null)?.text;
  if (typeof text !== 'string' || !NUMBER.test(text) || Object.keys(value!).length > 1)
    return undefined;
  return Math.abs(Number(text)) <= Number.MAX_SAFE_INTEGER ? Number(text) : undefined;
}
