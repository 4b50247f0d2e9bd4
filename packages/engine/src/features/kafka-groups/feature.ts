// Connects Kafka's consumer groups to the engine (ADRs 0066 and 0102).

import { decodeUtf8 } from '@queen-ts/base';
import type { KafkaGroupCommand, KafkaGroupOutcome, Refused } from '@queen-ts/protocol';
import type { EngineFeature } from '../../state/feature.ts';
import { frozenRows } from '../../state/frozen-rows.ts';
import type { PlanContext } from '../../state/plan-context.ts';
import { chargeWork } from '../../state/work.ts';
import {
  lowestCommit,
  markDeleted,
  planCommit,
  planDeleteCommits,
  removeGroup,
} from './commits.ts';
import { planConsumerHeartbeat, planMatches } from './consumer-heartbeat.ts';
import { deleteKafkaGroupsOf, GROUP_UPKEEP } from './deadlines.ts';
import { planHeartbeat, planJoin, planLeave, planSync } from './membership.ts';
import { outcomeOf, PlannedGroup } from './planned-group.ts';
import { KafkaGroups, ROW } from './state.ts';
import { isGroupName } from './stored-group.ts';

/** The coordinator of Kafka groups: their members, generations and commits. */
export const KAFKA_GROUPS: EngineFeature = {
  commands: { kafkaGroup: planKafkaGroup },
  effects: {
    kafkaGroupPut: {
      apply: (state, { key, value, deadlineUs = Infinity }) =>
        state.feature(KafkaGroups).put({ key, value, deadlineUs }),
      livePayload: null,
    },
    kafkaGroupRemove: {
      apply: (state, { key }) => state.feature(KafkaGroups).remove(key),
      livePayload: null,
    },
    kafkaGroupRows: {
      apply: (state, { rows }) => state.feature(KafkaGroups).load(rows),
      livePayload: null,
    },
  },
  checkpoint: (state) =>
    frozenRows(state.feature(KafkaGroups).table, (rows) => ({ kind: 'kafkaGroupRows', rows })),
  *dump(state) {
    const { table, bytesByTenant, counts } = state.feature(KafkaGroups);
    for (const { key, value, deadlineUs } of table.rows()) {
      const name = JSON.stringify(decodeUtf8(key, 0, key.length));
      yield `kafka group ${name} ${value.join()} ${deadlineUs}`;
    }
    yield* Array.from(bytesByTenant, ([tenant, bytes]) => {
      return `kafka groups of ${tenant}: ${counts[ROW.GROUP].byTenant.get(tenant)} in ${bytes} bytes`;
    }).sort();
  },
  digest: (state) => state.feature(KafkaGroups).table.usedBytes,
  background: GROUP_UPKEEP,
  lowestCommit,
  data: {
    stateBytes: (state, tenant) => state.feature(KafkaGroups).bytesByTenant.get(tenant),
    otherBytes: null,
    removeTenant: deleteKafkaGroupsOf,
    messages: null,
    queueDeleted: markDeleted,
    partitionRemoved: null,
  },
};

function planKafkaGroup(
  context: PlanContext,
  command: KafkaGroupCommand,
): KafkaGroupOutcome | Refused {
  if (!isGroupName(command.group)) return outcomeOf('INVALID_GROUP_ID');
  const group = new PlannedGroup(context, context.scope.tenant, command.group);
  const outcome = planOperation(group, command);
  chargeWork(context.state, group.work);
  return outcome;
}

/** A member id is known only to callers that may use the group, so requests that need one skip the check of grants. */
function planOperation(
  group: PlannedGroup,
  command: KafkaGroupCommand,
): KafkaGroupOutcome | Refused {
  if (command.op === 'heartbeat') return planHeartbeat(group, command);
  if (command.op === 'consumerHeartbeat') return planConsumerHeartbeat(group, command);
  if (command.op === 'matches') return planMatches(group, command);
  if (command.op === 'commit') return planCommit(group, command);
  if (command.op === 'join') return planJoin(group, command);
  if (command.op === 'sync') return planSync(group, command);
  const hasIds = command.op === 'leave' && command.members.every((it) => it.memberId !== '');
  if (!hasIds && !group.isGranted(group.context.scope.grants)) {
    return outcomeOf('GROUP_AUTHORIZATION_FAILED');
  }
  if (command.op === 'leave') return planLeave(group, command.members);
  if (command.op === 'deleteCommits') return planDeleteCommits(group, command.partitions);
  if (!group.exists) return outcomeOf('GROUP_ID_NOT_FOUND');
  if (group.row.state !== 'Empty') return outcomeOf('NON_EMPTY_GROUP');
  return outcomeOf('NONE', removeGroup(group) ? {} : { next: true });
}
