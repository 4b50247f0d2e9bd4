// Answers against the OpenAPI document: the status must be described, the content type and the headers too,
// and the body must fit its schema, without members that the schema does not name.

import { Ajv2020 } from 'ajv/dist/2020.js';
import type { ValidateFunction } from 'ajv/dist/2020.js';
import { buildDocument } from '@queen-ts/server';
import type { OpenApiDocument } from '@queen-ts/server';
import type { ReceivedResponse } from '../support/http-client.ts';

const DOCUMENT_ID = 'openapi';

/** Enough of an answer to see what is wrong with it. */
const TEXT_SHOWN_MAX = 300;

const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;
const DATE_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;

type Response = OpenApiDocument['components']['responses'][string];

/** One method of one path of the document. */
interface KnownOperation {
  readonly id: string;
  readonly method: string;
  readonly path: string;
  readonly pattern: RegExp;
  readonly parameters: number;
  readonly responses: Readonly<Record<string, Response>>;
}

// All checkers of a process share the validators, because compiling them takes longer than using them.
const DOCUMENT = closed(JSON.parse(JSON.stringify(buildDocument()))) as OpenApiDocument;
const OPERATIONS = operationsOf(DOCUMENT);
const ajv = new Ajv2020({
  strict: false,
  // `binary` and `int64` only choose the types of generated clients.
  formats: { uuid: UUID, 'date-time': DATE_TIME, binary: true, int64: true },
  inlineRefs: false,
  code: { optimize: false },
}).addSchema(DOCUMENT, DOCUMENT_ID);
const validators = new Map<object, ValidateFunction>();

/** Collects what does not fit. */
export class ResponseChecker {
  /** One line for each kind of answer that does not fit, with the first that was seen. */
  readonly violations = new Map<string, string>();
  /** Answers looked at. */
  checkedCount = 0;

  readonly #seen = new Set<string>();

  /** Ids of operations that no answer came from. */
  get unseen(): string[] {
    return OPERATIONS.map(({ id }) => id).filter((id) => !this.#seen.has(id));
  }

  /**
   * Looks at an answer; returns what does not fit, or undefined. `path` is the request target.
   */
  check(method: string, path: string, response: ReceivedResponse): string | undefined {
    const sent = path.split('?', 1)[0] ?? '';
    // A trailing slash is dropped unless an operation has it.
    const isExact = OPERATIONS.some((it) => it.method === method && it.path === sent);
    const route = isExact ? sent : sent.replace(/(?<=.)\/$/, '');
    const matches = OPERATIONS.filter(({ pattern }) => pattern.test(route));
    // A literal segment wins over a parameter.
    const [operation] = matches
      .filter((candidate) => candidate.method === method)
      .toSorted((a, b) => a.parameters - b.parameters);
    this.checkedCount += 1;
    if (operation !== undefined) this.#seen.add(operation.id);
    const place =
      operation?.id ?? `${method} ${matches.length > 0 ? 'of a known path' : 'of no path'}`;
    const expected =
      operation === undefined
        ? this.#common(response.status, matches, sent)
        : operation.responses[response.status];
    const problem =
      expected === undefined ? 'the status is not described' : this.#problem(response, expected);
    if (problem === undefined) return undefined;
    const key = `${place} ${response.status}: ${problem}`;
    if (!this.violations.has(key)) {
      this.violations.set(key, `${method} ${path}\n  ${response.text.slice(0, TEXT_SHOWN_MAX)}`);
    }
    return key;
  }

  /** Answers to what is no request of an operation. */
  #common(status: number, matches: readonly KnownOperation[], path: string): Response | undefined {
    const { responses } = DOCUMENT.components;
    if (status === 403) return responses['CrossOrigin'];
    if (status === 405 && matches.length > 0) return responses['MethodNotAllowed'];
    // A path whose segments cannot be decoded may be one of several.
    if (status === 400 && matches.length > 0) return responses['BrokenRequest'];
    // An encoded dot segment is refused before any route is looked for.
    if (status === 400 && /\/(%2e|%2e%2e|%2e\.|\.%2e)(\/|$)/i.test(path))
      return responses['BrokenRequest'];
    if (status === 404 && matches.length === 0) return responses['NoSuchRoute'];
    return undefined;
  }

  #problem(
    { headers, text }: ReceivedResponse,
    { content, headers: named = {} }: Response,
  ): string | undefined {
    for (const [name, { $ref: ref }] of Object.entries(named)) {
      const value = headers[name.toLowerCase()];
      if (value === undefined && name === 'Queen-Warning') continue;
      const schema = DOCUMENT.components.headers[ref.split('/').at(-1) as 'Allow'].schema;
      const type = (schema as { type: string }).type;
      const parsed = type === 'integer' ? Number(value) : value;
      if (!ajv.validate(schema, parsed)) return `the header ${name} is ${String(value)}`;
    }
    const type = headers['content-type'];
    if (content === undefined) return type === undefined && text === '' ? undefined : 'a body came';
    const media = content[type ?? ''];
    if (media === undefined) return `the content type is ${type ?? 'not there'}`;
    if (type !== 'application/json') return undefined;
    return this.#bodyProblem(text, media.schema);
  }

  #bodyProblem(text: string, schema: object): string | undefined {
    let validate = validators.get(schema);
    if (validate === undefined) {
      validate = ajv.compile(absolute(schema) as object);
      validators.set(schema, validate);
    }
    const body = parse(text);
    if (body === undefined) return 'the body is not JSON';
    if (validate(body)) return undefined;
    // The last error of a union is the union's own; the ones before say why its parts do not fit.
    return ajv.errorsText(validate.errors, { dataVar: 'body' });
  }
}

/** A body; undefined when it is not JSON. */
function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The caller says so.
    return undefined;
  }
}

function operationsOf({ paths }: OpenApiDocument): KnownOperation[] {
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, { operationId, parameters = [], responses }]) => ({
      id: operationId,
      method: method.toUpperCase(),
      path,
      pattern: patternOf(path, parameters.find((it) => it['x-rest-of-path'] === true)?.name),
      parameters: path.split('{').length,
      responses,
    })),
  );
}

/** Matches the paths of a template. The parameter named `rest` may span segments. */
function patternOf(template: string, rest: string | undefined): RegExp {
  const source = template
    .replaceAll('.', String.raw`\.`)
    .replaceAll(/\{(\w+)\}/g, (_, name) => (name === rest ? '.+' : '[^/]+'));
  return new RegExp(`^${source}$`);
}

/** References of a schema that stands alone, made to point into the document. */
function absolute(value: unknown): unknown {
  return mapObjects(value, (object) =>
    typeof object['$ref'] === 'string' ? { ...object, $ref: DOCUMENT_ID + object['$ref'] } : object,
  );
}

/** The document leaves objects open for clients; here a member without a schema is an error. */
function closed(value: unknown): unknown {
  return mapObjects(value, (object) =>
    object['type'] === 'object' && 'properties' in object && !('additionalProperties' in object)
      ? { ...object, additionalProperties: false }
      : object,
  );
}

type JsonObject = Readonly<Record<string, unknown>>;

function mapObjects(value: unknown, map: (object: JsonObject) => JsonObject): unknown {
  if (Array.isArray(value)) return value.map((element) => mapObjects(element, map));
  if (typeof value !== 'object' || value === null) return value;
  const members = Object.entries(value).map(([name, member]) => [name, mapObjects(member, map)]);
  return map(Object.fromEntries(members) as JsonObject);
}
