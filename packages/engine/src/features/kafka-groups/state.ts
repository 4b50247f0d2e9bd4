// The Kafka groups of all tenants, in one ordered table. The part of a key after the tenant says what a row is:
//
//   g, group               its state; the deadline ends a rebalance, or removes the empty group
//   m/s/a/o, group, id     a member, its subscription, and its classic assignment or the partitions that it owns
//   c, queue, lane, group  a commit; `i, group, queue, lane` indexes it, and `d, queue` marks it for removal

import { ByteReader, ByteWriter } from '@queen-ts/base';
import { KAFKA_ROWS, tenantKey } from '@queen-ts/protocol';
import type { KafkaMemberRow, KafkaRow } from '@queen-ts/protocol';
import { firstKeys } from '../../state/scans.ts';
import type { State } from '../../state/state.ts';
import { StateBudget } from '../../state/state-budget.ts';
import { OrderedTable } from '../../tables/ordered-table.ts';
import { ROW_OVERHEAD_BYTES } from '../../tables/page.ts';
import type { Row } from '../../tables/page.ts';
import { addTo } from '../../tables/sums.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';

/** The kinds of rows. */
export const ROW = {
  GROUP: 'g',
  MEMBER: 'm',
  SUBSCRIPTION: 's',
  ASSIGNMENT: 'a',
  OWNERSHIP: 'o',
  COMMIT: 'c',
  COMMIT_INDEX: 'i',
  DELETED_QUEUE: 'd',
} as const;

export const NO_BYTES = new Uint8Array(0);

/** A member with its id. */
export interface Member extends KafkaMemberRow {
  readonly id: string;
}

/** Whether a member joined with JoinGroup. */
export function isClassic({ protocols }: Member): boolean {
  return protocols.length > 0;
}

const NO_MEMBERS: ReadonlyMap<string, Member> = new Map();

/** The replicated rows of Kafka groups, and the sessions of their members. */
export class KafkaGroups {
  readonly table: OrderedTable;
  /** Derived from the rows. */
  readonly bytesByTenant = new Map<string, number>();
  /** The numbers of groups and of members, by their kind of row. */
  readonly counts = {
    [ROW.GROUP]: { total: 0, byTenant: new Map<string, number>() },
    [ROW.MEMBER]: { total: 0, byTenant: new Map<string, number>() },
  };
  /** By queue number, the groups that have a commit for any partition of the topic. Derived from the rows. */
  readonly groupsByTopic = new Map<number, number>();
  /** Counts this node's writes of groups and members, so that a waiting request knows when to look again. */
  changes = 0;
  /** The end of each member's session, by the member's key. Heartbeats move it on the leader alone. */
  readonly sessions = new OrderedTable({ usedBytes: 0 });
  /** When this node last checked the sessions as leader, and since when it has done so without a gap. */
  checkedUs = 0;
  checksSinceUs = 0;
  /** The decoded rows of each group's members, because every join looks at all of them. */
  readonly #members = new Map<string, Map<string, Member>>();
  readonly #state: State;
  /** The group and topic of the last index row that was loaded. */
  #loadedIndex = '';

  constructor(state: State) {
    this.#state = state;
    this.table = new OrderedTable(state.feature(StateBudget));
  }

  /** By id, in an order that differs between nodes. */
  membersOf(tenant: string, group: string): ReadonlyMap<string, Member> {
    return this.#members.get(tenantKey(tenant, group)) ?? NO_MEMBERS;
  }

  put(row: Row): void {
    const before = this.table.usedBytes;
    const isNew = this.table.set(row.key, row.value, row.deadlineUs);
    this.#note(row, this.table.usedBytes - before, Number(isNew));
    if (isNew) this.#countGroup(row.key, 1);
  }

  remove(key: Uint8Array): void {
    const before = this.table.usedBytes;
    if (!this.table.delete(key)) return;
    this.#note({ key }, this.table.usedBytes - before, -1);
    this.#countGroup(key, -1);
  }

  /** Appends a page of a checkpoint. */
  load(rows: Uint8Array): void {
    this.table.load(rows, (row) => {
      this.#note(row, ROW_OVERHEAD_BYTES + row.key.length + row.value.length, 1);
      const index = indexPartsOf(row.key);
      // Rows are loaded in key order, so those of one group and topic are adjacent.
      if (index === undefined || JSON.stringify(index) === this.#loadedIndex) return;
      this.#loadedIndex = JSON.stringify(index);
      addTo(this.groupsByTopic, numberIn(index.queue), 1);
    });
  }

  /** Updates {@link groupsByTopic} if a group's first index row for a topic was added, or its last was removed. */
  #countGroup(key: Uint8Array, change: 1 | -1): void {
    const index = indexPartsOf(key);
    if (index === undefined) return;
    const { tenant, group, queue } = index;
    const { length } = firstKeys(
      this.table,
      tableKey(tenant, ROW.COMMIT_INDEX, group, queue, ''),
      2,
    );
    if (length === (change === 1 ? 1 : 0)) addTo(this.groupsByTopic, numberIn(queue), change);
  }

  #note(
    { key, value }: { key: Uint8Array; value?: Uint8Array },
    bytes: number,
    rows: number,
  ): void {
    const [tenant, kind] = splitTableKey(key, 2);
    addTo(this.bytesByTenant, tenant, bytes);
    if (kind !== ROW.GROUP && kind !== ROW.MEMBER) return;
    this.changes += 1;
    this.counts[kind].total += rows;
    addTo(this.counts[kind].byTenant, tenant, rows);
    if (kind === ROW.GROUP) return;
    const [, , group = '', id = ''] = splitTableKey(key, 3);
    const name = tenantKey(tenant, group);
    const members = this.#members.get(name) ?? new Map<string, Member>();
    if (value === undefined) {
      members.delete(id);
      this.sessions.delete(key);
    } else {
      const member = { ...decodeRow<'m'>(value), id };
      members.set(id, member);
      this.sessions.set(key, NO_BYTES, this.#state.nowUs + member.sessionTimeoutMs * 1000);
    }
    if (members.size === 0) this.#members.delete(name);
    else this.#members.set(name, members);
  }
}

/** Undefined unless the key is in the index of commits. */
function indexPartsOf(key: Uint8Array): Record<'tenant' | 'group' | 'queue', string> | undefined {
  if (splitTableKey(key, 2)[1] !== ROW.COMMIT_INDEX) return undefined;
  const [tenant, , group = '', queue = ''] = splitTableKey(key, 4);
  return { tenant, group, queue };
}

export function encodeRow(row: KafkaRow): Uint8Array {
  const writer = new ByteWriter({ capacity: 128 });
  KAFKA_ROWS.write(writer, row);
  return writer.written();
}

/** Decodes a value whose key says that it is of kind `K`. The result shares no memory with the table. */
export function decodeRow<K extends KafkaRow['kind']>(
  value: Uint8Array,
): Extract<KafkaRow, { kind: K }> {
  return KAFKA_ROWS.read(new ByteReader(value)) as Extract<KafkaRow, { kind: K }>;
}

/** A queue's number or a lane as part of a key, so that keys sort by it. */
export function keyPart(number: number): string {
  return number.toString(16).padStart(8, '0');
}

/** The inverse of {@link keyPart}. */
export function numberIn(part: string | undefined): number {
  return Number.parseInt(part ?? '', 16);
}
