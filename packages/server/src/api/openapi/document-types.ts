// The parts of OpenAPI 3.1 that the document uses.

import type { ResponseHeader } from '../../http/operation.ts';

/** A JSON Schema of the 2020-12 dialect. */
export type JsonSchema = Readonly<Record<string, unknown>>;

/** A parameter of the path, the query or a header. */
export interface ParameterObject {
  readonly name: string;
  readonly in: 'path' | 'query' | 'header';
  readonly required: boolean;
  readonly description: string;
  readonly schema: JsonSchema;
  /** The parameter takes the rest of the path, slashes included. OpenAPI 3.1 has no keyword for that. */
  readonly 'x-rest-of-path'?: true;
}

/** One content type of a body. */
export interface MediaObject {
  readonly schema: JsonSchema;
  readonly example?: unknown;
  readonly examples?: Readonly<Record<string, { readonly value: unknown }>>;
}

/** Bodies by content type. */
export type ContentObject = Readonly<Record<string, MediaObject>>;

/** A response. */
export interface ResponseObject {
  readonly description: string;
  readonly headers?: Readonly<Record<string, { readonly $ref: string }>>;
  readonly content?: ContentObject;
}

/** One method of one path. */
export interface OperationObject {
  readonly tags: readonly string[];
  readonly operationId: string;
  /** The access level that the operation requires. */
  readonly 'x-role': string;
  readonly 'x-also-in-query'?: string;
  /** Absent for a public operation. */
  readonly security?: readonly Readonly<Record<string, readonly string[]>>[];
  readonly summary: string;
  readonly description?: string;
  readonly parameters?: readonly ParameterObject[];
  readonly requestBody?: { readonly required: boolean; readonly content: ContentObject };
  readonly responses: Readonly<Record<string, ResponseObject>>;
}

/** The parts of OpenAPI 3.1 that the document uses. */
export interface OpenApiDocument {
  readonly openapi: string;
  readonly info: Readonly<Record<string, unknown>>;
  readonly tags: readonly { readonly name: string }[];
  readonly paths: Readonly<Record<string, Readonly<Record<string, OperationObject>>>>;
  readonly components: {
    readonly schemas: Readonly<Record<string, JsonSchema>>;
    readonly securitySchemes: Readonly<Record<string, Readonly<Record<string, string>>>>;
    readonly headers: Readonly<Record<ResponseHeader, HeaderObject>>;
    /** Responses to requests that match no operation. */
    readonly responses: Readonly<Record<string, ResponseObject>>;
  };
}

/** A response header. */
export interface HeaderObject {
  readonly description: string;
  readonly schema: JsonSchema;
}
