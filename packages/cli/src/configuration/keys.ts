// The policy of a key in a configuration file. Its hash only creates the key: applying an old file must not undo a rotation.

import { isDeepStrictEqual } from 'node:util';
import { QueenError } from '@queen-ts/client';
import type { KeyPolicy, Queen } from '@queen-ts/client';
import { BODY_SCHEMAS } from './body-schemas.ts';
import { checkValues } from './changes.ts';
import type { Plan } from './changes.ts';
import { fieldsOf } from './schema-fields.ts';
import { mapping, text } from './yaml-fields.ts';
import type { Reading } from './yaml-fields.ts';

const DEFAULT_TENANT = '00000000-0000-0000-0000-000000000001';
const TTL_SECONDS_DEFAULT = 86_400;

const { cluster_id: tenantField, ...FIELDS } = fieldsOf(BODY_SCHEMAS.key);
const KEY = mapping({ kind: text, tenant: tenantField, ...FIELDS }, 'name', 'grants');

/** A key as the file wants it. */
export interface KeyManifest extends KeyPolicy {
  readonly kind: 'key';
  readonly name: string;
  readonly tenant?: string;
  readonly key_hash?: string;
}

/** Reads a key of a file. */
export function readKey(reading: Reading, node: unknown): KeyManifest {
  return { ...KEY(reading, node, 'a key'), kind: 'key' };
}

/** The fields of every key for a file, by name. */
export async function fetchKeys(queen: Queen): Promise<object[]> {
  const keys = (await queen.keys.list()).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return keys.map(({ name, cluster_id, key_hash, grants, limits, token_ttl_max_s }) => {
    const tenant = cluster_id === DEFAULT_TENANT ? undefined : cluster_id;
    return { name, tenant, key_hash, grants, limits, token_ttl_max_s };
  });
}

/** Compares a key with the file. `newNames` collects the names of the file's new keys, by hash. */
export async function planKey(
  queen: Queen,
  manifest: KeyManifest,
  newNames: Map<string, string>,
): Promise<Plan> {
  const { name, tenant = DEFAULT_TENANT, key_hash } = manifest;
  const { grants, limits = {}, token_ttl_max_s = TTL_SECONDS_DEFAULT } = manifest;
  const policy = { grants, limits, token_ttl_max_s };
  const keys = await queen.keys.list();
  const [key, other] = keys.filter((it) => it.name === name && it.cluster_id === tenant);
  if (other !== undefined)
    throw new QueenError(
      'invalid_argument',
      `several keys are named "${name}": revoke all but one`,
    );
  const hash = key?.key_hash ?? key_hash?.toLowerCase();
  if (hash === undefined)
    throw new QueenError('invalid_argument', 'key_hash is missing: a new key needs it');
  const body = { name, cluster_id: tenant, key_hash: hash, ...policy };
  const check = (): Promise<void> => checkValues(queen, { key: body });
  if (key === undefined) {
    const owner = newNames.get(hash) ?? keys.find((it) => it.key_hash === hash)?.name;
    if (owner !== undefined)
      throw new QueenError(
        'invalid_argument',
        `key_hash belongs to key "${owner}": make a new secret`,
      );
    newNames.set(hash, name);
    return { isNew: true, changes: [], check, execute: () => queen.keys.register(body) };
  }
  const changes = (['grants', 'limits', 'token_ttl_max_s'] as const)
    .filter((field) => !isDeepStrictEqual(key[field], policy[field]))
    .map((field) => `${field}: ${JSON.stringify(key[field])} -> ${JSON.stringify(policy[field])}`);
  const remarks =
    (key_hash?.toLowerCase() ?? key.key_hash) === key.key_hash
      ? []
      : [`Key "${name}" keeps its secret: only a rotation changes it.`];
  return {
    isNew: false,
    changes,
    remarks,
    check,
    execute: () => queen.keys.setPolicy(key.id, policy),
  };
}
