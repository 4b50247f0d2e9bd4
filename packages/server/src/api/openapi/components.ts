// The named schemas of the document, collected from all features.

import { z } from 'zod';
import * as errorSchemas from '../error-schemas.ts';
import { FEATURES, ROUTES } from '../index.ts';
import type { JsonSchema } from './document-types.ts';

const INT32_MAX = 2 ** 31 - 1;

const { ErrorEnvelope, ...otherErrors } = errorSchemas;

const NAMES: ReadonlyMap<unknown, string> = new Map(
  [{ Error: ErrorEnvelope, ...otherErrors }, ...FEATURES.map(({ schemas }) => schemas)]
    .flatMap((schemas) => Object.entries(schemas))
    .map(([name, schema]) => [schema, name]),
);

/** `components.schemas` of the document. A part that requests share with responses is written out in the requests. */
export function componentSchemas(): Readonly<Record<string, JsonSchema>> {
  const bodies = ROUTES.flatMap(({ body }) => body?.schema ?? []);
  const responses = ROUTES.flatMap((it) => Object.values(it.responses)).flatMap(
    (it) => it.schema ?? [],
  );
  const shown = namedParts([...Object.values(errorSchemas), ...responses], 'output');
  return {
    ...convert(namedParts(bodies, 'input').difference(shown), 'input'),
    ...convert(shown, 'output'),
  };
}

/** A reference to a named schema. Throws when no feature names it. */
export function referTo(schema: z.ZodType): JsonSchema {
  const name = NAMES.get(schema);
  if (name === undefined)
    throw new Error("a route uses a schema without a name: export it from its feature's schemas");
  return { $ref: uriOf(name) };
}

type Direction = 'input' | 'output';

/** The named ones among `roots` and their parts. Numbers and texts are always written out. */
function namedParts(roots: readonly z.ZodType[], io: Direction): Set<z.core.$ZodType> {
  const found = new Set<z.core.$ZodType>(roots);
  z.toJSONSchema(z.union([...found]), {
    io,
    override({ zodSchema, jsonSchema: { type } }) {
      if (NAMES.has(zodSchema) && type !== 'integer' && type !== 'string') found.add(zodSchema);
    },
  });
  return found;
}

function convert(named: Iterable<z.core.$ZodType>, io: Direction): Record<string, JsonSchema> {
  const registry = z.registry<{ id: string }>();
  for (const schema of named) registry.add(schema, { id: NAMES.get(schema)! });
  const { schemas } = z.toJSONSchema(registry, { io, uri: uriOf, override: forGenerators });
  return Object.fromEntries(
    Object.entries(schemas)
      .toSorted(([a], [b]) => a.localeCompare(b, 'en'))
      .map(([id, { $schema: _dialect, $id: _uri, ...schema }]) => [id, schema]),
  );
}

/** Rewrites what generated clients would get wrong. */
function forGenerators({ jsonSchema: schema }: { jsonSchema: z.core.JSONSchema.BaseSchema }): void {
  // Responses may gain fields.
  if (schema.additionalProperties === false) delete schema.additionalProperties;
  if (schema.type === 'integer' && (schema.maximum ?? Infinity) > INT32_MAX)
    schema.format = 'int64';
  if (typeof schema.const === 'boolean') {
    schema.enum = [schema.const];
    delete schema.const;
  }
  // A text that has one of several forms would become a class.
  const forms = schema.anyOf?.map((it) => (it.const === '' ? '^$' : it.pattern));
  if (forms?.includes(undefined) === false) {
    Object.assign(schema, { type: 'string', pattern: forms.join('|') });
    delete schema.anyOf;
  }
  const { properties = {} } = schema;
  for (const [name, field] of Object.entries(properties)) {
    // OpenAPI Generator has no type for it.
    if (typeof field === 'object' && field.type === 'null') {
      const { type: _type, ...rest } = field;
      properties[name] = { ...rest, const: null };
    }
    // Generators would give `trace_id` and `traceId` the same member, so the second spelling becomes a pattern.
    const camelCase = name.replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase());
    if (camelCase === name || !(camelCase in properties)) continue;
    (schema.patternProperties ??= {})[`^${name}$`] = field;
    delete properties[name];
  }
}

function uriOf(name: string): string {
  return `#/components/schemas/${name}`;
}
