// The quotas of a tenant in a configuration file.

import type { Queen } from '@queen-ts/client';
import { BODY_SCHEMAS } from './body-schemas.ts';
import { changesOf, checkValues, present } from './changes.ts';
import type { Plan } from './changes.ts';
import { fieldsOf } from './schema-fields.ts';
import { mapping, text } from './yaml-fields.ts';
import type { Reading } from './yaml-fields.ts';

type Kind = keyof typeof BODY_SCHEMAS.quotas.properties;

const KINDS = Object.keys(BODY_SCHEMAS.quotas.properties) as Kind[];
const PAGE_SIZE = 1000;

const QUOTA = mapping({ kind: text, name: text, ...fieldsOf(BODY_SCHEMAS.quotas) }, 'name');

type Quotas = Partial<Record<Kind, object | undefined>>;

/** The quotas of the tenant `name` as the file wants them. */
export type QuotaManifest = Quotas & { readonly kind: 'quota'; readonly name: string };

/** The quotas of each tenant that has some, in the order of their names. */
export type TenantQuotas = ReadonlyMap<string, Quotas>;

/** Reads a tenant's quotas of a file. */
export function readQuota(reading: Reading, node: unknown): QuotaManifest {
  return { ...QUOTA(reading, node, 'a quota'), kind: 'quota' };
}

/** Reads all quotas from the broker. It needs an admin's token that names no tenant. */
export async function fetchQuotas(queen: Queen): Promise<TenantQuotas> {
  const found = new Map<string, Quotas>();
  for (let offset = 0, hasMore = true; hasMore; offset += PAGE_SIZE) {
    const { tenants, total } = await queen.admin.listTenants({ limit: PAGE_SIZE, offset });
    for (const it of tenants) {
      const quotas = present({
        durable: limitsOf(it),
        kv: limitsOf(it.kv),
        streams: limitsOf(it.streams),
      });
      if (quotas !== undefined) found.set(it.tenant, quotas);
    }
    hasMore = offset + PAGE_SIZE < total;
  }
  return found;
}

/** Compares a tenant's quotas with the file. */
export function planQuota(queen: Queen, manifest: QuotaManifest, all: TenantQuotas): Plan {
  const before = all.get(manifest.name);
  const changed = KINDS.map((kind) => ({
    quota: { tenant: manifest.name, kind, ...manifest[kind] },
    changes: changesOf(before?.[kind] ?? {}, limitsOf(manifest[kind]) ?? {}).map(
      (it) => `${kind}.${it}`,
    ),
  })).filter(({ changes }) => changes.length > 0);
  return {
    isNew: false,
    changes: changed.flatMap(({ changes }) => changes),
    check: () => Promise.all(changed.map(({ quota }) => checkValues(queen, { quota }))),
    execute: () => Promise.all(changed.map(({ quota }) => queen.admin.setQuota(quota))),
  };
}

/** The fields of a quota that restrict something. */
function limitsOf(quota: object = {}): object | undefined {
  const limits = Object.entries(quota).filter(
    ([name, value]) => name.startsWith('max') || (name === 'enabled' && value === false),
  );
  return present(Object.fromEntries(limits));
}
