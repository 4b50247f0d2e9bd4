// Derives the readers of a file's fields from the schemas of the bodies that `apply` sends (ADR 0055).

import { flag, json, list, mapping, oneOf, text, texts, wholeIn } from './yaml-fields.ts';
import type { Field } from './yaml-fields.ts';

interface Schema {
  readonly type?: 'string' | 'integer' | 'boolean' | 'array' | 'object';
  readonly enum?: readonly string[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema;
}

type RequiredIn<S> = S extends { required: readonly (infer Name)[] } ? Name : never;

/** A value without a type is read as JSON text. */
type ValueOf<S> = S extends { enum: readonly (infer Word)[] }
  ? Word
  : S extends { items: infer Item }
    ? ValueOf<Item>[]
    : S extends { properties: infer P }
      ? { [N in keyof P]?: ValueOf<P[N]> } & { [N in keyof P & RequiredIn<S>]: ValueOf<P[N]> }
      : S extends { type: infer Type extends keyof Plain }
        ? Plain[Type]
        : string;

type Plain = { string: string; integer: number; boolean: boolean; object: Record<string, string> };

/** By the name of a field at any depth, what wraps its reader with a rule that no schema can state. */
type Rules = Readonly<Record<string, <T>(read: Field<T>) => Field<T>>>;

/** The reader of each property of an object. */
export function fieldsOf<P extends Readonly<Record<string, Schema>>>(
  { properties }: { readonly properties: P },
  rules: Rules = {},
): { [Name in keyof P]: Field<ValueOf<P[Name]>> } {
  const fields = Object.entries(properties).map(([name, schema]) => {
    const read = fieldOf(schema, rules);
    return [name, rules[name]?.(read) ?? read];
  });
  return Object.fromEntries(fields);
}

function fieldOf(schema: Schema, rules: Rules): Field<unknown> {
  const { type, minimum = 0, maximum, items, properties, required = [] } = schema;
  if (schema.enum !== undefined) return oneOf(...schema.enum);
  if (items !== undefined) return list(fieldOf(items, rules));
  if (properties !== undefined) return mapping(fieldsOf({ properties }, rules), ...required);
  if (type === 'integer') return wholeIn(minimum, maximum);
  return type === undefined
    ? json
    : { string: text, boolean: flag, object: texts, array: json }[type];
}
