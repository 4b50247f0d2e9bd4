// The caller's KV rows, for the planners of KV and locks.
//
// A new leader continues from the last entry's time, which may be earlier than its predecessor's
// clock. So a planner that finds an expired row removes it in the same entry, and it cannot
// reappear after a failover. The removal looks like the expiry to readers, so it may precede a
// refusal or rollback.

import { decodeUtf8, encodeUtf8 } from '@queen-ts/base';
import type { KvResult, KvRow, KvScan } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { tableKey } from '../../tables/table-keys.ts';
import { KV_HEADER_BYTES, kvRowOf, KvState } from './state.ts';

const US_PER_SECOND = 1_000_000;

/** Expired rows that one scan passes over before it reports a truncated page. */
const SKIPPED_ROWS_MAX = 4096;

/** The cost of visiting one row, on top of the bytes that are copied. */
const ROW_COST_BYTES = 256;

/** A write that is decided and not yet emitted. */
export interface PendingPut {
  /** The key in the table. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly expiresUs: number | undefined;
}

/** What a planner's context and a read's view have in common. */
export type KvCaller = Pick<PlanContext, 'state' | 'scope'>;

/** Reads for one call. */
export abstract class KvReader {
  /** Bytes of values that were read so far. */
  readBytes = 0;
  readonly #caller: KvCaller;
  readonly #kv: KvState;

  constructor(caller: KvCaller) {
    this.#caller = caller;
    this.#kv = caller.state.feature(KvState);
  }

  /** The time that decides what has expired. */
  protected abstract get nowUs(): number;
  protected abstract charge(costBytes: number): void;
  /** Called for a row that was hidden because its time has passed. */
  protected abstract expire(key: Uint8Array): void;

  /** The key in the table. */
  keyOf(ns: string, key: string): Uint8Array {
    return tableKey(this.#caller.scope.tenant, ns, key);
  }

  /**
   * Reads the row under a {@link keyOf} key, unless it has expired. The result's `key` is empty.
   */
  get(key: Uint8Array): KvRow | undefined {
    const row = this.#kv.table.get(key);
    this.charge(ROW_COST_BYTES + (row?.value.length ?? 0));
    if (row === undefined) return undefined;
    if (row.deadlineUs <= this.nowUs) {
      this.expire(key);
      return undefined;
    }
    this.readBytes += row.value.length;
    return kvRowOf(row, '', true);
  }

  /**
   * One page of rows. It ends early, though never before its first row, when {@link readBytes}
   * reaches `readBytesMax`.
   */
  scan(scan: Omit<KvScan, 'op'>, readBytesMax: number): KvResult {
    const { ns, limit, keysOnly, includeExpired } = scan;
    const { nowUs } = this;
    const keyStart = this.keyOf(ns, '').length;
    const after = scan.after === undefined ? undefined : this.keyOf(ns, scan.after);
    const rows: KvRow[] = [];
    const readBefore = this.readBytes;
    let [skipped, lastKey] = [0, ''];
    let truncatedAfter: string | undefined;
    let newestExpired: { readonly key: Uint8Array; readonly deadlineUs: number } | undefined;
    for (const row of this.#kv.table.rows({ prefix: this.keyOf(ns, scan.prefix), after })) {
      const isSkipped = row.deadlineUs <= nowUs && !includeExpired;
      const isFull = rows.length === limit || (rows.length > 0 && this.readBytes >= readBytesMax);
      if (isSkipped ? skipped === SKIPPED_ROWS_MAX : isFull) {
        truncatedAfter = isFull ? rows.at(-1)?.key : lastKey;
        break;
      }
      lastKey = decodeUtf8(row.key, keyStart, row.key.length)!;
      if (isSkipped) {
        skipped += 1;
        if (row.deadlineUs > (newestExpired?.deadlineUs ?? 0)) newestExpired = row;
        continue;
      }
      if (!keysOnly) this.readBytes += row.value.length;
      rows.push(kvRowOf(row, lastKey, !keysOnly));
    }
    const costBytes = (rows.length + skipped) * ROW_COST_BYTES + this.readBytes - readBefore;
    this.charge(costBytes);
    // Removing the newest expired row commits this entry's time, which keeps the older ones expired
    // too.
    if (newestExpired !== undefined) this.expire(newestExpired.key.slice());
    return { lost: undefined, rows, truncatedAfter };
  }
}

/** Reads and writes for one command. */
export class KvRows extends KvReader {
  readonly #context: PlanContext;
  readonly #kv: KvState;

  constructor(context: PlanContext) {
    super(context);
    this.#context = context;
    this.#kv = context.state.feature(KvState);
  }

  protected get nowUs(): number {
    return this.#context.state.nowUs;
  }

  protected charge(costBytes: number): void {
    this.#context.state.openBlocks.charge(costBytes);
  }

  /** When a row that is written now expires; undefined for never. */
  expiryIn(ttlSeconds: number | undefined): number | undefined {
    return ttlSeconds === undefined
      ? undefined
      : this.#context.state.nowUs + ttlSeconds * US_PER_SECOND;
  }

  /** Decides a write without emitting it. */
  pendingPut(key: Uint8Array, text: string, expiresUs: number | undefined): PendingPut {
    return { key, value: encodeUtf8(text), expiresUs };
  }

  /** The bytes that a write adds to the memory budget. */
  growthOf({ key, value }: PendingPut): number {
    return this.#kv.table.growthOf(key, KV_HEADER_BYTES + value.length);
  }

  /**
   * Emits a write. The returned row has neither key nor value.
   * @param kept the row whose version and time stay, when only the expiry changes.
   */
  put({ key, value, expiresUs }: PendingPut, kept?: KvRow): KvRow {
    const version = kept?.version ?? this.#kv.nextVersion;
    const updatedUs = kept?.updatedUs ?? this.#context.state.nowUs;
    this.#context.emit({ kind: 'kvPut', key, value, version, updatedUs, expiresUs });
    return { key: '', value: undefined, version, updatedUs, expiresUs };
  }

  delete(key: Uint8Array): void {
    this.#context.emit({ kind: 'kvDelete', key });
  }

  /** Removes a row whose time has passed. */
  expire(key: Uint8Array): void {
    expireRow(this.#context, key);
  }
}

/** Removes a row that has expired. */
export function expireRow(context: PlanContext, key: Uint8Array): void {
  context.emit({ kind: 'kvDelete', key });
  context.state.feature(KvState).expiredCount += 1;
}
