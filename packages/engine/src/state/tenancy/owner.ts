// The owner number, which ties a remembered outcome to its caller. It is a keyed hash, so the
// outcome stores no name.

import { encodeUtf8, hash128, HASH_WORDS } from '@queen-ts/base';
import type { Access } from '@queen-ts/protocol';
import { callerOfAccess } from '@queen-ts/protocol';
import { tableKey } from '../../tables/table-keys.ts';
import type { State } from '../state.ts';

const words = new Uint32Array(HASH_WORDS);

/** A positive integer of 52 bits; 0 for the default tenant without grants. */
export function ownerOf(state: State, access: Access | undefined): number {
  if (access === undefined) return 0;
  return keyedHash(state, encodeUtf8(callerOfAccess(access)!));
}

/** The same for an entity: the partitions of one name in a tenant. */
export function entityOf(state: State, tenant: string, partition: string): number {
  return keyedHash(state, tableKey(tenant, partition));
}

function keyedHash(state: State, name: Uint8Array): number {
  hash128(state.identity!.hashKey, name, 0, name.length, words, 0);
  return (words[0]! >>> 12) * 2 ** 32 + words[1]! + 1;
}
