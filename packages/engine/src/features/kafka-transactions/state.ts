// The Kafka transactions of all tenants, in one ordered table. The part of a key after the tenant says what a row is:
//
//   t, id                        a transactional id; the deadline is its timeout, its next step or its expiry
//   b, id, number                a staged batch; `l, queue, lane, id` sums up those of one lane
//   o, id, group, queue, lane    a staged offset; `p, group, queue, lane, id` indexes it

import { ByteReader, ByteWriter } from '@queen-ts/base';
import { DEFAULT_TENANT, KAFKA_TRANSACTION_ROWS } from '@queen-ts/protocol';
import type { KafkaTransactionRow } from '@queen-ts/protocol';
import type { LiveRange } from '../../state/feature-types.ts';
import type { State } from '../../state/state.ts';
import { featureGrowth, StateBudget } from '../../state/state-budget.ts';
import type { Growth } from '../../state/state-budget.ts';
import type { Scope } from '../../state/tenancy/scope.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../../tables/page.ts';
import type { Row } from '../../tables/page.ts';
import { addTo } from '../../tables/sums.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { keyPart } from '../kafka-groups/state.ts';
import { PartitionReservations } from './reservations.ts';

/** The kinds of rows. */
export const ROW = {
  TRANSACTION: 't',
  BATCH: 'b',
  LANE: 'l',
  OFFSET: 'o',
  OFFSET_INDEX: 'p',
} as const;

/** The value of a row of kind `K`. */
export type RowOf<K> = Extract<KafkaTransactionRow, { kind: K }>;

/** Planning is synchronous, so all engines of a thread can share this. */
const WRITER = new ByteWriter({ capacity: 256 });

/** The replicated rows. */
export class KafkaTransactions {
  readonly table: OrderedTable;
  /** By tenant, the bytes of its rows and those that its staged batches reserve. Derived from the rows. */
  readonly rowBytes = new Map<string, number>();
  readonly reservedBytes = new Map<string, number>();
  readonly reservations: PartitionReservations;
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
    this.reservations = new PartitionReservations(state);
    this.table = new OrderedTable(state.feature(StateBudget));
  }

  /** The row of a transactional id. */
  get(tenant: string, id: string): RowOf<'t'> | undefined {
    const row = this.table.get(tableKey(tenant, ROW.TRANSACTION, id));
    return row && decodeRow<'t'>(row.value);
  }

  /** The row of a batch is put only once. */
  put(row: Row): void {
    const before = this.table.usedBytes;
    if (isOfKind(row.key, ROW.LANE))
      this.reservations.count(row.key, recordCountOf(this.table.get(row.key)), recordCountOf(row));
    this.table.set(row.key, row.value, row.deadlineUs);
    this.#count(row.key, this.table.usedBytes - before, batchOf(row));
  }

  remove(key: Uint8Array): void {
    const before = this.table.usedBytes;
    const row = this.table.get(key);
    const batch = batchOf(row);
    if (isOfKind(key, ROW.LANE)) this.reservations.count(key, recordCountOf(row), 0);
    this.table.delete(key);
    this.#count(key, this.table.usedBytes - before, batch);
    if (batch !== undefined) this.#state.releaseRecord(batch.recordSize);
  }

  /** Appends a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (row) => {
      if (isOfKind(row.key, ROW.LANE)) this.reservations.count(row.key, 0, recordCountOf(row));
      this.#count(row.key, ROW_OVERHEAD_BYTES + row.key.length + row.value.length, batchOf(row));
    });
  }

  #count(key: Uint8Array, change: number, batch: RowOf<'b'> | undefined): void {
    if (change === 0) return;
    const [tenant] = key[0] === 0 ? [DEFAULT_TENANT] : splitTableKey(key, 1);
    addTo(this.rowBytes, tenant, change);
    if (batch) addTo(this.reservedBytes, tenant, Math.sign(change) * batch.reservedBytes);
  }
}

/** Whether a key is that of a row of this kind. */
export function isOfKind(key: Uint8Array, kind: string): boolean {
  return key[key.indexOf(0) + 1] === kind.charCodeAt(0);
}

/** The value of a row, if it is that of a batch. */
export function batchOf(row: Pick<Row, 'key' | 'value'> | undefined): RowOf<'b'> | undefined {
  return row && isOfKind(row.key, ROW.BATCH) ? decodeRow<'b'>(row.value) : undefined;
}

/** The records that a transaction's row for a lane sums up; 0 without a row. */
export function recordCountOf(row: Pick<Row, 'value'> | undefined): number {
  return row === undefined ? 0 : decodeRow<'l'>(row.value).recordCount;
}

/** Where a batch lies in its entry's payload. */
export function rangeOf({ recordStart, recordSize }: RowOf<'b'>): LiveRange {
  return { from: recordStart, toExclusive: recordStart + recordSize };
}

/** The key of a transaction's row for a lane. With an empty id, it is the prefix of those of all transactions. */
export function laneKey(tenant: string, queue: number, lane: number, id: string): Uint8Array {
  return tableKey(tenant, ROW.LANE, keyPart(queue), keyPart(lane), id);
}

export function encodeRow(row: KafkaTransactionRow): Uint8Array {
  WRITER.clear();
  KAFKA_TRANSACTION_ROWS.write(WRITER, row);
  return WRITER.written().slice();
}

/** Decodes a value whose key says that it is of kind `K`. The result shares no memory with the table. */
export function decodeRow<K>(value: Uint8Array): RowOf<K> {
  return KAFKA_TRANSACTION_ROWS.read(new ByteReader(value)) as RowOf<K>;
}

/** The growth of the caller's rows. That of a transaction which has begun `isFinishing`. */
export function transactionGrowth(
  { state, tenant }: Pick<Scope, 'state' | 'tenant'>,
  bytes: number,
  isFinishing: boolean,
): Growth {
  const heldBytes = (): number => state.feature(KafkaTransactions).rowBytes.get(tenant) ?? 0;
  return { ...featureGrowth('Kafka transactions', bytes, heldBytes), isFinishing };
}
