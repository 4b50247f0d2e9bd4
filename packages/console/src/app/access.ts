// What the person's token allows. The console only hides what would fail: the broker enforces the roles.

import type { Caller } from '@queen-ts/client';
import { createContext, use } from 'react';

const ROLES = {
  read: ['read-only', 'read-write', 'admin'],
  readCluster: ['read-only', 'read-write', 'admin'],
  push: ['write-only', 'read-write', 'admin'],
  write: ['read-write', 'admin'],
  admin: ['admin'],
  adminCluster: ['admin'],
} as const;

/** A kind of request. Those on the cluster also need a token that no tenant or grant confines. */
export type Permission = keyof typeof ROLES;

/** The caller and its permissions. */
export interface Access {
  readonly caller: Caller;
  readonly can: (permission: Permission) => boolean;
}

/** Provided once the caller is known. */
export const CallerContext = createContext<Caller | undefined>(undefined);

/** The access of the person who is signed in. */
export function useAccess(): Access {
  const caller = use(CallerContext)!;
  const can = (permission: Permission): boolean =>
    ROLES[permission].some((role) => caller.roles.includes(role)) &&
    (caller.clusterAccess || !permission.endsWith('Cluster'));
  return { caller, can };
}
