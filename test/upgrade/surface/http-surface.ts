// Flattens an OpenAPI document into routes, parameters, headers, fields and enumerated values.
// Schema names and the shape of unions do not matter: only what a client can send and receive.

import { basename } from 'node:path';

interface Schema {
  readonly $ref?: string;
  readonly properties?: Record<string, Schema>;
  /** Each pattern is one other spelling of a field. */
  readonly patternProperties?: Record<string, Schema>;
  readonly pattern?: string;
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
  readonly oneOf?: Schema[];
  readonly anyOf?: Schema[];
  readonly allOf?: Schema[];
  readonly enum?: unknown[];
  readonly const?: unknown;
}

interface Body {
  readonly $ref?: string;
  readonly content?: Record<string, { schema?: Schema }>;
  readonly headers?: Record<string, unknown>;
}

interface Operation {
  readonly parameters?: { name: string; in: string }[];
  readonly requestBody?: Body;
  readonly responses: Record<string, Body>;
}

/** The parts of an OpenAPI document that describe the wire. */
export interface ApiDocument {
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: { schemas: Record<string, Schema>; responses: Record<string, Body> };
}

/** Returns names by place, such as `items[].queue` under `POST /api/v1/push request`. */
export function httpSurface(document: ApiDocument): Record<string, string[]> {
  const routes: string[] = [];
  const surface: Record<string, string[]> = { routes };
  const namesOf = (body: Body = {}): string[] => [
    ...Object.keys(body.headers ?? {}).map((name) => `header:${name.toLowerCase()}`),
    ...Object.values(body.content ?? {}).flatMap(({ schema }) =>
      fieldsOf(document, schema, '', []),
    ),
  ];
  for (const [path, operations] of Object.entries(document.paths)) {
    for (const [method, operation] of Object.entries(operations)) {
      // The names of path parameters are not on the wire.
      const route = `${method.toUpperCase()} ${path.replaceAll(/\{\w+\}/g, '{}')}`;
      routes.push(route);
      surface[`${route} parameters`] = (operation.parameters ?? [])
        .filter((parameter) => parameter.in !== 'path')
        .map((parameter) => `${parameter.in}:${parameter.name}`);
      surface[`${route} request`] = namesOf(operation.requestBody);
      for (const [status, response] of Object.entries(operation.responses)) {
        const place = `${route} ${Number(status) < 300 ? `response ${status}` : 'errors'}`;
        const shared = response.$ref && document.components.responses[basename(response.$ref)];
        (surface[place] ??= []).push(...namesOf(shared || response));
      }
    }
  }
  return surface;
}

function fieldsOf(
  document: ApiDocument,
  schema: Schema | boolean | undefined,
  path: string,
  references: readonly string[],
): string[] {
  if (typeof schema !== 'object') return [];
  if (schema.$ref !== undefined) {
    if (references.includes(schema.$ref)) return [];
    const target = document.components.schemas[basename(schema.$ref)];
    return fieldsOf(document, target, path, [...references, schema.$ref]);
  }
  const below = (child: Schema | boolean | undefined, childPath: string): string[] =>
    fieldsOf(document, child, childPath, references);
  const field = (name: string): string => (path === '' ? name : `${path}.${name}`);
  const alternatives = [schema.oneOf, schema.anyOf, schema.allOf].flat();
  const values = (schema.enum ?? [schema.const]).filter((value) => typeof value === 'string');
  if (schema.pattern?.split('|').includes('^$')) values.push('');
  const spellings = Object.entries(schema.patternProperties ?? {}).map(
    ([pattern, child]) => [pattern.slice(1, -1), child] as const,
  );
  return [
    // Sentences are messages for people; single words are values that programs match.
    ...values.filter((value) => !value.includes(' ')).map((value) => `${path}=${value}`),
    ...[...Object.entries(schema.properties ?? {}), ...spellings].flatMap(([name, child]) => [
      field(name),
      ...below(child, field(name)),
    ]),
    ...below(schema.additionalProperties, field('*')),
    ...below(schema.items, `${path}[]`),
    ...alternatives.flatMap((child) => below(child, path)),
  ];
}
