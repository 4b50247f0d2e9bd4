// A pool and its overrides in a configuration file.

import type { Pool, PoolDefinition, PoolOverride, Queen, QueenError } from '@queen-ts/client';
import { QUEUE_MODE } from '../commands/lookups.ts';
import { lineError } from '../input/lines.ts';
import type { Source } from '../input/lines.ts';
import { BODY_SCHEMAS } from './body-schemas.ts';
import { changesOf, checkValues, present } from './changes.ts';
import type { Plan } from './changes.ts';
import { withBurst } from './groups.ts';
import { fieldsOf } from './schema-fields.ts';
import { list, mapping, text } from './yaml-fields.ts';
import type { Field, Reading } from './yaml-fields.ts';

const PAGE_SIZE = 1000;

type Override = PoolOverride & { readonly key: string };

/** One pool as the file wants it. */
export interface PoolManifest extends PoolDefinition {
  readonly kind: 'pool';
  readonly name: string;
  /** Without it the overrides stay, because an application may set them while it runs. */
  readonly overrides?: readonly Override[];
}

/** The pools by name. */
export type Pools = Map<string, PoolDefinition>;

function withKey<T>(read: Field<T>): Field<T> {
  return (reading, node, name) => {
    const given = read(reading, node, name);
    if (String(given).split('{key}').length === 2) return given;
    throw reading.fail(node, `${name} must contain {key} exactly once, as in "{key}/*"`);
  };
}

const OVERRIDE = mapping({ key: text, ...fieldsOf(BODY_SCHEMAS.poolKey, { rate: withBurst }) });

/** Unlike other names, a key may be empty. */
const overrideField: Field<Override> = (reading, node, name) => {
  const { key, ...own } = OVERRIDE(reading, node, name);
  if (key === undefined) throw reading.fail(node, `key is missing in ${name}`);
  return { key, ...own };
};

const POOL = mapping(
  {
    kind: text,
    ...fieldsOf(BODY_SCHEMAS.pool, { key: withKey, rate: withBurst }),
    overrides: list(overrideField),
  },
  'name',
  'key',
  'groups',
);

/** Reads a pool of a file. */
export function readPool(reading: Reading, node: unknown): PoolManifest {
  const pool = POOL(reading, node, 'a pool');
  const { groups, overrides = [] } = pool;
  if (groups.length === 0 || new Set(groups.map(groupText)).size < groups.length)
    throw reading.fail(node, 'groups must list at least one group, and each only once');
  if (new Set(overrides.map(({ key }) => key)).size < overrides.length)
    throw reading.fail(node, 'overrides must list each key only once');
  return { ...pool, kind: 'pool' };
}

/** Reads all pools without their null fields. A token that may not list them gets none. */
export async function fetchPools(queen: Queen): Promise<Pools> {
  const pools: Pools = new Map();
  let after: string | undefined;
  do {
    const page = await queen.admin
      .listPools({ limit: PAGE_SIZE, after })
      .catch((error: QueenError) => {
        if (error.status !== 403) throw error;
        return undefined;
      });
    for (const pool of page?.pools ?? []) pools.set(pool.name, definitionOf(pool));
    after = page?.next;
  } while (after !== undefined);
  return pools;
}

/** Reads the overrides of an existing pool, by key. */
export async function fetchOverrides(queen: Queen, pool: string): Promise<Override[]> {
  const overrides: Override[] = [];
  let after: string | undefined;
  do {
    const page = await queen.admin.listPoolOverrides(pool, { limit: PAGE_SIZE, after });
    for (const { key, ...own } of page.overrides) overrides.push({ key, ...present(own) });
    after = page.next;
  } while (after !== undefined);
  return overrides;
}

/** Compares a pool with the file. It updates `pools`, so that a later pool may take a group that this one gives up. */
export async function planPool(
  queen: Queen,
  {
    name,
    key,
    groups,
    perKey,
    total,
    overrides,
    source,
    line,
  }: PoolManifest & { readonly source: Source; readonly line: number },
  pools: Pools,
): Promise<Plan> {
  const [before, wanted] = [pools.get(name), { key, groups, perKey, total }];
  const own = new Set(groups.map(groupText));
  for (const [other, pool] of pools) {
    const shared = other !== name && pool.groups.map(groupText).find((it) => own.has(it));
    if (shared)
      throw lineError(
        source,
        line,
        `${shared} is in pool "${other}": remove it there, earlier in the file`,
      );
  }
  pools.set(name, wanted);
  const ofPool = changesOf(before ? flat(before) : {}, flat(wanted));
  const [old, next] = [
    byKey(before && overrides && (await fetchOverrides(queen, name))),
    byKey(overrides),
  ];
  // Removals come first, because overrides count against a quota.
  const ofKeys = [...new Set([...old.keys(), ...next.keys()])]
    .map((it) => ({
      key: it,
      override: next.get(it),
      changes: changesOf(old.get(it) ?? {}, next.get(it) ?? {}),
    }))
    .filter((it) => it.changes.length > 0)
    .sort((a, b) => Number(a.override !== undefined) - Number(b.override !== undefined));
  const check = async (): Promise<void> => {
    await checkValues(queen, { name, pool: wanted });
    for (const it of new Set(
      ofKeys.flatMap(({ override }) => (override ? JSON.stringify(override) : [])),
    ))
      await checkValues(queen, { poolKey: JSON.parse(it) });
  };
  const execute = async (): Promise<void> => {
    if (ofPool.length > 0) await queen.admin.setPool(name, wanted);
    for (const { key: it, override } of ofKeys)
      await (override
        ? queen.admin.setPoolKey(name, it, override)
        : queen.admin.deletePoolKey(name, it));
  };
  const changes = [
    ...ofPool,
    ...ofKeys.flatMap((it) => it.changes.map((change) => `overrides.${it.key}.${change}`)),
  ];
  return { isNew: before === undefined, changes, check, execute };
}

function definitionOf({ key, groups, perKey, total }: Pool): PoolDefinition {
  return {
    key,
    groups: groups.map(({ queue, ...others }) => ({ queue, ...present(others) })),
    perKey: present(perKey),
    total: present(total),
  };
}

function byKey(overrides: readonly Override[] = []): Map<string, PoolOverride> {
  return new Map(overrides.map(({ key, ...own }) => [key, own]));
}

function groupText({ queue, group }: PoolDefinition['groups'][number]): string {
  return `group ${JSON.stringify(group || QUEUE_MODE)} of ${JSON.stringify(queue)}`;
}

/** One field for each setting and group, as {@link changesOf} compares them. */
function flat({ key, groups, perKey, total }: PoolDefinition): object {
  return {
    key,
    ...Object.fromEntries(groups.map((it) => [groupText(it), it.key ?? 'member'])),
    'perKey.concurrency': perKey?.concurrency,
    'perKey.rate': perKey?.rate,
    'total.concurrency': total?.concurrency,
    'total.rate': total?.rate,
  };
}
