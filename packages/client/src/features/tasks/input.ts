// Checks the input of a job, and fills in what its schema generates, so that every later check gives the same value.

import { parseExact, stringifyExact } from '../../input/exact-json.ts';
import { invalidPayload } from '../../input/schema.ts';
import type { SchemaResult, StandardSchema } from '../../input/schema.ts';
import { encodePayload } from '../../produce/items.ts';

/** How many members are tried one by one, if the schema refuses them together. */
const TRIES_MAX = 32;

type Parse = (text: string) => unknown;
type Members = Record<string | number, unknown>;
type Path = readonly (string | number)[];

/** The same member in all items of a list: where the input lacks it, and the JSON that the output has there. */
type Gap = { readonly path: Path; readonly json: string }[];

/** Yields what the schema returns, and gets it back awaited. */
type Checking<T> = Generator<unknown, T, SchemaResult<unknown>>;

export interface CheckedInput {
  /** Undefined if the input is missing. */
  readonly payload: string | undefined;
  /** What the task's code gets. */
  readonly value: unknown;
}

/** Throws `invalid_payload`, and returns a promise only if the schema does. */
export function checkInput(
  schema: StandardSchema | undefined,
  input: unknown,
  parse: Parse,
): CheckedInput | Promise<CheckedInput> {
  const payload = input === undefined ? undefined : encodePayload(input);
  if (schema === undefined) return { payload, value: input };
  const checking = check(schema, payload, parse);
  return drive(checking, checking.next());
}

function drive<T>(checking: Checking<T>, first: IteratorResult<unknown, T>): T | Promise<T> {
  let step = first;
  while (!step.done) {
    const result = step.value as SchemaResult<unknown> | PromiseLike<SchemaResult<unknown>>;
    if ('then' in result)
      return Promise.resolve(result).then(
        (it) => drive(checking, checking.next(it)),
        (error: unknown) => drive(checking, checking.throw(error)),
      );
    step = checking.next(result);
  }
  return step.value;
}

function* check(
  schema: StandardSchema,
  payload: string | undefined,
  parse: Parse,
): Checking<CheckedInput> {
  const given = rootOf(payload, parse);
  const result = yield schema['~standard'].validate(given[0]);
  if (result.issues) throw invalidPayload(result.issues);
  const { value } = result;
  // A schema that returns its argument may have changed it.
  const gaps = gapsOf(value === given[0] ? rootOf(payload, parse) : given, value);
  if (gaps.length === 0) return { payload, value };
  const attempt = (some: Gap[]) => fitting(schema, rootOf(payload, parse), some, parse);
  let kept = yield* attempt(gaps);
  if (kept === undefined) {
    kept = [];
    if (gaps.length > 1)
      for (const gap of gaps.slice(0, TRIES_MAX)) kept.push(...((yield* attempt([gap])) ?? []));
  }
  const isUntried = kept.length > 0 && kept.length < gaps.length;
  if (kept.length === 0 || (isUntried && (yield* attempt(kept))?.length !== kept.length))
    return { payload, value };
  const root = rootOf(payload, parseExact);
  for (const { path, json } of kept.flat()) define(root, path, plain(parseExact(json)));
  return { payload: encodePayload(root[0]), value };
}

/**
 * The gaps whose values the schema reads, and gives back unchanged. The others come from a transform. Undefined if it
 * refuses the input with these values.
 */
function* fitting(
  schema: StandardSchema,
  root: Members,
  gaps: Gap[],
  parse: Parse,
): Checking<Gap[] | undefined> {
  const read = new Set<Gap>();
  for (const gap of gaps)
    for (const { path, json } of gap) {
      let value = parse(json);
      const get = (): unknown => (read.add(gap), value);
      define(root, path, { get, set: (it: unknown) => void (value = it) });
    }
  try {
    const result = yield schema['~standard'].validate(root[0]);
    if (result.issues) return undefined;
    const output = { 0: result.value };
    const taken = gaps.filter((gap) => read.has(gap));
    return taken.filter((gap) => gap.every(({ path, json }) => jsonOf(at(output, path)) === json));
  } catch {
    return undefined;
  }
}

/** The input as member 0, so that a missing one is a gap like any other. */
function rootOf(payload: string | undefined, parse: Parse): Members {
  return payload === undefined ? {} : { 0: parse(payload) };
}

function gapsOf(root: Members, value: unknown): Gap[] {
  const gaps = new Map<string, Gap>();
  const path: (string | number)[] = [];
  const visit = (input: unknown, output: unknown): void => {
    if (!isObject(input) || !isObject(output)) return;
    const isList = Array.isArray(input);
    if (isList ? input.length !== output['length'] : Array.isArray(output)) return;
    for (const key of isList ? input.keys() : Object.keys(output)) {
      path.push(key);
      const isGiven = Object.hasOwn(input, key);
      if (isGiven) visit(input[key], output[key]);
      const json = isGiven ? undefined : jsonOf(output[key]);
      if (json !== undefined) {
        const name = JSON.stringify(path.filter((it) => typeof it === 'string'));
        if (!gaps.has(name)) gaps.set(name, []);
        gaps.get(name)!.push({ path: [...path], json });
      }
      path.pop();
    }
  };
  visit(root, { 0: value });
  return [...gaps.values()];
}

function isObject(value: unknown): value is Members {
  return typeof value === 'object' && value !== null;
}

/** Undefined for what JSON cannot hold. */
export function jsonOf(value: unknown): string | undefined {
  try {
    return stringifyExact(value);
  } catch {
    return undefined;
  }
}

function at(root: Members, path: Path): unknown {
  return path.reduce<unknown>((it, key) => (isObject(it) ? it[key] : undefined), root);
}

function plain(value: unknown): PropertyDescriptor {
  return { value, writable: true };
}

function define(root: Members, path: Path, member: PropertyDescriptor): void {
  const owner = at(root, path.slice(0, -1));
  if (isObject(owner))
    Object.defineProperty(owner, path.at(-1)!, { ...member, enumerable: true, configurable: true });
}
