// Signs and verifies receipts with an HMAC under a key that all nodes hold. The planner checks their contents.

import type { Clock } from '@queen-ts/base';
import type { Broker } from '@queen-ts/cluster';
import {
  decodeReceipt,
  DEFAULT_TENANT,
  encodeReceipt,
  RECEIPT_CODE,
  RECEIPT_PREFIX,
} from '@queen-ts/protocol';
import type { ReceiptCode, ReceiptKey, ReceiptSigner } from '@queen-ts/protocol';
import { createHmac, createSecretKey, randomBytes, timingSafeEqual } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { paced } from '../../system/paced.ts';
import type { NewestKeys } from './newest-keys.ts';

/** Size of the tag in bytes, and of its text. */
const TAG_SIZE = 16;
const TAG_LENGTH = 22;

/** A digest that is returned as bytes would allocate a buffer outside the heap. */
const TAG = Buffer.alloc(TAG_SIZE);

/** Size of a key in bytes. */
const SECRET_SIZE = 32;

/** Receipts that are made or checked, at about 10 µs each, before others may get their turn. */
export const RECEIPTS_A_STEP = 32;

const TOKEN = /^r1\.(\d{1,9})\.([\w-]{1,100})\.([\w-]{22})$/;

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
  /** Keys in the form that costs least to use. */
  readonly #keys: WeakMap<Uint8Array, KeyObject>;
  readonly #tenant: string;

  constructor(parts: ReceiptsParts, scope?: { readonly tenant: string; readonly of: Receipts }) {
    this.#parts = parts;
    this.#tenant = scope?.tenant ?? DEFAULT_TENANT;
    this.#keys = scope === undefined ? new WeakMap() : scope.of.#keys;
  }

  /** The receipts of a tenant. */
  scopedTo(tenant: string): Receipts {
    return new Receipts(this.#parts, { tenant, of: this });
  }

  sign(key: ReceiptKey, fields: ArrayLike<number>): string {
    const text = `${RECEIPT_PREFIX}${key.id}.${Buffer.from(encodeReceipt(fields)).toString('base64url')}`;
    return `${text}.${this.#tagOf(key, text)}`;
  }

  /**
   * Verifies tokens; undefined stands for one that was too long. Rejects as a read does. Ten thousand take 100 ms, so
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
    const isNewer = tokens.some((token) => Number(TOKEN.exec(token ?? '')?.[1]) > newest);
    if (isNewer) keys = await newestKeys.read(deadlineUs);
    return paced(clock, this.#openAll(tokens, keys));
  }

  *#openAll(
    tokens: readonly (string | undefined)[],
    keys: readonly ReceiptKey[],
  ): Generator<undefined, readonly OpenedReceipt[]> {
    const opened: OpenedReceipt[] = [];
    for (const token of tokens) {
      opened.push(this.#open(token ?? '', keys));
      if (opened.length % RECEIPTS_A_STEP === 0) yield;
    }
    return opened;
  }

  #open(token: string, keys: readonly ReceiptKey[]): OpenedReceipt {
    const [, keyId, payload, tag] = TOKEN.exec(token) ?? [];
    if (payload === undefined || tag === undefined) return { code: RECEIPT_CODE.MALFORMED };
    const key = keys.find(({ id }) => id === Number(keyId));
    const text = token.slice(0, -TAG_LENGTH - 1);
    const isGenuine =
      key !== undefined && timingSafeEqual(Buffer.from(tag), Buffer.from(this.#tagOf(key, text)));
    const fields = isGenuine ? decodeReceipt(Buffer.from(payload, 'base64url')) : undefined;
    return fields === undefined ? { code: RECEIPT_CODE.INVALID } : { fields };
  }

  #tagOf({ secret }: ReceiptKey, text: string): string {
    let key = this.#keys.get(secret);
    if (key === undefined) {
      key = createSecretKey(secret);
      this.#keys.set(secret, key);
    }
    const digest = createHmac('sha256', key).update(`${this.#tenant}\n${text}`).digest('binary');
    TAG.write(digest, 'binary');
    return TAG.toString('base64url');
  }
}
