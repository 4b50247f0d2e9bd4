// Which queues a caller may see: those of one tenant, or some of them. Everywhere, an undefined
// `Access` stands for all queues of the default tenant.

import type { Caller } from '@queen-ts/base';
import { DEFAULT_TENANT } from '../limits.ts';

/** One right of a key or client token. Each text is an exact name or `prefix*`. */
export interface Grant {
  readonly kind: 'queue' | 'kv' | 'timers';
  readonly name: string;
  readonly partition: string;
  readonly group: string;
  readonly key: string;
  readonly ops: readonly string[];
  /** Set if `group` was filled in with the subject, so that other subjects have other groups. */
  readonly ownsGroup?: true;
}

/** A request needs one matching grant in every layer (`layers.ts`). */
export type Layers = readonly (readonly Grant[])[];

/** What narrows a caller to partitions, groups and keys. */
export interface Narrowing {
  /** A short hash of the layers and the subject. */
  readonly id: string;
  readonly layers: Layers;
}

/** Plain values: it travels to the leader with a command. */
export interface Access {
  readonly tenant: string;
  /** Exact queue names and `prefix*` patterns; absent means all queues of the tenant. */
  readonly grants?: readonly string[] | undefined;
  /** Only beside `grants`. */
  readonly narrowing?: Narrowing | undefined;
}

/** A command that may be sent on behalf of a caller. */
export interface Scoped {
  readonly access?: Access | undefined;
}

/** An unpaired surrogate, which neither a tenant's name nor a valid queue name has. */
const KEY_MARK = '\uDC00';
const KEY_MARK_CODE = 0xdc00;

/** Whether `grants` cover a queue. A `*` is a wildcard only at the end of a grant. */
export function isGranted(grants: Access['grants'], queue: string): boolean {
  if (grants === undefined) return true;
  return grants.some((grant) =>
    grant.endsWith('*') ? queue.startsWith(grant.slice(0, -1)) : queue === grant,
  );
}

/** The refusal of a request that names a queue outside its grants, whether or not the queue exists. */
export function notGranted(queue: string): {
  readonly kind: 'refused';
  readonly code: 'forbidden';
  readonly message: string;
} {
  const message = `the token has no grant for queue ${JSON.stringify(queue)}`;
  return { kind: 'refused', code: 'forbidden', message };
}

/** A text that is equal for the same tenant and grants. Without grants it is the tenant. */
export function accessKey(access: Access | undefined): string {
  const { tenant = DEFAULT_TENANT, grants, narrowing } = access ?? {};
  if (grants === undefined) return tenant;
  return `${tenant}\t${narrowing?.id ?? JSON.stringify(grants.toSorted())}`;
}

/** Whose share of a budget a command uses: its tenant's, or in the default tenant that of its grants. */
export function callerOfAccess(access: Access | undefined): Caller {
  if (access === undefined) return undefined;
  return access.tenant === DEFAULT_TENANT ? accessKey(access) : access.tenant;
}

/**
 * The key of a tenant's name in a map that all tenants share. Different arguments give different keys,
 * and a valid name of the default tenant is its own key. Never store or show a key.
 */
export function tenantKey(tenant: string | undefined, name: string): string {
  const owner = tenant ?? DEFAULT_TENANT;
  if (owner === DEFAULT_TENANT && name.charCodeAt(0) !== KEY_MARK_CODE) return name;
  return `${KEY_MARK}${owner}${KEY_MARK}${name}`;
}

/** The inverse of {@link tenantKey}. */
export function splitTenantKey(key: string): { readonly tenant: string; readonly name: string } {
  if (key.charCodeAt(0) !== KEY_MARK_CODE) return { tenant: DEFAULT_TENANT, name: key };
  // The `u` flag skips the second half of a surrogate pair, which may equal the mark.
  const end = 1 + key.slice(1).search(/\uDC00/u);
  return { tenant: key.slice(1, end), name: key.slice(end + 1) };
}

/** The `tenant` field of an effect, to be spread into it: the default tenant has none. */
export function tenantField(tenant: string): { readonly tenant?: string } {
  return tenant === DEFAULT_TENANT ? {} : { tenant };
}
