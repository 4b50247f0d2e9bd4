// The schemas of the bodies that `apply` sends, reduced to what the command line reads a file by (ADR 0055).

import { LIMITS_OF } from '@queen-ts/server';
import type { buildDocument } from '@queen-ts/server';
import { lookUp } from './typescript.ts';
import type { Schema } from './typescript.ts';

/** JSON pointers below `components.schemas`. */
const BODIES = {
  pool: 'PoolBody',
  poolKey: 'PoolKeyBody',
  limits: 'LimitsBody',
  mode: 'ModeBody',
  subscription: 'SubscriptionBody',
  key: 'KeyBody',
  ephemeral: 'EphemeralConfigureBody',
  schedule: 'ScheduleBody',
};

/** The code of `body-schemas.ts`. */
export function renderBodySchemas({
  components: { schemas },
}: ReturnType<typeof buildDocument>): string {
  /** Without references, and without null: a file leaves such a field out. */
  const reduced = (schema: Schema): Schema => {
    if (schema.$ref !== undefined) return reduced(lookUp(schemas, schema.$ref.split('/').at(-1)!));
    const alternatives = schema.anyOf?.filter(({ type }) => type !== 'null');
    if (alternatives?.length === 1) return reduced(alternatives[0]!);
    const [type, other] = [schema.type ?? []].flat().filter((it) => it !== 'null');
    const { minimum, maximum, items, properties, required, additionalProperties } = schema;
    if (type === undefined || other !== undefined) return {};
    return {
      type,
      enum: schema.enum,
      minimum,
      maximum: maximum === Number.MAX_SAFE_INTEGER ? undefined : maximum,
      items: items && reduced(items),
      properties: properties && each(properties, reduced),
      required,
      additionalProperties: additionalProperties && reduced(additionalProperties),
    } as Schema;
  };
  const quota = reduced(lookUp(schemas, 'QuotaBody')).properties!;
  const ofKind = (limits: readonly string[]): Schema => ({
    type: 'object',
    properties: Object.fromEntries(['enabled', ...limits].map((name) => [name, quota[name]!])),
  });
  const bodies = {
    ...each(BODIES, (name) => reduced(lookUp(schemas, name))),
    quotas: { type: 'object', properties: each(LIMITS_OF, ofKind) },
  };
  return `export const BODY_SCHEMAS = ${JSON.stringify(bodies)} as const;`;
}

function each<T, U>(values: Readonly<Record<string, T>>, map: (value: T) => U): Record<string, U> {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, map(value)]));
}
