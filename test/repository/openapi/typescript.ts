// Renders schemas of the OpenAPI document as TypeScript types (ADR 0055).

import type { ResponseType } from './response-types.ts';

const REFERENCE_PREFIX = '#/components/schemas/';
const COMMENT_COLUMNS = 100;

/** The keywords that shape a type. */
interface Schema {
  readonly $ref?: string;
  readonly description?: string;
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema;
}

/** One declaration for each of `types`. Throws when `types` names a schema or a field that does not exist. */
export function renderTypes(
  schemas: object,
  types: Readonly<Record<string, ResponseType>>,
): string {
  const names = new Map(
    Object.entries(types).map(([name, type]) => [lookUp(schemas, type.schema ?? name), name]),
  );
  const declarations = [...names].map(([schema, name]) =>
    new Declaration(schemas, names, types[name]!).render(name, schema),
  );
  return declarations.join('\n\n');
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
    const { omit = [], optional = [], required = [], untyped = [], isInterface } = this.#type;
    const body = this.#expand(schema, '');
    const stale = [...omit, ...optional, ...required, ...untyped].find(
      (it) => !this.#paths.has(it),
    );
    if (stale !== undefined) throw new Error(`the schema of ${name} has no field ${stale}`);
    const declaration = isInterface ? `interface ${name} ${body}` : `type ${name} = ${body};`;
    return `${comment(schema)}export ${declaration}`;
  }

  #nameOrExpand(schema: Schema, path: string): string {
    return this.#names.get(schema) ?? this.#expand(schema, path);
  }

  #expand(schema: Schema, path: string): string {
    if (schema.$ref !== undefined) {
      const target = lookUp(this.#schemas, schema.$ref.slice(REFERENCE_PREFIX.length));
      return this.#nameOrExpand(target, path);
    }
    if (schema.allOf !== undefined) throw new Error(`allOf is not supported, at "${path}"`);
    const alternatives =
      ('const' in schema ? [schema.const] : schema.enum)?.map((value) => JSON.stringify(value)) ??
      (schema.anyOf ?? schema.oneOf)?.map((part) => this.#nameOrExpand(part, path)) ??
      [schema.type ?? 'unknown'].flat().map((type) => this.#ofType(type, schema, path));
    return [...new Set(alternatives)].join(' | ');
  }

  #ofType(type: string, schema: Schema, path: string): string {
    if (type === 'integer') return 'number';
    if (type === 'object') return this.#object(schema, path);
    if (type !== 'array') return type;
    return `${this.#readonly('arrays')}(${this.#nameOrExpand(schema.items ?? {}, path)})[]`;
  }

  #object({ properties, required = [], additionalProperties }: Schema, parent: string): string {
    if (properties === undefined) {
      return `Record<string, ${this.#nameOrExpand(additionalProperties ?? {}, parent)}>`;
    }
    const fields = Object.entries(properties).flatMap(([name, schema]) => {
      const path = parent === '' ? name : `${parent}.${name}`;
      this.#paths.add(path);
      const isIn = (paths: readonly string[] = []): boolean => paths.includes(path);
      if (isIn(this.#type.omit)) return [];
      const isRequired =
        isIn(this.#type.required) || (required.includes(name) && !isIn(this.#type.optional));
      const type = isIn(this.#type.untyped)
        ? 'Record<string, unknown>'
        : this.#nameOrExpand(schema, path);
      const doc = comment(schema);
      return `${doc && '\n'}${doc}${this.#readonly('fields')}${name}${isRequired ? '' : '?'}: ${type};`;
    });
    return `{ ${fields.join(' ')} }`;
  }

  #readonly(what: 'fields' | 'arrays'): string {
    return this.#type.readonly?.includes(what) ? 'readonly ' : '';
  }
}

function lookUp(schemas: object, pointer: string): Schema {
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
