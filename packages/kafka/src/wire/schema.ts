// Describes the layout of Kafka's messages in every version. TypeScript derives the types of decoded and encodable
// values from the same description.

/** A value on the wire. `T` is its decoded type. */
export type WireType<T = unknown> = (
  | { readonly kind: 'bool' | 'int8' | 'int16' | 'int32' | 'int64' | 'uuid' | 'string' | 'bytes' }
  | { readonly kind: 'array'; readonly element: WireType }
  | { readonly kind: 'struct'; readonly fields: readonly (readonly [string, WireType])[] }
) &
  FieldOptions & {
    /** Never set: it only carries `T`. */
    readonly decoded?: T;
  };

/** How a field differs between versions. */
export interface FieldOptions {
  /** The first and the last version that have the field; default: all. */
  readonly from?: number;
  readonly to?: number;
  /** The first version in which it may be null. */
  readonly nullableFrom?: number;
  /** The value where the version or the caller has none; default: zero, false or empty. */
  readonly default?: number | boolean | null;
}

/** The decoded type of a wire type. */
export type Decoded<W> = W extends WireType<infer T> ? T : never;

/** What can be encoded as a `T`. A field that is left out gets its default, and bytes may come in chunks. */
export type Encodable<T> = T extends Uint8Array
  ? T | readonly T[]
  : T extends readonly (infer E)[]
    ? readonly Encodable<E>[]
    : T extends object
      ? { readonly [K in keyof T]?: Encodable<T[K]> }
      : T;

/** One of Kafka's APIs, in the versions that we offer. */
export interface Api<Request = unknown, Response = unknown> {
  readonly key: number;
  readonly name: string;
  readonly versionMin: number;
  readonly versionMax: number;
  /** The first version with compact lengths and tagged fields; Infinity when there is none. */
  readonly flexibleFrom: number;
  readonly request: WireType<Request>;
  readonly response: WireType<Response>;
}

export const BOOL: WireType<boolean> = { kind: 'bool' };
export const INT8: WireType<number> = { kind: 'int8' };
export const INT16: WireType<number> = { kind: 'int16' };
export const INT32: WireType<number> = { kind: 'int32' };
/** Exact up to 2^53. Beyond that it decodes to the nearest number. */
export const INT64: WireType<number> = { kind: 'int64' };
/** 16 bytes. */
export const UUID: WireType<Uint8Array> = { kind: 'uuid' };
export const STRING: WireType<string> = { kind: 'string' };
/** Decodes to a view of the frame, not to a copy. */
export const BYTES: WireType<Uint8Array> = { kind: 'bytes' };

/** A list of values. */
export function array<T>(element: WireType<T>): WireType<readonly T[]> {
  return { kind: 'array', element };
}

/** Fields in the order of the object's keys. */
export function struct<F extends Record<string, WireType>>(
  fields: F,
): WireType<{ readonly [K in keyof F]: Decoded<F[K]> }> {
  return { kind: 'struct', fields: Object.entries(fields) };
}

/** A field that some versions lack, or that has a default of its own. */
export function field<T>(
  type: WireType<T>,
  options: Omit<FieldOptions, 'nullableFrom'>,
): WireType<T> {
  return { ...type, ...options };
}

/** A string, bytes, an array or a struct that may be null from the version `from` on. */
export function nullable<T>(type: WireType<T>, from = 0): WireType<T | null> {
  return { ...type, nullableFrom: from };
}

/** Declares an API. */
export function api<Request, Response>(declared: Api<Request, Response>): Api<Request, Response> {
  return declared;
}

/** The version of one message. */
export interface MessageVersion {
  readonly version: number;
  /** Whether lengths are varints and structs end with tagged fields. */
  readonly isFlexible: boolean;
}

/** Whether a version has this field. */
export function isPresent({ from = 0, to = Infinity }: WireType, version: number): boolean {
  return version >= from && version <= to;
}

/** Whether this field may be null in a version. */
export function isNullable({ nullableFrom = Infinity }: WireType, version: number): boolean {
  return version >= nullableFrom;
}

const EMPTY_VALUES: Record<WireType['kind'], unknown> = {
  bool: false,
  int8: 0,
  int16: 0,
  int32: 0,
  int64: 0,
  uuid: new Uint8Array(16),
  string: '',
  bytes: new Uint8Array(0),
  array: Object.freeze([]),
  struct: Object.freeze({}),
};

/** Zero, false or empty. */
export function emptyValueOf(type: WireType): unknown {
  return EMPTY_VALUES[type.kind];
}

/** The value of a field that is absent. */
export function defaultOf(type: WireType): unknown {
  return type.default === undefined ? emptyValueOf(type) : type.default;
}
