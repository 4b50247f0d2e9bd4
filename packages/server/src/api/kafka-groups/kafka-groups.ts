// Shows the consumer groups of the Kafka port. Any node does, also one that has the port off.

import type { EngineView, KafkaGroupLag, Read } from '@queen-ts/engine';
import { readKafkaGroup, readKafkaGroupPage, readKafkaLag } from '@queen-ts/engine';
import { assignedPartitions } from '@queen-ts/kafka/consumer-protocol';
import { BrokerError, shown } from '@queen-ts/protocol';
import type { Edge } from '../../edge.ts';
import { json } from '../../http/response/responses.ts';
import { queryOf, readState } from '../control.ts';
import type { Exchange } from '../../http/exchange.ts';
import { pathSegment } from '../../http/request/target.ts';
import { pageOf } from '../timers/reads.ts';

/** The position in `/api/v1/kafka/groups/:group`. */
const GROUP_SEGMENT = 4;

/** Lists groups by name. */
export async function listKafkaGroups(edge: Edge, exchange: Exchange): Promise<Response> {
  const query = queryOf(exchange);
  const page = { queue: query.text('queue') || undefined, ...pageOf(query) };
  const { groups, isTruncated } = await readState(edge, (view) => readKafkaGroupPage(view, page));
  return json({
    groups: groups.map(rowOf),
    truncated: isTruncated,
    nextAfter: isTruncated ? groups.at(-1)!.group : null,
  });
}

/** Shows the group of the path. To a caller without grants for its topics, it does not exist. */
export async function showKafkaGroup(edge: Edge, exchange: Exchange): Promise<Response> {
  const name = pathSegment(exchange, GROUP_SEGMENT);
  const detail = await readState(edge, (view) => readDetail(view, name));
  if (detail !== undefined) return json(detail);
  throw new BrokerError('kafka_group_not_found', `there is no Kafka group ${shown(name)}`);
}

function* readDetail(view: EngineView, name: string): Read<object | undefined> {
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
      const memberId = owners.get(queue)![partition];
      return { queue, partition, offset, endOffset, lag, memberId };
    }),
    truncated: isTruncated,
  };
}

function rowOf(view: KafkaGroupLag): object {
  const { group, type, state, generation, protocolType, protocol, memberCount, topics } = view;
  const lag = topics.reduce((sum, topic) => sum + topic.lag, 0);
  return { group, type, state, generation, protocolType, protocol, memberCount, lag, topics };
}
