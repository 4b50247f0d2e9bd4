// Query parameters. Each has its description for the OpenAPI document, and the function that reads it.

import {
  ignoredValue,
  QueryError,
  quoted,
  readInstant,
  shown,
  TIME_WORDS,
} from '@queen-ts/protocol';
import type { QueryReader } from '@queen-ts/protocol';
import type { Exchange } from '../../http/exchange.ts';
import { warn } from '../../http/input/warn.ts';
import type { ParameterSchema, QueryParameter } from '../../http/operation.ts';

/** A parameter that a handler gets as a `T`. */
export interface Parameter<T> extends Omit<QueryParameter, 'name'> {
  /** Throws QueryError. */
  readonly read: (query: QueryReader, name: string, exchange: Exchange) => T;
}

/** By name. They are read in this order. */
export type QueryParameters = Readonly<Record<string, Parameter<unknown>>>;

/** What a handler gets for these parameters. */
export type Values<Q extends QueryParameters> = {
  readonly [Name in keyof Q]: ReturnType<Q[Name]['read']>;
};

/** Any text, also an empty one. */
export function text(description: string): Parameter<string | undefined> {
  return { description, schema: { type: 'string' }, read: (query, name) => query.text(name) };
}

/** A text for which empty is the same as absent. */
export function filter(description: string): Parameter<string | undefined> {
  return { ...text(description), read: (query, name) => query.text(name) || undefined };
}

/** A boolean without a default. */
export function boolean(description: string): Parameter<boolean | undefined> {
  return { description, schema: { type: 'boolean' }, read: (query, name) => query.boolean(name) };
}

/** A boolean that is off unless it is sent. */
export function flag(description: string): Parameter<boolean> {
  return withDefault(false, boolean(description));
}

/** An integer of 32 bits. */
export function integer(description: string): Parameter<number | undefined> {
  return { description, schema: { type: 'integer' }, read: (query, name) => query.int32(name) };
}

/** An integer that is not negative. */
export function unsigned(description: string): Parameter<number | undefined> {
  const schema = { type: 'integer', minimum: 0 } as const;
  return { description, schema, read: (query, name) => query.unsigned(name) };
}

/** An integer of up to `lengthMax` digits, in no other spelling. `expected` completes the error. */
export function digits(
  description: string,
  lengthMax: number,
  expected: string,
): Parameter<number | undefined> {
  return mapped({ ...text(description), schema: { type: 'integer' } }, (sent, name) => {
    if (sent === undefined) return undefined;
    if (/^\d+$/.test(sent) && sent.length <= lengthMax) return Number(sent);
    throw new QueryError(`query parameter ${name} must be ${expected}`);
  });
}

/** Exactly one of `choices`. */
export function oneOf<const T extends string>(
  description: string,
  choices: readonly T[],
): Parameter<T | undefined> {
  return mapped(
    { ...text(description), schema: { type: 'string', enum: choices } },
    (sent, name) => {
      const found = choices.find((it) => it === sent);
      if (found === sent) return found;
      throw new QueryError(
        `query parameter ${name} must be ${choices.slice(0, -1).join(', ')} or ${choices.at(-1)}`,
      );
    },
  );
}

/** A time, in microseconds. Empty is the same as absent. */
export function instant(description: string): Parameter<number | undefined> {
  const schema = { type: 'string', format: 'date-time' } as const;
  return mapped({ ...filter(description), schema }, (sent, name) => {
    const us = sent === undefined ? undefined : readInstant(sent);
    if (us !== undefined || sent === undefined) return us;
    throw new QueryError(`query parameter ${name} must be ${TIME_WORDS}, not ${shown(sent)}`);
  });
}

/** One of `choices`, in any case. Another value is ignored with a warning, because Queen MQ's clients send some. */
export function choice<const T extends string>(
  description: string,
  choices: readonly T[],
): Parameter<T | undefined> {
  const read: Parameter<T | undefined>['read'] = (query, name, exchange) => {
    const sent = query.text(name) ?? '';
    const found = choices.find((it) => it.toLowerCase() === sent.toLowerCase());
    if (found === undefined && sent !== '') {
      const problem = `${name} must be one of ${choices.join(', ')}, not ${quoted(sent)}`;
      warn(exchange, ignoredValue(problem));
    }
    return found;
  };
  return { description, schema: { type: 'string', enum: choices }, read };
}

/** The size of a page. */
export function limit(byDefault: number, max: number): Parameter<number> {
  const sent = withDefault(byDefault, integer(`Page size, clamped to the range 1 to ${max}.`));
  return mapped(sent, (size) => Math.min(Math.max(1, size), max));
}

/** `limit` and `offset`. */
export function page(
  byDefault: number,
  max: number,
): Record<'limit' | 'offset', Parameter<number>> {
  const offset = withDefault(0, integer('Rows to skip. Negative values count as 0.'));
  return { limit: limit(byDefault, max), offset: mapped(offset, (rows) => Math.max(0, rows)) };
}

/** One that Queen MQ's clients send. It must be well-formed. */
export function ignored(type: ParameterSchema['type']): Parameter<unknown> {
  return { string: text, integer, boolean }[type]('Accepted, but has no effect on this route.');
}

/** A text that must not be absent or empty. `what` says what it is, for the error. */
export function required(description: string, what: string): Parameter<string> {
  return mapped({ ...filter(description), isRequired: true }, (sent, name) => {
    if (sent !== undefined) return sent;
    throw new QueryError(`set the query parameter ${name} to ${what}`);
  });
}

/** Gives an absent parameter a value. */
export function withDefault<T extends string | number | boolean>(
  value: NoInfer<T>,
  parameter: Parameter<T | undefined>,
): Parameter<T> {
  const schema = { ...parameter.schema, default: value };
  return { ...mapped(parameter, (sent) => sent ?? value), schema };
}

/** States in the document the bounds that the route keeps. */
export function bounded<T>(
  bounds: Pick<ParameterSchema, 'minimum' | 'maximum'>,
  parameter: Parameter<T>,
): Parameter<T> {
  return { ...parameter, schema: { ...parameter.schema, ...bounds } };
}

/** Converts or checks the value of a parameter. */
export function mapped<T, U>(
  parameter: Parameter<T>,
  convert: (value: T, name: string) => U,
): Parameter<U> {
  return {
    ...parameter,
    read: (query, name, exchange) => convert(parameter.read(query, name, exchange), name),
  };
}
