// Stages the offsets that a transaction commits for a group, and later stores or drops them.

import type { KafkaGroupError, KafkaTransactionOffsets, Refused } from '@queen-ts/protocol';
import { chargeWork } from '../../state/work.ts';
import type { Row } from '../../tables/page.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { admitCommits, checkCommitClaim, storeCommits } from '../kafka-groups/commits.ts';
import { PlannedGroup } from '../kafka-groups/planned-group.ts';
import { keyPart, NO_BYTES, numberIn } from '../kafka-groups/state.ts';
import { isGroupName } from '../kafka-groups/stored-group.ts';
import { refuseOverBudget } from '../quotas/state-growth.ts';
import type { PlannedTransaction } from './planned-transaction.ts';
import { ROW, transactionGrowth } from './state.ts';

/** Stages the valid offsets. Returns an error for each, or one for all. */
export function stageOffsets(
  transaction: PlannedTransaction,
  command: KafkaTransactionOffsets,
): KafkaGroupError[] | KafkaGroupError | Refused {
  if (!isGroupName(command.group)) return 'INVALID_GROUP_ID';
  const { context, table, id } = transaction;
  const group = new PlannedGroup(context, context.scope.tenant, command.group);
  const error = checkSender(group, command);
  if (error !== 'NONE') return error;
  const admitted = admitCommits(group, command.commits);
  chargeWork(context.state, group.work);
  if ('code' in admitted) return admitted;
  const rows = admitted.writes.flatMap(({ queue, lane, value }) => {
    const parts = [group.name, keyPart(queue.number), keyPart(lane)];
    return [
      { key: transaction.key(ROW.OFFSET, ...parts), value },
      { key: tableKey(group.tenant, ROW.OFFSET_INDEX, ...parts, id), value: NO_BYTES },
    ];
  });
  if (rows.length === 0) return admitted.itemErrors;
  const growth = rows.reduce((sum, { key, value }) => sum + table.growthOf(key, value.length), 0);
  const refusal = refuseOverBudget(context, transactionGrowth(context.scope, growth, true));
  if (refusal !== undefined) return refusal;
  // The group counts against the limit of groups from now on, because the commit cannot be refused.
  if (!group.exists) storeCommits(group, []);
  for (const { key, value } of rows) transaction.put(key, value);
  const { memberId, generation } = command;
  if (memberId !== '')
    transaction.save({ member: { group: group.name, id: memberId, generation } });
  return admitted.itemErrors;
}

/** Removes a staged offset, and gives it to its group if the transaction commits. */
export function releaseOffset(transaction: PlannedTransaction, row: Row): true {
  const { context, id } = transaction;
  const [key, value] = [row.key.slice(), row.value.slice()];
  const [tenant, , , ...parts] = splitTableKey(key, 5);
  transaction.remove(key);
  transaction.remove(tableKey(tenant, ROW.OFFSET_INDEX, ...parts, id));
  const [queue, lane] = [context.state.queues.get(numberIn(parts[1])), numberIn(parts[2])];
  if (transaction.row.state === 'committing' && queue?.isDeleted === false) {
    const group = new PlannedGroup(context, tenant, parts[0]!);
    storeCommits(group, [{ queue, lane, key: group.commitKey(queue.number, lane), value }]);
    chargeWork(context.state, group.work);
  }
  return true;
}

/** Older clients name no member. Only their transactional id fences them. */
function checkSender(group: PlannedGroup, command: KafkaTransactionOffsets): KafkaGroupError {
  if (command.generation < 0 && command.memberId === '') {
    return group.isGranted(group.context.scope.grants) ? 'NONE' : 'GROUP_AUTHORIZATION_FAILED';
  }
  const error = group.exists ? checkCommitClaim(group, command) : 'ILLEGAL_GENERATION';
  // Producers know only the classic error.
  return error === 'STALE_MEMBER_EPOCH' ? 'ILLEGAL_GENERATION' : error;
}
