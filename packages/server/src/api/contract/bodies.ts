// The request body and the responses of a contract, and the types that a handler gets from their schemas.

import type { z } from 'zod';
import { readJsonBody, readOptionalBody } from '../../http/body/json-body.ts';
import type { RequestBody, ResponseShape } from '../../http/operation.ts';
import type { Rendered } from '../../http/response/paced-json.ts';

/** A request body that a handler gets as a `T`. */
export interface Body<T> extends RequestBody {
  /** Throws `bad_body` or `bad_request`. */
  readonly read: (bytes: Uint8Array) => T;
  /** In place of the node's limit. */
  readonly bytesMax?: number;
}

type Examples = RequestBody['examples'];

/** A body that is checked against its schema. */
export function takes<T>(schema: z.ZodType<T>, examples: Examples): Body<T> {
  return { schema, examples, isRequired: true, read: (bytes) => readJsonBody(schema, bytes) };
}

/** As {@link takes}. An empty body is undefined. */
export function mayTake<T>(schema: z.ZodType<T>, examples: Examples): Body<T | undefined> {
  return { schema, examples, isRequired: false, read: (bytes) => readOptionalBody(schema, bytes) };
}

/** A body for a hand-written parser, which keeps payloads byte for byte. A test holds the parser to the schema. */
export function takesBytes(schema: z.ZodType, examples: Examples): Body<Uint8Array> {
  return { schema, examples, isRequired: true, read: (bytes) => bytes };
}

/** A value of the schema `S`, as a handler builds it. */
export type Shown<S extends z.ZodType> = Members<z.output<S>>;

/** Read-only, and any array or object may come in pieces. */
type Renderable<T> = unknown extends T
  ? unknown
  : T extends object
    ? Members<T> | Rendered<Members<T>>
    : T;

type Members<T> = { readonly [Name in keyof T]: Renderable<T[Name]> };

/** A response in JSON. */
export interface JsonResponse<S extends z.ZodType> extends ResponseShape {
  readonly schema: S;
}

/** Describes a response in JSON. A test holds the example to the schema. */
export function returns<S extends z.ZodType>(
  schema: S,
  example: unknown,
  description: string = schema.description ?? 'Success.',
): JsonResponse<S> {
  return { schema, example, description };
}

/** A response with another status than the first of its contract. */
export class Reply<const Status extends number, const T> {
  readonly status: Status;
  readonly body: T;
  /** Keeps a plain object from passing as one. */
  declare protected readonly brand: never;

  constructor(status: Status, body: T) {
    this.status = status;
    this.body = body;
  }
}

/** By status. The lowest is that of a success. */
export type Responses = Readonly<Record<number, ResponseShape>>;

type BodyOf<R> = R extends JsonResponse<infer S> ? Renderable<z.output<S>> : never;

/** What a handler may return. A `Response` is for a stream, or for what `protocol` has rendered. */
export type Result<R extends Responses> =
  | BodyOf<R[200 extends keyof R ? 200 : keyof R & (201 | 202)]>
  | { [Status in keyof R & number]: Reply<Status, BodyOf<R[Status]>> }[keyof R & number]
  | Response;
