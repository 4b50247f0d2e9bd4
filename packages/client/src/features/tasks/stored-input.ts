// Checks the input of a job once. The history keeps what the schema has changed, so a replay needs no schema.

import { NonRetryableError } from '../../consume/failure.ts';
import { QueenError } from '../../errors.ts';
import type { StandardSchema } from '../../input/schema.ts';
import { parseWith } from './definition.ts';
import type { Draft, InputChange } from './entries.ts';

/** With more changes than this, each replay parses the input again. */
const CHANGES_LENGTH_MAX = 64 * 1024;

/** The entry for an input. */
export interface InputNote {
  readonly draft: Draft;
  readonly text: string;
  /** Whether the schema has generated a value, which must be stored before a step can use it. */
  readonly isUrgent: boolean;
}

type Members = Record<string, unknown>;

/** Throws a NonRetryableError for a value that does not fit. A validator that throws may work next time. */
export async function check(
  what: string,
  schema: StandardSchema,
  value: unknown,
): Promise<unknown> {
  try {
    return await parseWith(schema, value);
  } catch (cause) {
    if (!(cause instanceof QueenError) || cause.code !== 'invalid_payload') throw cause;
    const message = `the ${what} does not fit the task's schema: ${cause.message}`;
    throw Object.assign(new NonRetryableError(message), { code: cause.code });
  }
}

/** What turns `given` into `parsed`. */
export function noteOf(given: unknown, parsed: unknown): InputNote {
  const changes: InputChange[] = [];
  let isUrgent = false;
  // False for a value that the history cannot hold.
  const compare = (before: unknown, after: unknown, path: string[]): boolean => {
    if (before === after) return true;
    isUrgent ||= before === undefined || before === null;
    if (after === undefined) return changes.push([path]) > 0;
    if (after instanceof Date) return changes.push([path, after.getTime(), 'Date']) > 0;
    if (typeof after === 'bigint') return changes.push([path, String(after), 'bigint']) > 0;
    if (!isContainer(after)) return isScalar(after) && changes.push([path, after]) > 0;
    const isAlike =
      isContainer(before) &&
      Array.isArray(before) === Array.isArray(after) &&
      (!Array.isArray(after) || before.length === after.length);
    if (!isAlike) changes.push([path, Array.isArray(after) ? [] : {}]);
    const old = isAlike ? before : {};
    const keys = new Set([...Object.keys(old), ...Object.keys(after)]);
    // A cycle ends at the depth.
    return (
      path.length < 100 &&
      [...keys].every((key) => compare(ownOf(old, key), ownOf(after, key), [...path, key]))
    );
  };
  const json = compare(given, parsed, []) ? JSON.stringify(changes) : undefined;
  if (json === undefined || json.length > CHANGES_LENGTH_MAX)
    return { draft: { kind: 'input' }, text: '{"kind":"input"}', isUrgent: false };
  const text = `{"kind":"input","changes":${json}}`;
  return { draft: { kind: 'input', changes }, text, isUrgent };
}

/** It changes `given`. */
export function withChanges(given: unknown, changes: readonly InputChange[]): unknown {
  const root: Members = { input: given };
  for (const [path, stored, type] of changes) {
    const keys = ['input', ...path];
    const key = keys.pop()!;
    const parent = keys.reduce((it, next) => ownOf(it, next) as Members, root);
    const value =
      type === 'Date'
        ? new Date((stored as number | null) ?? NaN)
        : type === 'bigint'
          ? BigInt(stored as string)
          : copyOf(stored);
    if (stored === undefined) Reflect.deleteProperty(parent, key);
    else Object.defineProperty(parent, key, { value, ...PLAIN });
  }
  return root.input;
}

/** An assignment would treat `__proto__` in another way. */
const PLAIN = { writable: true, enumerable: true, configurable: true };

/** It shares the instances that `parseJson` has made, which `structuredClone` would refuse or strip of their methods. */
export function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf);
  if (!isContainer(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, it]) => [key, copyOf(it)]));
}

function ownOf(members: Members, key: string): unknown {
  return Object.hasOwn(members, key) ? members[key] : undefined;
}

function isContainer(value: unknown): value is Members {
  if (typeof value !== 'object' || value === null) return false;
  return Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
}

function isScalar(value: unknown): boolean {
  const type = typeof value;
  return (
    value === null ||
    type === 'string' ||
    type === 'boolean' ||
    Number.isSafeInteger(value) ||
    (Number.isFinite(value) && !Number.isInteger(value))
  );
}
