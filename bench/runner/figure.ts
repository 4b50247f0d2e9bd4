// What a benchmark reports: figures, their targets, and the table that shows them.

import { textTable } from './text-table.ts';

/** The least or the most that a figure may be. */
export interface Target {
  readonly kind: 'atLeast' | 'atMost';
  readonly value: number;
  /** Its name for `npm run bench:run -- bars --only`. */
  readonly id?: string | undefined;
}

/** The numbers of one round, some with a target. A name ends with its unit: `start (s)`. */
export type Values = Record<
  string,
  number | readonly [measured: number, target: Target | undefined]
>;

/** The median of some rounds. */
export interface Figure {
  readonly name: string;
  readonly measured: number;
  readonly rounds: readonly number[];
  readonly target?: Target | undefined;
  /** The other build's median, and the median of the rounds' ratios of this build to the other. */
  readonly against?:
    | { readonly measured: number; readonly ratio: number; readonly target: Target | undefined }
    | undefined;
}

/** A lower bound. */
export function atLeast(value: number, id?: string): Target {
  return { kind: 'atLeast', value, id };
}

/** An upper bound. */
export function atMost(value: number, id?: string): Target {
  return { kind: 'atMost', value, id };
}

/** Whether a figure misses one of its targets. NaN misses every target. */
export function isMissed({ measured, target, against }: Figure): boolean {
  return (
    !meets(measured, target) || (against !== undefined && !meets(against.ratio, against.target))
  );
}

/** Returns the figures as a Markdown table, without the columns that are empty. */
export function figureTable(figures: readonly Figure[]): string {
  const head = ['figure', 'median', 'other build', 'this ÷ other', 'target', 'rounds'];
  const rows = figures.map((figure) => {
    const { name, measured, target, against, rounds } = figure;
    const targets = [targetText(target, ''), targetText(against?.target, ' ×')];
    return [
      name,
      amount(measured),
      ...(against === undefined ? ['', ''] : [amount(against.measured), amount(against.ratio)]),
      [...targets, isMissed(figure) ? 'MISSED' : ''].filter((it) => it !== '').join(', '),
      rounds.length === 1
        ? ''
        : [Math.min(...rounds), Math.max(...rounds)].map(amount).join(' to '),
    ];
  });
  const isShown = (_: string, column: number): boolean => rows.some((row) => row[column] !== '');
  return textTable(
    head.filter(isShown),
    rows.map((row) => row.filter(isShown)),
  );
}

/** Formats a number with at least three significant digits, or two decimals below 1. */
export function amount(value: number): string {
  const size = Math.abs(value);
  const digits = size >= 100 ? 0 : size >= 10 ? 1 : 2;
  return value.toLocaleString('en-US', { maximumFractionDigits: digits });
}

function meets(measured: number, target: Target | undefined): boolean {
  if (target === undefined) return true;
  return target.kind === 'atLeast' ? measured >= target.value : measured <= target.value;
}

function targetText(target: Target | undefined, suffix: string): string {
  if (target === undefined) return '';
  const id = target.id === undefined ? '' : `${target.id} `;
  return `${id}${target.kind === 'atLeast' ? '≥' : '≤'} ${amount(target.value)}${suffix}`;
}
