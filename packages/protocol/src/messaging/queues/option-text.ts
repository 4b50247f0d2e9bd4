// What the OpenAPI document, the command line, the console and the reference say about a queue option.

import { INT32 } from './option-table.ts';
import type { QueueOptionDescriptor } from './option-table.ts';

/** The meaning of an option and its bounds, as Markdown. */
export function describeOption(row: QueueOptionDescriptor): string {
  if (row.type !== 'integer' && row.type !== 'integers') return row.text;
  const [min, max] = row.range ?? row.clamp ?? INT32;
  if (max === INT32[1]) return row.text;
  const count = row.type === 'integers' ? `One number or up to ${row.countMax}, each from` : 'From';
  return `${row.text} ${count} ${grouped(min)} to ${grouped(max)}.`;
}

/** The same without links, which work only in the reference. */
export function describeOptionPlainly(row: QueueOptionDescriptor): string {
  return describeOption(row).replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1');
}

/** The default of an option as JSON, or `off`. */
export function describeDefault(row: QueueOptionDescriptor): string {
  const value = row.default ?? (row.type === 'choice' ? row.implied : undefined);
  return value === undefined ? 'off' : JSON.stringify(value);
}

function grouped(value: number): string {
  return String(value).replaceAll(/\B(?=(\d{3})+$)/g, ',');
}
