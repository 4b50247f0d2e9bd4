// Filters (wire contract §27.1): validates a `where` in either form, and writes its normal form.

import { RawNumber } from '../../json/document.ts';
import { shown } from '../../json/shown.ts';
import { mapMembers, unambiguous } from './stored-numbers.ts';
import { OPERATORS, readWhereText, WhereError } from './where-text.ts';
import type { Condition } from './where-text.ts';

/** Conditions that must all hold, in their normal form. */
export type Where = readonly Condition[];

/** What a filter may contain. */
export interface WhereRules {
  readonly fields: readonly string[];
  readonly valuesMax: number;
}

const ROUTE_WHERE: WhereRules = {
  fields: ['queue', 'partition', 'transactionId', 'data'],
  valuesMax: 64,
};

export const FEED_WHERE: WhereRules = {
  fields: [...ROUTE_WHERE.fields, 'offset', 'position'],
  valuesMax: 256,
};

const CONDITIONS_MAX = 16;
const STEPS_MAX = 16;
const DEPTH_MAX = 32;
/** The characters of a filter. */
export const LENGTH_MAX = 32_768;
const HEADER_NAME = /^[a-z0-9._-]{1,64}$/;
const KEYS = ['field', 'op', 'value'];

/** Reads text or a list of conditions. Null and undefined match everything. Throws {@link WhereError}. */
export function readWhere(sent: unknown, rules: WhereRules = ROUTE_WHERE): Where {
  if (sent === null || sent === undefined) return [];
  if (typeof sent !== 'string' && !Array.isArray(sent))
    throw new WhereError(`where must be text or a list of conditions, not ${shown(sent)}`);
  if (sent.length > LENGTH_MAX) throw tooLong();
  const items: readonly { readonly sent: unknown; readonly place: string }[] =
    typeof sent === 'string'
      ? readWhereText(sent)
      : sent.map((it: unknown, i) => ({ sent: it, place: `where[${i}]` }));
  if (items.length > CONDITIONS_MAX)
    throw new WhereError(
      `where has ${items.length} conditions: at most ${CONDITIONS_MAX} are allowed`,
    );
  const where = items.map((item) => {
    const condition = conditionOf(item.sent, rules);
    if (typeof condition === 'string') throw new WhereError(`${item.place}: ${condition}`);
    return condition;
  });
  if (JSON.stringify(where).length > LENGTH_MAX) throw tooLong();
  return where;
}

/** Reads a query parameter, which is a list if it parses as a JSON array, and text otherwise. */
export function readWhereParameter(text: string): Where {
  let sent: unknown = text;
  try {
    if (text.trimStart().startsWith('[')) sent = JSON.parse(text);
  } catch {
    // The parser of text names the position.
  }
  return readWhere(sent);
}

/** The text form of a filter; empty without conditions. */
export function whereText(where: Where): string {
  return where
    .map(({ field, op, value }) => {
      if (op === 'exists') return `${field} exists`;
      const right =
        op === 'in' ? `(${(value as unknown[]).map(literal).join(', ')})` : literal(value);
      return `${field} ${op} ${right}`;
    })
    .join(' and ');
}

/** What is wrong with the name of a field, if anything. */
export function fieldProblem(field: string, fields: readonly string[]): string | undefined {
  if (fields.includes(field)) return undefined;
  if (field.startsWith('headers.')) {
    if (HEADER_NAME.test(field.slice('headers.'.length))) return undefined;
    return `${shown(field)} names no header: use 1 to 64 of the characters a-z, 0-9, ".", "_" and "-"`;
  }
  const [root, ...steps] = field.split('.');
  if (root !== 'data' || steps.length === 0)
    return `${shown(field)} is not a field: use ${[...fields, 'data.<path>'].join(', ')} or headers.<name>`;
  if (steps.includes('')) return `the path ${shown(field)} has an empty step`;
  return steps.length > STEPS_MAX ? `a path may have at most ${STEPS_MAX} steps` : undefined;
}

/** Returns the normal form of a condition, or what is wrong with it. */
function conditionOf(sent: unknown, rules: WhereRules): Condition | string {
  const form = 'a condition must be {field, op, value} or [field, op, value]';
  if (typeof sent !== 'object' || sent === null) return form;
  const isList = Array.isArray(sent);
  if (isList ? sent.length > 3 : Object.keys(sent).some((key) => !KEYS.includes(key))) return form;
  const [field, sentOp, sentValue = null]: unknown[] = isList
    ? sent
    : KEYS.map((key) => (sent as Record<string, unknown>)[key]);
  if (typeof field !== 'string' || typeof sentOp !== 'string') return form;
  const op = OPERATORS.get(sentOp.toLowerCase());
  if (op === undefined)
    return `${shown(sentOp)} is not an operator: use one of ${[...OPERATORS.keys()].join(' ')}`;
  const value = withNumbers(sentValue, DEPTH_MAX);
  const problem = fieldProblem(field, rules.fields) ?? valueProblem(op, value, rules);
  return problem ?? (op === 'exists' ? { field, op } : unambiguous({ field, op, value }));
}

/** Turns each {@link RawNumber} of a body into a number, down to `depth` levels. */
function withNumbers(value: unknown, depth: number): unknown {
  if (value instanceof RawNumber) return Number(value.text);
  return depth === 0 ? value : mapMembers(value, (it) => withNumbers(it, depth - 1));
}

function valueProblem(
  op: Condition['op'],
  value: unknown,
  { valuesMax }: WhereRules,
): string | undefined {
  if (!isStorable(value, DEPTH_MAX, Number.MAX_VALUE))
    return `a value may have at most ${DEPTH_MAX} levels, and its numbers must be finite`;
  if (!/^[<>]/.test(op) && !isStorable(value, DEPTH_MAX, Number.MAX_SAFE_INTEGER))
    return 'a number from 2^53 on would also equal its neighbours: send such ids as strings';
  if (op === 'in')
    return Array.isArray(value) && value.length <= valuesMax
      ? undefined
      : `"in" needs a list of at most ${valuesMax} values`;
  if (op.endsWith('prefix'))
    return typeof value === 'string' ? undefined : `"${op}" needs a string`;
  const isOrdered = typeof value === 'string' || typeof value === 'number';
  return /^[<>]/.test(op) && !isOrdered ? `"${op}" needs a number or a string` : undefined;
}

function isStorable(value: unknown, depth: number, numberMax: number): boolean {
  if (typeof value === 'number') return Math.abs(value) <= numberMax;
  if (typeof value !== 'object' || value === null) return true;
  return depth > 0 && Object.values(value).every((it) => isStorable(it, depth - 1, numberMax));
}

function literal(value: unknown): string {
  if (typeof value !== 'string') return JSON.stringify(value);
  return `'${value.replaceAll('\\', '\\\\').replaceAll("'", "''")}'`;
}

function tooLong(): WhereError {
  return new WhereError(`where may have at most ${LENGTH_MAX} characters`);
}
