// Draws a table of rates as an SVG bar chart, with one panel and one scale for each column.

import { amount } from '../runner/figure.ts';

/** A row of the chart. A missing value is NaN. */
export interface Bars {
  readonly label: string;
  readonly values: readonly number[];
  readonly isOurs: boolean;
}

/** Lengths in pixels. */
const SIZE = { MARGIN: 12, LABEL: 220, PANEL: 210, BAR: 140, ROW: 26 } as const;

/** Labels are written as they are, so they must hold no markup. */
export function barChart(head: readonly string[], rows: readonly Bars[]): string {
  const [width, height] = [xOf(head.length), yOf(rows.length + 1)];
  const bars = rows.flatMap(({ label, values, isOurs }, i) => [
    text(xOf(0), yOf(i + 1), label),
    ...values.flatMap((value, column) => {
      if (Number.isNaN(value)) return [];
      const most = Math.max(...rows.map((it) => it.values[column] || 0));
      const [x, y, length] = [xOf(column + 1), yOf(i + 1), Math.round((SIZE.BAR * value) / most)];
      const fill = isOurs ? '#2563eb' : '#9ca3af';
      return [
        `<rect x="${x}" y="${y - 13}" width="${length}" height="16" fill="${fill}"/>`,
        text(x + length + 6, y, amount(value)),
      ];
    }),
  ]);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" font-family="sans-serif" font-size="13">`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    `<g font-weight="bold">${head.map((it, i) => text(xOf(i), yOf(0), it)).join('')}</g>`,
    ...bars,
    '</svg>\n',
  ].join('\n');
}

function xOf(column: number): number {
  return column === 0 ? SIZE.MARGIN : SIZE.LABEL + (column - 1) * SIZE.PANEL;
}

function yOf(row: number): number {
  return (row + 1) * SIZE.ROW;
}

function text(x: number, y: number, content: string): string {
  return `<text x="${x}" y="${y}">${content}</text>`;
}
