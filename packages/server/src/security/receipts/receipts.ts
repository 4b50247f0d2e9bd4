// Signs and verifies receipts with an HMAC under a key that all nodes hold. The planner checks their contents.

import type { Clock } from '@queen-ts/base';
import type { Broker } from '@queen-ts/cluster';
import { DEFAULT_TENANT, RECEIPT, RECEIPT_CODE, RECEIPT_PREFIX } from '@queen-ts/protocol';
import type { ReceiptCode, ReceiptKey, ReceiptSigner } from '@queen-ts/protocol';
import { randomBytes } from 'node:crypto';
import { paced } from '../../system/paced.ts';
import type { NewestKeys } from './newest-keys.ts';
import { genuineFields, keyIdOf, positionIn, positionStartOf, signedToken } from './token-text.ts';

/** Size of a key in bytes. */
const SECRET_SIZE = 32;

/** Receipts that are made or checked, at about 1 µs each, before others may get their turn. */
export const RECEIPTS_A_STEP = 32;

/** What a receipt costs without its tag, as a share of that. */
const SHARED_TAG_WORK = 1 / 16;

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
    const current = `${RECEIPT_PREFIX}${newest}.`;
    // This node may not have heard of a new key yet; older ones that it does not have are gone.
    if (
      tokens.some((token) => token?.startsWith(current) === false && (keyIdOf(token) ?? 0) > newest)
    )
      keys = await newestKeys.read(deadlineUs);
    return paced(clock, this.#openAll(tokens, keys));
  }

  *#openAll(
    tokens: readonly (string | undefined)[],
    keys: readonly ReceiptKey[],
  ): Generator<undefined, readonly OpenedReceipt[]> {
    const opened: OpenedReceipt[] = [];
    let run: Run | undefined;
    let work = 0;
    for (const token of tokens) {
      const text = token ?? '';
      const start = positionStartOf(text);
      const position = start === 0 ? -1 : positionIn(text, start);
      if (position < 0 || run?.head !== text.slice(0, start)) {
        const found = this.#open(text, start, keys);
        const isRun = start > 0 && 'fields' in found;
        run = isRun ? { head: text.slice(0, start), fields: found.fields } : undefined;
        if (!isRun) opened.push(found);
        work += 1;
      }
      if (run !== undefined) opened.push(receiptIn(run, position));
      work += SHARED_TAG_WORK;
      if (work < RECEIPTS_A_STEP) continue;
      work = 0;
      yield;
    }
    return opened;
  }

  /** With a position, which begins at `start`, it returns the fields of the run. */
  #open(token: string, start: number, keys: readonly ReceiptKey[]): OpenedReceipt {
    const keyId = keyIdOf(token);
    if (keyId === undefined) return { code: RECEIPT_CODE.MALFORMED };
    const key = keys.find(({ id }) => id === keyId);
    const fields =
      key &&
      (start === 0
        ? genuineFields(this.#tenant, key, token)
        : genuineFields(this.#tenant, key, token.slice(0, start - 1), RECEIPT.WIDTH + 1));
    return fields === undefined ? { code: RECEIPT_CODE.INVALID } : { fields };
  }
}

/** A genuine run. `head` is its token and the dot before a position. */
interface Run {
  readonly head: string;
  readonly fields: readonly number[];
}

function receiptIn(run: Run, position: number): OpenedReceipt {
  if (position >= run.fields[RECEIPT.WIDTH]!) return { code: RECEIPT_CODE.INVALID };
  const fields = run.fields.slice(0, RECEIPT.WIDTH);
  fields[RECEIPT.OFFSET]! += position;
  return { fields };
}
