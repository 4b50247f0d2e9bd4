// Reads the value of one queue option by the rules of its row (wire contract §6.1).

import { readBoolean, readInteger, readName } from '../../input/values.ts';
import { shown } from '../../json/shown.ts';
import { INT32, QUEUE_OPTIONS, WORD_FORM } from './option-table.ts';
import type { IntegerRules, QueueOptionDescriptor } from './option-table.ts';
import type { QueueOptionName } from './queue-options.ts';

const [INT32_MIN, INT32_MAX] = INT32;

/** A value as it is stored, null for the option's default, or why it is refused. */
export type OptionResult =
  | { readonly ok: true; readonly value: number | boolean | string | readonly number[] | null }
  | { readonly ok: false; readonly message: string };

/** Reads the value sent for an option. */
export function readOption(name: QueueOptionName, raw: unknown): OptionResult {
  const row: QueueOptionDescriptor = QUEUE_OPTIONS[name];
  // A label that is not a string is an empty one, never an error.
  if (row.type === 'label') return { ok: true, value: label(raw) };
  if (raw === null) return { ok: true, value: null };
  if (row.type === 'integer') return readInt32(name, row, readInteger(raw) ?? raw);
  if (row.type === 'integers') return readList(name, row, raw);
  if (row.type === 'queue') return readQueueName(name, raw);
  if (row.type === 'choice') {
    const value = row.values.find((it) => it === raw);
    if (value !== undefined) return { ok: true, value };
    const choices = [...row.values.map((it) => `"${it}"`), ...(row.implied ? [] : ['null'])];
    return refused(`${name} must be ${choices.slice(0, -1).join(', ')} or ${choices.at(-1)}`, raw);
  }
  if (row.type === 'boolean') {
    const value = readBoolean(raw);
    if (value !== undefined) return { ok: true, value };
    return refused(`${name} must be true or false`, raw);
  }
  if (typeof raw === 'string' && WORD_FORM.test(raw)) return { ok: true, value: raw };
  const form = 'at most 64 letters, digits, dots, underscores and hyphens';
  return refused(`${name} must be a string of ${form}`, raw);
}

function readQueueName(name: QueueOptionName, raw: unknown): OptionResult {
  const value = readName(raw) ?? raw;
  if (typeof value === 'string' && value.isWellFormed()) return { ok: true, value };
  return refused(`${name} must be the name of a queue`, raw);
}

function label(raw: unknown): string {
  return typeof raw === 'string' ? raw.toWellFormed() : '';
}

function refused(must: string, raw: unknown): OptionResult {
  return { ok: false, message: `${must}, not ${shown(raw)}` };
}

function readInt32(name: QueueOptionName, rules: IntegerRules, raw: unknown): OptionResult {
  const { unit, range, clamp } = rules;
  const isInt32 =
    typeof raw === 'number' && Number.isInteger(raw) && raw >= INT32_MIN && raw <= INT32_MAX;
  if (!isInt32) {
    const inUnit = unit === undefined ? '' : ` (${unit})`;
    return refused(`${name} must be an integer from ${INT32_MIN} to ${INT32_MAX}${inUnit}`, raw);
  }
  if (range !== undefined && (raw < range[0] || raw > range[1])) {
    return refused(`${name} must be from ${range[0]} to ${range[1]}`, raw);
  }
  const [min, max] = clamp ?? INT32;
  // Adding zero turns -0 into 0: replicas must hold one spelling.
  return { ok: true, value: Math.min(Math.max(raw, min), max) + 0 };
}

/** A single number is a list of one; 0 turns the option off, as it does for the others. */
function readList(
  name: QueueOptionName,
  rules: IntegerRules & { readonly countMax: number },
  raw: unknown,
): OptionResult {
  const items: readonly unknown[] = Array.isArray(raw) ? raw : [raw];
  if (items.length > rules.countMax) {
    return refused(`${name} must have at most ${rules.countMax} values`, items.length);
  }
  const values: number[] = [];
  for (const item of items) {
    const result = readInt32(name, rules, readInteger(item) ?? item);
    if (!result.ok) return result;
    values.push(Number(result.value));
  }
  return { ok: true, value: readInteger(raw) === 0 ? [] : values };
}
