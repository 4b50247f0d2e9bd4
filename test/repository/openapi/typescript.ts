// Renders schemas of the OpenAPI document as TypeScript types (ADR 0055).

import type { ResponseType } from './response-types.ts';

const REFERENCE_PREFIX = '#/components/schemas/';
const COMMENT_COLUMNS = 100;

/** The keywords that shape a type. */
export interface Schema {
  readonly $ref?: string;
  readonly description?: string;
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema;
}

/** The types of some schemas, each under a name. */
export class Types {
  readonly #schemas: object;
  readonly #types: Readonly<Record<string, ResponseType>>;
  readonly #names: ReadonlyMap<Schema, string>;

  /** Throws when `types` names a schema that does not exist. */
  constructor(schemas: object, types: Readonly<Record<string, ResponseType>>) {
    this.#schemas = schemas;
    this.#types = types;
    this.#names = new Map(
      Object.entries(types).map(([name, type]) => [lookUp(schemas, type.schema ?? name), name]),
    );
  }

  /** One declaration for each. Throws when one names a field that does not exist. */
  declarations(): string {
    const render = ([schema, name]: [Schema, string]): string =>
      new Declaration(this.#schemas, this.#names, this.#types[name]!).render(name, schema);
    return [...this.#names].map(render).join('\n\n');
  }

  /** The type of any schema, by its name if it has one. */
  of(schema: Schema, type: ResponseType = {}): string {
    return new Declaration(this.#schemas, this.#names, type).nameOrExpand(schema, '');
  }
}

class Declaration {
  readonly #schemas: object;
  readonly #names: ReadonlyMap<Schema, string>;
  readonly #type: ResponseType;
  readonly #paths = new Set<string>();

  constructor(schemas: object, names: ReadonlyMap<Schema, string>, type: ResponseType) {
    this.#schemas = schemas;
    this.#names = names;
    this.#type = type;
  }

  render(name: string, schema: Schema): string {
    const { isInterface } = this.#type;
    const body = this.#expand(schema, '');
    const stale = this.#changed().find((it) => !this.#paths.has(it));
    if (stale !== undefined) throw new Error(`the schema of ${name} has no field ${stale}`);
    const declaration = isInterface ? `interface ${name} ${body}` : `type ${name} = ${body};`;
    return `${comment(schema)}${this.#type.isLocal ? '' : 'export '}${declaration}`;
  }

  nameOrExpand(schema: Schema, path: string): string {
    const isChanged = this.#changed().some((it) => it.startsWith(`${path}.`));
    return (isChanged ? undefined : this.#names.get(schema)) ?? this.#expand(schema, path);
  }

  /** The paths of the fields that differ from the schema. */
  #changed(): string[] {
    const { omit = [], optional = [], untyped = [] } = this.#type;
    return [...omit, ...optional, ...untyped];
  }

  #expand(schema: Schema, path: string): string {
    if (schema.$ref !== undefined) {
      const target = lookUp(this.#schemas, schema.$ref.slice(REFERENCE_PREFIX.length));
      return this.nameOrExpand(target, path);
    }
    if (schema.allOf !== undefined) throw new Error(`allOf is not supported, at "${path}"`);
    const alternatives =
      ('const' in schema ? [schema.const] : schema.enum)?.map((value) => JSON.stringify(value)) ??
      (schema.anyOf ?? schema.oneOf)?.map((part) => this.nameOrExpand(part, path)) ??
      [schema.type ?? 'unknown'].flat().map((type) => this.#ofType(type, schema, path));
    return [...new Set(alternatives)].join(' | ');
  }

  #ofType(type: string, schema: Schema, path: string): string {
    if (type === 'integer') return 'number';
    if (type === 'object') return this.#object(schema, path);
    if (type !== 'array') return type;
    return `${this.#readonly('arrays')}(${this.nameOrExpand(schema.items ?? {}, path)})[]`;
  }

  #object({ properties, required = [], additionalProperties }: Schema, parent: string): string {
    if (properties === undefined) {
      return `Record<string, ${this.nameOrExpand(additionalProperties ?? {}, parent)}>`;
    }
    const fields = Object.entries(properties).flatMap(([name, schema]) => {
      const path = parent === '' ? name : `${parent}.${name}`;
      this.#paths.add(path);
      const isIn = (paths: readonly string[] = []): boolean => paths.includes(path);
      if (isIn(this.#type.omit)) return [];
      const isRequired = required.includes(name) && !isIn(this.#type.optional);
      const type = isIn(this.#type.untyped)
        ? 'Record<string, unknown>'
        : this.nameOrExpand(schema, path);
      const doc = comment(schema);
      const absent = this.#type.isSent && !isRequired && type !== 'unknown' ? ' | undefined' : '';
      return `${doc && '\n'}${doc}${this.#readonly('fields')}${name}${isRequired ? '' : '?'}: ${type}${absent};`;
    });
    return `{ ${fields.join(' ')} }`;
  }

  #readonly(what: 'fields' | 'arrays'): string {
    return this.#type.isSent || this.#type.readonly?.includes(what) ? 'readonly ' : '';
  }
}

/** Throws when `pointer` leads to nothing. */
export function lookUp(schemas: object, pointer: string): Schema {
  const found = pointer
    .split('/')
    .reduce<object | undefined>((parent, key) => parent && Reflect.get(parent, key), schemas);
  if (found === undefined) throw new Error(`the OpenAPI document has no schema ${pointer}`);
  return found;
}

/** A nullable schema may have its description on the alternative that is not null. */
function comment({ description, anyOf = [] }: Schema): string {
  const own = description ?? (anyOf[1]?.type === 'null' ? anyOf[0]?.description : undefined);
  const text = (own ?? '').replaceAll('*/', '*\\/');
  if (text === '') return '';
  if (text.length <= COMMENT_COLUMNS) return `/** ${text} */\n`;
  const lines = text.match(new RegExp(`\\S.{0,${COMMENT_COLUMNS}}(?=\\s|$)|\\S+`, 'g')) ?? [];
  return `/**\n${lines.map((line) => ` * ${line}\n`).join('')} */\n`;
}
