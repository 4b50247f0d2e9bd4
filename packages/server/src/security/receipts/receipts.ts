// Signs and verifies receipts with an HMAC under a key that all nodes hold. The planner checks their contents.

import type { Clock } from '@queen-ts/base';
import type { Broker } from '@queen-ts/cluster';
import { DEFAULT_TENANT, RECEIPT_CODE } from '@queen-ts/protocol';
import type { ReceiptCode, ReceiptKey, ReceiptSigner } from '@queen-ts/protocol';
import { randomBytes } from 'node:crypto';
import { paced } from '../../system/paced.ts';
import type { NewestKeys } from './newest-keys.ts';
import { genuineFields, keyIdOf, signedToken } from './token-text.ts';

/** Size of a key in bytes. */
const SECRET_SIZE = 32;

/** Receipts that are made or checked, at about 1 µs each, before others may get their turn. */
export const RECEIPTS_A_STEP = 32;

/** The fields of a token, or the reason why it is invalid. */
export type OpenedReceipt = { readonly fields: readonly number[] } | { readonly code: ReceiptCode };

/** A secret for a new key. */
export function newReceiptSecret(): Uint8Array {
  return new Uint8Array(randomBytes(SECRET_SIZE));
}

/** Asks the leader for its keys. */
export type KeyReader = Pick<NewestKeys, 'read'>;

interface ReceiptsParts {
  readonly broker: Pick<Broker, 'receiptKeys'>;
  readonly clock: Clock;
  readonly newestKeys: KeyReader;
}

/** Receipts of one tenant on one node. Those of another tenant are not genuine. */
export class Receipts implements ReceiptSigner {
  readonly #parts: ReceiptsParts;
  readonly #tenant: string;

  constructor(parts: ReceiptsParts, tenant = DEFAULT_TENANT) {
    this.#parts = parts;
    this.#tenant = tenant;
  }

  /** The receipts of a tenant. */
  scopedTo(tenant: string): Receipts {
    return new Receipts(this.#parts, tenant);
  }

  sign(key: ReceiptKey, fields: ArrayLike<number>): string {
    return signedToken(this.#tenant, key, fields);
  }

  /**
   * Verifies tokens; undefined stands for one that was too long. Rejects as a read does. Ten thousand take 10 ms, so
   * it yields to the event loop.
   */
  async open(
    tokens: readonly (string | undefined)[],
    deadlineUs: number,
  ): Promise<readonly OpenedReceipt[]> {
    const { broker, clock, newestKeys } = this.#parts;
    let keys = broker.receiptKeys;
    const newest = keys[0]?.id ?? 0;
    // This node may not have heard of a new key yet; older ones that it does not have are gone.
    const keyIds = tokens.map((token) => keyIdOf(token ?? ''));
    if (keyIds.some((id) => id !== undefined && id > newest))
      keys = await newestKeys.read(deadlineUs);
    return paced(clock, this.#openAll(tokens, keyIds, keys));
  }

  *#openAll(
    tokens: readonly (string | undefined)[],
    keyIds: readonly (number | undefined)[],
    keys: readonly ReceiptKey[],
  ): Generator<undefined, readonly OpenedReceipt[]> {
    const opened: OpenedReceipt[] = [];
    for (let i = 0; i < tokens.length; i += 1) {
      opened.push(this.#open(tokens[i], keyIds[i], keys));
      if (opened.length % RECEIPTS_A_STEP === 0) yield;
    }
    return opened;
  }

  #open(
    token: string | undefined,
    keyId: number | undefined,
    keys: readonly ReceiptKey[],
  ): OpenedReceipt {
    if (token === undefined || keyId === undefined) return { code: RECEIPT_CODE.MALFORMED };
    const key = keys.find(({ id }) => id === keyId);
    const fields = key && genuineFields(this.#tenant, key, token);
    return fields === undefined ? { code: RECEIPT_CODE.INVALID } : { fields };
  }
}
