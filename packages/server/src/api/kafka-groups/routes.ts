// Routes that show the consumer groups of the Kafka port.

import { readKafkaGroupPage } from '@queen-ts/engine';
import { BrokerError, shown } from '@queen-ts/protocol';
import { feature, parameter, returns, route } from '../contract/index.ts';
import { readState } from '../control.ts';
import { PAGE } from '../timers/reads.ts';
import { readDetail, rowOf } from './kafka-groups.ts';
import * as schemas from './schemas.ts';
const READ = { role: 'read-only' } as const;

const ROW = {
  group: 'billing',
  type: 'classic',
  state: 'Stable',
  generation: 3,
  protocolType: 'consumer',
  protocol: 'range',
  memberCount: 1,
  lag: 2,
  topics: [{ queue: 'orders', lag: 2 }],
};
const memberId = 'billing-5f0c2a9e-7b1d-4c3a-9e21-0d6b8f4a7c15';
const DETAIL = {
  ...ROW,
  members: [{ memberId, instanceId: null, clientId: 'billing', clientHost: '/10.0.0.7' }],
  partitions: [{ queue: 'orders', partition: 0, offset: 40, endOffset: 42, lag: 2, memberId }],
  truncated: false,
};

export const KAFKA_GROUPS_API = feature({ section: 'Consumer groups', scope: 'tenant', schemas }, [
  route({
    ...READ,
    on: 'GET /api/v1/kafka/groups',
    id: 'listKafkaGroups',
    summary: 'Lists the Kafka consumer groups with their lag.',
    description: 'They are separate from the groups of workers, even under one name.',
    responses: {
      200: returns(
        schemas.KafkaGroupList,
        { groups: [ROW], truncated: false, nextAfter: null },
        'A page of groups.',
      ),
    },
    query: {
      queue: parameter.filter('Only the groups that read this topic, and only their lag in it.'),
      ...PAGE,
    },
    async handle({ edge, query }) {
      const { groups, isTruncated } = await readState(edge, (view) =>
        readKafkaGroupPage(view, query),
      );
      const nextAfter = isTruncated ? groups.at(-1)!.group : null;
      return { groups: groups.map(rowOf), truncated: isTruncated, nextAfter };
    },
  }),
  route({
    ...READ,
    on: 'GET /api/v1/kafka/groups/:group',
    id: 'showKafkaGroup',
    summary: 'Shows a Kafka consumer group with its members and partitions.',
    responses: { 200: returns(schemas.KafkaGroupDetail, DETAIL) },
    errors: ['kafka_group_not_found'],
    description: 'To a caller without grants for its topics, it does not exist.',
    async handle({ edge, params: { group } }) {
      const detail = await readState(edge, (view) => readDetail(view, group));
      if (detail !== undefined) return detail;
      throw new BrokerError('kafka_group_not_found', `there is no Kafka group ${shown(group)}`);
    },
  }),
]);
