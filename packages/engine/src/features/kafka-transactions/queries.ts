// What readers must know about open transactions.

import { firstKeys, scanRows } from '../../state/scans.ts';
import type { EngineView, Read } from '../../state/view.ts';
import { addTo } from '../../tables/sums.ts';
import { splitTableKey, tableKey } from '../../tables/table-keys.ts';
import { keyPart } from '../kafka-groups/state.ts';
import { StoredGroup } from '../kafka-groups/stored-group.ts';
import { decodeRow, isOfKind, KafkaTransactions, laneKey, ROW } from './state.ts';

/** Kafka Streams gives this to the topic of each state store. */
const CHANGELOG_SUFFIX = '-changelog';

/** The number of an id's open or next transaction; 0 for an unknown id. */
export function* readTransactionNumber(view: EngineView, id: string): Read<number> {
  const row = view.state.feature(KafkaTransactions).get(view.scope.tenant, id);
  if (view.spend(8)) yield;
  return row?.number ?? 0;
}

/** Whether the caller's tenant uses transactions. */
export function* hasTransactionalIds(view: EngineView): Read<boolean> {
  if (view.spend(1)) yield;
  return view.state.feature(KafkaTransactions).rowBytes.has(view.scope.tenant);
}

/** Whether a transaction may still change a group's commit for a lane. */
export function hasStagedOffset(
  { state, tenant, name }: StoredGroup,
  queue: number,
  lane: number,
): boolean {
  const { table } = state.feature(KafkaTransactions);
  if (table.count === 0) return false;
  const prefix = tableKey(tenant, ROW.OFFSET_INDEX, name, keyPart(queue), keyPart(lane), '');
  return firstKeys(table, prefix, 1).length > 0;
}

/**
 * Whether a lane's end must be withheld, because a transaction on it is committing. A changelog also waits for one whose
 * offsets an earlier generation of its group accepted: no rebalance can fence it, and a restored store would lack its records.
 */
export function* awaitsTransaction(view: EngineView, queue: number, lane: number): Read<boolean> {
  const { state, scope } = view;
  const transactions = state.feature(KafkaTransactions);
  const range = { table: transactions.table, prefix: laneKey(scope.tenant, queue, lane, '') };
  const isChangelog = state.queues.get(queue)?.name.endsWith(CHANGELOG_SUFFIX) === true;
  let awaits = false;
  yield* scanRows(view, range, ({ key }) => {
    const { member, state: phase } = transactions.get(scope.tenant, splitTableKey(key, 4)[4]!)!;
    if (isChangelog && phase === 'open' && member !== undefined) {
      const group = new StoredGroup(state, scope.tenant, member.group);
      awaits = !group.isCurrent(member.id, member.generation);
    } else awaits = phase === 'committing';
    return !awaits;
  });
  return awaits;
}

/** For metrics: the transactional ids of all tenants, by the state of their latest transaction. */
export function* readTransactionCounts(view: EngineView): Read<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  yield* scanRows(
    view,
    { table: view.state.feature(KafkaTransactions).table },
    ({ key, value }) => {
      if (isOfKind(key, ROW.TRANSACTION)) addTo(counts, decodeRow<'t'>(value).state, 1);
      return true;
    },
  );
  return counts;
}
