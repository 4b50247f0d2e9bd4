// What the leader does for Kafka groups without a request: it ends sessions and rebalances, and removes
// expired groups, the commits of deleted topics, and the groups of a deleted tenant.

import { byTenant, dueRows } from '../../state/background/due-rows.ts';
import type { BackgroundWork } from '../../state/background/work.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { firstKeys } from '../../state/scans.ts';
import type { State } from '../../state/state.ts';
import { chargeWork, STEP_WORK, WORK } from '../../state/work.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { removeGroup } from './commits.ts';
import { PlannedGroup } from './planned-group.ts';
import { KafkaGroups, NO_BYTES, ROW } from './state.ts';
import { assignTargets, regroup } from './targets.ts';

/** While groups have members, the leader checks the sessions at least this often. */
const CHECK_US = 500_000;

/**
 * After a longer gap between two checks, this node was not the leader or could not plan. It has missed
 * heartbeats, so every member gets a whole new session.
 */
const CHECK_GAP_US_MAX = 2_000_000;

/** The work of one step of a tenant's deletion. */
const DELETION_WORK = STEP_WORK / 8;

const JOB = 'Kafka group timeouts';

/** The deadlines of groups, those of sessions, and the regular check. */
export const GROUP_UPKEEP: readonly BackgroundWork[] = [
  ...(['table', 'sessions'] as const).map((name) =>
    dueRows({
      job: JOB,
      table: (state) => state.feature(KafkaGroups)[name],
      turns: byTenant,
      plan(context, { key }) {
        noteCheck(context.state);
        chargeWork(context.state, planDeadline(context, key));
      },
    }),
  ),
  {
    job: JOB,
    nextUs(state) {
      const { sessions, checkedUs } = state.feature(KafkaGroups);
      return sessions.count === 0 ? Infinity : checkedUs + CHECK_US;
    },
    planItem({ state }) {
      noteCheck(state);
      return 'idle';
    },
  },
];

function noteCheck(state: State): void {
  const groups = state.feature(KafkaGroups);
  if (state.nowUs - groups.checkedUs > CHECK_GAP_US_MAX) groups.checksSinceUs = state.nowUs;
  groups.checkedUs = state.nowUs;
}

/** Removes a bounded part of a tenant's groups, members included. True when nothing is left. */
export function deleteKafkaGroupsOf(context: PlanContext, tenant: string): boolean {
  const { table, bytesByTenant } = context.state.feature(KafkaGroups);
  for (let work = 0; work < DELETION_WORK && bytesByTenant.has(tenant);) {
    const [key] = firstKeys(table, tableKey(tenant, ROW.GROUP, ''), 1);
    if (key === undefined) {
      // Without groups there are no commits, and only the marks of deleted topics are left.
      work += planDeadline(context, firstKeys(table, tableKey(tenant, ''), 1)[0]!);
      continue;
    }
    const group = new PlannedGroup(context, tenant, splitTableKey(key, 2)[2]!);
    for (const member of group.members()) group.removeMember(member);
    if (group.row.state !== 'Empty') group.rebalance();
    removeGroup(group);
    work += group.work;
  }
  return !bytesByTenant.has(tenant);
}

/** Handles the deadline of one row or session. Returns its work. */
function planDeadline(context: PlanContext, key: Uint8Array): number {
  const [tenant, kind, rest = ''] = splitTableKey(key, 2);
  if (kind === ROW.DELETED_QUEUE) return removeCommitsOfQueue(context, tenant, rest);
  const [, , name = '', memberId = ''] = splitTableKey(key, kind === ROW.GROUP ? 2 : 3);
  const group = new PlannedGroup(context, tenant, name);
  if (kind === ROW.MEMBER) endSession(group, memberId);
  else if (kind === ROW.OWNERSHIP) endRevocation(group, memberId);
  else if (group.row.state === 'Empty') removeGroup(group);
  else if (group.type === 'consumer') assignTargets(group);
  else {
    // The group leader has not sent the assignments within the rebalance timeout.
    if (group.row.state === 'CompletingRebalance')
      group.removeMember(group.membersById.get(group.row.leader)!);
    group.rebalance();
  }
  return group.work;
}

/** Removes a silent member, unless it waits for the coordinator or its session began anew. */
function endSession(group: PlannedGroup, memberId: string): void {
  const { nowUs } = group.state;
  const { sessions, checksSinceUs } = group.state.feature(KafkaGroups);
  const member = group.membersById.get(memberId)!;
  const { state, leader, sessionsFromUs } = group.row;
  const isWaiting = state === 'CompletingRebalance' ? memberId !== leader : group.hasJoined(member);
  const fromUs = isWaiting ? nowUs : Math.max(sessionsFromUs, checksSinceUs);
  const endUs = fromUs + member.sessionTimeoutMs * 1000;
  if (endUs > nowUs) sessions.set(group.key(ROW.MEMBER, memberId), NO_BYTES, endUs);
  else {
    group.removeMember(member);
    regroup(group);
  }
}

/** Removes a member that has not given up its partitions, unless there was no leader to hear of it. */
function endRevocation(group: PlannedGroup, memberId: string): void {
  const member = group.membersById.get(memberId)!;
  const endUs = group.state.feature(KafkaGroups).checksSinceUs + member.rebalanceTimeoutMs * 1000;
  if (endUs > group.state.nowUs) return group.own(member, group.ownership(member), endUs);
  group.removeMember(member);
  regroup(group);
}

function removeCommitsOfQueue(context: PlanContext, tenant: string, queue: string): number {
  const { table } = context.state.feature(KafkaGroups);
  const countMax = context.limits.stepRowsMax;
  const remove = (key: Uint8Array): void => context.emit({ kind: 'kafkaGroupRemove', key });
  const keys = firstKeys(table, tableKey(tenant, ROW.COMMIT, queue, ''), countMax);
  for (const key of keys) {
    const [, , , lane = '', group = ''] = splitTableKey(key, 4);
    remove(key);
    remove(tableKey(tenant, ROW.COMMIT_INDEX, group, queue, lane));
  }
  if (keys.length < countMax) remove(tableKey(tenant, ROW.DELETED_QUEUE, queue));
  return (2 * keys.length + 1) * WORK.ROW;
}
