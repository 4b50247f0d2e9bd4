// Keys, from which client tokens are minted, and the subjects that are blocked from them (ADR 0094).

import { field } from '../../records/field.ts';
import { storedRecord } from '../../records/stored-record.ts';
import type { RecordOf } from '../../records/stored-record.ts';
import type { FeatureCommandTraits, ProtocolFeature } from '../feature.ts';

/** What happens to a key. */
export type KeyChange =
  | ({ readonly op: 'create' } & Pick<
      StoredKey,
      'tenant' | 'name' | 'hash' | 'signingKey' | 'policy'
    >)
  | { readonly op: 'policy'; readonly policy: string }
  | { readonly op: 'rotate'; readonly hash: string; readonly graceSeconds: number }
  | { readonly op: 'revoke' }
  | { readonly op: 'block'; readonly sub: string; readonly reason: string }
  | { readonly op: 'unblock'; readonly sub: string };

/** Creates or changes the key with an id. */
export interface ChangeKeyCommand {
  readonly kind: 'changeKey';
  readonly id: string;
  readonly change: KeyChange;
}

/** `existed`: the hash was registered under `id`, the key was revoked, or the subject was blocked. */
const OUTCOME = storedRecord('changeKey', { id: field.text, existed: field.boolean });

const CHANGE_KEY: FeatureCommandTraits<ChangeKeyCommand, RecordOf<typeof OUTCOME>> = {
  kind: 'changeKey',
  outcome: OUTCOME,
  // An operator must be able to revoke a key whose pushes fill the `store` queue or the disk.
  priority: 'settle',
  growsDisk: false,
};

/** Times are dates in microseconds. */
const KEY_PUT = storedRecord('keyPut', {
  id: field.text,
  tenant: field.text,
  name: field.text,
  /** SHA-256 of the secret, in hex. */
  hash: field.text,
  /** The hash before the last rotation, which is accepted until `oldUntilUs`; else empty. */
  oldHash: field.text,
  oldUntilUs: field.uint,
  /** Signs the key's tokens; in hex. Empty once the key is revoked. */
  signingKey: field.text,
  /** JSON: the grants, the rate limits and the longest lifetime of a token. */
  policy: field.text,
  createdUs: field.uint,
});

const KEY_BLOCK = storedRecord('keyBlock', {
  id: field.text,
  sub: field.text,
  reason: field.text,
  atUs: field.uint,
});

/** A key as it is stored. */
export type StoredKey = RecordOf<typeof KEY_PUT>;

/** All keys and blocks at one time. It never changes, and consists of JSON values. */
export interface KeyTable {
  readonly keys: readonly StoredKey[];
  readonly blocks: readonly RecordOf<typeof KEY_BLOCK>[];
}

export const KEYS = {
  commands: [CHANGE_KEY],
  effects: [
    KEY_PUT,
    storedRecord('keyRemove', { id: field.text }),
    KEY_BLOCK,
    storedRecord('keyUnblock', { id: field.text, sub: field.text }),
  ],
} as const satisfies ProtocolFeature;
