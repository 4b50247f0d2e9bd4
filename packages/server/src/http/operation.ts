// The part of a route record that describes its requests and responses, and values that many records share.
// The conformance suite validates real responses against these descriptions.

import type { ErrorCode } from '@queen-ts/protocol';
import type { z } from 'zod';

/** The JSON Schema of a parameter. It is written by hand, because query values arrive as text. */
export interface ParameterSchema {
  readonly type: 'string' | 'integer' | 'boolean';
  readonly minimum?: number;
  readonly maximum?: number;
  readonly enum?: readonly string[];
  readonly format?: string;
  /** What an absent parameter means. */
  readonly default?: string | number | boolean;
}

/** A query parameter; all of them are optional unless `isRequired`. */
export interface QueryParameter {
  readonly name: string;
  readonly description: string;
  readonly schema: ParameterSchema;
  readonly isRequired?: boolean;
}

/** A binary alternative to a JSON body (docs/reference/binary-forms.md). */
export interface BinaryForm {
  readonly contentType: string;
  readonly description: string;
}

/** A request body in JSON. */
export interface RequestBody {
  readonly schema: z.ZodType;
  /** False where an empty body means something. */
  readonly isRequired: boolean;
  /** At least one example. Each key is a short title. */
  readonly examples: Readonly<Record<string, unknown>>;
  readonly binary?: BinaryForm;
}

/** Response headers that the document describes. */
export type ResponseHeader = 'Queen-Pop-Reason' | 'Queen-Warning' | 'Retry-After' | 'Allow';

/** A response: JSON, text, or empty when it has neither `schema` nor `contentType`. */
export interface ResponseShape {
  readonly description: string;
  readonly schema?: z.ZodType;
  /** Content type of a body that is not JSON. */
  readonly contentType?: string;
  readonly binary?: BinaryForm;
  readonly headers?: readonly ResponseHeader[];
  readonly example?: unknown;
}

/** What a route accepts and returns. */
export interface Operation {
  /** The OpenAPI `operationId`. */
  readonly id: string;
  /** The heading under which the document lists the route. */
  readonly section: string;
  /** One sentence. */
  readonly summary: string;
  readonly description?: string;
  /** Every query parameter that the handler reads. */
  readonly query?: readonly QueryParameter[];
  /** Whether `Idempotency-Key` is looked at. */
  readonly takesIdempotencyKey?: boolean;
  /** Whether `Queen-Accept-Late` is looked at. */
  readonly acceptsLate?: boolean;
  /** Whether `Queen-If-Exists` is looked at. The route's commands must have a `queue`. */
  readonly takesIfExists?: boolean;
  readonly body?: RequestBody;
  /** The route's own responses, by status. */
  readonly responses: Readonly<Record<number, ResponseShape>>;
  /** Codes of the error envelope beside them. */
  readonly errors: readonly ErrorCode[];
}

/** Errors that any write may return. */
export const WRITE_ERRORS: readonly ErrorCode[] = [
  'bad_body',
  'bad_request',
  'body_too_large',
  'name_too_long',
  'too_large',
  'overloaded',
  'internal',
  'result_not_kept',
  'retry',
  'no_leader',
  'timeout',
  'outcome_unknown',
  'shutting_down',
  'standby',
];

/** Requests that may create a queue, which a tenant's quota may refuse. */
export const NEW_QUEUE_ERRORS: readonly ErrorCode[] = ['feature_gated', 'quota_exceeded'];

/** Errors of writes that store payloads. Other writes still work when a disk is full. */
export const STORE_ERRORS: readonly ErrorCode[] = [
  ...WRITE_ERRORS,
  ...NEW_QUEUE_ERRORS,
  'storage_quota_exceeded',
  'rate_limited',
  'storage_full',
];

/** Errors that any read may return. */
export const READ_ERRORS: readonly ErrorCode[] = [
  'bad_request',
  'overloaded',
  'internal',
  'retry',
  'no_leader',
  'timeout',
  'shutting_down',
];

/** Errors of reads that take a body. */
export const BODY_READ_ERRORS: readonly ErrorCode[] = [
  ...READ_ERRORS,
  'bad_body',
  'body_too_large',
];

/** Errors of reads and pops that return payloads, which may be encrypted with a key that this node lacks. */
export const KEY_ERRORS: readonly ErrorCode[] = ['encryption_key_mismatch'];

/** A parameter of the query that cannot be read. */
export const BAD_QUERY: ResponseShape = {
  description: 'A query parameter is malformed; the text names it.',
  contentType: 'text/plain; charset=utf-8',
  example: 'query parameter limit must be an integer, not "x"',
};

/** The errors of a request that sets a filter or a source. */
export const ROUTE_ERRORS: readonly ErrorCode[] = [
  'bad_where',
  'too_many_readers',
  'too_many_sources',
];

/** Those of a request that may create a filtered group. */
export const FILTER_ERRORS: readonly ErrorCode[] = [
  ...ROUTE_ERRORS,
  ...NEW_QUEUE_ERRORS,
  'where_mismatch',
  'queue_not_found',
];
