// Reducers: how the values of a window become its result.

import { invalidArgument } from '../../errors.ts';
import { callback } from './pipeline.ts';
import type { Callback, Reducer } from './pipeline.ts';

const OPERATORS = ['count', 'sum', 'min', 'max', 'avg'] as const;

/** A name such as `maxAmount` or `price_avg`. */
const SUGGESTS_OPERATOR = /^(min|max|avg)[A-Z_]|_(min|max|avg)$|(Min|Max|Avg)$/;

type Totals = Record<string, number | null>;

interface Field {
  readonly name: string;
  readonly operator: (typeof OPERATORS)[number];
  readonly extract: Callback;
}

/** `initial` is copied for each window; a function is called instead. */
export function foldingReducer(step: unknown, initial: unknown): Reducer {
  const fold = callback('reduce', step);
  return {
    label: 'reduce',
    warnings: [],
    keepsValues: true,
    start:
      typeof initial === 'function' ? (initial as () => unknown) : () => structuredClone(initial),
    step: (acc, { value }) => fold(acc, value),
    finish: (acc) => acc,
  };
}

/** A field is a function, whose name selects the operator, or `{ [operator]: function }`. */
export function aggregatingReducer(given: Readonly<Record<string, unknown>>): Reducer {
  const fields = Object.entries(given ?? {}).map(([name, field]) => readField(name, field));
  if (fields.length === 0) throw invalidArgument('aggregate() needs at least one field');
  // The label is part of the query's hash, so it names only an operator that the name does not imply.
  const labels = fields.map(({ name, operator }) =>
    operator === operatorOf(name) ? name : `${name}:${operator}`,
  );
  return {
    label: `aggregate ${JSON.stringify(labels.toSorted())}`,
    warnings: fields.flatMap(({ name }) =>
      typeof given[name] === 'function' ? warningsOf(name) : [],
    ),
    keepsValues: false,
    start: () =>
      Object.fromEntries(
        fields.map(({ name, operator }) => [name, ['count', 'sum'].includes(operator) ? 0 : null]),
      ),
    async read(value) {
      const numbers: (number | undefined)[] = [];
      for (const field of fields) {
        const number = numberOf(field, await field.extract(value));
        if (typeof number === 'string') return { problem: number };
        numbers.push(number);
      }
      return { value: numbers };
    },
    step(acc, { value }) {
      for (const [i, number] of (value as (number | undefined)[]).entries())
        if (number !== undefined) add(acc as Totals, fields[i]!, number);
      return acc;
    },
    finish: (acc) => Object.fromEntries(fields.map(({ name }) => [name, (acc as Totals)[name]])),
  };
}

/** What a field adds for a result of its function: a number, nothing, or the text of why that result is unusable. */
function numberOf({ name, operator }: Field, result: unknown): number | string | undefined {
  if (typeof result === 'bigint') {
    if (Number.isSafeInteger(Number(result))) return Number(result);
    return `the field ${name} of aggregate() would round an integer beyond 2^53 (use reduce())`;
  }
  if (Number.isFinite(result)) return result as number;
  if (operator === 'count') return 1;
  if (result === undefined || result === null) return undefined;
  const kind = typeof result === 'number' ? String(result) : `a value of type ${typeof result}`;
  return `the field ${name} of aggregate() gives ${kind} (return a number or null)`;
}

function readField(name: string, given: unknown): Field {
  const label = `aggregate: ${name}`;
  if (typeof given !== 'object' || given === null) {
    return { name, operator: operatorOf(name), extract: callback(label, given) };
  }
  const [first, second] = Object.entries(given);
  const operator = OPERATORS.find((it) => it === first?.[0]);
  if (operator === undefined || second !== undefined) {
    throw invalidArgument(`${label} needs exactly one of ${OPERATORS.join(', ')}`);
  }
  return { name, operator, extract: callback(label, first![1]) };
}

function operatorOf(name: string): Field['operator'] {
  return OPERATORS.find((it) => it === name) ?? 'sum';
}

function warningsOf(name: string): string[] {
  const operator = SUGGESTS_OPERATOR.exec(name)?.slice(1).join('').toLowerCase();
  if (operator === undefined) return [];
  return [
    `aggregate() sums the field ${name}: write ${name}: { ${operator}: fn }, or { sum: fn } to keep the sum`,
  ];
}

function add(totals: Totals, { name, operator }: Field, number: number): void {
  const before = totals[name];
  if (operator === 'min' || operator === 'max')
    totals[name] = Math[operator](before ?? number, number);
  else if (operator === 'avg') {
    const sum = (totals[`__${name}_sum`] = (totals[`__${name}_sum`] ?? 0) + number);
    const count = (totals[`__${name}_count`] = (totals[`__${name}_count`] ?? 0) + 1);
    totals[name] = sum / count;
  } else totals[name] = (before ?? 0) + number;
}
