// Writes the rows of one Kafka group while the leader plans, and moves the group between its states.

import type {
  KafkaGroupError,
  KafkaGroupOutcome,
  KafkaOwnershipRow,
  Refused,
} from '@queen-ts/protocol';
import { KAFKA_GROUP_LIMITS } from '@queen-ts/protocol';
import type { PlanContext } from '../../state/plan-context.ts';
import { featureGrowth } from '../../state/state-budget.ts';
import { roomOf } from '../../state/tenancy/share.ts';
import { WORK } from '../../state/work.ts';
import { equalBytes } from '../../tables/bytes.ts';
import { refuseSuspended } from '../quotas/enforce.ts';
import { refuseOverBudget, refuseOverShare } from '../quotas/state-growth.ts';
import { encodeRow, KafkaGroups, NO_BYTES, ROW } from './state.ts';
import type { Member } from './state.ts';
import { StoredGroup } from './stored-group.ts';

/** An empty group without commits is removed after this time. */
const UNUSED_GROUP_MS = 600_000;

/**
 * A quota refuses nothing while the groups of a tenant take less than this. A tenant at its `maxBytes`
 * must be able to restart the consumers that free its space.
 */
const QUOTA_ALLOWANCE_BYTES = 1024 * 1024;

const COUNT_LIMITS = {
  [ROW.GROUP]: {
    max: KAFKA_GROUP_LIMITS.groupsMax,
    what: 'Kafka groups',
    remedy: 'delete unused groups',
  },
  [ROW.MEMBER]: {
    max: KAFKA_GROUP_LIMITS.membersMax,
    what: 'members of Kafka groups',
    remedy: 'run fewer consumers',
  },
};

/** An upper bound on a group's own row. */
const GROUP_ROW_BYTES = 5 * KAFKA_GROUP_LIMITS.nameBytesMax;

/** The outcome of a command. */
export function outcomeOf(
  error: KafkaGroupError,
  fields: Partial<KafkaGroupOutcome> = {},
): KafkaGroupOutcome {
  const empty = { itemErrors: [], generation: 0, replaced: undefined, next: undefined };
  return { kind: 'kafkaGroup', error, ...empty, ...fields };
}

/** The refusal of a request beyond one of the limits of groups. */
export function beyondLimit(message: string): Refused {
  return { kind: 'refused', code: 'quota_exceeded', message };
}

/** The protocol that all members support and most of them prefer. */
export function chooseProtocol(members: readonly Pick<Member, 'protocols'>[]): string | undefined {
  const common = (members[0]?.protocols ?? []).filter((name) =>
    members.every(({ protocols }) => protocols.includes(name)),
  );
  const votes = members.map(({ protocols }) => protocols.find((name) => common.includes(name)));
  const counts = common.map((name) => votes.filter((vote) => vote === name).length);
  return common[counts.indexOf(Math.max(...counts))];
}

/** A group that a planner changes. */
export class PlannedGroup extends StoredGroup {
  readonly context: PlanContext;

  constructor(context: PlanContext, tenant: string, name: string) {
    super(context.state, tenant, name);
    this.context = context;
  }

  /** The deadline of its stored row, if that has one. */
  get deadlineUs(): number | undefined {
    const deadlineUs = this.table.get(this.key(ROW.GROUP))?.deadlineUs;
    return deadlineUs === Infinity ? undefined : deadlineUs;
  }

  /** Writes a row, unless it is so already. The table keeps a copy of `value`. */
  put(key: Uint8Array, value: Uint8Array, deadlineUs?: number): void {
    const old = this.table.get(key);
    const isSame =
      old?.value.length === value.length && old.deadlineUs === (deadlineUs ?? Infinity);
    if (isSame && equalBytes(old.value, 0, value, 0, value.length)) return;
    this.work += WORK.ROW;
    this.context.emit({ kind: 'kafkaGroupPut', key, value, deadlineUs });
  }

  remove(key: Uint8Array): void {
    if (this.table.get(key) === undefined) return;
    this.work += WORK.ROW;
    this.context.emit({ kind: 'kafkaGroupRemove', key });
  }

  /** Refuses a write that adds `growthBytes`, and creates the group if it is new. */
  refuseGrowth(growthBytes: number): Refused | undefined {
    const { context, tenant } = this;
    const { bytesByTenant } = this.state.feature(KafkaGroups);
    const tooMany = this.exists ? undefined : this.refuseAnother(ROW.GROUP);
    if (tooMany !== undefined) return tooMany;
    const bytes = growthBytes + (this.exists ? 0 : GROUP_ROW_BYTES);
    const heldBytes = (): number => bytesByTenant.get(tenant) ?? 0;
    // A group needs its members and commits to consume its backlog.
    const growth = { ...featureGrowth('Kafka groups', bytes, heldBytes), isFinishing: this.exists };
    if (heldBytes() + bytes > QUOTA_ALLOWANCE_BYTES) return refuseOverBudget(context, growth);
    return (this.exists ? undefined : refuseSuspended(context)) ?? refuseOverShare(context, growth);
  }

  /** Refuses one more group or member beyond the tenant's share of the cluster's limit. */
  refuseAnother(kind: keyof typeof COUNT_LIMITS): Refused | undefined {
    const { total, byTenant } = this.state.feature(KafkaGroups).counts[kind];
    const { max, what, remedy } = COUNT_LIMITS[kind];
    if (roomOf(this.tenant, { max, total, own: byTenant.get(this.tenant) ?? 0 }) >= 1)
      return undefined;
    return beyondLimit(
      `the cluster may have ${max} ${what}, and a tenant only its share of them: ${remedy}`,
    );
  }

  /** Restarts a member's session. */
  heard({ id, sessionTimeoutMs }: Member): void {
    const endUs = this.state.nowUs + sessionTimeoutMs * 1000;
    this.state.feature(KafkaGroups).sessions.set(this.key(ROW.MEMBER, id), NO_BYTES, endUs);
  }

  /** When a member is removed unless it has given up its partitions; Infinity if it has none to give up. */
  revocationEndUs({ id }: Member): number {
    return this.table.get(this.key(ROW.OWNERSHIP, id))?.deadlineUs ?? Infinity;
  }

  /** Writes what a member owns. */
  own(member: Member, row: KafkaOwnershipRow, endUs = this.revocationEndUs(member)): void {
    this.ownerships.set(member.id, row);
    this.put(
      this.key(ROW.OWNERSHIP, member.id),
      encodeRow(row),
      endUs === Infinity ? undefined : endUs,
    );
  }

  /** Removes a member's rows. The caller must rebalance the group. */
  removeMember({ id }: Member): void {
    for (const kind of [ROW.MEMBER, ROW.SUBSCRIPTION, ROW.ASSIGNMENT, ROW.OWNERSHIP])
      this.remove(this.key(kind, id));
  }

  /** Starts a classic rebalance unless one is being prepared, and completes it if every member has joined. */
  rebalance(): void {
    const { nowUs } = this.state;
    const { state, sessionsFromUs } = this.row;
    if (state === 'CompletingRebalance') {
      // They are those of an earlier generation, which a waiting sync must not get.
      for (const { id } of this.sortedMembers()) this.remove(this.key(ROW.ASSIGNMENT, id));
    }
    if (state !== 'PreparingRebalance') {
      const fromUs = state === 'CompletingRebalance' ? nowUs : sessionsFromUs;
      this.row = {
        ...this.row,
        state: 'PreparingRebalance',
        sinceUs: nowUs,
        sessionsFromUs: fromUs,
      };
    }
    const members = this.members();
    const timeoutMs = members.reduce((max, it) => Math.max(max, it.rebalanceTimeoutMs), 0);
    const endUs = this.row.sinceUs + timeoutMs * 1000;
    const isComplete = members.every((member) => this.hasJoined(member));
    const dueUs = isComplete ? Math.min(this.row.notBeforeUs, endUs) : endUs;
    if (members.length > 0 && dueUs > nowUs) this.save(dueUs);
    else this.#endJoins(members, timeoutMs);
  }

  /** Writes the group's own row. An empty group gets its expiry as its deadline. */
  save(deadlineUs?: number): void {
    const { state, sinceUs, retentionMs } = this.row;
    const [commit] = this.table.rows({ prefix: this.key(ROW.COMMIT_INDEX, '') });
    const expiresUs = sinceUs + 1000 * (commit === undefined ? UNUSED_GROUP_MS : retentionMs);
    this.put(this.key(ROW.GROUP), encodeRow(this.row), state === 'Empty' ? expiresUs : deadlineUs);
  }

  /** Drops the absent members and begins the next generation. A static one stays until its session ends. */
  #endJoins(all: readonly Member[], timeoutMs: number): void {
    const { nowUs } = this.state;
    const members: Member[] = [];
    for (const member of all) {
      this.remove(this.key(ROW.OWNERSHIP, member.id));
      if (this.hasJoined(member) || member.instanceId !== undefined) members.push(member);
      else this.removeMember(member);
    }
    const joined = members.filter((member) => this.hasJoined(member));
    const leader = joined.find(({ id }) => id === this.row.leader) ?? joined[0];
    this.row = { ...this.row, sinceUs: nowUs };
    if (leader !== undefined || members.length === 0) {
      this.row = {
        ...this.row,
        state: leader === undefined ? 'Empty' : 'CompletingRebalance',
        generation: this.row.generation + 1,
        protocol: chooseProtocol(members) ?? '',
        leader: leader?.id ?? '',
        notBeforeUs: 0,
        sessionsFromUs: nowUs,
      };
    }
    // If only absent static members are left, a join or the end of their sessions comes next.
    this.save(leader && nowUs + timeoutMs * 1000);
  }
}
