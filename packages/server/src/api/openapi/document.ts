// The OpenAPI 3.1 document of the route list.

import { ERRORS, IDEMPOTENCY_KEY_BYTES_MAX } from '@queen-ts/protocol';
import type { ErrorCode } from '@queen-ts/protocol';
import type { z } from 'zod';
import { inputErrors, isChecked } from '../../http/input/rules.ts';
import { VERSION } from '../../system/version.ts';
import { ErrorEnvelope, NoSuchRoute } from '../error-schemas.ts';
import { FEATURES, ROUTES } from '../index.ts';
import type {
  BinaryForm,
  ResponseHeader,
  ResponseShape,
  QueryParameter,
} from '../../http/operation.ts';
import type { RouteRecord } from '../route.ts';
import { componentSchemas, referTo } from './components.ts';
import type {
  HeaderObject,
  MediaObject,
  OpenApiDocument,
  OperationObject,
  ParameterObject,
  ResponseObject,
} from './document-types.ts';

const JSON_TYPE = 'application/json';

const DESCRIPTION = `
Bodies are JSON in UTF-8 or UTF-16, plain or with \`Content-Encoding: gzip\`. Numbers and booleans may also be sent
as strings, and names and ids as numbers. Later versions may add fields to responses.

Unknown body fields and query parameters are ignored and named in the response header \`Queen-Warning\`. With the
request header \`Queen-Strict: true\` they are a 400 instead, and nothing is changed. A route that deletes or skips
data always refuses an unknown name that looks like a filter.

Path segments are percent-encoded; an encoded slash stays inside its segment. A parameter marked
\`x-rest-of-path\` also takes unencoded slashes. No path can hold the names \`.\` and \`..\`: send \`-\` as the last parameter,
and the name in the query parameter that the operation has in \`x-also-in-query\`.

An error response is \`{"error", "code"}\`: the code is stable and the text is for people. 429, 503 and 507
include \`Retry-After\`. After \`timeout\`, \`retry\` or \`outcome_unknown\`, a write may have been applied: retry it
with the same \`Idempotency-Key\` or transaction id.

With \`JWT_ENABLED\`, send \`Authorization: Bearer <JWT>\` with the role that an operation names in \`x-role\`.
The token's claims may also name a tenant and limit it to some queues.
A request from a web page of another origin returns 403 unless \`QUEEN_CORS_ORIGINS\` allows it.

An unknown path returns 404 \`no_such_route\`, and an unsupported method returns 405 with \`Allow\`.
A request that is not valid HTTP returns 400, 408, 417 or 431 in the same error format.
`.trim();

const BEARER = {
  type: 'http',
  scheme: 'bearer',
  bearerFormat: 'JWT',
  description: 'Required when the node runs with `JWT_ENABLED`.',
};

/** What any operation that is not public can be refused with. */
const ACCESS_ERRORS: readonly ErrorCode[] = ['unauthorized', 'forbidden', 'jwks_unavailable'];

/** A malformed tenant header. */
const TENANT_ERRORS: readonly ErrorCode[] = ['bad_request'];

const TENANT_HEADER: ParameterObject = {
  name: 'x-queen-tenant',
  in: 'header',
  required: false,
  description:
    'The tenant, set by a trusted proxy. Refused without `QUEEN_TENANCY_HEADER`. If the token names ' +
    'a tenant, the two must agree.',
  schema: { type: 'string', format: 'uuid' },
};

const POP_REASONS = [
  'empty',
  'paused',
  'delayed',
  'window',
  'leased',
  'draining',
  'inflight_cap',
  'unsettled_cap',
  'node_cap',
  'share_limit',
  'rate_limit',
  'inflight_limit',
];

const HEADERS: Readonly<Record<ResponseHeader, HeaderObject>> = {
  'Queen-Pop-Reason': {
    description:
      'Why nothing was delivered. For a paused queue or group, `paused` has the parameters `scope`, `by`, `at` and `until`.',
    schema: { type: 'string', pattern: `^(${POP_REASONS.join('|')}|paused; .+)$` },
  },
  'Queen-Warning': {
    description:
      'Input that was ignored or looks like a mistake. Up to five clauses, separated by `; `.',
    schema: { type: 'string' },
  },
  'Retry-After': {
    description: 'Seconds to wait before retrying.',
    schema: { type: 'integer', minimum: 0 },
  },
  Allow: { description: 'The methods that the path supports.', schema: { type: 'string' } },
};

/** Of a key, a client token, or the header `x-queen-scope`. */
const SCOPE_ERRORS = ['scope_denied', 'scope_invalid'] as const;

const PATH_PARAMETERS: Readonly<Record<string, string>> = {
  nodeId: 'Id of the node.',
  queue: 'Name of the queue.',
  partition: 'Name of the partition.',
  group: 'Name of the consumer group.',
  leaseId: 'Lease id returned by a pop.',
  id: 'Id of the dead letter.',
  partitionId: 'Id of the partition, as UUID or as decimal number.',
  jobId: 'Id of the job.',
  pool: 'Name of the pool.',
  timerKey: 'Key of the timer. It may contain slashes.',
  name: 'Name of the schedule.',
  keyId: 'Id of the key.',
  sub: 'The subject of client tokens.',
  tenant: 'Name of the tenant.',
  hold: 'Name of the hold.',
  traceName: 'A name of trace events.',
  query: 'Id or name of the stream query.',
  transactionId: 'Transaction id of the message.',
  ns: 'The KV namespace.',
  key: 'The key. It may contain slashes.',
};

export function buildDocument(): OpenApiDocument {
  const paths: Record<string, Record<string, OperationObject>> = {};
  for (const route of ROUTES) {
    const path = route.path.replaceAll(/:(\w+)/g, '{$1}');
    (paths[path] ??= {})[route.method.toLowerCase()] = operationObject(route);
  }
  return {
    openapi: '3.1.1',
    info: {
      title: 'Queen TS',
      version: VERSION,
      summary: 'A replicated message broker over plain HTTP.',
      description: DESCRIPTION,
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
    },
    tags: sections().map((name) => ({ name })),
    paths,
    components: {
      schemas: componentSchemas(),
      securitySchemes: { bearer: BEARER },
      headers: HEADERS,
      responses: commonResponses(),
    },
  };
}

/** Sections in the order of the features that begin with them. */
function sections(): string[] {
  const firstRoutes = FEATURES.flatMap(({ routes }) => routes.slice(0, 1));
  return [...new Set([...firstRoutes, ...ROUTES].map(({ section }) => section))];
}

function commonResponses(): Record<string, ResponseObject> {
  return {
    NoSuchRoute: {
      description: 'No route matches this path (404).',
      content: { [JSON_TYPE]: { schema: referTo(NoSuchRoute) } },
    },
    MethodNotAllowed: {
      description: 'The path does not support this method (405).',
      headers: { Allow: { $ref: '#/components/headers/Allow' } },
      content: { [JSON_TYPE]: { schema: referTo(ErrorEnvelope) } },
    },
    CrossOrigin: {
      description:
        'The request comes from a web page whose origin is not allowed, whatever its path (403).',
      content: { [JSON_TYPE]: { schema: referTo(ErrorEnvelope) } },
    },
    BrokenRequest: {
      description:
        'The request is not valid HTTP or its path is not percent-encoded UTF-8 (400), it timed out ' +
        '(408), its `Expect` header is not supported (417), or its headers are too large (431).',
      content: { [JSON_TYPE]: { schema: referTo(ErrorEnvelope) } },
    },
  };
}

function operationObject(operation: RouteRecord): OperationObject {
  const { section, id, role, scope, summary, description, body } = operation;
  const parameters = parametersOf(operation);
  const errors = [
    ...new Set([
      ...operation.errors,
      // A public route refuses web pages of other origins too.
      ...(role === 'public' ? (['forbidden'] as const) : [...ACCESS_ERRORS, ...SCOPE_ERRORS]),
      ...(scope === 'tenant' ? TENANT_ERRORS : []),
      ...(operation.openTo === undefined
        ? []
        : (['client_blocked', 'client_rate_limited'] as const)),
    ]),
  ];
  return {
    tags: [section],
    operationId: id,
    'x-role': role,
    ...(operation.alsoInQuery && { 'x-also-in-query': operation.alsoInQuery }),
    // The empty alternative is a node without authentication.
    ...(errors.includes('unauthorized') ? { security: [{ bearer: [] }, {}] } : {}),
    summary,
    ...(description === undefined ? {} : { description }),
    ...(parameters.length === 0 ? {} : { parameters }),
    ...(body === undefined
      ? {}
      : {
          requestBody: {
            required: body.isRequired,
            content: {
              [JSON_TYPE]: { schema: referTo(body.schema), ...examplesOf(body.examples) },
              ...binaryContent(body.binary),
            },
          },
        }),
    responses: responsesOf({ ...operation, errors }),
  };
}

function binaryContent(form: BinaryForm | undefined): Record<string, MediaObject> {
  if (form === undefined) return {};
  const { contentType, description } = form;
  return { [contentType]: { schema: { type: 'string', format: 'binary', description } } };
}

function examplesOf(examples: Readonly<Record<string, unknown>>): Pick<MediaObject, 'examples'> {
  const entries = Object.entries(examples).map(([name, value]) => [name, { value }] as const);
  return { examples: Object.fromEntries(entries) };
}

const LATE_HEADER: ParameterObject = {
  name: 'Queen-Accept-Late',
  in: 'header',
  required: false,
  description:
    'With `true`, a lease that has expired still counts, as long as its partition has not been delivered ' +
    'again and nothing else has replaced the lease.',
  schema: { type: 'boolean' },
};

const IF_EXISTS_HEADER: ParameterObject = {
  name: 'Queen-If-Exists',
  in: 'header',
  required: false,
  description:
    'With `true`, the request is refused if its queue or group is missing. With the `id` of the queue, also if that has another.',
  schema: { type: 'string' },
};

function parametersOf(record: RouteRecord): ParameterObject[] {
  const { path, query, scope, takesIdempotencyKey, hasRestParameter } = record;
  const segments = [...path.matchAll(/:(\w+)/g)].map(([, name = '']): ParameterObject => ({
    name,
    in: 'path',
    required: true,
    description: PATH_PARAMETERS[name] ?? '',
    schema: { type: 'string' },
    ...(hasRestParameter === true && path.endsWith(`:${name}`) ? { 'x-rest-of-path': true } : {}),
  }));
  const key: ParameterObject = {
    name: 'Idempotency-Key',
    in: 'header',
    required: false,
    description:
      `Identifies the request (1 to ${IDEMPOTENCY_KEY_BYTES_MAX} bytes). A retry with the same key and ` +
      'body within 10 minutes returns the original response and changes nothing.',
    schema: { type: 'string', minLength: 1, maxLength: IDEMPOTENCY_KEY_BYTES_MAX },
  };
  return [
    ...segments,
    ...(query ?? []).map(queryParameter),
    ...(takesIdempotencyKey === true ? [key] : []),
    ...(record.acceptsLate === true ? [LATE_HEADER] : []),
    ...(record.takesIfExists === true ? [IF_EXISTS_HEADER] : []),
    ...(scope === 'tenant' ? [TENANT_HEADER] : []),
  ];
}

function queryParameter({
  name,
  description,
  schema,
  isRequired,
}: QueryParameter): ParameterObject {
  return { name, in: 'query', required: isRequired === true, description, schema: { ...schema } };
}

/** The route's own responses and the envelopes of its codes, by status. */
function responsesOf(record: RouteRecord): Record<string, ResponseObject> {
  const { responses: own } = record;
  const errors = new Set([...record.errors, ...inputErrors(record)]);
  const codes = Map.groupBy(errors, (code): number => ERRORS[code].status);
  const statuses = new Set([...Object.keys(own).map(Number), ...codes.keys()]);
  const responses: Record<string, ResponseObject> = {};
  for (const status of [...statuses].toSorted((a, b) => a - b)) {
    const shape = own[status];
    const warns = status < 300 && shape !== undefined && isChecked(record);
    const headers = [...(shape?.headers ?? []), 'Queen-Warning' as const];
    responses[status] = responseObject(
      status,
      warns ? { ...shape, headers } : shape,
      codes.get(status) ?? [],
    );
  }
  return responses;
}

function responseObject(
  status: number,
  shape: ResponseShape | undefined,
  codes: readonly ErrorCode[],
): ResponseObject {
  const { schema, contentType, example, headers: own = [] } = shape ?? { description: '' };
  const named = codes.map((code) => `\`${code}\``).join(', ');
  const description = [shape?.description, named === '' ? undefined : `Codes: ${named}.`];
  const schemas = [schema, codes.length > 0 ? ErrorEnvelope : undefined].filter(
    (candidate) => candidate !== undefined,
  );
  const headers = [
    ...own,
    ...(status === 429 || (status >= 503 && codes.length > 0) ? (['Retry-After'] as const) : []),
  ];
  const content = {
    ...(schemas.length === 0 ? {} : { [JSON_TYPE]: jsonMedia(schemas, { schema, example }) }),
    ...(contentType === undefined ? {} : { [contentType]: textMedia(schema, example) }),
    ...binaryContent(shape?.binary),
  };
  return {
    description: description.filter((part) => part !== undefined).join(' '),
    ...(headers.length === 0
      ? {}
      : {
          headers: Object.fromEntries(
            headers.map((name) => [name, { $ref: `#/components/headers/${name}` }]),
          ),
        }),
    ...(Object.keys(content).length === 0 ? {} : { content }),
  };
}

function jsonMedia(
  schemas: readonly z.ZodType[],
  { schema, example }: { readonly schema: z.ZodType | undefined; readonly example: unknown },
): MediaObject {
  const refs = schemas.map(referTo);
  return {
    schema: refs.length === 1 ? refs[0]! : { anyOf: refs },
    ...(schema === undefined || example === undefined ? {} : { example }),
  };
}

/** The example of a response that is JSON or text is its JSON. */
function textMedia(schema: z.ZodType | undefined, example: unknown): MediaObject {
  const isText = schema === undefined && example !== undefined;
  return { schema: { type: 'string' }, ...(isText ? { example } : {}) };
}
