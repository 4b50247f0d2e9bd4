// Bodies that are a list of operations: a bare array, or `{"operations": […]}`.

import { JsonScanner } from '../json/scanner.ts';
import { FieldNames, isArrayAt, SentObject } from './sent-object.ts';
import type { JsonSource } from './sent-object.ts';

const WRAPPER = new FieldNames(['operations']);

/** Scans a whole body. Throws `fail(text)` when it is not valid JSON. */
export function scanBody(body: Uint8Array, fail: (detail: string) => Error): JsonSource {
  const scanner = new JsonScanner();
  scanner.reset(body);
  const start = scanner.skipSpace(0);
  const end = scanner.skipValue(start);
  if (end >= 0 && scanner.expectEnd(end)) return { scanner, start };
  throw fail(`the body is not valid JSON: ${scanner.problem}`);
}

/** The array of operations in a body. Throws `fail(text)` when it has none. */
export function operationsOf(body: JsonSource, fail: (detail: string) => Error): JsonSource {
  const list = isArrayAt(body) ? body : SentObject.at(body, WRAPPER)?.source('operations');
  if (list !== undefined && isArrayAt(list)) return list;
  throw fail('the body must be an array of operations, or {"operations":[…]}');
}
