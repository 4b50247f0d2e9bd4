// The response to a committed cycle.

import { decodeUtf8, formatUuid, idPlus } from '@queen-ts/base';
import { MINTED_TXN, PUSH_ITEM } from '../../commands/commands.ts';
import type { PushCommand } from '../../commands/commands.ts';
import { partitionIdText } from '../../commands/partition-id.ts';
import { queueOfItems } from '../../messaging/push/response.ts';
import type { StreamCycleRequest } from './cycle-request.ts';
import type { StreamCycleOutcome } from './feature.ts';

type Committed = NonNullable<StreamCycleOutcome['committed']>;

interface PushResult extends Record<'queueName' | 'messageId' | 'transactionId', string> {
  status: 'created' | 'duplicate';
}

interface CycleBody extends Record<'query_id' | 'partition_id' | 'queueName', string> {
  success: true;
  state_ops_applied: number;
  push_results: PushResult[];
  ack_result: { success: true; count: number; lease_released: boolean; dlq: boolean } | null;
}

/** The body, ready for `JSON.stringify`. */
export function streamCycleBody(
  { command, opCount }: StreamCycleRequest,
  committed: Committed,
  linkIds: StreamCycleOutcome['linkIds'] = [],
): CycleBody {
  const { ack } = committed;
  return {
    success: true,
    query_id: command.queryId,
    partition_id: partitionIdText(command.partition),
    queueName: committed.queue,
    state_ops_applied: opCount,
    push_results: command.push === undefined ? [] : pushResults(command.push, committed, linkIds),
    ack_result:
      ack === undefined
        ? null
        : { success: true, count: ack.count, lease_released: ack.isReleased, dlq: ack.isDead },
  };
}

function pushResults(
  push: PushCommand,
  { firstId = push.idBase, duplicates }: Committed,
  linkIds: NonNullable<StreamCycleOutcome['linkIds']>,
): PushResult[] {
  const linked = new Map(push.links?.map(({ position }, i) => [position, linkIds[i]]));
  const originals = new Map(duplicates.map(({ position, messageId }) => [position, messageId]));
  const queueOf = queueOfItems(push);
  const results = Array.from<PushResult>({ length: push.itemCount });
  let storedCount = 0;
  for (const position of push.order) {
    const original = originals.get(position);
    const messageId = formatUuid(original ?? linked.get(position) ?? idPlus(firstId, storedCount));
    if (original === undefined) storedCount += 1;
    const start = push.itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.TXN_START]!;
    const size = push.itemColumns[position * PUSH_ITEM.WIDTH + PUSH_ITEM.TXN_LENGTH]!;
    results[position] = {
      queueName: push.queues[queueOf[position]!]!,
      messageId,
      transactionId: size === MINTED_TXN ? messageId : decodeUtf8(push.text, start, start + size)!,
      status: original === undefined ? 'created' : 'duplicate',
    };
  }
  return results;
}
