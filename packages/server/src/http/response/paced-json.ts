// Renders a long response in pieces, and yields to the event loop when that takes a while. The finished response is
// sent in one write, like all others.

import type { Clock } from '@queen-ts/base';
import { commaSeparated } from '@queen-ts/protocol';
import type { Piece } from '@queen-ts/protocol';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { jsonBytes } from './responses.ts';
import { STRETCH_US } from '../../system/paced.ts';

/** The JSON of a `T`, in pieces. It may be a member of an object or a row of {@link rows}, but no item of a plain array. */
export class Rendered<T> {
  readonly pieces: Iterable<Piece>;
  declare protected readonly value: T;

  constructor(pieces: Iterable<Piece>) {
    this.pieces = pieces;
  }

  toJSON(): never {
    throw new Error('rendered JSON is in a plain array: use rows()');
  }
}

/** An array that is rendered row by row. */
export function rows<Row, const T>(
  all: readonly Row[],
  show: (row: Row) => T,
): Rendered<readonly T[]> {
  return new Rendered(enclosed('[]', all, (row) => piecesOf(show(row))));
}

/** An object that is rendered member by member, in this order and whatever their names. */
export function members<const T>(
  all: readonly (readonly [name: string, value: T])[],
): Rendered<Readonly<Record<string, T>>> {
  return new Rendered(
    enclosed('{}', all, function* ([name, value]) {
      yield `${JSON.stringify(name)}:`;
      yield* piecesOf(value);
    }),
  );
}

/** Text or bytes that already are JSON, such as a stored payload. They pass for a value of any type. */
export function verbatim(json: Piece | Iterable<Piece>): Rendered<never> {
  return new Rendered(typeof json === 'string' || json instanceof Uint8Array ? [json] : json);
}

function* enclosed<T>(
  brackets: string,
  all: readonly T[],
  render: (row: T) => Iterable<Piece>,
): Generator<Piece> {
  yield brackets[0]!;
  yield* commaSeparated(all, render);
  yield brackets[1]!;
}

function piecesOf(value: unknown): Iterable<Piece> {
  if (value instanceof Rendered) return value.pieces;
  if (!hasRendered(value)) return [JSON.stringify(value)];
  return members(Object.entries(value).filter(([, member]) => member !== undefined)).pieces;
}

function hasRendered(value: unknown): value is object {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  return value instanceof Rendered || Object.values(value).some(hasRendered);
}

/** Responds with a value as JSON. */
export async function pacedJson(clock: Clock, value: unknown, status = 200): Promise<Response> {
  const chunks: Uint8Array[] = [];
  let stretchEndUs = clock.monotonicUs() + STRETCH_US;
  for (const piece of piecesOf(value)) {
    chunks.push(typeof piece === 'string' ? Buffer.from(piece) : piece);
    if (clock.monotonicUs() < stretchEndUs) continue;
    await nextTurn();
    stretchEndUs = clock.monotonicUs() + STRETCH_US;
  }
  return jsonBytes(chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks), status);
}
