// Renders the routes of the OpenAPI document for the SDK (ADR 0055).

import type { buildDocument } from '@queen-ts/server';
import { RESPONSE_TYPES } from './response-types.ts';
import type { ResponseType } from './response-types.ts';
import { Types } from './typescript.ts';

type Document = ReturnType<typeof buildDocument>;
type Operation = Document['paths'][string][string];

const JSON_TYPE = 'application/json';

/** The SDK has its own, more precise types for the routes that move messages. Only clusters call the others. */
const LEFT_OUT = /^\w+ \/(link\/|api\/v1\/((ephemeral\/)?(push|pop|ack|_)|transaction|openapi))/;

function operations({ paths }: Document): (readonly [route: string, operation: Operation])[] {
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(
      ([method, it]) =>
        [`${method.toUpperCase()} ${path.replaceAll(/\{(\w+)\}/g, ':$1')}`, it] as const,
    ),
  );
}

/** The type `Routes`, and the types of the bodies. */
export function renderRouteTypes(document: Document): string {
  const routes = operations(document).flatMap(
    ([route, { parameters = [], requestBody, responses }]) => {
      const response = Object.values(responses)[0]!.content?.[JSON_TYPE]?.schema;
      if (response === undefined || LEFT_OUT.test(route)) return [];
      const query = parameters.filter((it) => it.in === 'query').map(({ name }) => `'${name}'`);
      const body = requestBody?.content[JSON_TYPE]!.schema;
      return [{ route, query, body, isBodyRequired: requestBody?.required, response }];
    },
  );
  const { schemas } = document.components;
  const types = new Types(schemas, {
    ...RESPONSE_TYPES,
    ...localTypes(
      schemas,
      routes.map(({ response }) => response),
      false,
    ),
    ...localTypes(
      schemas,
      routes.map(({ body }) => body),
      true,
    ),
  });
  const members = routes.map(({ route, query, body, isBodyRequired, response }) => {
    const sent =
      body && (isBodyRequired ? `body: ${types.of(body)}` : `body?: ${types.of(body)} | undefined`);
    const fields = [
      query.length > 0 && `query: ${query.join(' | ')}`,
      sent,
      `response: ${types.of(response)}`,
    ];
    return `'${route}': { ${fields.filter(Boolean).join('; ')} };`;
  });
  return `export interface Routes {\n${members.join('\n')}\n}\n\n${types.declarations()}`;
}

/** A type for each schema that `roots` refer to and that has none. */
function localTypes(
  schemas: Document['components']['schemas'],
  roots: unknown,
  isSent: boolean,
): Record<string, ResponseType> {
  const referred = (value: unknown): string[] =>
    JSON.stringify(value).match(/(?<=\/schemas\/)\w+/g) ?? [];
  const taken = new Set(Object.entries(RESPONSE_TYPES).flatMap(([name, it]) => [name, it.schema]));
  const names = new Set(referred(roots));
  for (const name of names) for (const part of referred(schemas[name])) names.add(part);
  return Object.fromEntries(
    [...names.difference(taken)].map((name) => [name, { isSent, isLocal: true }]),
  );
}

/** Throws when two routes have the same part of a path, and differ in this. */
export function renderAlsoInQuery(document: Document): string {
  const table: Record<string, string | undefined> = {};
  for (const [route, it] of operations(document)) {
    const parts = (LEFT_OUT.test(route) ? null : route.match(/\w*\/:\w+/g)) ?? [];
    for (const [i, part] of parts.entries()) {
      const parameter = i === parts.length - 1 ? it['x-also-in-query'] : undefined;
      if (part in table && table[part] !== parameter)
        throw new Error(`${route} differs in alsoInQuery from another route with ${part}`);
      table[part] = parameter;
    }
  }
  return `export const ALSO_IN_QUERY: Readonly<Record<string, string>> = ${JSON.stringify(table)};`;
}
