// Shows the consumer groups of the Kafka port. Any node does, also one that has the port off.

import { readKafkaGroup, readKafkaLag } from '@queen-ts/engine';
import type { EngineView, KafkaGroupLag, Read } from '@queen-ts/engine';
import { assignedPartitions } from '@queen-ts/kafka/consumer-protocol';
import type { Shown } from '../contract/index.ts';
import type { KafkaGroupDetail, KafkaGroupRow } from './schemas.ts';

export function* readDetail(
  view: EngineView,
  name: string,
): Read<Shown<typeof KafkaGroupDetail> | undefined> {
  const group = yield* readKafkaGroup(view, name);
  if (typeof group === 'string') return undefined;
  const { topics, partitions, isTruncated } = yield* readKafkaLag(view, name);
  // An assignment is whatever a client sent, so only the partitions that are shown get an owner.
  const owners = new Map<string, (string | null)[]>(topics.map(({ queue }) => [queue, []]));
  for (const { queue } of partitions) owners.get(queue)!.push(null);
  for (const { memberId, assignment } of group.members) {
    if (assignment === undefined) continue;
    for (const topic of assignedPartitions(group.protocolType, assignment)) {
      const lanes = owners.get(topic.name) ?? [];
      for (const lane of topic.partitions.filter((it) => it >= 0 && it < lanes.length))
        lanes[lane] = memberId;
    }
    if (view.spend(assignment.length)) yield;
  }
  return {
    ...rowOf({ ...group, topics }),
    members: group.members.map(({ memberId, instanceId = null, clientId, clientHost }) => ({
      memberId,
      instanceId,
      clientId,
      clientHost,
    })),
    partitions: partitions.map(({ queue, partition, offset = null, endOffset, lag = null }) => {
      const memberId = owners.get(queue)![partition]!;
      return { queue, partition, offset, endOffset, lag, memberId };
    }),
    truncated: isTruncated,
  };
}

export function rowOf(view: KafkaGroupLag): Shown<typeof KafkaGroupRow> {
  const { group, type, state, generation, protocolType, protocol, memberCount, topics } = view;
  const lag = topics.reduce((sum, topic) => sum + topic.lag, 0);
  return { group, type, state, generation, protocolType, protocol, memberCount, lag, topics };
}
