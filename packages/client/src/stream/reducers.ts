// Reducers: how the values of a window become its result. An accumulator is stored as JSON.

import { invalidArgument } from '../errors.ts';
import { callback } from './pipeline.ts';
import type { Reducer } from './pipeline.ts';

type Totals = Record<string, number | null>;

/** `initial` is copied for each window; a function is called instead. */
export function foldingReducer(step: unknown, initial: unknown): Reducer {
  return {
    label: 'reduce',
    start:
      typeof initial === 'function' ? (initial as () => unknown) : () => structuredClone(initial),
    step: callback('reduce', step),
    finish: (acc) => acc,
  };
}

/** The name of a field selects its function. A result that is no finite number is skipped, but counted. */
export function aggregatingReducer(fields: Readonly<Record<string, unknown>>): Reducer {
  const extractors = Object.entries(fields ?? {}).map(
    ([name, extract]) => [name, callback(`aggregate: ${name}`, extract)] as const,
  );
  if (extractors.length === 0) throw invalidArgument('aggregate() needs at least one field');
  const names = extractors.map(([name]) => name);
  return {
    label: `aggregate ${JSON.stringify(names.toSorted())}`,
    start: () =>
      Object.fromEntries(
        names.map((name) => [name, ['min', 'max', 'avg'].includes(name) ? null : 0]),
      ),
    async step(acc, value) {
      for (const [name, extract] of extractors) add(acc as Totals, name, await extract(value));
      return acc;
    },
    finish: (acc) => Object.fromEntries(names.map((name) => [name, (acc as Totals)[name]])),
  };
}

function add(totals: Totals, name: string, value: unknown): void {
  const number = Number.isFinite(value) ? (value as number) : name === 'count' ? 1 : undefined;
  if (number === undefined) return;
  const before = totals[name];
  if (name === 'min' || name === 'max') totals[name] = Math[name](before ?? number, number);
  else if (name === 'avg') {
    const sum = (totals['__avg_sum'] ?? 0) + number;
    const count = (totals['__avg_count'] ?? 0) + 1;
    Object.assign(totals, { __avg_sum: sum, __avg_count: count, avg: sum / count });
  } else totals[name] = (before ?? 0) + number;
}
