// Reads the rows of one Kafka group, and decides whether a caller with grants may use it.

import { utf8Size } from '@queen-ts/base';
import { isGranted, KAFKA_GROUP_LIMITS } from '@queen-ts/protocol';
import type {
  KafkaCommitRow,
  KafkaGroupError,
  KafkaGroupRow,
  KafkaMemberClaim,
  KafkaMemberName,
  KafkaOwnershipRow,
  KafkaSubscriptionRow,
} from '@queen-ts/protocol';
import type { QueueState } from '../../state/queue-state.ts';
import type { State } from '../../state/state.ts';
import type { OrderedTable } from '../../tables/ordered-table.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { isSameList } from './partitions.ts';
import { decodeRow, isClassic, KafkaGroups, keyPart, NO_BYTES, numberIn, ROW } from './state.ts';
import type { Member } from './state.ts';

/** How long the commits of an empty group are kept, unless a commit asks for another time. */
export const RETENTION_MS_DEFAULT = 7 * 24 * 3_600_000;

/** The units of a read that one microsecond of work counts as. */
export const UNITS_PER_WORK = 20;

/** The work of decoding a row, in microseconds, and the bytes that add one more. */
const ROW_WORK = 3;
const WORK_BYTES = 64;

/** The work of looking at a member. */
const MEMBER_WORK = 0.25;

const GENERATION_MAX = 2 ** 31 - 1;

const NEW_GROUP: KafkaGroupRow = {
  kind: 'g',
  state: 'Empty',
  generation: 0,
  protocolType: '',
  protocol: '',
  leader: '',
  sinceUs: 0,
  notBeforeUs: 0,
  sessionsFromUs: 0,
  retentionMs: RETENTION_MS_DEFAULT,
};

/** Whether a text can be part of a key and is within the limit for names. */
export function isStorableName(name: string): boolean {
  return (
    utf8Size(name) <= KAFKA_GROUP_LIMITS.nameBytesMax && name.isWellFormed() && !name.includes('\0')
  );
}

/** Whether a group may have this name. */
export function isGroupName(name: string): boolean {
  return name !== '' && isStorableName(name);
}

/** One group as the table has it. Valid until something else writes the table. */
export class StoredGroup {
  readonly state: State;
  readonly tenant: string;
  readonly name: string;
  readonly table: OrderedTable;
  readonly exists: boolean;
  /** That of an empty group when it does not exist. */
  row: KafkaGroupRow;
  /** The work of the reads so far, in microseconds. */
  work = 0;
  /** By member id, because one heartbeat reads its member's row several times. */
  protected readonly ownerships: Map<string, KafkaOwnershipRow> = new Map();

  /** @param name must pass {@link isGroupName}. */
  constructor(state: State, tenant: string, name: string) {
    this.state = state;
    this.tenant = tenant;
    this.name = name;
    this.table = state.feature(KafkaGroups).table;
    const value = this.#value(this.key(ROW.GROUP));
    this.exists = value !== undefined;
    this.row = value === undefined ? NEW_GROUP : decodeRow<'g'>(value);
  }

  /** The key of one of its rows, other than a commit. */
  key(kind: string, ...parts: readonly string[]): Uint8Array {
    return tableKey(this.tenant, kind, this.name, ...parts);
  }

  commitKey(queue: number, lane: number): Uint8Array {
    return tableKey(this.tenant, ROW.COMMIT, keyPart(queue), keyPart(lane), this.name);
  }

  /** The generation as clients see it. Kafka has 31 bits for it, so it starts again at 1. */
  get wireGeneration(): number {
    return ((this.row.generation - 1) % GENERATION_MAX) + 1;
  }

  /** In a `consumer` group the coordinator assigns the partitions, and in a classic group a member does. */
  get type(): 'classic' | 'consumer' {
    return this.row.assignmentEpoch === undefined ? 'classic' : 'consumer';
  }

  /** By id. */
  get membersById(): ReadonlyMap<string, Member> {
    return this.state.feature(KafkaGroups).membersOf(this.tenant, this.name);
  }

  /** In no particular order. */
  members(): Member[] {
    const members = [...this.membersById.values()];
    this.work += members.length * MEMBER_WORK;
    return members;
  }

  /** In the order of their ids, so that every node responds alike. */
  sortedMembers(): Member[] {
    return this.members().sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** The member that a request names. An instance id that has passed to another member fences it. */
  identify({ memberId, instanceId }: KafkaMemberName): Member | KafkaGroupError {
    const member = this.membersById.get(memberId);
    if (instanceId === undefined || member?.instanceId === instanceId) {
      return member ?? 'UNKNOWN_MEMBER_ID';
    }
    const isTaken = this.members().some((it) => it.instanceId === instanceId);
    return isTaken ? 'FENCED_INSTANCE_ID' : 'UNKNOWN_MEMBER_ID';
  }

  /** The member that a request names, if the request has its generation or epoch. */
  claimant(claim: KafkaMemberClaim): Member | KafkaGroupError {
    const member = this.identify(claim);
    if (typeof member === 'string' || this.isCurrent(member.id, claim.generation)) return member;
    return isClassic(member) ? 'ILLEGAL_GENERATION' : 'STALE_MEMBER_EPOCH';
  }

  /** Whether a member has joined the rebalance that is being prepared. */
  hasJoined(member: Member): boolean {
    return member.joinedFor > this.row.generation;
  }

  subscription({ id }: Member): KafkaSubscriptionRow {
    return decodeRow<'s'>(this.#value(this.key(ROW.SUBSCRIPTION, id))!);
  }

  /** Every member of a `consumer` group has this row. */
  ownership({ id }: Member): KafkaOwnershipRow {
    const row =
      this.ownerships.get(id) ?? decodeRow<'o'>(this.#value(this.key(ROW.OWNERSHIP, id))!);
    this.ownerships.set(id, row);
    return row;
  }

  /** Whether a member has exactly its target, and the epoch of that. */
  isSettled({ epoch, assigned, revoking, target }: KafkaOwnershipRow): boolean {
    return (
      epoch === this.row.assignmentEpoch && revoking.length === 0 && isSameList(assigned, target)
    );
  }

  /** Whether a member may speak for a generation or epoch. Its epoch lasts through the rebalance that makes its group classic. */
  isCurrent(memberId: string, generation: number): boolean {
    if (this.type === 'classic' && generation === this.wireGeneration)
      return this.membersById.has(memberId);
    const value = this.#value(this.key(ROW.OWNERSHIP, memberId));
    return value !== undefined && generation > 0 && decodeRow<'o'>(value).epoch === generation;
  }

  /** The tenant's topics among these names. */
  topicsNamed(names: readonly string[]): QueueState[] {
    const queues = this.state.tenants.queuesOf(this.tenant);
    this.work += names.length * MEMBER_WORK;
    return names
      .map((name) => queues.get(name))
      .filter((it): it is QueueState => it !== undefined && it.laneCount > 0);
  }

  /** What a member sent for the protocol of the generation. */
  metadata(member: Member): Uint8Array | undefined {
    return this.subscription(member).metadata[member.protocols.indexOf(this.row.protocol)];
  }

  /** A copy. */
  assignment({ id }: Member): Uint8Array {
    return this.#value(this.key(ROW.ASSIGNMENT, id))?.slice() ?? NO_BYTES;
  }

  commit(queue: QueueState, lane: number): KafkaCommitRow | undefined {
    const value = this.#value(this.commitKey(queue.number, lane));
    return value && decodeRow<'c'>(value);
  }

  /** The topics for which it has commits, oldest first. */
  committedTopics(): QueueState[] {
    const prefix = this.key(ROW.COMMIT_INDEX, '');
    const queues: QueueState[] = [];
    for (let after = prefix; ; this.work += ROW_WORK) {
      const [row] = this.table.rows({ prefix, after });
      if (row === undefined) return queues;
      const part = splitTableKey(row.key, 4)[3]!;
      const queue = this.state.queues.get(numberIn(part));
      if (queue?.isDeleted === false) queues.push(queue);
      // `~` sorts after every lane.
      after = this.key(ROW.COMMIT_INDEX, part, '~');
    }
  }

  /** The topics that its members subscribe to; undefined when a subscription cannot be read. */
  subscribedTopics(): Set<string> | undefined {
    const names = new Set<string>();
    for (const member of this.members()) {
      const { topics } = this.subscription(member);
      if (topics === undefined) return undefined;
      for (const topic of topics) names.add(topic);
    }
    return names;
  }

  /** Whether `grants` cover every topic that the group reads or has commits for. */
  isGranted(grants: readonly string[] | undefined): boolean {
    if (grants === undefined) return true;
    const committed = this.committedTopics().map((queue) => queue.name);
    return (
      this.coversTopics(grants, committed) && this.coversTopics(grants, this.subscribedTopics())
    );
  }

  /** Where the topics are unknown, the group's own name needs a grant. */
  coversTopics(
    grants: readonly string[] | undefined,
    topics: Iterable<string> | undefined,
  ): boolean {
    const names = [...(topics ?? [this.name])];
    this.work += (names.length * (grants?.length ?? 0)) / WORK_BYTES;
    return names.every((name) => isGranted(grants, name));
  }

  #value(key: Uint8Array): Uint8Array | undefined {
    const value = this.table.get(key)?.value;
    this.work += ROW_WORK + (value?.length ?? 0) / WORK_BYTES;
    return value;
  }
}
