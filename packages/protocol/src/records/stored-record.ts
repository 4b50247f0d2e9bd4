// Stored records of features: effects, outcomes and checkpoint rows (ADR 0024). A record is a varint size
// and the MessagePack array `[kind, version, ...fields]`, or for a record of `bytesRecord` its code and its bytes.

import { assert, cloneBytes, CodecError } from '@queen-ts/base';
import type { ByteReader, ByteWriter } from '@queen-ts/base';
import { Packr } from 'msgpackr/pack';
import { field, named } from './field.ts';
import type { Fields, ValuesOf } from './field.ts';

/** Without record structures, the bytes of a value do not depend on what was packed before. */
const PACKR = new Packr({ useRecords: false });

/** The stored form of one kind of record. Both methods throw CodecError on invalid input. */
export interface StoredRecord<R extends { readonly kind: string }> {
  /** Stored in every record: never rename or reuse it. */
  readonly kind: R['kind'];
  /** Only a record of {@link bytesRecord} has it. */
  readonly code?: number;
  /** The tuple of a record, in the oldest version that can hold it. */
  store(record: R): unknown[];
  load(tuple: readonly unknown[]): R;
}

/** The type of the records that `S` stores. */
export type RecordOf<S> = S extends StoredRecord<infer R> ? R : never;

/** The fields that later versions add: each may be absent. */
type Added<Versions> = Versions extends readonly [infer F extends Fields, ...infer Rest]
  ? { readonly [Name in keyof F]?: ValuesOf<F>[Name] | undefined } & Added<Rest>
  : unknown;

/**
 * Declares a kind of record. Released fields never change; to add some, append a version.
 * @param fields the fields of version 1.
 * @param added the fields that versions 2, 3, … add. A record that sets none of them is written in the
 * older version, which older nodes can read.
 */
export function storedRecord<
  const K extends string,
  F extends Fields,
  Later extends readonly Fields[],
>(
  kind: K,
  fields: F,
  ...added: Later
): StoredRecord<{ readonly kind: K } & ValuesOf<F> & Added<Later>> {
  const all: Record<string, Fields[string]> = { ...fields };
  const versions = [field.struct(all)];
  for (const more of added) {
    for (const [name, type] of Object.entries(more)) {
      assert(!Object.hasOwn(all, name), () => `record ${kind} declares ${name} twice`);
      all[name] = field.optional(type);
    }
    versions.push(field.struct(all));
  }
  assert(!Object.hasOwn(all, 'kind'), () => `record ${kind} has a field named kind`);
  const addedNames = added.map((more) => Object.keys(more));
  const label = `record ${kind}`;
  const heads = versions.map((_, position): unknown[] => [kind, position + 1]);
  type Values = { readonly kind: K } & ValuesOf<F> & Added<Later>;
  return {
    kind: kind as Values['kind'],
    store(record) {
      const values: ValuesOf<Fields> = record;
      let position = addedNames.length;
      while (position > 0 && !usesAny(values, addedNames[position - 1]!)) position -= 1;
      const layout = versions[position]!;
      return heads[position]!.concat(named(label, () => layout.store(values)));
    },
    load([, version, ...stored]) {
      const layout = typeof version === 'number' ? versions[version - 1] : undefined;
      if (layout === undefined) {
        throw new CodecError(
          `record ${kind} has version ${String(version)}, this program reads 1 to ${versions.length}`,
        );
      }
      const values = named(label, () => layout.load(stored));
      return { kind, ...values } as Values;
    },
  };
}

/**
 * Declares a kind of record that is written so often that its feature encodes it.
 * @param code stored in place of the kind: never change or reuse it. It is below 128, so no MessagePack array starts with it.
 */
export function bytesRecord<const K extends string>(
  kind: K,
  code: number,
): StoredRecord<{ readonly kind: K; readonly bytes: Uint8Array }> {
  return { ...storedRecord(kind, { bytes: field.bytes }), code };
}

function usesAny(values: ValuesOf<Fields>, names: readonly string[]): boolean {
  return names.some((name) => values[name] !== undefined);
}

/** Writes and reads the records of a fixed set of kinds. */
export class RecordCodec<R extends { readonly kind: string }> {
  readonly #byKind = new Map<unknown, StoredRecord<{ readonly kind: string }>>();
  readonly #kindsByCode: (string | undefined)[] = [];

  /** Throws InvariantError when two different declarations have the same kind. */
  constructor(records: readonly StoredRecord<{ readonly kind: string }>[]) {
    for (const record of records) {
      const known = this.#byKind.get(record.kind) ?? record;
      assert(known === record, () => `record ${record.kind} is declared twice`);
      this.#byKind.set(record.kind, record);
      if (record.code === undefined) continue;
      assert(
        (this.#kindsByCode[record.code] ??= record.kind) === record.kind,
        'a code is used twice',
      );
    }
  }

  /** Writes one record. Throws CodecError, and writes nothing, when a field is invalid. */
  write(writer: ByteWriter, record: R): void {
    const declared = this.#declared(record.kind);
    const { code } = declared;
    const bytes: Uint8Array =
      code === undefined
        ? PACKR.pack(declared.store(record))
        : (record as R & { readonly bytes: Uint8Array }).bytes;
    writer.varint(bytes.length + Number(code !== undefined));
    if (code !== undefined) writer.u8(code);
    writer.raw(bytes);
  }

  /** Reads one record; it shares no memory with the reader. Throws CodecError on anything else. */
  read(reader: ByteReader): R {
    const bytes = reader.raw(reader.varint());
    const kind = this.#kindsByCode[bytes[0]!];
    if (kind !== undefined) return { kind, bytes: cloneBytes(bytes.subarray(1)) } as unknown as R;
    const tuple = unpack(bytes);
    if (!Array.isArray(tuple) || typeof tuple[0] !== 'string') {
      throw new CodecError('a record must be an array that starts with its kind');
    }
    return this.#declared(tuple[0]).load(tuple) as R;
  }

  #declared(kind: string): StoredRecord<{ readonly kind: string }> {
    const record = this.#byKind.get(kind);
    if (record === undefined) throw new CodecError(`unknown record ${kind}`);
    return record;
  }
}

function unpack(bytes: Uint8Array): unknown {
  try {
    return PACKR.unpack(bytes);
  } catch {
    // The library's message may quote stored values, which must not reach a log.
    throw new CodecError('a record is not valid MessagePack');
  }
}
